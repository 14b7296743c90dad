"""Custom detectors of trufflehog's configuration."""

from __future__ import annotations

import re
from typing import Any

from gossip.engine.rules.loading import Loading
from gossip.engine.rules.table import Reader

_KEYS = frozenset(
    {
        "description",
        "entropy",
        "exclude_regexes_capture",
        "exclude_regexes_match",
        "exclude_words",
        "keywords",
        "name",
        "primary_regex_name",
        "regex",
        "validations",
        "verify",
    }
)
_WITHOUT = {
    "contains_digit": "^[^0-9]*$",
    "contains_lowercase": "^[^a-z]*$",
    "contains_uppercase": "^[^A-Z]*$",
    "contains_special_char": r"^[^!@#$%^&*()_+\-=\[\]{}|;:,.<>?]*$",
}
"""For each required kind of character, a pattern that matches a secret without it."""


def tables(entries: list[dict[str, Any]], path: str, loading: Loading) -> list[dict[str, Any]]:
    """Convert detectors to tables of Gossip's format: one rule a pattern, the others components of the primary one."""
    made = loading.each(_tables, ((entry, index, path, loading) for index, entry in enumerate(entries)))
    return [table for rules in made for table in rules]


def _tables(entry: dict[str, Any], index: int, path: str, loading: Loading) -> list[dict[str, Any]]:
    name = entry.get("name")
    where = f"{path}: detector {name!r}" if name else f"{path}: detector number {index + 1}"
    reader = Reader(where, _snake(entry), _KEYS, loading)
    if not reader.text("name"):
        raise reader.error("name", "needed, and not empty")
    if reader.data.get("verify"):
        loading.notes.append(f"{where}: key verify: not used")
    patterns = reader.data.get("regex")
    if not isinstance(patterns, dict) or not patterns or not all(isinstance(one, str) for one in patterns.values()):
        raise reader.error("regex", "must name patterns")
    patterns = {str(one): pattern for one, pattern in patterns.items()}  # YAML may have numbers there
    names = sorted(patterns)
    primary = reader.choice("primary_regex_name", tuple(names), names[0])
    ids = {one: name if one == primary else f"{name}.{one}" for one in names}
    parts = [{"id": ids[one]} for one in names if one != primary]
    return [
        {
            "id": ids[one],
            "description": reader.text("description") or name,
            "regex": pattern,
            "keywords": list(reader.texts("keywords")),
            "entropy": reader.number("entropy", 0.0, 8.0),
            "confidence": "medium",
            "allowlists": _allowlists(reader, one),
            "components": parts if one == primary else [],
            "skipReport": one != primary,
        }
        for one, pattern in patterns.items()
    ]


def _allowlists(reader: Reader, pattern: str) -> list[dict[str, Any]]:
    """Return the allowlists for the exclusions and validations of one pattern."""
    checks = reader.table("validations") if "validations" in reader.data else {}
    wanted = _snake(checks.get(pattern) or {})
    secret = [*reader.texts("exclude_regexes_capture"), *(_WITHOUT[one] for one in _WITHOUT if wanted.get(one))]
    made: list[dict[str, Any]] = [
        {"stopwords": list(reader.texts("exclude_words")), "regexes": secret},
        {"regexTarget": "match", "regexes": list(reader.texts("exclude_regexes_match"))},
    ]
    return [one for one in made if one["regexes"] or one.get("stopwords")]


def _snake(entry: dict[str, Any]) -> dict[str, Any]:
    """Return the entry with its keys in snake case, the older of trufflehog's two spellings."""
    return {re.sub(r"(?<=[a-z])(?=[A-Z])", "_", str(key)).lower(): value for key, value in entry.items()}
