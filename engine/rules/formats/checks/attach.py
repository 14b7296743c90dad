"""Attaches checks that are written in another tool's format to their rules."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace

from gossip.engine.rules.formats.betterleaks import Validation
from gossip.engine.rules.formats.checks import validate, validation
from gossip.engine.rules.formats.checks.request import refuse_listed
from gossip.engine.rules.formats.checks.values import Untranslated, Values
from gossip.engine.rules.live import with_check
from gossip.engine.rules.loading import Loading
from gossip.engine.rules.model import Rule, RuleSet
from gossip.schemas.errors import MisuseError


def with_translations(rule_set: RuleSet, foreign: Mapping[str, object], loading: Loading) -> RuleSet:
    """Return the rule set with the checks of `foreign` (by rule id) added. An untranslatable one only adds a note."""
    known = {rule.id: rule for rule in rule_set.rules}
    known = {old: known[new] for old, new in loading.renamed.items() if new in known} | known
    rules = []
    for rule in rule_set.rules:
        try:
            rules.append(_translated(rule, foreign[rule.id], known) if rule.id in foreign else rule)
        except Untranslated as err:
            key = "validation" if isinstance(foreign[rule.id], Validation) else "validate"
            loading.notes.append(f"{rule.source}: rule {rule.id!r}: key {key}: not translated: {err}")
            rules.append(rule)
    return replace(rule_set, rules=tuple(rules))


def _translated(rule: Rule, said: object, known: Mapping[str, Rule]) -> Rule:
    """Return the rule with its check translated. Raises Untranslated."""
    refuse_listed(rule.id)
    if rule.regex is None:
        raise Untranslated("the rule finds files, not secrets")
    try:
        if isinstance(said, Validation):
            table = validation.check_table(said, Values(rule, known))
        elif isinstance(said, str):
            table = validate.check_table(said, Values(rule, known))
        else:
            raise Untranslated(f"must be a string, not {type(said).__name__}")
        return with_check(replace(rule, live=json.dumps(table, allow_nan=False)), known)
    except RecursionError:
        raise Untranslated("nested too deeply") from None
    except (MisuseError, ValueError, IndexError) as err:  # a broken regex also raises the last two
        raise Untranslated(str(err).removeprefix(f"{rule.source}: rule {rule.id!r}: live: ")) from err
