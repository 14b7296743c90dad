"""From a rule set to a program: one Vectorscan database for all rules, and what a hit of it means.

Vectorscan only says where to look; RE2 decides. So a rule's expression may match too much but never too little. What
Vectorscan cannot compile is tried in its prefilter mode, then replaced by the rule's keywords, and at the very last the
rule is confirmed over whole documents.
"""

from __future__ import annotations

import json
from array import array
from contextlib import suppress
from dataclasses import astuple, dataclass, replace
from typing import TYPE_CHECKING, Any

import hyperscan

from gossip.engine.limits import (
    KEYWORD_RADIUS_BYTES,
    LINED_BREAKS_MAX,
    MATCH_BYTES_MAX,
    NEAR_BYTES_MAX,
    SCORED_BYTES_MAX,
)
from gossip.engine.rules.patterns import PatternError, byte_form, compile_bytes, read_pattern
from gossip.engine.rules.probes import ANCHOR_BYTES_MIN, Expression, Probe, encoded_expressions
from gossip.engine.rules.syntax.forms import (
    Trigger,
    beginning,
    breaks,
    breaks_around,
    render,
    trigger,
    unbounded,
    widths,
    within,
)
from gossip.engine.rules.syntax.nodes import Atom, Concat, Node
from gossip.engine.structure.readers import READERS
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.engine.rules.model import Allowlist, Rule, RuleSet
    from gossip.schemas.detection import DecodeMode

PROGRAM_FORMAT = 12
"""Part of the cache key: raise it when a program's fields change their meaning, or the same rules compile to others."""
_TELLING_BYTES_MIN = 4
"""A shorter beginning of a pattern would be found everywhere."""
_PRELOADED: list[tuple[bytes, Any]] = []
"""At most one database that nobody uses yet, and what it was made of."""


@dataclass(frozen=True, slots=True)
class RulePlan:
    """How one rule is confirmed."""

    pattern: str
    """For RE2 over bytes; empty for a rule that only looks at paths."""
    width: int
    """No match of it that counts is longer, in bytes."""
    everywhere: bool
    """No expression finds it: RE2 reads every document whole."""
    worded: bool = True
    """It has literals that give it away in encoded text, or looks at no text."""
    loose: str = ""
    """The pattern without the bounds of its long repetitions, if it has such."""
    most: tuple[int | None, ...] = ()
    """Its groups, see `unbounded`."""
    breaks: tuple[int, int] | None = None
    """Of a rule that the scorer judges: the most line breaks that a match has before the end of a hit, and after it,
    if that is known.
    """
    ahead: int = 0
    """How far past a match its reader looks."""


@dataclass(frozen=True, slots=True)
class Program:
    """A compiled rule set, as plain data: it can be cached on disk and shared by workers."""

    plans: tuple[RulePlan, ...]
    probes: tuple[Probe, ...]
    """Indexed by expression id."""
    database: bytes
    """Serialized Vectorscan database of the expressions whose hits lie in few lines; empty where there is none."""
    near: bool = True
    """No hit that counts is over NEAR_BYTES_MAX long: what a change brings is found in its neighbourhood."""
    other: bytes = b""
    """The database of the other expressions, which are few."""

    def header(self) -> bytes:
        """All but the database, as JSON."""
        # Nearly all forms of encoded literals mean one of a few things.
        kinds = {probe: number for number, probe in enumerate(dict.fromkeys(self.probes))}
        numbers = array("I", map(kinds.__getitem__, self.probes)).tobytes().hex()
        plans = [astuple(plan) for plan in self.plans]
        return json.dumps([plans, list(kinds), numbers, self.near, self.other.hex()], separators=(",", ":")).encode()

    @classmethod
    def from_parts(cls, header: bytes, database: bytes) -> Program:
        """The inverse of `header`. Raises ValueError, LookupError or TypeError for what is no header and database."""
        rows, kinds, numbers, near, other = json.loads(header)
        plans = tuple(RulePlan(*[tuple(x) if type(x) is list else x for x in row]) for row in rows)  # type: ignore[arg-type]
        probes = [Probe(*kind) for kind in kinds]
        every = tuple(map(probes.__getitem__, array("I", bytes.fromhex(numbers))))
        return cls(plans, every, database, near, bytes.fromhex(other))


