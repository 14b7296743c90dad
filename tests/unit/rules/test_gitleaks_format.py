from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.formats.gitleaks import COUNTERPARTS
from gossip.engine.rules.loader import load_builtin, load_file

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.engine.rules.model import RuleSet

CONFIG = r"""
# A configuration as people keep it for gitleaks, version 8.
title = "Acme gitleaks config"
description = "Rules of the Acme platform team"
minVersion = "v8.25.0"

[extend]
useDefault = true
disabledRules = ["generic-api-key"]

[[rules]]
id = "acme-deploy-token"
description = "Acme deploy token"
regex = '''(?i)\b(acme_(?:live|test)_[a-z0-9]{24})(?:[\x60'"\s;]|\\[nr]|$)'''
secretGroup = 1
entropy = 3
keywords = ["acme_live", "acme_test"]
tags = ["acme", "deploy"]

  [[rules.allowlists]]
  description = "documented samples"
  condition = "OR"
  commits = ["1234567890abcdef1234567890abcdef12345678"]
  paths = ['''(?:^|/)docs/''', '''\.md$''']
  stopwords = ["sample"]

  [[rules.allowlists]]
  condition = "AND"
  regexTarget = "line"
  regexes = ['''#\s*nonsecret''', '''//\s*nonsecret''']
  paths = ['''_test\.go$''']

[[rules]]
id = "acme-key-file"
description = "Acme key file"
path = '''(?i)\.acmekey$'''

[[rules]]
id = "acme-env"
description = "Acme password in an env file"
regex = '''ACME_PASSWORD=(?P<secret>\S{8,40})'''
path = '''(?:^|/)\.env(?:\.[a-z]+)?$'''
keywords = ["acme_password"]
  [rules.allowlist]
  regexTarget = "match"
  regexes = ['''=\$\{''', '''=changeme''']

[[rules]]
id = "acme-silent"
regex = '''acmeid-[0-9]{6}'''
keywords = ["acmeid"]
skipReport = true

[[allowlists]]
description = "vendored code and test data"
paths = ['''(?:^|/)vendor/''', '''(?:^|/)node_modules/''']
regexes = ['''^acme_test_0''']
regexTarget = "secret"

[[allowlists]]
targetRules = ["acme-env"]
stopwords = ["hunter2hunter2"]
"""

TOKEN = b"acme_live_" + b"k3j9x0q2m7v5b8n1c4z6w2e9"
"""A fake of the right shape."""


@pytest.fixture(scope="module")
def detector(tmp_path_factory: pytest.TempPathFactory) -> Detector:
    """The configuration, loaded and compiled."""
    path: Path = tmp_path_factory.mktemp("rules") / ".gitleaks.toml"
    path.write_text(CONFIG, "utf-8")
    rules = load_file(path)
    return Detector(rules, compile_rules(rules))


def found(detector: Detector, data: bytes, path: bytes, commit: str = "") -> list[tuple[str, bytes]]:
    """(rule, secret) of what a document at a path reports."""
    reported = [
        (detector.rule_set.rules[match.rule].id, match.secret)
        for match in detector.scan([data]).matches
        if not detector.place_rejects(match.rule, match.pending, path, commit)
    ]
    for rule, pending in detector.path_findings(path):
        if not detector.place_rejects(rule, pending, path, commit):
            reported.append((detector.rule_set.rules[rule].id, b""))
    return reported


IS_TOKEN = [("acme-deploy-token", TOKEN)]
PASSWORD = [("acme-env", b"pa55-w0rd-x")]  # gossip:allow


