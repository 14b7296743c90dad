"""Allowlists. Regexes and stopwords are tested at once, but paths and commits may be known only later.

In Git history a blob is scanned before its paths and commits are known. So an allowlist's verdict has three values, and
the indexes of undecided allowlists are stored with the match.
"""

from __future__ import annotations

from enum import Enum
from functools import cache
from itertools import accumulate, chain, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.engine.matching import Pattern
from gossip.engine.rules.patterns import checked_pattern

if TYPE_CHECKING:
    from gossip.engine.rules.filters.evaluate import Test
    from gossip.engine.rules.model import Allowlist, RuleSet


class Verdict(Enum):
    """The result of an allowlist, judged from content alone."""

    ALLOWED = "allowed"
    NOT_ALLOWED = "not allowed"
    DEPENDS = "depends on path or commit"


class Parts(NamedTuple):
    """The parts of a match that an allowlist can test."""

    secret: bytes
    match: bytes
    line: bytes
    rule: str = ""
    offset: int = 0
    """The offset of the match in its line."""

    def scope(self) -> dict[str, bytes | int]:
        """Return the variables for a filter expression. Its fragment is always just the line of the match."""
        return {
            "secret": self.secret,
            "match": self.match,
            "line": self.line,
            "rule_id": self.rule.encode(),
            "fragment_raw": self.line,
            "match_start_idx": self.offset,
            "match_end_idx": self.offset + len(self.match),
            "match_line_start_idx": 0,
            "match_line_end_idx": len(self.line),
        }


def _compiled(tree: tuple[Any, ...]) -> Test:
    from gossip.engine.rules.filters.evaluate import compiled  # only rules from other tools have filters

    return compiled(tree)


class CompiledAllowlist:
    """One allowlist, whose patterns are compiled on first use."""

    def __init__(self, allowlist: Allowlist) -> None:
        self.allowlist = allowlist
        self._regexes: list[Pattern] | None = None
        self._paths: list[Pattern] | None = None
        self._stopwords = tuple(word.encode() for word in allowlist.stopwords)
        self._located = bool(allowlist.paths or allowlist.commits or allowlist.place)
        undecided = Verdict.NOT_ALLOWED if allowlist.condition == "OR" else Verdict.ALLOWED
        self._otherwise = Verdict.DEPENDS if self._located else undecided
        self._content: Test | None = None
        self._place: Test | None = None

    def content_verdict(self, parts: Parts) -> Verdict:
        """Return the verdict that follows from the content filter, or from the regexes and stopwords."""
        if self.allowlist.content is not None:
            self._content = self._content or _compiled(self.allowlist.content)
            if not self._content(parts.scope()):
                return Verdict.NOT_ALLOWED
            return Verdict.DEPENDS if self._located else Verdict.ALLOWED
        # One check that holds decides an OR, and one that fails decides an AND.
        decisive = self.allowlist.condition == "OR"
        if (self.allowlist.regexes and self._has_regex(parts) is decisive) or (
            self._stopwords and any(map(parts.secret.lower().__contains__, self._stopwords)) is decisive
        ):
            return Verdict.ALLOWED if decisive else Verdict.NOT_ALLOWED
        return self._otherwise

    def _has_regex(self, parts: Parts) -> bool:
        if self._regexes is None:
            self._regexes = [checked_pattern(regex) for regex in self.allowlist.regexes]
        return any(map(Pattern.holds, self._regexes, repeat(getattr(parts, self.allowlist.regex_target))))

    def allows_place(self, path: bytes, commit: str) -> bool:
        """Whether this path and commit turn a verdict of DEPENDS into ALLOWED."""
        if self.allowlist.place is not None:
            self._place = self._place or _compiled(self.allowlist.place)
            return bool(self._place({"path": path, "git.sha": commit.encode()}))
        checks = []
        if self.allowlist.paths:
            if self._paths is None:
                self._paths = [checked_pattern(regex) for regex in self.allowlist.paths]
            checks.append(any(regex.holds(path) for regex in self._paths))
        if self.allowlist.commits:
            # An abbreviated id in the rule file names every commit that begins with it.
            checks.append(bool(commit) and commit.startswith(self.allowlist.commits))
        return any(checks) if self.allowlist.condition == "OR" else all(checks)


class Allowlists:
    """All allowlists of a rule set, numbered, with the numbers (own and global) that apply to each rule."""

    def __init__(self, rule_set: RuleSet) -> None:
        self._rule_set = rule_set
        lists = (rule_set.allowlists, *(rule.allowlists for rule in rule_set.rules))
        self._all = list(chain.from_iterable(lists))
        self._ends = list(accumulate(map(len, lists)))
        # Most scans need those of a few rules only.
        self._numbered = cache(lambda number: CompiledAllowlist(self._all[number]))
        self._of_rule = cache(self._applying_to)

    def _applying_to(self, rule: int) -> list[tuple[int, CompiledAllowlist]]:
        name, shared = self._rule_set.rules[rule].id, enumerate(self._rule_set.allowlists)
        numbers = [number for number, one in shared if not one.target_rules or name in one.target_rules]
        numbers += range(self._ends[rule], self._ends[rule + 1])
        return [(number, self._numbered(number)) for number in numbers]

    def judge(self, rule: int, parts: Parts) -> tuple[int, ...] | None:
        """Return None if an allowlist suppresses the match, else the numbers of those that depend on its location."""
        pending = []
        for number, allowlist in self._of_rule(rule):
            verdict = allowlist.content_verdict(parts)
            if verdict is Verdict.ALLOWED:
                return None
            if verdict is Verdict.DEPENDS:
                pending.append(number)
        return tuple(pending)

    def place_allowed(self, pending: tuple[int, ...], path: bytes, commit: str) -> bool:
        """Whether one of the undecided allowlists suppresses a match at this place."""
        return any(self._numbered(number).allows_place(path, commit) for number in pending)
