"""The scorer: its facts, its sum, and what a rule with `scorer` does with them."""

from __future__ import annotations

from base64 import b64encode
from dataclasses import replace
from pathlib import Path

import pytest

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.loader import load_builtin, load_file
from gossip.engine.rules.model import Rule, RuleSet
from gossip.engine.rules.patterns import byte_form, compile_bytes
from gossip.engine.scorer.features import facts_of, read_value
from gossip.engine.scorer.model import Scorer, load_scorer, ruled_out, scorer_version
from gossip.engine.scorer.words import Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name
from gossip.schemas.errors import MisuseError

ENTRY = Entry(b"dbToken", b"ab-C1", b" = '", b"let user = 1; ", b"'; end")
LEXICON = Lexicon({"^ab": 20, "ab$": 40}, usual="open this", other="sesame what need")
RANDOM = b"q7Vz9" + b"kRw2Xm4T"


def test_facts() -> None:
    """All of them, of one entry."""
    outline, details = facts_of(ENTRY, LEXICON)
    assert outline == sorted(
        [
            *("c:random:aA0-", "cs:random:aA0-:5", "g: = '", "gk:=q", "gm:=q:random:0"),
            *("k:any token", "kc:any token:random:aA0-", "km:any token:random", "ks:any token:random:5", "make:random"),
            *("s:random:5", "share:0:5", "w:db", "w:db token", "w:token"),
            *("wm:token:random",),
        ]
    )
    assert details == sorted(
        [
            *("$0", "^a", "a:'; ", "b:;", "cr:aA0-:1"),
            *("e:random:5:4", "eq:0", "f:end", "l:1", "l:let"),
            *("l:user", "m:random:-", "mr:random:3", "p:1", "r:3"),
            *("ru:0:5", "sh:a-A0", "t:random:4", "up:1", "~-c1$"),
            *("~^ab-", "~ab-c", "~b-c1"),
        ]
    )


@pytest.mark.parametrize(
    ("name", "kind", "telling"),
    [
        *((name, "password", True) for name in ("DB_PASSWORD", "PGPASSWORD", "dbPwd2", "password_prod", "Contraseña")),
        *(("clientSecret", "secret", True), ("secret_id", "secret", True), ("apiKey", "key", True)),
        *(("key", "any key", False), ("passwordSalt", "password", False), ("secretName", "secret", False)),
        *(("pageToken", "any token", False), ("public_key", "any key", False), ("token.ts", "any token", False)),
        *((name, "", False) for name in ("monkey", "compass", "secretary", "tokenizer")),
    ],
)
def test_names(name: str, kind: str, telling: bool) -> None:
    """What a name is of, and whether it leaves no doubt."""
    read = read_name(name.encode())
    assert (read.kind, read.telling) == (kind, telling)


def test_words() -> None:
    """The fewest that spell the letters; none where they would be too short to be meant."""
    spelled = [LEXICON.words(letters) for letters in ("open", "opensesame", "opensesamex", "isitmy")]
    assert spelled == [["open"], ["open", "sesame"], [], []]


def test_a_value_is_judged_for_what_it_is() -> None:
    """Base64 by what it says, a login by its password, a token by what follows its prefix."""
    values = (b64encode(b"open sesame"), b64encode(b"jane:" + RANDOM), b"acme_key_" + RANDOM * 2, b"isthiswhatweneed")
    read = [read_value(value, LEXICON) for value in values]
    assert [(value.text, value.outline.make, value.outline.wording) for value in read] == [
        ("open sesame", "words", "2/1"),
        (RANDOM.decode(), "random", ""),
        (RANDOM.decode() * 2, "random", ""),
        ("isthiswhatweneed", "words", "sentence"),
    ]


