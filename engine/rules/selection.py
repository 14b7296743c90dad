"""Selects rules by id, tag or file. It is apart from the loader, which a scan without a rule file does not need."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from gossip.engine.rules.model import Rule, RuleSet


def names(rule: Rule, selector: str) -> bool:
    """Whether a selector names the rule: a current or former `ID`, `tag:NAME`, or `file:NAME` (suffix optional)."""
    kind, colon, name = selector.partition(":")
    if colon and kind == "tag":
        return name in rule.tags
    if colon and kind == "file":
        file = os.path.basename(rule.source)
        return name in (file, os.path.splitext(file)[0])
    return selector in (rule.id, *rule.formerly)


def _check_selectors(rules: Iterable[Rule], selectors: Iterable[str], where: str, known: Iterable[str]) -> None:
    """Raise MisuseError that starts with `where` for a selector that names no rule."""
    rules, ids = tuple(rules), set(known)
    unknown = [s for s in selectors if s not in ids and not any(names(rule, s) for rule in rules)]
    if unknown:
        raise MisuseError(f"{where}: no such rule: {', '.join(sorted(unknown))}")


def selected(
    rule_set: RuleSet, enabled: Iterable[str], disabled: Iterable[str], known: Collection[str] = ()
) -> RuleSet:
    """Return the enabled rules (default: all) less the disabled ones. Their components are kept but not reported.

    Raises MisuseError for a selector that names no rule, and is not among the `known` ids of rules that were left out.
    """
    wanted, unwanted = tuple(enabled), tuple(disabled)
    _check_selectors(rule_set.rules, wanted, "--enable-rule", known)
    _check_selectors(rule_set.rules, unwanted, "--disable-rule", known)
    if not wanted and not unwanted:
        return rule_set
    kept = {
        rule.id
        for rule in rule_set.rules
        if (not wanted or any(names(rule, s) for s in wanted)) and not any(names(rule, s) for s in unwanted)
    }
    if not kept:
        raise MisuseError(f"{rule_set.source}: every rule is disabled, so nothing would be found")
    parts: set[str] = set()
    grown = {c.rule for rule in rule_set.rules if rule.id in kept for c in rule.components} - kept
    while grown:
        parts |= grown
        grown = {c.rule for rule in rule_set.rules if rule.id in grown for c in rule.components} - kept - parts
    return replace(
        rule_set,
        rules=tuple(
            rule if rule.id in kept else replace(rule, skip_report=True)
            for rule in rule_set.rules
            if rule.id in kept or rule.id in parts
        ),
    )
