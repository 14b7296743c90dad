from __future__ import annotations

import functools
from random import Random
from typing import Any
from unittest.mock import patch

import pytest
import re2
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st

from gossip.engine.matching import Pattern, loose_matcher, re2_matcher
from gossip.engine.rules import shufti
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.databases import load_database
from gossip.engine.rules.loader import load_builtin
from gossip.engine.rules.model import Rule, RuleSet
from gossip.engine.rules.patterns import PatternError, byte_form, compile_bytes, read_pattern
from gossip.engine.rules.probes import Expression
from gossip.engine.rules.program import Probe, Program
from gossip.engine.rules.syntax import forms
from gossip.engine.rules.syntax.forms import render, unbounded, widths, within
from gossip.schemas.errors import MisuseError
from tests.property import regexes
from tests.property.samples import sample

Spans = list[list[tuple[int, int]]]


def spans(pattern: Any, text: bytes) -> Spans:
    """Whole matches and groups of all matches."""
    return [[found.span(n) for n in range(found.re.groups + 1)] for found in pattern.finditer(text)]


def reference(pattern: str) -> Any:
    """RE2 on the pattern as it was written, over UTF-8; the example is dropped if RE2 refuses it."""
    options = re2.Options()
    options.log_errors = False
    try:
        return re2.compile(pattern.encode(), options)
    except re2.error:
        assume(False)


def check_same(pattern: str, text: bytes) -> None:
    """Both forms of the pattern find what RE2 finds, and no match is outside the widths."""
    wanted = spans(reference(pattern), text)
    node = read_pattern(pattern).node
    assert spans(compile_bytes(byte_form(pattern)), text) == wanted
    assert spans(compile_bytes(render(node, "re2").encode("ascii")), text) == wanted
    least, most = widths(node)
    sizes = [end - start for (start, end), *_ in wanted]
    assert [size for size in sizes if size < least or (most is not None and size > most)] == []


@given(regexes.ascii_patterns(), regexes.ascii_text())
@settings(max_examples=300)
def test_rendering_over_ascii(pattern: str, text: bytes) -> None:
    """Every construct means over ASCII text what it means to RE2."""
    check_same(pattern, text)


@given(regexes.wide_patterns(), regexes.wide_text())
@settings(max_examples=200)
@example("(?i)[a\u00e8-\u00ea]{2}", "\u00e9A".encode())
def test_rendering_over_utf8(pattern: str, text: bytes) -> None:
    """Characters outside ASCII are the sequences of their UTF-8 bytes."""
    check_same(pattern, text)


@given(regexes.ascii_patterns(), regexes.ascii_text(), st.integers(0, 12))
@settings(max_examples=200)
@example("a{2,9}b", b"aaaab", 4)
def test_a_match_begins_with_one_of_the_beginning(pattern: str, text: bytes, most: int) -> None:
    """Which is never longer than it may be."""
    reference(pattern)
    head = within(read_pattern(pattern).node, most)
    assert (widths(head)[1] or 0) <= most
    beginning = compile_bytes(render(head, "re2").encode("ascii"))
    starts = [found.start() for found in compile_bytes(byte_form(pattern)).finditer(text)]
    assert [start for start in starts if beginning.match(text, start) is None] == []


@given(regexes.ascii_patterns(), regexes.ascii_text())
@settings(max_examples=200)
@example("a{1,2}b?", b"aaab aab")
@example("(a{1,2}?|ab)(b*)", b"aaab aab")
@example("((a|b){1,3}c)?(1{2,3})", b"abac111 babac1111")
def test_without_bounds_matches_are_the_same(pattern: str, text: bytes) -> None:
    """Or told apart, and looked for with their bounds."""
    reference(pattern)
    with patch.object(forms, "_LONG_MIN", 1):
        loose, most = unbounded(read_pattern(pattern).node)
    exact = byte_form(pattern)
    others = loose_matcher(exact, render(loose, "re2").encode("ascii"), most), Pattern(exact).spans
    for start in range(len(text) + 1):
        call = text, start, len(text), False
        assert [other(*call) for other in others] == [re2_matcher(exact)(*call)] * 2


