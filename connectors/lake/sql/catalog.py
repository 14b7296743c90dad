"""The names under which SQL sees the lake's tables and views."""

import re
from types import MappingProxyType

from gossip.connectors.lake.sql import (
    coverage,
    decisions,
    findings,
    occurrences,
    owners,
    presence,
    repositories,
    target_changes,
)
from gossip.schemas.tables import (
    IMAGES,
    LEDGER,
    LIVENESS,
    OCCURRENCES,
    REPOSITORIES,
    RUNS,
    TARGET_CHANGES,
    TARGET_HEALTH,
    TRIAGE,
)

ROWS_OF = MappingProxyType(
    {
        IMAGES: "image_rows",
        LEDGER: "ledger_rows",
        OCCURRENCES: "occurrence_rows",
        RUNS: "run_rows",
        TRIAGE: "triage_rows",
        LIVENESS: "liveness_rows",
        TARGET_CHANGES: "target_change_rows",
        TARGET_HEALTH: "target_health_rows",
        REPOSITORIES: "repository_rows",
    }
)
"""The name of each event table in SQL."""

VIEWS = (
    ("history", occurrences.HISTORY_VIEW),
    ("rule_events", occurrences.RULE_EVENTS_VIEW),
    ("presence", presence.PRESENCE_VIEW),
    ("heads", presence.HEADS_VIEW),
    ("found", occurrences.FOUND_VIEW),
    ("occurrences", occurrences.OCCURRENCES_VIEW),
    ("triage", decisions.TRIAGE_VIEW),
    ("liveness", "SELECT * FROM liveness_rows"),
    ("live_secrets", decisions.LIVE_SECRETS_VIEW),
    ("finding_owners", owners.OWNERS_VIEW),
    ("target_facts", target_changes.TARGET_FACTS_VIEW),
    ("finding_groups", findings.GROUPS_VIEW),
    ("findings", findings.FINDINGS_VIEW),
    ("secrets", findings.SECRETS_VIEW),
    ("images", coverage.IMAGES_VIEW),
    ("ledger", coverage.LEDGER_VIEW),
    ("runs", "SELECT * FROM run_rows"),
    ("target_reports", coverage.REPORTS_VIEW),
    ("target_estimates", coverage.ESTIMATES_VIEW),
    ("targets", coverage.TARGETS_VIEW),
    ("repositories", repositories.REPOSITORIES_VIEW),
    ("spread", repositories.SPREAD_VIEW),
)
"""Name and SQL of every view, each after those that it uses."""

TABLE_OF = MappingProxyType({alias: table for table, alias in ROWS_OF.items()})
SQL_OF = MappingProxyType(dict(VIEWS))
NAMES = frozenset((*TABLE_OF, *SQL_OF))
_SOURCE = re.compile(r"(?:FROM|JOIN)\s+(\w+)")


def used_by(view: str) -> list[str]:
    """Return the tables and views that a view reads directly.

    >>> used_by("found")
    ['history', 'rule_events']
    """
    names, sources = [*TABLE_OF, *SQL_OF], _SOURCE.findall(SQL_OF[view])
    return [name for name in names[: names.index(view)] if name in sources]


def needed_for(*views: str) -> list[str]:
    """Return some views and all that they read, each after what it reads."""
    needed = set(views)
    for view in reversed(SQL_OF):
        needed.update(used_by(view) if view in needed else ())
    return [name for name in (*TABLE_OF, *SQL_OF) if name in needed]
