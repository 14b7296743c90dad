"""Determines a target's policy from its ledger and this run's rules, and which rules must rescan known content.

Each change of rules opens a policy based on the last one under which the target was scanned completely. Findings of
unchanged rules stay valid, and only the other rules rescan the content that was done. Returning to earlier rules
returns to their policy, if the target was complete under it. All this follows from the ledger rows of kind `rules` and
`head`, so every process, and every run after a crash, reaches the same result.

A rule is rerun if it has changed, or if any rule that it may depend on has. A generic rule yields to other matches at
the same place, a rule with components needs their matches, and a rule whose regex has no literal sees encoded text only
where another rule's literal triggered the decoding.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.identity import TAG_RULE, derive, scan_policy, var
from gossip.engine.rules.model import GENERIC_TAG
from gossip.schemas.errors import PermanentError
from gossip.schemas.ledger import KIND_HEAD, KIND_RULES, ShardContext

if TYPE_CHECKING:
    from gossip.engine.rules.model import Allowlist, Rule, RuleSet

_SHORT = 32
"""Hex digits of a digest in a sheet: 128 bits."""
_SILENT, _PATH, _GENERIC, _WORDLESS, _PLAIN = "-", "p", "g", "w", "s"
_MATCHING = frozenset((_GENERIC, _WORDLESS, _PLAIN))
_AGAIN = "!"
_NONE = "-"


@dataclass(frozen=True, slots=True)
class Sheet:
    """The summary of a rule set that later runs compare against.

    `rules` maps a shortened fingerprint to the rule's role in other rules' results, and a digest of its allowlists.
    """

    shared: str
    """Digest of the allowlists that hold for every rule."""
    rules: Mapping[str, str]
    again: frozenset[str] = frozenset()
    """The rules that were rerun over known content when this rule set was introduced."""

    def text(self) -> str:
        """One line of text; `read_sheet` is the inverse."""
        marks = (f"{_AGAIN if name in self.again else ''}{name}:{entry}" for name, entry in sorted(self.rules.items()))
        return " ".join((self.shared, *marks))

    def carries(self, fingerprint: str) -> bool:
        """Whether a rule's findings under the base rule set stay valid under this one. `fingerprint` is hex."""
        name = fingerprint[:_SHORT]
        return name in self.rules and name not in self.again

    def has(self, fingerprint: str) -> bool:
        """Whether the rule set has a rule with this fingerprint."""
        return fingerprint[:_SHORT] in self.rules


@lru_cache(8)  # all targets of a state have the same few
def read_sheet(text: str) -> Sheet:
    """Parse the result of `Sheet.text`. Raises PermanentError if it is malformed."""
    shared, *entries = text.split(" ")
    rules: dict[str, str] = {}
    again = set()
    for entry in entries:
        name, colon, said = entry.removeprefix(_AGAIN).partition(":")
        if not colon or len(name) != _SHORT:
            raise PermanentError("a rule set in the ledger cannot be read; it is damaged, or of a later version")
        rules[name] = said
        if entry.startswith(_AGAIN):
            again.add(name)
    return Sheet(shared, rules, frozenset(again))


def sheet_of(rule_set: RuleSet, wordless: frozenset[int]) -> Sheet:
    """The sheet of a rule set. `wordless`: the rules, by index, without a literal that shows in encoded text."""
    needed = {component.rule for rule in rule_set.rules for component in rule.components}
    meant: dict[str, list[Allowlist]] = {}
    for allowlist in rule_set.allowlists:
        for rule_id in allowlist.target_rules:
            meant.setdefault(rule_id, []).append(allowlist)
    rules = {}
    for number, rule in enumerate(rule_set.rules):
        part = _part(rule, number in wordless, rule.id in needed)
        rules[_name(rule)] = part + (_digest(meant[rule.id])[:_SHORT] if rule.id in meant else "")
    return Sheet(_digest(a for a in rule_set.allowlists if not a.target_rules)[:_SHORT], rules)


def _name(rule: Rule) -> str:
    return rule.fingerprint.hex()[:_SHORT]


def _part(rule: Rule, wordless: bool, needed: bool) -> str:  # noqa: FBT001
    if rule.skip_report and not needed:
        return _SILENT
    if rule.regex is None:
        return _PATH
    if GENERIC_TAG in rule.tags:
        return _GENERIC
    return _WORDLESS if wordless else _PLAIN


def _digest(allowlists: Iterable[Allowlist]) -> str:
    texts = sorted(json.dumps(allowlist.canonical()) for allowlist in allowlists)
    return derive(TAG_RULE, *(var(text.encode()) for text in texts)).hex()


def to_run_again(old: Sheet, new: Sheet, rule_set: RuleSet) -> frozenset[int] | None:
    """The indexes of the rules that must rescan content scanned under `old`. `new` is the sheet of `rule_set`.

    None means all rules, and that no earlier finding is known to be valid.
    """
    if old.shared != new.shared:
        return None
    changed = {name for name in old.rules.keys() | new.rules.keys() if old.rules.get(name) != new.rules.get(name)}
    parts = {one.rules[name][0] for one in (old, new) for name in changed if name in one.rules}
    dependent = {_GENERIC, _WORDLESS} if parts & _MATCHING else set()
    numbers = {rule.id: number for number, rule in enumerate(rule_set.rules)}
    again = {
        number
        for number, rule in enumerate(rule_set.rules)
        if (_name(rule) in changed and new.rules[_name(rule)][0] != _SILENT) or new.rules[_name(rule)][0] in dependent
    }
    grown = -1
    while grown != len(again):
        grown = len(again)
        again |= {
            number
            for number, rule in enumerate(rule_set.rules)
            if any(numbers[component.rule] in again for component in rule.components)
        }
    return frozenset(again)