@functools.lru_cache(maxsize=16)
def rule_of(pattern: str) -> RuleSet:
    """A set of one rule."""
    return RuleSet((Rule("r", regex=pattern, keywords=("a",)),))


AROUND = b"a line of text\n" * 9
"""Short texts are read by another engine of Vectorscan than long ones."""


def uncovered(pattern: str, text: bytes) -> list[tuple[int, int]]:
    """Matches, in the text alone and amid others, that no hit of the database leads to."""
    try:
        program = compile_rules(rule_of(pattern))
    except MisuseError:
        assume(False)
    if program.plans[0].everywhere:
        return []
    databases = databases_of(program)
    return [span for data in (text, AROUND + text + AROUND) for span in missed(program, databases, 0, data)]


def databases_of(program: Program) -> list[Any]:
    """Those that it has, loaded."""
    return [load_database(each) for each in (program.database, program.other) if each]


def missed(program: Program, databases: list[Any], rule: int, text: bytes) -> list[tuple[int, int]]:
    """Matches of a rule that no hit leads to."""
    hits: list[tuple[int, int]] = []

    def on_hit(probe: int, _start: int, end: int, _flags: int, _context: object) -> None:
        if program.probes[probe].rule == rule:
            hits.append((probe, end))

    for database in databases:
        database.scan(text, match_event_handler=on_hit)
    places = [(end - program.probes[probe].back, end + program.probes[probe].ahead) for probe, end in hits]
    found = [one.span() for one in compile_bytes(program.plans[rule].pattern.encode()).finditer(text)]
    # A rule whose expression was replaced by its keywords finds nothing without one of them: so it says.
    return [(a, b) for a, b in found if not any(low <= a and b <= high for low, high in places)]


def test_long_texts_hide_no_match() -> None:
    """Random matches of every built-in rule are found amid other text, at several alignments."""
    rules = load_builtin()
    program = compile_rules(rules)
    databases, rng = databases_of(program), Random(1)
    lost = []
    for number, rule in enumerate(rules.rules):
        if rule.regex and not rule.scorer:
            node = read_pattern(rule.regex).node
            after = "\n".join(("", *rule.keywords[:1], "")).encode()  # some rules are found by their keywords
            text = b"".join(AROUND[shift:] + sample(node, rng) + after for shift in range(0, 32, 3)) + AROUND
            lost += [rule.id] if missed(program, databases, number, text) else []
    assert lost == []


@given(regexes.ascii_patterns(), regexes.ascii_text())
@settings(max_examples=100)
def test_rewrites_for_vectorscan_keep_every_hit(pattern: str, text: bytes) -> None:
    """Over ordinary text, each rewrite that avoids double shufti matches exactly what the expression matches."""
    reference(pattern)
    original = Expression(render(read_pattern(pattern).node, "vectorscan").encode(), Probe(0, 0, 0), None)
    found = [spans(compile_bytes(one.text), text) for one in shufti._variants(original)]
    assert found == [found[0]] * len(found)


@given(regexes.ascii_patterns(), regexes.ascii_text())
@settings(max_examples=250)
@example("(?:a{1,3}b){1,9}", b"aabababaaab")
@example("\\n(?m:^)", b"a\n")
def test_prefilter_leads_to_every_match(pattern: str, text: bytes) -> None:
    """Each match that RE2 finds has a hit of Vectorscan from which its window is computed."""
    text = b"a" + text  # the rule's keyword
    assert uncovered(pattern, text) == []


@given(regexes.wide_patterns(), regexes.wide_text())
@settings(max_examples=150)
def test_prefilter_leads_to_every_wide_match(pattern: str, text: bytes) -> None:
    """The same outside ASCII."""
    assert uncovered(pattern, b"a" + text) == []


@pytest.mark.parametrize("pattern", ["(", "a**", "[b-a]", "\\8", "(?=a)", "a{1001}", "\\p{Foo}"])
def test_what_re2_refuses_is_refused(pattern: str) -> None:
    """With an error of ours."""
    with pytest.raises(PatternError):
        read_pattern(pattern)