@pytest.mark.parametrize(
    ("entry", "kind"),
    [
        (ENTRY, ""),
        (ENTRY._replace(name=b"publicKey"), "public"),
        (ENTRY._replace(name=b"keyHash"), "about"),
        (ENTRY._replace(value=b"$2a$b"), "hash"),
        (ENTRY._replace(value=b"ab...C1"), "cut"),
        (ENTRY._replace(value=b64encode(b'{\n "a": 1}')), "document"),
        (ENTRY._replace(value=b"[a-z0-9]+"), "pattern"),
        (ENTRY._replace(value=b"\\U0001F5AE"), "escaped"),
        (ENTRY._replace(after=b"${NAME}"), "reference"),
        (ENTRY._replace(before=b"user, ", after=b"', 'x'"), "name"),
        (ENTRY._replace(before=b"f(user='x', ", after=b"', n='x')"), ""),
        (ENTRY._replace(after=b"': 1}"), "name"),
        (ENTRY._replace(before=b'"AWS::IAM::'), "address"),
        (ENTRY._replace(before=b'"db::server::'), ""),
    ],
)
def test_what_rules_a_secret_out(entry: Entry, kind: str) -> None:
    """Its name, its form or its place; then no weight helps."""
    generous = Scorer(1000, {}, LEXICON, ((0, 4),), 0)
    assert (ruled_out(entry), generous.confidence(entry)) == (kind, 0 if kind else 4)


def test_sum_and_steps() -> None:
    """The bias and the weight of each fact once; the first step that is reached gives the confidence."""
    weights = {"c:random:aA0-": 20, "w:token": 5, "~ab-c": 5, "p:1": 25, "elsewhere": 900}

    def judged(bias: int, floor: int = -100) -> int:
        return Scorer(bias, weights, LEXICON, ((5, 7), (0, 4)), floor).confidence(ENTRY)

    assert [judged(bias) for bias in (-50, -51, -56)] == [7, 4, 0]
    assert [judged(-50, floor) for floor in (-25, -24)] == [7, 0]


def test_what_is_remembered_changes_nothing() -> None:
    """The same entries again, and more than are remembered, with the same answers."""
    scorer = load_scorer()
    entries = [Entry(b"password", b"Kq%dzV%dx" % (n, n * n)) for n in range(5000)]
    first = list(map(scorer.confidence, entries))
    assert first == list(map(scorer.confidence, entries))
    assert first[::500] == [load_scorer().confidence(entry) for entry in entries[::500]]


def test_shipped_weights() -> None:
    """They are a model: steps fall, and a random value given to a name of a secret beats a word and a reference."""
    scorer = load_scorer()
    assert list(scorer.steps) == sorted(scorer.steps, reverse=True)
    values = (RANDOM, b"password", b"self.settings.value")
    assert [scorer.confidence(Entry(b"password", value, b' = "')) >= 4 for value in values] == [True, False, False]


def test_rule_with_scorer(tmp_path: Path) -> None:
    """The key is read, what the model drops is counted, and the rule's identity holds the weights'."""
    path = tmp_path / "rules.toml"
    path.write_text("[[rules]]\nid = 'r'\nregex = '''token=(\\w{4,40})'''\nscorer = true\n")
    rules = load_file(path)
    assert rules == RuleSet((Rule("r", regex=r"token=(\w{4,40})", scorer=True),))
    detector = Detector(rules, compile_rules(rules))
    assert detector.scan([b"token=get_token"]).matches == []
    assert dict(detector.suppressed) == {"scorer": 1}
    assert [match.secret for match in detector.scan([b"token=" + RANDOM * 2]).matches] == [RANDOM * 2]
    plain = Rule("r", regex=r"token=(\w{4,40})")
    assert plain.fingerprint != rules.rules[0].fingerprint
    assert len(scorer_version()) == 32


def test_rule_with_reader(tmp_path: Path) -> None:
    """It is part of the rule's identity, and needs the scorer. A value that two matches lead to is one finding."""
    path = tmp_path / "rules.toml"
    path.write_text("[[rules]]\nid = 'r'\nregex = 'pass|word'\nscorer = true\nreader = 'table'\n")
    rules = load_file(path)
    found = Detector(rules, compile_rules(rules)).scan([b"user;password\njane;" + RANDOM + b"\n"]).matches
    assert [(match.secret, match.line, match.column) for match in found] == [(RANDOM, 2, 6)]
    assert rules.rules[0].fingerprint != replace(rules.rules[0], reader="match").fingerprint
    with pytest.raises(MisuseError, match="rule 'r': key reader: what it reads is for the scorer; add scorer = true"):
        compile_rules(RuleSet((replace(rules.rules[0], scorer=False),)))


def test_the_busiest_regex_is_small_enough_for_the_quick_engine_of_re2() -> None:
    """`Prog::Flatten` prepares it only for up to 512 instructions."""
    regex = next(rule.regex for rule in load_builtin().rules if rule.id == "generic-api-key")
    assert compile_bytes(byte_form(regex)).programsize <= 512