def names_of(rule_set: RuleSet, numbers: Iterable[int]) -> frozenset[str]:
    """The names that a sheet uses for the rules with these indexes."""
    return frozenset(_name(rule_set.rules[number]) for number in numbers)


@dataclass(frozen=True, slots=True)
class Running:
    """The rules of a run."""

    rules: RuleSet
    sheet: Sheet
    options: str
    """Digest of the other options that affect results. A policy with different options cannot be a base."""


class LedgerRow(NamedTuple):
    """The columns of a ledger row that a scan reads. `moment` orders the rows of a target."""

    moment: tuple[int, int]
    policy: str
    unit: str
    kind: str
    status: str
    attempts: int
    version: str
    losses: list[str]
    findings: int
    documents: int = 0
    bytes: int = 0
    lost: int = 0
    """The number of losses, of which `losses` names the first."""


@dataclass(frozen=True, slots=True)
class Regime:
    """A current or past policy of a target, as stored in the `version` column of its `rules` row."""

    plain: str
    """The policy hash of the rules and options alone, without the base."""
    options: str
    base: str
    """The policy that it builds on; empty for none."""
    sheet: Sheet

    def text(self) -> str:
        """The stored form."""
        return " ".join((self.plain, self.options, self.base or _NONE, self.sheet.text()))


def read_regime(text: str) -> Regime:
    """The inverse of `Regime.text`. Raises PermanentError."""
    plain, options, base, sheet = (*text.split(" ", 3), "", "", "")[:4]
    return Regime(plain, options, "" if base == _NONE else base, read_sheet(sheet))


@dataclass(frozen=True, slots=True)
class Standing:
    """The policy of a target in this run, and its relation to earlier policies."""

    policy: str
    regimes: dict[str, Regime]
    """All known policies by hash, including this one."""
    again: frozenset[int] = frozenset()
    """The indexes of the rules that rescan content done under the base."""
    opened: bool = True
    """Whether the ledger already records this policy as the current one."""
    settled: bool = True
    """Whether the target has ever been scanned completely under this policy."""
    previous: str = ""
    """Id of the last unit of kind `rules`."""

    @property
    def base(self) -> str:
        """The policy that this one builds on; empty for none."""
        regime = self.regimes.get(self.policy)
        return regime.base if regime else ""

    def inherited(self, policy: str) -> Iterable[str]:
        """`policy` and those of its bases whose done units still count, because no rule had to be rerun."""
        yield policy
        regime = self.regimes.get(policy)
        while regime is not None and regime.base and not regime.sheet.again:
            yield regime.base
            regime = self.regimes.get(regime.base)

    def holds(self, policy: str, fingerprint: str) -> bool:
        """Whether a rule's findings under `policy` are still valid under the current policy."""
        at = self.policy
        while at != policy:
            regime = self.regimes.get(at)
            if regime is None or not regime.base or not regime.sheet.carries(fingerprint):
                return False
            at = regime.base
        return True

    def knows(self, fingerprint: str) -> bool:
        """Whether a rule is among those of this policy."""
        regime = self.regimes.get(self.policy)
        return regime is None or regime.sheet.has(fingerprint)


def standing(rows: Iterable[LedgerRow], context: ShardContext, running: Running | None) -> Standing:
    """The standing of a target, from its `rules` and `head` rows. Raises PermanentError for malformed rows.

    If `running` is None, results under other policies are not reused.
    """
    ordered = sorted(row for row in rows if row.kind in (KIND_RULES, KIND_HEAD))
    opened = [row for row in ordered if row.kind == KIND_RULES]
    settled = {row.policy for row in ordered if row.kind == KIND_HEAD}
    if running is None:
        return Standing(context.policy_hash, {}, settled=context.policy_hash in settled)
    regimes = {row.policy: read_regime(row.version) for row in opened}
    last = opened[-1].policy if opened else ""
    order = list(dict.fromkeys(row.policy for row in reversed(opened)))
    complete = [policy for policy in order if policy in settled]
    plain = context.policy_hash
    same = [policy for policy in ([last] if last else []) + complete if regimes[policy].plain == plain]
    previous = opened[-1].unit if opened else ""
    if same:
        policy = same[0]
    else:
        policy, regimes[policy] = _built(plain, running, regimes, complete)
    again: frozenset[int] = frozenset()
    base = regimes[policy].base
    if base:
        again = to_run_again(regimes[base].sheet, running.sheet, running.rules) or frozenset()
    return Standing(policy, regimes, again, policy == last, policy in settled, previous)


def _built(plain: str, running: Running, regimes: dict[str, Regime], complete: list[str]) -> tuple[str, Regime]:
    """A new policy, based on the last complete one with the same options if that is possible."""
    base = next((policy for policy in complete if regimes[policy].options == running.options), "")
    again = to_run_again(regimes[base].sheet, running.sheet, running.rules) if base else None
    if again is None:
        return plain, Regime(plain, running.options, "", running.sheet)
    sheet = replace(running.sheet, again=names_of(running.rules, again))
    policy = scan_policy(bytes.fromhex(base), bytes.fromhex(plain)).hex()
    return policy, Regime(plain, running.options, base, sheet)
