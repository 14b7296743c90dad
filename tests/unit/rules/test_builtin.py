from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from gossip.engine.detect.check import check_examples
from gossip.engine.detect.detector import Detector
from gossip.engine.rules.cache import cached_program
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.examples import expand
from gossip.engine.rules.loader import load_builtin
from gossip.engine.rules.model import GENERIC_TAG, Rule, RuleSet
from gossip.engine.rules.program import Program
from gossip.engine.structure.readers import READERS
from gossip.flows.run.cache_folder import default_cache_folder

FORMATS = {
    # Their secrets are told by the file around them, which is a surrounding of its own.
    *(
        "akamai-client-secret",
        "docker-config-auth",
        "maven-settings-password",
        "netrc-password",
        "npm-registry-credentials",
    ),
    *("nuget-clear-text-password", "pgpass-entry", "pub-dev-credentials", "putty-private-key", "shadow-password-hash"),
    *(
        "azure-publish-profile-password",
        "json-web-key",
        "jwk-private-key",
        "kubernetes-client-key",
        "private-key-base64",
    ),
    *("generic-url-password", "twilio-account-credentials"),
}


@pytest.fixture(scope="module")
def builtin() -> RuleSet:
    """The rules that ship."""
    return load_builtin()


@pytest.fixture(scope="module")
def program(builtin: RuleSet) -> Program:
    """They compile, as one database."""
    return cached_program(builtin, Path(default_cache_folder()))


def test_examples_are_found_and_counterexamples_are_not(builtin: RuleSet, program: Program) -> None:
    """By the whole engine, with all rules together, and by no other provider's with higher confidence."""
    assert check_examples(builtin, program, rivals=True) == []


def test_check_can_fail() -> None:
    """A missed example and a reported counterexample are named."""
    rules = RuleSet((Rule("r", regex="abc[0-9]", examples=("abc1", "abd1"), counterexamples=("abcx", "abc2")),))
    assert check_examples(rules, compile_rules(rules)) == [
        "built-in: rule 'r': example 2 is not found",
        "built-in: rule 'r': counterexample 2 is reported",
    ]


def test_there_are_enough(builtin: RuleSet) -> None:
    """At least a hundred, each with its own id in one spelling."""
    ids = [rule.id for rule in builtin.rules]
    assert len(ids) >= 100
    assert len(set(ids)) == len(ids)
    assert [name for name in ids if not re.fullmatch(r"[a-z0-9]+(-[a-z0-9]+)*", name)] == []


def incomplete(rule: Rule) -> list[str]:
    """What a rule lacks."""
    checks = {
        "three examples": len(rule.examples) >= 3,
        "three counterexamples": len(rule.counterexamples) >= 3,
        "description": len(rule.description) >= 20,
        # They are looked for beside the value, which may lie far from what a reader started at.
        "keywords": bool(rule.keywords) or not READERS[rule.reader].lined,
        "references": bool(rule.references) and all(url.startswith("https://") for url in rule.references),
        "distinct examples": len(set(rule.examples)) == len(rule.examples),
    }
    return [f"{rule.id}: {name}" for name, holds in checks.items() if not holds]


def test_every_rule_is_complete(builtin: RuleSet) -> None:
    """Examples, counterexamples, description, keywords, references."""
    assert [lack for rule in builtin.rules if rule.regex for lack in incomplete(rule)] == []


def test_no_rule_is_confirmed_over_whole_documents(builtin: RuleSet, program: Program) -> None:
    """One such rule would slow every scan down."""
    slow = [rule.id for rule, plan in zip(builtin.rules, program.plans, strict=True) if plan.everywhere]
    assert slow == []


def test_keywords_are_lower_case(builtin: RuleSet) -> None:
    """They are compared so."""
    assert [rule.id for rule in builtin.rules if any(word != word.lower() for word in rule.keywords)] == []


def surrounded(name: str, value: str) -> dict[str, str]:
    """By surrounding, a text that gives `name` this value. What has lines cannot stand in the last three."""
    shown = json.dumps(value, ensure_ascii=False)
    texts = {
        "source code": f"const {name} = {shown};\n",
        "YAML": f"acme:\n  {name}: {shown}\n",
        "JSON": f'{{"id": 7, {json.dumps(name)}: {shown}}}\n',
    }
    if "\n" not in value:
        texts[".env"] = f"STAGE=live\n{name}={value}\n"
        texts["URL"] = f"see {value}\n" if "://" in value else f"https://acme.io/v1?page=2&{name}={value}\n"
        texts["log line"] = f"2026-01-02T03:04:05Z INFO request done {name}={value} status=200\n"
    return texts


def test_secrets_are_found_in_all_surroundings(builtin: RuleSet, program: Program) -> None:
    """Under the name that the rule asks for, or with all that the rule needs around it, it is found everywhere; a value
    of the same shape that only fills the place is found nowhere. A generic rule may leave it to another one.
    """
    detector = Detector(builtin, program)
    missed, reported = set(), set()
    for number, rule in enumerate(builtin.rules):
        if rule.regex is None or rule.skip_report or rule.id in FORMATS or not READERS[rule.reader].lined:
            continue
        text = expand(rule.examples[0], f"{rule.id}/0").encode()
        matches = detector.scan([text]).matches
        match = next((match for match in matches if match.rule == number), matches[0])
        names = re.findall(r"[A-Za-z][\w.-]{2,60}", text[: match.start].decode())
        name, secret = names[-1] if names else "value", match.secret.decode()
        whole = surrounded("setting", text[match.full_start : match.full_end].decode().strip(" \t\"'`"))
        filled = surrounded(name, re.sub("[A-Za-z0-9]", "x", secret))
        for surrounding, alone in surrounded(name, secret).items():
            forms = [alone, whole.get(surrounding, alone)]
            found = {match.rule for form in forms for match in detector.scan([form.encode()]).matches}
            if number not in found and not (GENERIC_TAG in rule.tags and found):
                missed.add((rule.id, surrounding))
            if number in {m.rule for m in detector.scan([filled[surrounding].encode()]).matches}:
                reported.add((rule.id, surrounding))
    assert (missed, reported) == (set(), set())
