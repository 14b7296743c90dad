"""What users say about targets: labels, new names and retirement."""

from gossip.schemas.columns import Column

TARGET_CHANGES_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("target_id", "string", "Stable id of the target.", True),
    Column("seq", "int64", "Number of the commit, from 1. The latest change of a kind applies.", True),
    Column("kind", "string", "`labelled`, `renamed`, `retired` or `resumed`.", True),
    Column("target", "string", "Name of the target after the change.", True),
    Column("labels", "strings", "For `labelled`: all labels of the target, each `name=value`, sorted."),
    Column("changed_at", "timestamp", "Time of the change, by the clock of the machine that made it.", True),
)
