"""The names under which SQL sees the lake's tables and views."""

from types import MappingProxyType

from gossip.connectors.lake.sql import coverage, decisions, findings, occurrences, owners, presence, target_changes
from gossip.schemas.tables import LEDGER, LIVENESS, OCCURRENCES, RUNS, TARGET_CHANGES, TRIAGE

ROWS_OF = MappingProxyType(
    {
        LEDGER: "ledger_rows",
        OCCURRENCES: "occurrence_rows",
        RUNS: "run_rows",
        TRIAGE: "triage_rows",
        LIVENESS: "liveness_rows",
        TARGET_CHANGES: "target_change_rows",
    }
)
"""The name of each event table in SQL. They are opened in this order, so that each unit has its occurrences."""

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
    ("findings", findings.FINDINGS_VIEW),
    ("secrets", findings.SECRETS_VIEW),
    ("ledger", coverage.LEDGER_VIEW),
    ("runs", "SELECT * FROM run_rows"),
    ("targets", coverage.TARGETS_VIEW),
)
"""Name and SQL of every view, each after those that it uses."""
