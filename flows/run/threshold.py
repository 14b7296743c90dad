"""Decides which findings fail a scan or a hook, and keeps the `low` secrets that pass."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted
from gossip.schemas.finding import LEVELS, Finding

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gossip.engine.rules.model import Rule
    from gossip.schemas.finding import Level, SecretKey


class Threshold:
    """Compares the reported findings of a run with the lowest level that fails it."""

    def __init__(self, fail_on: Level | None = None, rules: Iterable[Rule] = (), *, pass_low: bool = False) -> None:
        """`fail_on` is the user's choice. Without one, every finding fails the run, unless `pass_low` is set."""
        self.level = fail_on or ("medium" if pass_low else "low")
        self._failing = LEVELS[: LEVELS.index(self.level) + 1]
        self._keeps_low = pass_low and self.level != "low"
        # A rule that states no confidence often gives `low`, although its author has never said that it is unreliable.
        unrated = (rule.id for rule in rules if rule.confidence is None and not rule.scorer)
        self._unrated = frozenset(unrated if pass_low and fail_on is None else ())
        self.reached = False
        """Whether a finding has failed the run."""
        self.low: dict[SecretKey, Finding] = {}
        """With `pass_low`, the first place of each secret whose occurrences are all `low` and pass."""
        self._others: set[SecretKey] = set()

    def fails(self, finding: Finding) -> bool:
        """Whether this finding fails the run."""
        return finding.level in self._failing or finding.rule_id in self._unrated

    def add(self, finding: Finding) -> None:
        """Take a reported finding into account."""
        fails = self.fails(finding)
        self.reached |= fails
        if not self._keeps_low:
            return
        key = finding.secret_key
        if fails or finding.level != "low":
            self._others.add(key)
            self.low.pop(key, None)
        elif key not in self._others:
            self.low[key] = min(self.low.get(key, finding), finding, key=Finding.sort_key)

    def low_line(self, place: Callable[[Finding], str]) -> str:
        """Return the line that says that `low` secrets have passed. There must be at least one."""
        first = place(min(self.low.values(), key=Finding.sort_key))
        where, them = (f"the first at {first}", "them") if len(self.low) > 1 else (f"at {first}", "it")
        advice = f"`gossip scan -v` shows {them}, and --fail-on low refuses {them}"
        return f"{counted(len(self.low), 'low secret')} passed, {where}; {advice}"
