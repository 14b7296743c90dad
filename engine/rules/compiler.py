"""Compiles a rule set into a program: one Vectorscan database for all rules, and the meaning of each hit.

Vectorscan only finds candidates; RE2 confirms them. So a rule's expression may match too much but never too little. An
expression that Vectorscan cannot compile is tried in its prefilter mode, then replaced by the rule's keywords; as a
last resort, the rule is run over whole documents.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import hyperscan

from gossip.engine.limits import (
    KEYWORD_RADIUS_BYTES,
    LINED_BREAKS_MAX,
    MATCH_BYTES_MAX,
    NEAR_BYTES_MAX,
    SCORED_BYTES_MAX,
)
from gossip.engine.rules import shufti
from gossip.engine.rules.anchors import derive
from gossip.engine.rules.causes import ALWAYS, packed_causes
from gossip.engine.rules.patterns import PatternError, byte_form, compile_bytes, read_pattern
from gossip.engine.rules.probes import ANCHOR_BYTES_MIN, Expression, decoration_expressions, encoded_expressions
from gossip.engine.rules.program import Probe, Program, RulePlan
from gossip.engine.rules.syntax.classes import fold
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
from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Node
from gossip.engine.rules.syntax.words import SECRET_NAME, needs_secret_name, secret_name_literals
from gossip.engine.structure.readers import READERS
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.engine.rules.model import Allowlist, Rule, RuleSet
    from gossip.schemas.detection import DecodeMode

_PREFIX_BYTES_MIN = 4
"""A shorter prefix of a pattern would be found everywhere."""


def compile_rules(
    rule_set: RuleSet, decode: DecodeMode = "anchors", *, shared: bool = True, decoration: bool = True
) -> Program:
    """Compile every rule. Raises MisuseError that names source, rule and key of a bad pattern.

    `shared`: whether to include the expressions that are the same for all rule sets in the mode `anchors`.
    `decoration`: whether text is also matched without its decoration, which does not depend on `decode`.
    """
    for allowlist in rule_set.allowlists:
        _check_allowlist(allowlist, rule_set.source)
    nodes: list[Node | None] = []
    plans: list[RulePlan] = []
    for rule in rule_set.rules:
        node, plan = _plan(rule, rule_set.source)
        nodes.append(node)
        plans.append(plan)
    by_names = [SECRET_NAME in (rule.regex or "") for rule in rule_set.rules]
    anchors = [
        None if node is None or named else derive(node, least=ANCHOR_BYTES_MIN)
        for node, named in zip(nodes, by_names, strict=True)
    ]
    found = [
        expression
        for index, node in enumerate(nodes)
        if node is not None
        for expression in (
            _by_secret_names(index, plans[index].width)
            if by_names[index]
            else _expressions(index, node, plans[index].width, scored=rule_set.rules[index].by_name)
            if anchors[index] or not _keywords_suffice(rule_set.rules[index])
            else _by_keywords(index, rule_set.rules[index], plans[index].width)
        )
    ]
    # Names such as `key` are too short to say that encoded text is worth decoding.
    decode_anchors = [None if rule.by_name else one for rule, one in zip(rule_set.rules, anchors, strict=True)]
    encoded = encoded_expressions(decode_anchors, decode)
    trees = [(number, rule_set.rules[number], node) for number, node in enumerate(nodes) if node is not None]
    decorated = decoration_expressions(trees) if decoration else []
    if not shared:
        encoded, decorated = ([one for one in some if ALWAYS not in one.causes] for some in (encoded, decorated))
    databases = _databases(found + encoded + decorated)
    if databases is None:
        found = _all_compilable(found, rule_set)
        decorated = [one for one in decorated if _database({0: one}) is not None]  # some are parts of rules
        databases = _databases(found + encoded + decorated)
        if databases is None:
            msg = "Vectorscan refuses the rules together although it accepts each of them"
            raise MisuseError(f"{rule_set.source}: {msg}; give fewer rules")
    seen = {one.probe.rule for one in found}
    plans = [
        p._replace(everywhere=bool(p.pattern) and i not in seen, worded=node is None or bool(own))
        for i, (p, node, own) in enumerate(zip(plans, nodes, decode_anchors, strict=True))
    ]
    probes = tuple(one.probe for one in found + encoded + decorated)
    causes = packed_causes(one.causes for one in found + encoded + decorated)
    return Program(tuple(plans), probes, databases[0], all(map(_is_near, found)), databases[1], causes)


def _is_near(one: Expression) -> bool:
    # The width of an expression in prefilter mode has no known bound.
    return one.width is not None and one.width <= NEAR_BYTES_MAX and not one.flags & hyperscan.HS_FLAG_PREFILTER


def _is_lined(one: Expression) -> bool:
    """Whether the hits of an expression span so few lines that they can be cached by line."""
    return one.breaks is not None and one.breaks <= LINED_BREAKS_MAX and _is_near(one)


def _expressions(rule: int, node: Node, width: int, *, scored: bool) -> list[Expression]:
    """Return a rule's expression, or two if only some alternatives of a scored rule can be cached by line."""
    whole = _expression(rule, node, width, scored=scored)
    if not scored or _is_lined(whole) or not isinstance(node, Alternate):
        return [whole]
    groups: dict[bool, list[Node]] = {}
    for item in node.items:
        groups.setdefault(_is_lined(_expression(rule, item, width, scored=True)), []).append(item)
    nodes = (Alternate(tuple(items)) if len(items) > 1 else items[0] for items in groups.values())
    return [_expression(rule, one, width, scored=True) for one in nodes]


