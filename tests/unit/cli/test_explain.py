"""`gossip explain`: what each gate measured, the verdict of a scan, and never a secret."""

from __future__ import annotations

import base64
import gzip
import json
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from gossip.flows.explain import place_of
from tests.support.archives import zipped
from tests.support.cli import gossip
from tests.support.tokens import chars, github

if TYPE_CHECKING:
    from pathlib import Path

RULES = """
[[rules]]
id = "pat"
regex = '''ghp_[0-9A-Za-z]{36}'''
keywords = ["ghp_"]
entropy = 3.0
confidence = 7
validator = "github"

[[rules]]
id = "word"
regex = '''word = "([0-9a-z-]{6,40})"'''
keywords = ["word"]
confidence = 5
"""
TOKEN = github(Random(5)).decode()
TAIL = """
  passed    safelist: not a known example or dummy value
  passed    safelist-secret: not a placeholder
  passed    uuid: not a UUID
  passed    allowlist: not on an allowlist
"""[1:]


@pytest.fixture
def rules(tmp_path: Path) -> str:
    """Two rules."""
    file = tmp_path / "rules.toml"
    file.write_text(RULES)
    return str(file)


def explained(place: str, rules: str) -> str:
    """The text for a place."""
    ran = gossip("explain", place, "--rules", rules)
    assert (ran.code, ran.err) == (0, b""), ran.err
    return ran.out.decode()


def test_a_finding_gate_by_gate(tmp_path: Path, rules: str) -> None:
    """Whole output: what was measured of each gate, and the verdict."""
    file = tmp_path / "a.py"
    file.write_text(f"first\nkey = {TOKEN}\n")
    assert explained(f"{file}:2", rules) == (
        f"{file}:2:7  pat  ghp_...(40)\n"
        "  passed    keyword: found 'ghp_' in the match\n"
        "  passed    entropy: 4.73 bits per byte; the rule requires 3\n"
        + TAIL
        + "  passed    inline-allow: no comment such as gossip:allow applies\n"
        "  passed    validator: well-formed, which does not mean that it works\n"
        "  passed    confidence: 10 of 10\n"
        "  a finding, confidence 10 of 10\n\n"
    )
    assert explained(f"{file}:1", rules) == f"{file}:1  no rule's pattern matches here\n\n"


def test_what_is_rejected_says_by_which_gate(tmp_path: Path, rules: str) -> None:
    """The last gate of each is the one that rejected."""
    file = tmp_path / "a.txt"
    lines = [
        f"{TOKEN[:-1]}{'a' if TOKEN[-1] != 'a' else 'b'}",
        f"{TOKEN} # gossip:allow",
        "ghp_" + "a" * 36,
        'word = "changeme"',
        'word = "123e4567-e89b-12d3-a456-426614174000"',
        "a word, and nothing else",
    ]
    file.write_text("\n".join(lines))
    last = {
        number: [line for line in explained(f"{file}:{number}", rules).splitlines() if line][-2:]
        for number in range(1, 7)
    }
    assert last == {
        1: [
            "  rejected  validator: malformed: wrong checksum or structure",
            "  not a finding: rejected by the validator check",
        ],
        2: [
            "  rejected  inline-allow: a comment such as gossip:allow applies",
            "  not a finding: rejected by the inline-allow check",
        ],
        3: [
            "  rejected  entropy: 0.67 bits per byte; the rule requires 3",
            "  not a finding: rejected by the entropy check",
        ],
        4: ["  rejected  safelist: a known example or dummy value", "  not a finding: rejected by the safelist check"],
        5: ["  rejected  uuid: a UUID, which this rule does not report", "  not a finding: rejected by the uuid check"],
        6: [f"{file}:6  no rule's pattern matches here", "  rules tried because of the keyword 'word': word"],
    }


def test_what_is_wrapped(tmp_path: Path, rules: str) -> None:
    """Encodings and archives are followed, and named."""
    file = tmp_path / "a.txt"
    file.write_text(f"x = {base64.b64encode(TOKEN.encode()).decode()}\n")
    assert explained(f"{file}:1", rules).splitlines()[:2] == [
        f"{file}:1:5  pat  ghp_...(40)",
        "  decoded   base64",
    ]
    packed = tmp_path / "b.txt.gz"
    packed.write_bytes(gzip.compress(TOKEN.encode()))
    (first, *_) = explained(str(packed), rules).splitlines()
    assert first.startswith(f"{packed}!")
    assert first.endswith(":1:1  pat  ghp_...(40)")


