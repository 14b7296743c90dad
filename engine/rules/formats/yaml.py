"""Entries of YAML rule files."""

from __future__ import annotations

import math
from typing import Any

from gossip.engine.rules.loading import Loading
from gossip.engine.rules.table import Reader
from gossip.engine.yamltext import read_yaml
from gossip.schemas.errors import MisuseError

_TOP_KEYS = frozenset({"betterleaks_prefilter", "detectors", "rules", "rulesets"})


def parsed_yaml(text: str, path: str, loading: Loading) -> Reader:
    """Parse a YAML list of rules, or a mapping with the key `rules` or `detectors`. Raises MisuseError otherwise."""
    try:
        data = read_yaml(text)
    except ValueError as err:
        raise MisuseError(f"rule file {path}: not YAML: {err}") from err
    if isinstance(data, list):
        data = {"rules": data}
    top = Reader(f"rule file {path}", data if isinstance(data, dict) else {}, _TOP_KEYS, loading)
    if not {"rules", "detectors"} & top.data.keys():
        raise MisuseError(f"rule file {path}: key rules: needed, a list of rules")
    return top


def entry_reader(entry: dict[str, Any], index: int, path: str, known: frozenset[str], loading: Loading) -> Reader:
    """A reader of one entry. Raises MisuseError where `id` or `pattern` is missing."""
    name = entry.get("id")
    where = f"{path}: rule {name!r}" if isinstance(name, str) and name else f"{path}: rule number {index + 1}"
    reader = Reader(where, {str(key): value for key, value in entry.items() if value is not None}, known, loading)
    for key in ("id", "pattern"):
        if not reader.text(key):
            raise reader.error(key, "needed, and not empty")
    return reader


def common(reader: Reader) -> dict[str, Any]:
    """Convert the keys that Kingfisher and Nosey Parker share, except the regex, to Gossip's format."""
    name, said = reader.text("name"), reader.text("description")
    return {
        "id": reader.text("id"),
        "description": said or name,
        "tags": [*reader.texts("categories"), *reader.texts("tags")],
        "references": list(reader.texts("references")),
        "examples": list(reader.texts("examples")),
        "counterexamples": list(reader.texts("negative_examples")),
        "verbatim": True,
    }


def finite(value: object) -> bool:
    """Whether YAML gave a plain number."""
    return isinstance(value, int | float) and not isinstance(value, bool) and math.isfinite(value)
