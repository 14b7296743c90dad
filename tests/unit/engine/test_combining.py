"""A program that is made from that of the built-in rules gives the results of compiling its rules whole."""

from __future__ import annotations

import base64
from dataclasses import replace
from functools import cache
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from gossip.engine.detect import prefilter
from gossip.engine.detect.delta import precheck
from gossip.engine.detect.detector import Base, Detector
from gossip.engine.detect.windows import HIT_BITS, HIT_MASK
from gossip.engine.rules import compiler, loader
from gossip.engine.rules.combining import combined, divided, narrowed
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.examples import expand
from gossip.engine.rules.model import Allowlist, Component, Rule, RuleSet
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.run.detector import build_detector, build_precheck, program_of
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import MisuseError
from tests.support.scanning import builtin_detector

if TYPE_CHECKING:
    from gossip.engine.rules.program import Program
    from gossip.schemas.detection import DecodeMode

TOKEN = Rule("token", regex=r"\b(tok_[0-9]{8})")
SIMILAR = Rule("similar", regex=r"\b(tok_[a-f]{8})")
"""Has the same literal as TOKEN, so both need the same expressions for encoded text."""
PIN = Rule("pin", regex=r"(?i)\bpincode=([0-9]{6})")
BLOCK = Rule("block", regex=r"=BEGIN BLOCK=\n((?:[a-z0-9]{8}\n){3})=END=")
WORDLESS = Rule("wordless", regex=r"([G-K][0-9]{2}[G-K][0-9]{6})")
NAMED = Rule("named", regex=r"(?i)pass[a-z]{0,8} ?[:=]", keywords=("pass",), scorer=True, reader="assignment")
BUILTIN = RuleSet((TOKEN, Rule("file", path=r"\.key$"), SIMILAR, PIN, BLOCK, WORDLESS, NAMED))

OWN = Rule("own", regex=r"\b(acme-[0-9]{8})")
FAR = Rule("far", regex=r"[a-z]+(?:[0-9]{3}-)+9999")
SECRETS = (
    *(b"tok_31415926", b"tok_fadebcad", b"PinCode=271828", b"H31J415926"),
    b'password = "xK9mQ2vL7pR4wZ8n"',  # gossip:allow
    *(b"=BEGIN BLOCK=\nq1w2e3r4\nt5y6u7i8\no9p0a1s2\n=END=", b"acme-16180339", b"ab123-456-9999", b"tok_2718"),
    b'clave = "Zp3vT8qW1nB6yH4s"',  # gossip:allow
)
FORMS = (
    *(bytes, bytes, base64.b64encode, lambda text: text.hex().encode()),
    lambda text: base64.b64encode(base64.b64encode(text)),
    lambda text: b"".join(b"%%%02x" % byte for byte in text),
    lambda text: b"line\\n" + text.replace(b" ", b"\\n"),
    lambda text: b"# " + text.replace(b" =BEGIN", b"\n=BEGIN").replace(b"\n", b"\n# "),
    lambda text: text.replace(b" = ", b"</b> = "),
)


def changed(*rules: Rule, without: tuple[Rule, ...] = ()) -> RuleSet:
    """Return BUILTIN without some rules, and with others added or in the place of those with their ids."""
    return RuleSet(tuple({rule.id: rule for rule in (*BUILTIN.rules, *rules) if rule not in without}.values()))


CASES: dict[str, tuple[RuleSet, DecodeMode]] = {
    "one of two with a literal": (changed(without=(TOKEN, NAMED)), "anchors"),
    "both with a literal": (changed(without=(TOKEN, SIMILAR, BLOCK)), "anchors"),
    "other order": (RuleSet(BUILTIN.rules[::-1]), "anchors"),
    "added": (changed(OWN, replace(TOKEN, id="copy"), Rule("pem", path=r"\.pem$")), "anchors"),
    "unbounded": (changed(FAR, replace(OWN, components=(Component("pin"),)), without=(SIMILAR,)), "anchors"),
    "overridden": (
        changed(replace(TOKEN, regex="tok_[0-9]{4}"), replace(NAMED, keywords=("pass", "clave"))),
        "anchors",
    ),
    "gates": (changed(replace(PIN, allowlists=(Allowlist(regexes=("^27",)),)), replace(SIMILAR, entropy=7)), "anchors"),
    "off": (changed(OWN, without=(PIN,)), "off"),
    "thorough": (BUILTIN, "thorough"),
}


