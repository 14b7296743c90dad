"""The example of every built-in rule under every decoration: each secret is found once, with its exact value.

The slow tier tries every cell. The quick tier tries every rule and every decoration in a few cells.
"""

from __future__ import annotations

from functools import cache
from random import Random

import pytest

from gossip.engine.detect.match import Match
from gossip.engine.rules.examples import expand
from tests.support import key_files
from tests.support.decorations import DECORATIONS, LINE_DECORATIONS, STORED_DECORATIONS
from tests.support.planted import scanned
from tests.support.scanning import builtin_detector

WITHIN_LINES = DECORATIONS | STORED_DECORATIONS
QUICK_STEP = 37
"""The quick tier tries one in this many cells. Each decoration begins with another rule, so that all are tried."""
CHANGED_SYNTAX = {
    ("escaped tabs", "pgpass-entry"),
    ("escaped tabs", "kubernetes-secret"),
    ("escaped tab after the name", "generic-declared-default"),
    ("escaped tab after the name", "kubernetes-secret"),
    ("Markdown line", "kubernetes-secret"),
}
"""The cells that make no sense: the rule's format allows no tab there, or bold text would span several lines."""
KEYS = (("EC", "pkcs8"), ("EC", "traditional"), ("RSA", "traditional"), ("Ed25519", "pkcs8"), ("Ed25519", "openssh"))


def secrets(matches: list[Match]) -> list[tuple[str, bytes]]:
    """Return each secret with its rule. The generic rules overlap, so it does not matter which of them reports."""
    detector = builtin_detector()
    rules = detector.rule_set.rules
    return sorted(("" if match.rule in detector.generic else rules[match.rule].id, match.secret) for match in matches)


@cache
def undecorated(text: bytes) -> list[tuple[str, bytes]]:
    """Return the secrets of a text without decoration."""
    return secrets(scanned(text))


@cache
def example(rule_id: str) -> tuple[bytes, bytes]:
    """Return the first example of a rule and its secret, which a more specific rule may be the one to report."""
    rules = builtin_detector().rule_set.rules
    number = next(number for number, rule in enumerate(rules) if rule.id == rule_id)
    text = expand(rules[number].examples[0], f"{rule_id}/0").encode()
    return text, max(scanned(text), key=lambda match: match.rule == number).secret


def rule_ids() -> list[str]:
    """Return all rules but those for paths and for the parts of other rules."""
    return [rule.id for rule in builtin_detector().rule_set.rules if rule.regex and not rule.skip_report]


def wrong_cells(name: str, rules: list[str]) -> list[tuple[str, bytes, list[tuple[str, bytes]]]]:
    """Return the rules for which a decoration changes the result, with the text and what was found in it."""
    wrong = []
    for rule_id in rules:
        plain, secret = example(rule_id)
        text = plain if b"\n" in secret or (name, rule_id) in CHANGED_SYNTAX else WITHIN_LINES[name](plain, secret)
        if text != plain and (found := secrets(scanned(text))) != undecorated(plain):
            wrong.append((rule_id, text, found))
    return wrong


@cache
def several_lines() -> list[bytes]:
    """Return the examples whose secret has several lines, and real keys."""
    keys = [key_files.pem(*key) for key in KEYS]
    keys += (key_files.pem("RSA", "traditional", encrypted=True), key_files.pgp(Random(1)))
    return [text for text, secret in map(example, rule_ids()) if b"\n" in secret] + keys


@pytest.mark.parametrize("name", WITHIN_LINES)
def test_a_sample_of_rules_under_a_decoration(name: str) -> None:
    """A decoration changes no secret, and adds none."""
    first = list(WITHIN_LINES).index(name) % QUICK_STEP
    assert wrong_cells(name, rule_ids()[first::QUICK_STEP]) == []


@pytest.mark.slow
@pytest.mark.parametrize("name", WITHIN_LINES)
def test_every_rule_under_a_decoration(name: str) -> None:
    """A decoration changes no secret, and adds none."""
    assert wrong_cells(name, rule_ids()) == []


@pytest.mark.parametrize("step", [10, pytest.param(1, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", LINE_DECORATIONS)
def test_secrets_of_several_lines_with_something_around_each_line(name: str, step: int) -> None:
    """The secret is reported without what stands around its lines."""
    texts = several_lines()[list(LINE_DECORATIONS).index(name) % step :: step]
    assert [secrets(scanned(LINE_DECORATIONS[name](text))) for text in texts] == list(map(undecorated, texts))


@pytest.mark.parametrize("name", STORED_DECORATIONS)
def test_secrets_of_several_lines_beside_nuls_and_wide_text(name: str) -> None:
    """The lines of a secret stay together when the text is converted."""
    texts = several_lines()
    assert [secrets(scanned(STORED_DECORATIONS[name](text, b""))) for text in texts] == list(map(undecorated, texts))