def _expression(rule: int, node: Node, width: int, *, scored: bool) -> Expression:
    cut = beginning(node) if scored else trigger(node)
    if not scored and (cut.back is None or cut.back > NEAR_BYTES_MAX):
        head = within(cut.node, NEAR_BYTES_MAX)
        least, most = widths(head)
        if least >= _PREFIX_BYTES_MIN:
            cut = Trigger(head, most, width - least)
    limit = width if scored else MATCH_BYTES_MAX
    back = limit if cut.back is None else min(cut.back, limit)
    ahead = limit if cut.ahead is None else min(cut.ahead, limit)
    # Longer matches of a scored rule do not count, so longer hits do not either.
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
    limit = SCORED_BYTES_MAX if rule.by_name else MATCH_BYTES_MAX
    width = limit if most is None else min(most, limit)
    if rule.reader != "match" and not rule.scorer:
        raise MisuseError(f"{where}: key reader: what it reads is for the scorer; add scorer = true")
    named = SECRET_NAME in rule.regex
    if named and not (rule.by_name and needs_secret_name(parsed.node)):
        raise MisuseError(f"{where}: key regex: {SECRET_NAME} needs scorer = true, and must be part of every match")
    reader = READERS[rule.reader]
    around = breaks_around(parsed.node) if rule.by_name and reader.lined and not named else None
    plan = RulePlan(pattern.decode("ascii"), width, everywhere=False, breaks=around, ahead=reader.ahead * rule.scorer)
    loose, groups_most = (parsed.node, ()) if named else unbounded(parsed.node)
    return parsed.node, plan._replace(loose=render(loose, "re2"), most=groups_most) if any(groups_most) else plan


def rule_problem(rule: Rule, source: str) -> str | None:
    """Return the reason why a rule cannot be compiled, or None if it can."""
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
    """Return a program's two databases, or None if Vectorscan refuses an expression. Ids are indexes in the list."""
    lined: dict[int, Expression] = {}
    other: dict[int, Expression] = {}
    for number, one in enumerate(expressions):
        (lined if _is_lined(one) else other)[number] = one
    first, second = _database(lined), _database(other)
    return None if first is None or second is None else (first, second)


def _database(expressions: dict[int, Expression]) -> bytes | None:
    """Return a database that misses no hit of the expressions, or None if this Vectorscan cannot build one."""
    return shufti.compile_without_double_shufti(expressions, _compile) if shufti.is_faulty() else _compile(expressions)


def _compile(expressions: dict[int, Expression]) -> bytes | None:
    """Return the serialized database of expressions keyed by id, or None if Vectorscan refuses one."""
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


def _all_compilable(expressions: list[Expression], rule_set: RuleSet) -> list[Expression]:
    """Replace the expressions that are refused. A rule that would lose one keeps none, and RE2 searches for it."""
    parts = [(one.probe.rule, _compilable(one, rule_set.rules[one.probe.rule])) for one in expressions]
    lost = {rule for rule, found in parts if not found}
    return [one for rule, found in parts if rule not in lost for one in found]


def _compilable(one: Expression, rule: Rule) -> list[Expression]:
    """Return the first that compiles: the expression, its prefilter form, or its rule's keywords (if any)."""
    if _database({0: one}) is not None:
        return [one]
    relaxed = Expression(one.text, one.probe, one.width, hyperscan.HS_FLAG_PREFILTER)
    if _database({0: relaxed}) is not None:
        return [relaxed]
    return _by_keywords(one.probe.rule, rule, MATCH_BYTES_MAX)


def _by_keywords(number: int, rule: Rule, width: int) -> list[Expression]:
    """Return expressions that find a rule by its keywords, one of which must be near each match.

    The windows are also wide enough for a match that another one overlaps.
    """
    reach = 2 * width + KEYWORD_RADIUS_BYTES
    literals = []
    for keyword in rule.keywords:
        raw = keyword.lower().encode()
        node = Concat(tuple(Atom(fold(1 << byte)) for byte in raw))
        probe = Probe(number, reach + len(raw), reach)
        literals.append(Expression(render(node, "vectorscan").encode("ascii"), probe, len(raw), 0, raw.count(b"\n")))
    return literals


def _by_secret_names(number: int, width: int) -> list[Expression]:
    """Return expressions that find a rule by the words of `(?&secret-name)`, which are too many for one expression."""
    probe = Probe(number, width, width)
    return [
        Expression("".join(f"\\x{byte:02x}" for byte in word).encode(), probe, len(word))
        for word in secret_name_literals()
    ]


def _keywords_suffice(rule: Rule) -> bool:
    """Whether a rule's keywords can replace its regex in the database, if that has no literal.

    Such a regex runs over every byte: seven of them took a quarter of a scan with 614 rules (tests/bench/engine.py).
    """
    return not rule.by_name and bool(rule.keywords) and min(map(len, rule.keywords)) >= ANCHOR_BYTES_MIN