@cache
def builtin_program() -> Program:
    """The program of BUILTIN."""
    return compile_rules(BUILTIN)


def both(name: str) -> tuple[Detector, Detector]:
    """Return the detectors of a case, with the combined program and with the whole one."""
    rules, decode = CASES[name]
    division = divided(rules, BUILTIN)
    own = compile_rules(division.own, decode, shared=False)
    program = combined(division, builtin_program(), own, decoding=decode != "off")
    return Detector(rules, program), Detector(rules, compile_rules(rules, decode))


def document(rng: Random, lines: int = 6) -> bytes:
    """Return lines that each hold two secrets, plain or encoded or decorated together."""
    return b"".join(rng.choice(FORMS)(b" ".join(rng.sample(SECRETS, 2))) + b" ;\n\n" for _ in range(lines))


def meanings(detector: Detector, data: bytes) -> set[object]:
    """Return the hits in a document, with their probes in place of their numbers."""
    return {(hit >> HIT_BITS, detector.program.probes[hit & HIT_MASK]) for hit in detector.search(data) or ()}


@pytest.mark.parametrize("name", CASES)
def test_same_as_compiling_whole(name: str) -> None:
    """Plans, hits, matches and counts are equal, for whole documents and for deltas."""
    ours, whole = both(name)
    assert (ours.program.plans, ours.program.near) == (whole.program.plans, whole.program.near)
    rng, found = Random(name), 0
    for _ in range(25):
        data, more = document(rng), document(rng, 2)
        assert (meanings(ours, data), ours.quiet(more)) == (meanings(whole, data), whole.quiet(more))
        expected = whole.scan([data])
        assert ours.scan([data]) == expected
        found += len(expected.matches)
        data += b".\n" * 600
        hits = ours.search(data)
        assert hits is not None
        relative = ours.search(more + data, Base(hits, len(data), [(len(more), 0, len(data))]))
        assert ours.confirm(more + data, relative) == whole.scan([more + data])
    assert found > 25
    assert +ours.suppressed == +whole.suppressed


@pytest.mark.parametrize("held", [1, 7])
def test_flood_of_hits_from_two_databases(monkeypatch: pytest.MonkeyPatch, held: int) -> None:
    """Hits that are too many to hold are merged in order, or decoration would be removed in the wrong places."""
    ours, whole = both("added")
    data = b"".join(b"%s\\n%s\n%s" % (b"x", secret, b".\n" * 2000) for secret in (SECRETS[6], SECRETS[0]) * 4)
    expected = whole.scan([data])
    monkeypatch.setattr(prefilter, "HITS_HELD_MAX", held)
    assert (ours.scan([data]), len(expected.matches)) == (expected, 12)


def test_narrowed_program_decodes_what_the_whole_does() -> None:
    """A rule without a literal is found in text that only the literals of dropped rules reveal."""
    full, _ = both("added")
    number = full.rule_set.rules.index(WORDLESS)
    first = Detector(precheck(full.rule_set, frozenset({number})), narrowed(full.program, [number]))
    texts = [base64.b64encode(b"%s and H31J415926" % other) for other in (SECRETS[0], SECRETS[6], b"no literal")]
    found = [[(match.rule, match.secret) for match in first.scan([text]).matches] for text in texts]
    assert found == [[(0, b"H31J415926")], [(0, b"H31J415926")], []]


