"""Self-tests of rules: the whole engine must find a rule's examples and must not report its counterexamples."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import rule_problem
from gossip.engine.rules.examples import expand
from gossip.engine.rules.model import GENERIC_TAG

if TYPE_CHECKING:
    from gossip.engine.detect.match import Match
    from gossip.engine.rules.model import Rule, RuleSet
    from gossip.engine.rules.program import Program


def without_broken(rule_set: RuleSet) -> tuple[RuleSet, list[str]]:
    """Return the rules that compile, and a message for each of the others, in rule order.

    A rule is also dropped if one of its required components is.
    """
    causes = {rule.id: rule_problem(rule, rule_set.source) for rule in rule_set.rules}
    problems = [cause for cause in causes.values() if cause is not None]
    left = {rule.id: rule for rule in rule_set.rules if causes[rule.id] is None}
    size = -1
    while size != len(left):
        size = len(left)
        for rule in list(left.values()):
            if any(part.rule not in left and not part.optional for part in rule.components):
                problems.append(f"{rule.source}: rule {rule.id!r}: a component of it cannot be compiled")
                del left[rule.id]
    kept = tuple(replace(r, components=tuple(c for c in r.components if c.rule in left)) for r in left.values())
    return replace(rule_set, rules=kept), problems


def provider_of(rule: Rule) -> str:
    """Return the provider of a rule: the part of its id before the first dot or hyphen."""
    return rule.id.replace(".", "-").split("-", 1)[0]


def check_examples(rule_set: RuleSet, program: Program, *, rivals: bool = False) -> list[str]:
    """Return a message for each missed or malformed example and each reported counterexample, in rule order.

    With `rivals`, also report examples whose secret a rule of another provider finds with higher confidence.
    """
    detector = Detector(rule_set, program)
    problems: list[str] = []
    for number, rule in enumerate(rule_set.rules):
        if rule.regex is None or rule.skip_report:
            continue  # these rules report no match that could be checked
        for kind, texts, wanted in (("example", rule.examples, True), ("counterexample", rule.counterexamples, False)):
            for index, template in enumerate(texts):
                where = f"{rule_set.source}: rule {rule.id!r}: {kind} {index + 1}"
                try:
                    text = (template if rule.verbatim else expand(template, f"{rule.id}/{index}")).encode()
                except ValueError as err:
                    problems.append(f"{where}: {err}")
                    continue
                matches = detector.scan([text]).matches
                found = {match.rule for match in matches}
                shadowed = wanted and GENERIC_TAG in rule.tags and bool(found)
                if (number in found) != wanted and not shadowed:
                    problems.append(f"{where} {'is not found' if wanted else 'is reported'}")
                elif wanted and rivals:
                    others = [rule_set.rules[other].id for other in _rivals(rule_set, number, matches)]
                    problems.extend(f"{where} is found by {other} with higher confidence" for other in others)
    return problems


def check_problems(rule_set: RuleSet, *, strict: bool = False) -> list[str]:
    """Return the problems in the rules' live checks and their examples. `strict` is the standard for built-in rules."""
    from gossip.engine.live.answers import example_problems
    from gossip.engine.live.form import check_of
    from gossip.engine.rules.companions import companion_problems

    return [
        f"{rule_set.source}: rule {rule.id!r}: live: {problem}"
        for rule in rule_set.rules
        if rule.live
        for problems in (example_problems, companion_problems)
        for problem in problems(check_of(rule.live), strict=strict)
    ]


def _rivals(rule_set: RuleSet, number: int, matches: list[Match]) -> list[int]:
    """Return the rules of other providers whose matches overlap this rule's and have a higher confidence."""
    provider = provider_of(rule_set.rules[number])
    own = [match for match in matches if match.rule == number]
    return [
        match.rule
        for match in matches
        if provider_of(rule_set.rules[match.rule]) != provider
        and any(m.start < match.end and match.start < m.end and match.confidence > m.confidence for m in own)
    ]
