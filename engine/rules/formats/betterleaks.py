"""The keys that Betterleaks 1 and 2 add to gitleaks' format."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

from gossip.engine.rules.filters.expr import FilterError
from gossip.engine.rules.filters.split import filter_allowlists
from gossip.engine.rules.loading import Loading
from gossip.engine.rules.model import GENERIC_TAG, Allowlist
from gossip.engine.rules.table import Reader

_UNUSED = ("analyze", "revoke")
_WINDOW = re.compile(r"([+-]?)([0-9]{1,6})([CLcl]?)")


class Validation(NamedTuple):
    """Kingfisher's `validation`, which is kept under the key `validate` until all rules are read."""

    data: object
    variables: Mapping[str, str]
    """For each variable name, the id of the rule that finds its value."""


def filters(reader: Reader) -> tuple[Allowlist, ...]:
    """Read the expressions of the keys `prefilter` and `filter` as allowlists. Raises MisuseError."""
    found: tuple[Allowlist, ...] = ()
    for key in ("prefilter", "filter"):
        text = reader.text(key)
        if not text.strip():
            continue
        try:
            made = filter_allowlists(text, str(reader.data.get("regex", "")))
        except FilterError as err:
            raise reader.error(key, str(err)) from err
        if key == "prefilter" and any(allowlist.place is None for allowlist in made):
            raise reader.error(key, "may only look at attributes; use filter")
        found += made
    if "tokenEfficiency" in reader.data and reader.flag("tokenEfficiency"):
        found += filter_allowlists("failsTokenEfficiency(finding.secret)")
    return found


def window(reader: Reader, loading: Loading) -> dict[str, int]:
    """Convert a component's key `within`, such as `5L` or `7L,200C`, to Gossip's bounds. Raises MisuseError.

    The line of the match counts as one. Columns without lines are bytes, regardless of line ends.
    """
    bounds: dict[str, int] = {}
    for part in filter(None, (text.strip() for text in reader.text("within").split(","))):
        found = _WINDOW.fullmatch(part)
        if found is None:
            raise reader.error(
                "within", f"{part!r} is no window; write lines as 5L, columns as 200C, or both as 5L,200C"
            )
        if found[1]:
            loading.notes.append(f"{reader.where}: key within: {part} holds before and after the match")
        unit, size = found[3].upper() or "C", int(found[2])
        bounds[unit] = max(bounds.get(unit, 0), size if unit == "C" else max(size - 1, 0))
    if "L" not in bounds:
        return {"withinBytes": bounds["C"]} if bounds.get("C") else {}
    return {"withinLines": bounds["L"]} | ({"withinColumns": bounds["C"]} if "C" in bounds else {})


def tags(reader: Reader, loading: Loading) -> tuple[str, ...]:
    """Read `tags` and note unused keys. Adds `generic` if `specificity` is below 1 or, as in gitleaks, by the id."""
    for key in _UNUSED:
        if reader.text(key):
            loading.notes.append(f"{reader.where}: key {key}: not used")
    said = reader.texts("tags")
    unsaid = int(GENERIC_TAG not in reader.text("id").lower())
    generic = reader.whole("specificity", -(1 << 30), 1 << 30, default=unsaid) < 1
    return (*said, GENERIC_TAG) if generic and GENERIC_TAG not in said else said