@pytest.mark.parametrize(
    ("data", "path", "wanted"),
    [
        (b"t = '" + TOKEN + b"'", b"src/a.py", IS_TOKEN),
        (b"t = " + TOKEN, b"src/a.py", IS_TOKEN),
        (b'{"t": "' + TOKEN + b'\\n"}', b"src/a.json", IS_TOKEN),
        (b"t = '" + TOKEN + b"0'", b"src/a.py", []),
        (b"t = 'acme_live_aaaaaaaaaaaaaaaaaaaaaaaa'", b"src/a.py", []),
        (b"t = '" + TOKEN[:14] + b"sample" + TOKEN[20:] + b"'", b"src/a.py", []),
        (b"t = '" + TOKEN + b"'", b"a/docs/x.py", []),
        (b"t = '" + TOKEN + b"'", b"README.md", []),
        (b"t = '" + TOKEN + b"'", b"vendor/x.py", []),
        (b"t = '" + TOKEN + b"' # nonsecret", b"src/a.py", IS_TOKEN),
        (b"t = '" + TOKEN + b"' # nonsecret", b"src/a_test.go", []),
        (b"t = '" + TOKEN + b"'\n# nonsecret", b"src/a_test.go", IS_TOKEN),
        (b"t = '" + TOKEN + b"' # gitleaks:allow", b"src/a.py", []),
        (b"t = 'acme_test_0" + TOKEN[11:] + b"'", b"src/a.py", []),
        (b"anything", b"keys/Prod.AcmeKey", [("acme-key-file", b"")]),
        (b"anything", b"vendor/Prod.AcmeKey", []),
        (b"ACME_PASSWORD=" + b"pa55-w0rd-x\n", b"deploy/.env.prod", PASSWORD),
        (b"ACME_PASSWORD=" + b"pa55-w0rd-x\n", b"deploy/env.txt", []),
        (b"ACME_PASSWORD=changeme-please\n", b".env", []),
        (b"ACME_PASSWORD=${VAULT_PASSWORD}\n", b".env", []),
        (b"ACME_PASSWORD=hunter2hunter2\n", b".env", []),
        (b"acmeid-123456", b"a", []),
    ],
)
def test_behaviour(detector: Detector, data: bytes, path: bytes, wanted: list[tuple[str, bytes]]) -> None:
    """What a user of gitleaks expects of this configuration."""
    assert [one for one in found(detector, data, path) if one[0].startswith("acme")] == wanted


@pytest.mark.parametrize(
    ("commit", "wanted"), [("1234567890abcdef1234567890abcdef12345678", []), ("2" * 40, IS_TOKEN), ("", IS_TOKEN)]
)
def test_allowed_commit(detector: Detector, commit: str, wanted: list[tuple[str, bytes]]) -> None:
    """A commit of the rule's allowlist, and others."""
    assert found(detector, b"t = '" + TOKEN + b"'", b"src/a.py", commit) == wanted


def test_extended_rules_are_there(detector: Detector) -> None:
    """The built-in ones, without the disabled one, and those of the file at the end."""
    ids = [rule.id for rule in detector.rule_set.rules]
    assert len(ids) > 100
    assert "generic-api-key" not in ids
    assert ids[-4:] == ["acme-deploy-token", "acme-key-file", "acme-env", "acme-silent"]


def loaded(folder: Path, text: str) -> tuple[RuleSet, list[str]]:
    """The rules of a configuration, and what has no effect there, less the name of the file."""
    path = folder / ".gitleaks.toml"
    path.write_text(text, "utf-8")
    found = load_file(path)
    return found, [said.replace(str(path), "FILE") for said in found.warnings]


