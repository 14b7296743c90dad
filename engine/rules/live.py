"""Reads the table `[rules.live]` of a rule, resolves its references to other rules, and keeps it as validated JSON."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from gossip.engine.rules.model import Rule
from gossip.engine.rules.patterns import PatternError, read_pattern
from gossip.engine.rules.table import Reader
from gossip.schemas.errors import MisuseError

_LIKE = "like"


def live_table(reader: Reader) -> str:
    """Return the key `live` as JSON, unresolved; `false` removes an inherited check. Raises MisuseError."""
    if reader.data.get("live", False) is False:
        return ""
    try:
        return json.dumps(reader.table("live"), allow_nan=False)
    except (TypeError, ValueError) as err:
        raise reader.error("live", "holds a date or a number that JSON has not; write it as a string") from err


def with_check(rule: Rule, known: Mapping[str, Rule]) -> Rule:
    """Return the rule with its check validated and its references to `known` rules resolved. Raises MisuseError."""
    from gossip.engine.live.form import read_check  # hooks read rule files, and few of these have checks

    where = f"{rule.source}: rule {rule.id!r}: live"
    table = json.loads(rule.live)
    if _LIKE in table:
        name = table.pop(_LIKE)
        other = known.get(name) if isinstance(name, str) else None
        taken = json.loads(other.live) if other is not None and other.live else {_LIKE: ""}
        if _LIKE in taken:
            raise MisuseError(f"{where}: key like: must name a rule that has a check of its own")
        table = {key: value for key, value in (taken | table).items() if value is not False}
    named = table.get("with")
    for name, entry in named.items() if isinstance(named, dict) else ():
        if isinstance(entry, dict):
            _complete(f"{where}: with.{name}", entry, known)
    read_check(where, table)
    return replace(rule, live=json.dumps(table, separators=(",", ":")))


def _complete(where: str, entry: dict[str, Any], known: Mapping[str, Rule]) -> None:
    """Copy the regex of the rule that a companion names, so that the digest covers it and that rule can be disabled."""
    if "rule" in entry and "regex" not in entry:
        other = known.get(str(entry["rule"]))
        if other is None or other.regex is None:
            raise MisuseError(f"{where}: key rule: must name a rule with a regex")
        entry |= {"regex": other.regex, "group": other.secret_group}
    try:
        read_pattern(str(entry.get("regex", "")))
    except PatternError as err:
        raise MisuseError(f"{where}: key regex: {err}") from err