def compile_rules(rule_set: RuleSet, decode: DecodeMode = "anchors", beside: RuleSet | None = None) -> Program:
    """Compile every rule. Raises MisuseError that names source, rule and key of a bad pattern.

    `beside`: rules whose literals give encoded text away too, although they are not compiled.
    """
    from gossip.engine.rules.anchors import derive  # a start that finds its program on disk needs none of it

    for allowlist in rule_set.allowlists:
        _check_allowlist(allowlist, rule_set.source)
    nodes: list[Node | None] = []
    plans: list[RulePlan] = []
    for rule in rule_set.rules:
        node, plan = _plan(rule, rule_set.source)
        nodes.append(node)
        plans.append(plan)
    anchors = [None if node is None else derive(node, least=ANCHOR_BYTES_MIN) for node in nodes]
    found = [
        expression
        for index, node in enumerate(nodes)
        if node is not None
        for expression in (
            [_expression(index, node, plans[index].width, scored=rule_set.rules[index].scorer)]
            if anchors[index] or not _worded(rule_set.rules[index])
            else _by_keywords(index, rule_set.rules[index], plans[index].width)
        )
    ]
    others = [] if beside is None else [_plan(rule, beside.source)[0] for rule in beside.rules]
    more = [None if node is None else derive(node, least=ANCHOR_BYTES_MIN) for node in others]
    # Names such as `key` are too short to say that encoded text is worth decoding.
    named = rule_set.rules + (() if beside is None else beside.rules)
    telling = [None if rule.scorer else one for rule, one in zip(named, [*anchors, *more], strict=True)]
    encoded = encoded_expressions(telling, decode)
    databases = _databases(found + encoded)
    if databases is None:
        found = [part for one in found for part in _workable(one, rule_set.rules[one.probe.rule])]
        databases = _databases(found + encoded)
        if databases is None:
            msg = "Vectorscan refuses the rules together although it accepts each of them"
            raise MisuseError(f"{rule_set.source}: {msg}; give fewer rules")
    seen = {one.probe.rule for one in found}
    plans = [
        replace(p, everywhere=bool(p.pattern) and i not in seen, worded=node is None or bool(told))
        for i, (p, node, told) in enumerate(zip(plans, nodes, telling, strict=False))
    ]
    probes = tuple(one.probe for one in found + encoded)
    return Program(tuple(plans), probes, databases[0], all(map(_is_near, found)), databases[1])


def _is_near(one: Expression) -> bool:
    # What Vectorscan makes of an expression in its prefilter form has no bound that we know.
    return one.width is not None and one.width <= NEAR_BYTES_MAX and not one.flags & hyperscan.HS_FLAG_PREFILTER


def _expression(rule: int, node: Node, width: int, *, scored: bool) -> Expression:
    cut = beginning(node) if scored else trigger(node)
    if not scored and (cut.back is None or cut.back > NEAR_BYTES_MAX):
        head = within(cut.node, NEAR_BYTES_MAX)
        least, most = widths(head)
        if least >= _TELLING_BYTES_MIN:
            cut = Trigger(head, most, width - least)
    limit = width if scored else MATCH_BYTES_MAX
    back = limit if cut.back is None else min(cut.back, limit)
    ahead = limit if cut.ahead is None else min(cut.ahead, limit)
    # No longer match of a scored rule counts, so no longer hit does.
    longest = back if scored else cut.back
    text = render(cut.node, "vectorscan").encode("ascii")
    return Expression(text, Probe(rule, back, ahead), longest, breaks=breaks(cut.node))


def _plan(rule: Rule, source: str) -> tuple[Node | None, RulePlan]:
    where = f"{rule.source or source}: rule {rule.id!r}"
    if rule.path is not None:
        check_pattern(rule.path, f"{where}: key path")
    for allowlist in rule.allowlists:
        _check_allowlist(allowlist, where)
    if rule.regex is None:
        return None, RulePlan("", 0, everywhere=False)
    try:
        parsed = read_pattern(rule.regex)
        pattern = byte_form(rule.regex, parsed)
        groups = compile_bytes(pattern).groups
    except PatternError as err:
        raise MisuseError(f"{where}: key regex: {err}") from err
    if rule.secret_group > groups:
        raise MisuseError(f"{where}: key secretGroup: {rule.secret_group}, but the regex has {groups} groups")
    least, most = widths(parsed.node)
    if least == 0:
        instead = "; without regex, each file of path is reported" if rule.path else ""
        raise MisuseError(f"{where}: key regex: matches the empty string, so it would match everywhere{instead}")
    limit = SCORED_BYTES_MAX if rule.scorer else MATCH_BYTES_MAX
    width = limit if most is None else min(most, limit)
    if rule.reader != "match" and not rule.scorer:
        raise MisuseError(f"{where}: key reader: what it reads is for the scorer; add scorer = true")
    reader = READERS[rule.reader]
    around = breaks_around(parsed.node) if rule.scorer and reader.lined else None
    plan = RulePlan(pattern.decode("ascii"), width, everywhere=False, breaks=around, ahead=reader.ahead * rule.scorer)
    loose, groups_most = unbounded(parsed.node)
    return parsed.node, replace(plan, loose=render(loose, "re2"), most=groups_most) if any(groups_most) else plan