def test_rules_that_have_another_name_here(tmp_path: Path) -> None:
    """Who disables or allows for a rule of gitleaks means what finds the same secrets; what has none of these is told."""
    text = """
        [extend]
        useDefault = true
        disabledRules = ["stripe-access-token", "kucoin-secret-key", "jwt"]
        [[allowlists]]
        targetRules = ["sendgrid-api-token", "github-pat", "plaid-client-id"]
        paths = ["x"]
        [[allowlists]]
        targetRules = ["plaid-client-id"]
        paths = ["y"]
        [[rules]]
        id = "microsoft-teams-webhook"
        entropy = 3
        [[rules.allowlists]]
        stopwords = ["z"]
        [[rules]]
        id = "pkcs12-file"
        tags = ["a"]
    """
    found, warnings = loaded(tmp_path, text)
    ids = {rule.id for rule in found.rules}
    assert not ids & {"stripe-secret-key", "stripe-restricted-key", "jwt", "microsoft-teams-webhook", "pkcs12-file"}
    assert "stripe-publishable-key" not in ids
    assert [(allowlist.target_rules, allowlist.paths, allowlist.stopwords) for allowlist in found.allowlists[-2:]] == [
        (("microsoft-teams-webhook-url",), (), ("z",)),
        (("sendgrid-api-key", "github-pat"), ("x",), ()),
    ]
    assert warnings == [
        "FILE: [extend]: key disabledRules: no such rule, so nothing is disabled by it: kucoin-secret-key",
        "FILE: rule 'microsoft-teams-webhook': no such rule here, and no regex; its allowlists hold for microsoft-teams-webhook-url",
        "FILE: rule 'pkcs12-file': no such rule here, and no regex; the entry changes nothing",
        "FILE: key targetRules: no such rule, so nothing is allowed for it: plaid-client-id",
    ]


def test_counterparts_are_there() -> None:
    """Every rule that stands for one of gitleaks' is built in, and no id that both have is among them."""
    ids = {rule.id for rule in load_builtin().rules}
    assert {one for named in COUNTERPARTS.values() for one in named} <= ids
    assert not ids & COUNTERPARTS.keys()


@pytest.mark.parametrize(
    "text", ["[allowlist]\npaths = ['a']\n", "[[allowlists]]\nstopwords = ['a']\n", "[whitelist]\nfiles = ['a']\n"]
)
def test_a_file_without_rules(tmp_path: Path, text: str) -> None:
    """Its authors count on the rules that are built in, though gitleaks then has none."""
    found, warnings = loaded(tmp_path, text)
    assert len(found.rules) == len(load_builtin().rules)
    assert "FILE: has neither rules nor [extend]; the built-in rules are used" in warnings


def test_a_generic_rule_gives_way(tmp_path: Path) -> None:
    """What it finds beside a rule that knows the provider is not reported twice; its id says what it is."""
    path = tmp_path / "gitleaks.toml"
    path.write_text(
        "[[rules]]\nid = 'generic-key'\nregex = '''key = ([a-z0-9_]{12,40})'''\n"
        "[[rules]]\nid = 'acme-key'\nregex = '''acme_[a-z0-9]{12}'''\n"
    )
    rules = load_file(path)
    text = b"key = acme_k3x9w2q7m5t8\nkey = k3x9w2q7m5t8z1\n"  # gossip:allow
    matches = Detector(rules, compile_rules(rules)).scan([text]).matches
    assert [(rules.rules[match.rule].id, match.secret) for match in matches] == [
        ("acme-key", b"acme_k3x9w2q7m5t8"),
        ("generic-key", b"k3x9w2q7m5t8z1"),
    ]


@pytest.mark.parametrize(
    ("regex", "wanted"),
    [
        ("[a-f0-9]{8}-[a-f0-9]{4}-[a-f0-9]{4}-[a-f0-9]{4}-[a-f0-9]{12}", True),
        ("[a-f0-9]{8}(?:-[a-f0-9]{4}){3}-[a-f0-9]{12}", True),
        ("[a-f0-9-]{36}", True),
        (r"[\w\-]{36}", True),
        (r"[-\w]{36}", True),
        ("[a-f0-9]{36}", False),
        (r"\S{20,40}", False),
    ],
)
def test_keys_of_the_form_of_a_uuid(tmp_path: Path, regex: str, wanted: bool) -> None:
    """They are secrets where the rule asks for the form; elsewhere those are names of things."""
    path = tmp_path / "gitleaks.toml"
    path.write_text(f"[[rules]]\nid = 'acme-key'\nregex = '''acme_key=({regex})'''\n")
    assert load_file(path).rules[0].uuid is wanted