def records(file: Path, *options: str) -> list[dict[str, Any]]:
    """The candidates of a file under the built-in rules."""
    ran = gossip("explain", str(file), "--format", "jsonl", *options)
    assert ran.code == 0, ran.err
    return [json.loads(line) for line in ran.out.splitlines()]


def test_the_parts_of_a_score_add_up(tmp_path: Path) -> None:
    """Their sum is the total of the JSON form, which has its own wording. A look-alike gets a reason and no score."""
    file = tmp_path / "a.ini"
    file.write_text(f'password = "{chars(Random(3), 14)}"\nsecret_path = "/etc/a/b.pem"\n')
    record = records(file)[0]
    total = record["scored"]["total"]
    assert record["gates"][0] == {"name": "scorer", "passed": True, "measured": f"{total} of at least 0"}
    lines = gossip("explain", str(file)).out.decode().splitlines()
    assert lines[1] == f"  passed    scorer: looks like a secret (score {total}; a secret scores 0 or more)"
    assert sum(int(line.split()[0]) for line in lines if line.startswith("    ")) == total
    assert lines[-3] == "  rejected  scorer: looks like information about a secret, such as its path"


def test_the_verdicts_are_those_of_a_scan_and_no_secret_is_shown(tmp_path: Path) -> None:
    """Of many lines under the built-in rules: what has no rejecting gate is what a scan reports, at its confidence."""
    rng = Random(11)
    secrets = [github(rng).decode() for _ in range(4)] + [chars(rng, 20) for _ in range(12)] + ["next-page"]
    names = ("password", "token", "api_key", "checksum", "client_secret", "note")
    file = tmp_path / "many.py"
    lines = [f'{rng.choice(names)} = "{secret}"\n' for secret in secrets]
    file.write_text("".join([f"token = '{secrets[0]}'\n", *lines]))
    found = records(file)
    ran = gossip("scan", "-q", "--format", "jsonl", str(file))
    reported = {(f["rule_id"], f["start"], f["end"], f["confidence"]) for f in ran.findings}
    assert reported == {(r["rule"], r["start"], r["end"], r["confidence"]) for r in found if not r["rejected_by"]}
    assert {r["rejected_by"] for r in found} >= {"", "scorer", "shadowed"}
    text = gossip("explain", str(file)).out.decode() + json.dumps(found)
    assert [secret for secret in secrets if secret in text or secret[4:12] in text] == []
    for record in found:
        failed = [gate["name"] for gate in record["gates"] if not gate["passed"]]
        assert failed == ([record["rejected_by"]] if record["rejected_by"] else [])
        if record["scored"] and record["rejected_by"] != "scorer":
            assert record["scored"]["total"] >= record["scored"]["needed"]


@pytest.mark.parametrize("what", ["none.txt", ".", "a.zip!none.txt:1"])
def test_what_cannot_be_read(what: str, tmp_path: Path, rules: str) -> None:
    """One line, and exit code 2."""
    (tmp_path / "a.zip").write_bytes(zipped([("a!b.txt", b"x")]))
    ran = gossip("explain", str(tmp_path / what), "--rules", rules)
    assert (ran.code, ran.out, len(ran.error_lines)) == (2, b"", 1)


def test_a_place_as_a_scan_shows_it(tmp_path: Path, rules: str) -> None:
    """Also of an archive's member: the others are not explained."""
    held = [("other.txt", github(Random(6))), ("a!b.txt", b"\n" + TOKEN.encode())]
    (tmp_path / "a!.zip").write_bytes(zipped(held))
    ran = gossip("scan", "-q", str(tmp_path / "a!.zip"), "--rules", rules, "-f", "text")
    shown = [line.split()[1] for line in ran.out.decode().splitlines() if line.startswith("  at ")]
    assert shown == [f"{tmp_path}/a!.zip!other.txt:1:1", f"{tmp_path}/a!.zip!a!b.txt:2:1"]
    for place in shown:
        heads = [line.split()[0] for line in explained(place, rules).splitlines() if line and line[0] != " "]
        assert heads == [place]


def test_places(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A file that is called like a place is that file."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "odd:3").write_text("")
    assert [place_of(text) for text in ("a.py", "a.py:3", "a.py:3:7", "odd:3", "odd:3:4")] == [
        ("a.py", None),
        ("a.py", 3),
        ("a.py", 3),
        ("odd:3", None),
        ("odd:3", 4),
    ]
