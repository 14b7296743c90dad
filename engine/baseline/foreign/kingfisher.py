"""Kingfisher: baselines in YAML of version 2 (findings by repository) and of version 1 (`ExactFindings`), and reports.

Its fingerprints mix the secret with offsets and change with every edit above it, so only the path and line of a
baseline are usable. A report contains the secret.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from gossip.engine.baseline.foreign.claims import (
    Claim,
    mapping_of,
    number_of,
    place_of,
    plain_path,
    secrets_of,
    text_of,
)

REASON = "left out for kingfisher"
_PREFIXES = ("betterleaks.", "kingfisher.", "veles.")


def baseline(data: object) -> Iterator[Claim]:
    """Claims of a baseline, in its order; a place that several sections name comes once for each."""
    top = mapping_of(data)
    sections = top.get("repositories")
    for section in sections if isinstance(sections, list) else []:
        items = mapping_of(section).get("findings")
        for item in items if isinstance(items, list) else []:
            record = mapping_of(item)
            yield _claim(record.get("path"), record.get("line"), text_of(record.get("rule_id")))
    items = mapping_of(top.get("ExactFindings")).get("matches")
    for item in items if isinstance(items, list) else []:
        record = mapping_of(item)
        yield _claim(record.get("filepath"), record.get("linenum"), "")


def _claim(raw_path: object, raw_line: object, rule: str) -> Claim:
    path, line, rule = plain_path(text_of(raw_path)), number_of(raw_line), plain_rule(rule)
    return Claim(f"{place_of(path, line)} {rule}".rstrip(), REASON, path=path, line=line, rule=rule)


def report(records: Iterable[object]) -> Iterator[Claim]:
    """Claims of the findings of a report in JSON."""
    for item in records:
        found = mapping_of(mapping_of(item).get("finding"))
        rule = plain_rule(text_of(mapping_of(mapping_of(item).get("rule")).get("id")))
        path, line = plain_path(text_of(found.get("path"))), number_of(found.get("line"))
        commit = text_of(mapping_of(mapping_of(found.get("git_metadata")).get("commit")).get("id"))
        shown, secrets = f"{place_of(path, line, commit)} {rule}", secrets_of(found.get("snippet"))
        yield Claim(shown, REASON, secrets=secrets, path=path, line=line, commit=commit, rule=rule)


def plain_rule(rule: str) -> str:
    """A rule id without the prefix that names the rule's origin, as other scanners know it."""
    for prefix in _PREFIXES:
        rule = rule.removeprefix(prefix)
    return rule
