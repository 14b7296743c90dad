"""Databases without the double shufti routine. They are built and checked with whichever Vectorscan is installed."""

from __future__ import annotations

import re
from random import Random

import hyperscan
import pytest

from gossip.engine.rules import compiler, shufti
from gossip.engine.rules.databases import load_database
from gossip.engine.rules.model import Rule, RuleSet
from gossip.engine.rules.probes import Expression
from gossip.engine.rules.program import Probe
from gossip.engine.rules.syntax.parser import parse_expression
from tests.property.samples import sample

AROUND = b"a line of text\n" * 9
DATADOG = rb"(?:datadog|dd)[_-]{0,3}(?:client[_-]?)?(?:api|token|key)=[0-9a-f]{32}"
AFFECTED = {
    "before a literal": [DATADOG],
    "after a boundary": [rb"(?:\b|\\[nrt])sess-[0-9A-Za-z]{40}\b"],
    "after the start of a line": [rb"(?m:^)(?:\xef\xbb\xbf)?\x22[a-z]{0,20}password"],
    "between two literals": [rb"sshpass[^\n]*(?:ab|cd|ef)[0-9]?secretword"],
    "bytes outside ASCII": [rb"(?:\xc2\xa0|\xe2\x80[\x82-\x8f]|\xef\xbc\x81)\s{0,4}[0-9]{11}"],
    "merged automata": [rb"ab[0-9]*secretword", rb"xy[0-9]*secretword"],
    "in short texts": [rb"abcd[0-9]+x", rb"xzqr[0-9]+y"],
}


def numbered(texts: list[bytes]) -> dict[int, Expression]:
    """Return expressions with their positions as ids."""
    return {number: Expression(text, Probe(number, 0, 0), None) for number, text in enumerate(texts)}


def hits(serialized: bytes, text: bytes) -> set[tuple[int, int]]:
    """Return the id and the end of each hit."""
    found: set[tuple[int, int]] = set()
    database = load_database(serialized)
    assert database is not None
    database.scan(text, match_event_handler=lambda number, _start, end, *_: found.add((number, end)))
    return found


@pytest.mark.parametrize("texts", AFFECTED.values(), ids=AFFECTED)
def test_the_routine_is_avoided_and_the_hits_are_the_same(texts: list[bytes]) -> None:
    """The hits are those of Python's matcher, in short and long texts and at every alignment."""
    plain = compiler._compile(numbered(texts))
    exact = shufti.compile_without_double_shufti(numbered(texts), compiler._compile)
    assert plain is not None
    assert exact is not None
    assert (shufti.uses_double_shufti(plain), shufti.uses_double_shufti(exact)) == (True, False)
    rng = Random(1)
    for size in [*range(32), *range(100, 132)]:
        match = sample(parse_expression(rng.choice(texts)), rng)
        text = AROUND[len(AROUND) - size :] + match + rng.choice((b"", b"\n", AROUND))
        wanted = {(number, one.end()) for number, each in enumerate(texts) for one in re.finditer(each, text)}
        assert hits(exact, text) == wanted


def test_the_added_expression_reports_nothing() -> None:
    """It has no probe, so a hit of it could not be read."""
    database = shufti.compile_without_double_shufti(numbered([b"secretword"]), compiler._compile)
    assert database is not None
    filler = sample(shufti._FILLER, Random(1))
    assert hits(database, filler) | hits(database, AROUND + filler + AROUND) == set()


def test_the_version_is_that_of_the_databases() -> None:
    """The version of the Python package is another number."""
    database = hyperscan.Database(mode=hyperscan.HS_MODE_BLOCK)
    database.compile(expressions=[b"a"])
    assert shufti.is_faulty() == (b"Version: 5.4.12 " in database.info())


def test_rules_compile_to_the_same_probes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the databases differ, also for a rule without keywords."""
    rules = RuleSet((Rule("r", regex=DATADOG.decode()),))
    programs = []
    for faulty in (False, True):
        monkeypatch.setattr(shufti, "is_faulty", lambda faulty=faulty: faulty)
        programs.append(compiler.compile_rules(rules, "thorough"))
    plain, exact = programs
    assert (exact.plans, exact.probes, exact.near) == (plain.plans, plain.probes, plain.near)
    assert [any(map(shufti.uses_double_shufti, (one.database, one.other))) for one in programs] == [True, False]


def test_a_rule_that_no_rewrite_helps_is_left_to_re2(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without keywords, it is searched for in whole documents."""
    monkeypatch.setattr(shufti, "is_faulty", lambda: True)
    monkeypatch.setattr(shufti, "_variants", lambda one: iter((one,)))
    rules = RuleSet((Rule("r", regex=DATADOG.decode()), Rule("s", regex="secretword")))
    program = compiler.compile_rules(rules, "off", decoration=False)
    assert [plan.everywhere for plan in program.plans] == [True, False]
