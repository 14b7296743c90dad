"""Makes the program of a rule set from the program of the built-in rules, which is not compiled again.

The hits of built-in rules that the set lacks are dropped, and so are the hits of encoded text and decoration that only
those rules need. Rules that are new, or have another pattern, are compiled into a small program. The result finds what
the whole set would find if it were compiled, with the one exception that `docs/rules/decoding.md` describes.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import groupby, takewhile
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.rules.causes import needed
from gossip.engine.rules.program import DROPPED, Part, Probe, Program, RulePlan

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gossip.engine.rules.model import Rule, RuleSet


class Division(NamedTuple):
    """The rules of a set, divided into those that the built-in program has and those that must be compiled."""

    reused: dict[int, int]
    """Maps the index of a built-in rule to its index in the set."""
    own: RuleSet
    """The rules to compile or check. A reused rule with a new path or allowlist is here without its regex."""
    compiled: dict[int, int]
    """Maps an index in `own` to the index in the set, for the rules that are not reused."""


class _Source(NamedTuple):
    """A program, and the use that a combined program makes of it."""

    program: Program
    rules: Mapping[int, int]
    """Maps the indexes of the rules that are used to their new indexes."""
    wanted: bytes | None = None
    """A byte for each probe, which is 0 if such encoded text or decoration is to be ignored. None: nothing is."""


def divided(rule_set: RuleSet, builtin: RuleSet) -> Division:
    """Divide a rule set. Compiling `own` raises the same MisuseError as compiling the whole set would."""
    numbers = {rule.id: number for number, rule in enumerate(builtin.rules)}
    reused: dict[int, int] = {}
    compiled: dict[int, int] = {}
    own: list[Rule] = []
    for number, rule in enumerate(rule_set.rules):
        known = builtin.rules[numbers[rule.id]] if rule.id in numbers else None
        if known is None or (known is not rule and _compiled_fields(known) != _compiled_fields(rule)):
            compiled[len(own)] = number
            own.append(rule)
            continue
        reused[numbers[rule.id]] = number
        if (known.path, known.allowlists) != (rule.path, rule.allowlists):
            own.append(replace(rule, regex=None))
    allowlists = tuple(one for one in rule_set.allowlists if one not in builtin.allowlists)
    return Division(reused, replace(rule_set, rules=tuple(own), allowlists=allowlists), compiled)


def _compiled_fields(rule: Rule) -> tuple[object, ...]:
    """Return all that the compiler reads of a rule, except the patterns that it only checks."""
    return rule.regex, rule.secret_group, rule.scorer, rule.reader, rule.keywords


def combined(division: Division, builtin: Program, own: Program | None, *, decoding: bool = True) -> Program:
    """Return the program of a divided rule set.

    `builtin` is compiled in the mode `anchors`. `own` is compiled from `division.own` without the shared expressions,
    or is None if there is nothing to compile. Without `decoding`, the result is that of the mode `off`.
    """
    sources = [] if own is None else [_Source(own, division.compiled)]
    unchanged = len(division.reused) == len(builtin.plans) and all(old == new for old, new in division.reused.items())
    if unchanged and decoding and not division.compiled and (own is None or not own.probes):
        return builtin
    wanted = needed(builtin.causes, division.reused, decoding=decoding)
    return _joined([_Source(builtin, division.reused, wanted), *sources])


def narrowed(program: Program, rules: Sequence[int]) -> Program:
    """Return the program of the rules with these indexes. It decodes the same text as the whole program does."""
    return _joined([_Source(program, {old: new for new, old in enumerate(rules)})])


def _joined(sources: Sequence[_Source]) -> Program:
    """Return one program for the rules of several. The probes of all rules come first, as in a compiled program."""
    plans: dict[int, RulePlan] = {}
    probes: list[Probe] = []
    tables: list[list[int]] = []
    for program, rules, _ in sources:
        plans |= {new: program.plans[old] for old, new in rules.items()}
        tables.append([])
        # A rule that is found by words has thousands of equal probes.
        for probe, equal in takewhile(lambda run: run[0].rule >= 0, groupby(program.probes)):
            count = len(list(equal))
            if probe.rule in rules:
                tables[-1] += range(len(probes), len(probes) + count)
                probes += [Probe(rules[probe.rule], *probe[1:])] * count
            else:
                tables[-1] += [DROPPED] * count
    parts: list[Part] = []
    for (program, _, wanted), table in zip(sources, tables, strict=True):
        first, start = len(table), len(probes)
        probes += program.probes[first:]
        table.extend(range(start, len(probes)))
        while wanted is not None and (first := wanted.find(0, first)) >= 0:
            table[first] = DROPPED
            first += 1
        parts += _parts(program, table)
    near = all(source.program.near for source in sources)
    return Program(tuple(plans[number] for number in range(len(plans))), tuple(probes), b"", near, parts=tuple(parts))


def _parts(program: Program, table: list[int]) -> list[Part]:
    """Return the databases of a program, with `table` applied to the indexes of its probes."""
    if not program.parts:
        return [Part(program.database, program.other, table)]
    return [
        part._replace(numbers=[DROPPED if number == DROPPED else table[number] for number in part.numbers])
        for part in program.parts
    ]
