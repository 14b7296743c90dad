"""Rule files of all formats, and filters: what is wrong is misuse, and what is right can be used."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path

from gossip.engine.detect.detector import Detector
from gossip.engine.detect.gates.allowlist import CompiledAllowlist, Parts, Verdict
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.filters.evaluate import compiled
from gossip.engine.rules.filters.expr import FilterError
from gossip.engine.rules.filters.split import filter_allowlists
from gossip.engine.rules.filters.syntax import parse_filter
from gossip.engine.rules.loader import load_file
from gossip.schemas.errors import MisuseError
from tests.fuzz.harness import target

TEXT = b"my key = abcdef0123 in a text\n"
TOML = """
title = "mine"
[[rules]]
id = "one"
regex = '''key = ([a-f0-9]{10})'''
entropy = 1.5
keywords = ["key"]
filter = '''attributes["path"] endsWith ".md" || len(finding.secret) < 4'''
[[rules.allowlists]]
regexTarget = "line"
regexes = ["example"]
[[rules.components]]
id = "two"
withinLines = 3
[[rules]]
id = "two"
regex = 'my'
validator = "jwt"
[allowlist]
paths = ["vendor/"]
"""
KINGFISHER = """
rules:
  - name: One
    id: k.one.1
    pattern: |
      (?xi) key \\s* = \\s* ( [a-f0-9]{10} ) \\b  # a comment
    min_entropy: 1.5
    confidence: medium
    pattern_requirements: {min_digits: 2, ignore_if_contains: ["test"]}
    depends_on_rule: [{rule_id: k.two, variable: X}]
"""
BETTERLEAKS = """
[[rules]]
id = 'one'
regex = "key = (?P<a>[a-f0-9]{2})([a-f0-9]{8})"
valueGroup = 2
confidence = 'high'
specificity = 0
tokenEfficiency = true
filter = '''let a = finding["captures"]?.a ?? ""; setConfidence("low") == "low" && (let b = len(a); b > 3)'''
components = [{ id = 'two', within = '5L,200C', optional = true }]
[[rules]]
id = 'two'
regex = 'my'
skipReport = true
"""
GENERATED = """
rules:
- id: k.one
  name: One
  pattern: key = ([a-f0-9]{10,2000})
  depends_on_rule: [{rule_id: k.two, variable: X, within: 5L}]
  betterleaks_filter:
    kind: call
    callee: {kind: identifier, value: containsAny}
    arguments:
    - kind: member
      node: {kind: identifier, value: finding}
      property: {kind: string, value: secret}
    - {kind: array, nodes: [{kind: string, value: sample}]}
"""
NOSEY = """
rules:
- name: One
  id: np.one.1
  pattern: 'key = (?P<a>[a-f0-9]{10})(?!\\w)'
  categories: [api, fuzzy, secret]
  examples: ['key = abcdef0123']
"""


@cache
def folder() -> tempfile.TemporaryDirectory[str]:
    """Where files of one input after the other lie."""
    return tempfile.TemporaryDirectory()


def rule_seeds() -> Iterator[tuple[str, bytes]]:
    """One file of each format."""
    yield "gossip.toml", TOML.encode()
    yield "betterleaks.toml", BETTERLEAKS.encode()
    yield "kingfisher.yaml", KINGFISHER.encode()
    yield "generated.yaml", GENERATED.encode()
    yield "nosey.yaml", NOSEY.encode()


@target("rules", rule_seeds, 2048)
def check_rules(data: bytes) -> None:
    """A file is refused, or its rules have fingerprints, compile and scan."""
    path = Path(folder().name) / "rules"
    path.write_bytes(data)
    with suppress(MisuseError):
        rules = load_file(path)
        assert len(rules.policy_hash) == 32
        detector = Detector(rules, compile_rules(rules, "off"))
        detector.scan([TEXT])


SCOPE = {"path": b"src/a.md", "git.sha": b"ab12"}
PARTS = Parts(b"abcdef0123", b"key = abcdef0123", TEXT, "one", 3)


def filter_seeds() -> Iterator[tuple[str, bytes]]:
    """Expressions with every construct."""
    yield (
        "place",
        b'attributes["path"] endsWith ".md" && !(finding.secret contains "x") || get(attributes, "git.sha") == "ab"',
    )
    yield "calls", b'let s = lower(finding.secret); s matches "^[a-f]+" ? entropy(s) > 2.5 : len(s[1:4]) == 3'
    yield "lists", b'finding["rule_id"] not in ["one", `two`] and containsAny(finding.line, ["my", "\\x41\\u00e9"])'
    yield (
        "numbers",
        b'min(finding.match_start_idx + 2, 7) - 1 >= 3.5 or findMatch(finding.match, "k.y").startsWith("key")',
    )


@target("filters", filter_seeds, 1024)
def check_filter(data: bytes) -> None:
    """What is accepted can be asked, and suppresses exactly what the expression as a whole holds for."""
    try:
        text = data.decode()
        allowlists = [CompiledAllowlist(one) for one in filter_allowlists(text)]
    except UnicodeDecodeError:
        return
    except FilterError:
        return
    whole = compiled(parse_filter(text))(PARTS.scope() | SCOPE)
    verdicts = [(one, one.content_verdict(PARTS)) for one in allowlists]
    found = any(
        verdict is Verdict.ALLOWED or (verdict is Verdict.DEPENDS and one.allows_place(SCOPE["path"], "ab12"))
        for one, verdict in verdicts
    )
    assert found == bool(whole)
