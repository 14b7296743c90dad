"""Rules as Kingfisher 2 makes them from Betterleaks' and others, and hand-written ones with its keys."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.loader import load_file
from gossip.engine.rules.loading import Loading
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from pathlib import Path

RULES = r"""
betterleaks_prefilter:
  kind: call
  callee: {kind: identifier, value: matchesAny}
  arguments:
  - kind: member
    node: {kind: identifier, value: attributes}
    property: {kind: string, value: path}
    optional: false
    method: false
  - {kind: array, nodes: [{kind: string, value: '(?:^|/)vendor/'}]}
rules:
- name: Acme key
  id: made.acme-key
  pattern: acme=([a-z]{3}):([a-z0-9]{12})
  confidence: high
  keywords: [acme]
  betterleaks_secret_group: 2
  depends_on_rule:
  - {rule_id: made.acme-id, variable: ACME_ID, within: 3L}
  - {rule_id: made.acme-host, variable: ACME_HOST, within: 3L, optional: true}
  betterleaks_filter:
    kind: binary
    operator: <=
    left:
      kind: call
      callee: {kind: identifier, value: entropy}
      arguments:
      - kind: member
        node: {kind: identifier, value: finding}
        property: {kind: string, value: secret}
        optional: false
        method: false
    right: {kind: float, value: '2.0'}
  kept_for_later: 1
- {name: Acme id, id: made.acme-id, pattern: 'acme_id=([0-9]{6})', visible: false}
- {name: Acme host, id: made.acme-host, pattern: 'host=([a-z.]+)', visible: false}
- {name: Acme file, id: made.acme-file, pattern: '(?s).', path: '\.acmekey$', betterleaks_path_only: true}
- name: Acme token
  id: acme.token
  pattern: 'acme_token=([a-f0-9]{1200})\b'
  depends_on_rule: [{rule_id: made.acme-id, variable: ACME_ID}]
"""
KEY, TOKEN = "acme=abc:k3x9w2q7m5t8\n", f"acme_token={'0f3a' * 300}\n"


@pytest.fixture
def rules_file(tmp_path: Path) -> Path:
    """The rules above."""
    path = tmp_path / "rules.yml"
    path.write_text(RULES)
    return path


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"{KEY}acme_id=771204\n", [("made.acme-key", "k3x9w2q7m5t8")]),
        (f"{KEY}\n\n\nacme_id=771204\n", []),
        (KEY, []),
        ("acme=abc:aaaaaaaaaaab\nacme_id=771204\n", []),
        (TOKEN, [("acme.token", "0f3a" * 300)]),
        (TOKEN.replace("_token=0f3a", "_token="), []),
    ],
)
def test_what_they_find(rules_file: Path, text: str, expected: list[tuple[str, str]]) -> None:
    """A part that must stand `within` a distance is asked for, another one is not; long repetitions are exact."""
    rules = load_file(rules_file)
    matches = Detector(rules, compile_rules(rules)).scan([text.encode()]).matches
    assert [(rules.rules[match.rule].id, match.secret.decode()) for match in matches] == expected


def test_names_of_files(rules_file: Path) -> None:
    """A rule for a name alone, and the filter of the whole file; a key that nobody knows is said."""
    loading = Loading()
    rules = load_file(rules_file, loading)
    assert rules.warnings == (
        f"{rules_file}: rule 'made.acme-key': key kept_for_later: not known, so it changes nothing",
    )
    detector = Detector(rules, compile_rules(rules))
    named = {
        name: [
            rules.rules[number].id
            for number, pending in detector.path_findings(name)
            if not detector.place_rejects(number, pending, name, "")
        ]
        for name in (b"a.acmekey", b"vendor/a.acmekey", b"a.txt")
    }
    assert named == {b"a.acmekey": ["made.acme-file"], b"vendor/a.acmekey": [], b"a.txt": []}


def test_an_expression_that_is_none_is_named(rules_file: Path) -> None:
    """With the rule and the key."""
    rules_file.write_text(RULES.replace("operator: <=", "operator: '%'"))
    with pytest.raises(MisuseError, match=r"rule 'made\.acme-key': key (?:betterleaks_)?filter: .*'%'"):
        load_file(rules_file)
