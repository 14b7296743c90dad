"""Filters of findings, and the SQL conditions that they stand for."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from gossip.connectors.lake.expressions import ROLE_SQL
from gossip.connectors.lake.sql.findings import KEYS
from gossip.schemas.repositories import TOPICS
from gossip.schemas.rows import encodable

VERDICT = "coalesce(live, 'unasked')"
"""SQL for the liveness of a finding's secret, as filters name it."""

_ANY_MATCH = """
list_bool_or(list_transform(?, lambda given: list_bool_or(list_transform({}, lambda x: x = given OR x GLOB given))))
"""
_RULES = """
rule_id IN (SELECT rule_id FROM occurrence_rows SEMI JOIN (
  FROM occurrence_rows WHERE kind = 'found' AND {}
) USING (tenant, finding_id))
"""
"""Matches rules by their current or former names, because findings keep their ids when a rule is renamed."""
_MEMBER = "array_to_string(container_path, '!')"
_IN_LAYER = "if(path GLOB 'sha[0-9][0-9][0-9]:*', regexp_replace({}, '^([.]/|/)+', ''), NULL)"
_NAMES = ("path", *map(_IN_LAYER.format, ("container_path[1]", _MEMBER, f"path || '!' || {_MEMBER}")))
"""The names of a place: its path, and in an image also the file in the layer, with or without the layer's digest."""
_AT_PATH = " OR ".join(f"({name}) = ? OR ({name}) GLOB ? OR starts_with({name}, ? || '/')" for name in _NAMES)


@dataclass(frozen=True, slots=True)
class Wanted:
    """A filter of findings. Every non-empty field must match one of its values. Globs have `*`, `?` and `[...]`."""

    rules: tuple[str, ...] = ()
    levels: tuple[str, ...] = ()
    targets: tuple[str, ...] = ()
    paths: tuple[str, ...] = ()
    """Globs, files or folders, of which at least one occurrence must match one."""
    authors: tuple[str, ...] = ()
    """Globs or parts of a committer's name or address, in any case. With `paths`, one occurrence must match both."""
    roles: tuple[str, ...] = ()
    """Roles of files. One occurrence must match these, `paths` and `authors`."""
    since: datetime | None = None
    """Introduced then or later."""
    until: datetime | None = None
    """Introduced before."""
    statuses: tuple[str, ...] = ()
    """Triage statuses: `open`, `accepted`, `fixed`, `false`; or `retired`."""
    states: tuple[str, ...] = ()
    """States from scans: `open`, `present`, `removed`, `reappeared`, `retracted`."""
    ids: tuple[str, ...] = ()
    liveness: tuple[str, ...] = ()
    """Results of verification: `live`, `limited`, `revoked`, `unclear`; or `unasked`."""
    unrevoked_if_fixed: bool = False
    """Whether to leave out the fixed secrets that their provider is known to refuse."""
    labels: tuple[tuple[str, str], ...] = ()
    """Names of a target's labels, with globs of their values. Each name must match; a missing label is empty."""
    owners: tuple[str, ...] = ()
    """Globs of code owners, in any case. The empty text matches findings without owners."""

    @property
    def reads_occurrences(self) -> bool:
        """Whether its conditions need the table of occurrences."""
        return bool(self.rules or self.ids or self.paths or self.authors or self.roles)

    @property
    def views(self) -> tuple[str, ...]:
        """The views that `matching_rows` reads for secrets."""
        return ("secrets", "found") if self.reads_occurrences else ("secrets",)


def matching_rows(wanted: Wanted, view: str = "secrets") -> tuple[str, list[Any]]:
    """Return the clauses FROM and WHERE for a view's rows that match, and the values of their parameters."""
    conditions, values = conditions_of(wanted, KEYS[view])
    return f"FROM {view} WHERE {' AND '.join(conditions) or 'true'}", values


def conditions_of(wanted: Wanted, key: str) -> tuple[list[str], list[Any]]:
    """Return SQL conditions on a view with one row per `key`, and the values of their parameters in order."""
    conditions, values = _ownership(wanted)
    conditions += [f"NOT (status = 'fixed' AND {VERDICT} = 'revoked')"] * wanted.unrevoked_if_fixed

    def one_of(condition: str, given: tuple[str, ...], times: int = 1) -> str:
        values.extend(value for value in given for _ in range(times))
        return f"({' OR '.join([condition] * len(given))})"

    def has_place(condition: str) -> str:
        # Retracted occurrences count only for a row that has no others.
        return f"({key}, state = 'retracted') IN (SELECT {key}, retracted FROM found WHERE {condition})"

    if wanted.rules:
        conditions.append(has_place(_RULES.format(one_of("(rule_id = ? OR rule_id GLOB ?)", wanted.rules, 2))))
    if wanted.ids:
        named = f"finding_id IN ({', '.join('?' * len(wanted.ids))})"
        values += wanted.ids
        conditions.append(f"({key}) IN (SELECT {key} FROM occurrence_rows WHERE kind = 'found' AND {named})")
    if wanted.targets:
        conditions.append(one_of("(target = ? OR target GLOB ?)", wanted.targets, 2))
    for column, given in (
        ("level", wanted.levels),
        ("status", wanted.statuses),
        ("state", wanted.states),
        (VERDICT, wanted.liveness),
    ):
        if given:
            conditions.append(one_of(f"{column} = ?", given))
    times = {"introduced >= ?": wanted.since, "introduced < ?": wanted.until}
    conditions += (condition for condition, time in times.items() if time)
    values += filter(None, times.values())
    at = []
    if wanted.paths:
        paths = tuple(path.rstrip("/") or path for path in wanted.paths)
        at.append(one_of(_AT_PATH, paths, _AT_PATH.count("?")))
    if wanted.authors:
        who = "(contains(lower({0}), ?) OR lower({0}) GLOB ?)"
        authors = tuple(author.lower() for author in wanted.authors)
        at.append(one_of(f"({who.format('author')} OR {who.format('email')})", authors, 4))
    if wanted.roles:
        at.append(f"list_contains(?, {ROLE_SQL})")
        values.append(list(wanted.roles))
    if at:
        conditions.append(has_place(" AND ".join(at)))
    return conditions, encodable(values)


def _ownership(wanted: Wanted) -> tuple[list[str], list[Any]]:
    conditions: list[str] = []
    values: list[Any] = []
    for name in dict(wanted.labels):
        globs = [glob for label, glob in wanted.labels if label == name]
        parts = f" || string_split(coalesce(labels['{TOPICS}'], ''), ',')" if name == TOPICS else ""
        conditions.append(_ANY_MATCH.format(f"[coalesce(labels[?], '')]{parts}"))
        values += [globs, name]
    if wanted.owners:
        conditions.append(_ANY_MATCH.format("if(owners = [], [''], [lower(owner) FOR owner IN owners])"))
        values.append([owner.lower() for owner in wanted.owners])
    return conditions, values