def rule_problem(rule: Rule, source: str) -> str | None:
    """Why a rule cannot be compiled, None if it can."""
    try:
        _plan(rule, source)
    except MisuseError as err:
        return str(err)
    return None


def _check_allowlist(allowlist: Allowlist, where: str) -> None:
    for key, patterns in (("paths", allowlist.paths), ("regexes", allowlist.regexes)):
        for pattern in patterns:
            check_pattern(pattern, f"{where}: allowlist: key {key}")


def check_pattern(pattern: str, where: str) -> None:
    """Raise MisuseError that starts with `where` unless the pattern can be compiled."""
    try:
        compile_bytes(byte_form(pattern))
    except PatternError as err:
        raise MisuseError(f"{where}: {err} in {pattern!r}; it must be a regular expression") from err


def _databases(expressions: list[Expression]) -> tuple[bytes, bytes] | None:
    """Those of a program; None where Vectorscan refuses an expression. The id of one is its place in the list."""
    lined: dict[int, Expression] = {}
    other: dict[int, Expression] = {}
    for number, one in enumerate(expressions):
        few = one.breaks is not None and one.breaks <= LINED_BREAKS_MAX
        (lined if few and _is_near(one) else other)[number] = one
    first, second = _compile(lined), _compile(other)
    return None if first is None or second is None else (first, second)


def _compile(expressions: dict[int, Expression]) -> bytes | None:
    """The serialized database of expressions by their ids, or None where Vectorscan refuses one."""
    if not expressions:
        return b""
    database = hyperscan.Database(mode=hyperscan.HS_MODE_BLOCK)
    try:
        database.compile(
            expressions=[one.text for one in expressions.values()],
            ids=list(expressions),
            elements=len(expressions),
            flags=[one.flags for one in expressions.values()],
        )
    except hyperscan.error:
        return None
    dumped: bytes = hyperscan.dumpb(database)
    return dumped


def _workable(one: Expression, rule: Rule) -> list[Expression]:
    """What stands in for an expression: itself, its prefilter form, its rule's keywords, or nothing."""
    if _compile({0: one}) is not None:
        return [one]
    relaxed = Expression(one.text, one.probe, one.width, hyperscan.HS_FLAG_PREFILTER)
    if _compile({0: relaxed}) is not None:
        return [relaxed]
    return _by_keywords(one.probe.rule, rule, MATCH_BYTES_MAX)


def _by_keywords(number: int, rule: Rule, width: int) -> list[Expression]:
    """A rule's keywords, one of which must stand near its matches, in the place of its regex.

    The windows are wide enough for a match that another one overlaps, too.
    """
    reach = 2 * width + KEYWORD_RADIUS_BYTES
    literals = []
    for keyword in rule.keywords:
        raw = keyword.lower().encode()
        node = Concat(tuple(_caseless(byte) for byte in raw))
        probe = Probe(number, reach + len(raw), reach)
        literals.append(Expression(render(node, "vectorscan").encode("ascii"), probe, len(raw), 0, raw.count(b"\n")))
    return literals


def _worded(rule: Rule) -> bool:
    """Whether a rule's keywords can find it in the place of a regex that holds no literal.

    Seven such regexes cost a quarter of the scan of all 614 (tests/bench/engine.py): each of them is run over every
    byte.
    """
    return not rule.scorer and bool(rule.keywords) and min(map(len, rule.keywords)) >= ANCHOR_BYTES_MIN


def _caseless(byte: int) -> Node:
    both = {byte, ord(chr(byte).upper())} if byte < 0x80 else {byte}
    mask = 0
    for value in both:
        mask |= 1 << value
    return Atom(mask)


def preload_database(serialized: bytes) -> None:
    """Load a database now, for the first who asks for it. Raises hyperscan.error where this machine cannot run it."""
    if serialized:
        _PRELOADED[:] = [(serialized, load_database(serialized))]


def load_database(serialized: bytes) -> Any:
    """A Vectorscan database of a program with a scratch space of its own; None where it has no expression.

    Raises hyperscan.error where this machine cannot run it.
    """
    if not serialized:
        return None
    with suppress(IndexError):  # one step, so that no two threads get it
        origin, ready = _PRELOADED.pop()
        if origin is serialized:
            return ready
    database = hyperscan.loadb(serialized, mode=hyperscan.HS_MODE_BLOCK)
    database.scratch = hyperscan.Scratch(database)
    return database
