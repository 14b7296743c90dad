"""SQL for properties of an occurrence, generated from the definitions that scans use."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import Any

from gossip.engine.roles import NAMESPACES, PATTERNS
from gossip.schemas.finding import EXPIRES, FORMLESS_TAGS, KEY_TAGS, LINK, LOCATION
from gossip.schemas.tables import NAME_HASH
from gossip.schemas.triage import REOPENED


def _literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _has_tag(tags: Iterable[str]) -> str:
    return " OR ".join(f"list_contains(tags, {_literal(tag)})" for tag in sorted(tags))


def rank_sql(value: str, ranks: Mapping[Any, int]) -> str:
    """Return SQL that looks up the text `value` in `ranks`."""
    return f"CASE {value} {' '.join(f'WHEN {_literal(name)} THEN {rank}' for name, rank in ranks.items())} END"


FACT_SQL = MappingProxyType(
    {
        name: f"coalesce(list_filter(facts, lambda fact: fact ^@ '{name}=')[1][{len(name) + 2}:], '')"
        for name in (EXPIRES, LINK, LOCATION, NAME_HASH, REOPENED)
    }
)
"""SQL for the values of some facts of an occurrence, by name. A fact that it lacks is empty."""

HAS_FORMAT_SQL = f"({_has_tag(KEY_TAGS)} OR NOT ({_has_tag(FORMLESS_TAGS)}))"
"""SQL for `has_format(tags)`."""

_WHOLE_PATH = "'/' || path || if(len(container_path) > 0, '/' || array_to_string(container_path, '/'), '')"
_ROLE_CASES = " ".join(f"WHEN regexp_matches(whole, {_literal(text)}) THEN '{role}'" for role, text in PATTERNS)
# The list of one item gives the path a name, so that it is computed once and not for each pattern.
ROLE_SQL = f"""coalesce(role, list_transform(
  [regexp_replace({_WHOLE_PATH}, {_literal(NAMESPACES)}, '/', 'g')], lambda whole: CASE {_ROLE_CASES} ELSE 'code' END
)[1])"""
"""SQL for the stored role, or for `role_of(path, container_path)` in a row from before format 4."""