@pytest.mark.parametrize(
    "rules",
    [
        changed(replace(OWN, regex="(")),
        changed(replace(TOKEN, secret_group=2)),
        changed(replace(TOKEN, reader="assignment")),
        changed(replace(PIN, path="[", source="mine.toml"), replace(OWN, regex="x*")),
        changed(replace(PIN, allowlists=(Allowlist(paths=("(",)),))),
        RuleSet(BUILTIN.rules, (Allowlist(regexes=("*",)),), "mine.toml"),
    ],
)
def test_same_refusals(rules: RuleSet) -> None:
    """A pattern is checked even if its rule needs no compiling."""
    with pytest.raises(MisuseError) as expected:
        compile_rules(rules)
    with pytest.raises(MisuseError) as raised:
        program_of(rules, BUILTIN, None, "anchors")
    assert str(raised.value) == str(expected.value)


def config(**options: Any) -> ScanConfig:
    """The settings of a scan with the shared cache."""
    return ScanConfig((), bytes(32), cache_folder=default_cache_folder(), **options)


@pytest.fixture
def compiled(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The ids of the rules whose regex is compiled once the built-in rules are at hand, which are not parsed again."""
    builtin_detector()
    ids: list[str] = []

    def recording(rule_set: RuleSet, *args: Any, **keys: Any) -> Program:
        ids.extend(rule.id for rule in rule_set.rules if rule.regex)
        return compile_rules(rule_set, *args, **keys)

    monkeypatch.setattr(compiler, "compile_rules", recording)
    monkeypatch.setattr(loader, "BUILTIN_DIR", None)
    return ids


@pytest.mark.parametrize(
    "options",
    [
        {"disabled_rules": ("tag:generic",)},
        {"enabled_rules": ("generic-api-key",)},
        {"allow_comments": False},
        {"decode": "off"},
        {"decode": "thorough"},
    ],
    ids=str,
)
def test_options_compile_no_rule(compiled: list[str], options: dict[str, Any]) -> None:
    """Nor does the precheck of an incremental scan with these options."""
    detector = build_detector(config(**options))
    build_precheck(config(**options), detector, detector.wordless)
    assert compiled == []


def extending(folder: Path) -> str:
    """Write a rule file that adds a rule, changes a gate, and disables a family; return its path."""
    path = folder / "rules.toml"
    path.write_text(
        "[extend]\nuseDefault = true\ndisabledRules = ['file:cloud']\n[[allowlists]]\npaths = ['^vendor/']\n"
        f"[[rules]]\nid = 'own'\nregex = '{OWN.regex}'\n"
        "[[rules]]\nid = 'generic-api-key'\n[[rules.allowlists]]\nregexes = ['^Zp3']\n"
    )
    return str(path)


def test_rule_file_compiles_only_its_own_rules(compiled: list[str], tmp_path: Path) -> None:
    """Its rule and the built-in ones both find their secrets."""
    detector = build_detector(config(rules=extending(tmp_path)))
    matches = detector.scan([b"\n".join((base64.b64encode(b"key: " + SECRETS[6]), SECRETS[4]))]).matches
    assert [detector.rule_set.rules[match.rule].id for match in matches] == ["own", "generic-api-key"]
    assert compiled in (["own"], [])  # the cache is shared with other tests


@pytest.mark.slow
def test_builtin_rules_with_a_rule_file(tmp_path: Path) -> None:
    """The examples of all built-in rules, plain and encoded, give the same results as with the whole program."""
    ours = build_detector(config(rules=extending(tmp_path)))
    whole = Detector(ours.rule_set, compile_rules(ours.rule_set))
    assert ours.program.plans == whole.program.plans
    rng = Random(0)
    for rule in builtin_detector().rule_set.rules:
        for example in rule.examples[:1]:
            text = (example if rule.verbatim else expand(example, rule.id)).encode()
            data = b"\n".join((text, rng.choice(FORMS)(text + b" " + rng.choice(SECRETS))))
            assert (meanings(ours, data), ours.scan([data])) == (meanings(whole, data), whole.scan([data]))
    assert ours.suppressed == whole.suppressed
