"""The columns of the tables `targets` and `target_health`."""

from gossip.schemas.columns import Column

TARGETS_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("target_id", "string", "Stable id of the target.", True),
    Column("target", "string", "Current name of the target.", True),
    Column("labels", "map", "Labels of the target, by name."),
    Column("retired_at", "timestamp", "When the target was retired; null if it is not."),
    Column("health", "string", "`ok`, `failing`, `never_read`, `gone` or `retired`."),
    Column("last_read", "timestamp", "When the target was last read in full, or found unchanged."),
    Column("last_error", "string", "The last error, which stays after the target has recovered."),
    Column("last_error_at", "timestamp", "When that error happened."),
    Column("failing_since", "timestamp", "Start of the current failure; null if there is none."),
    Column("commits", "int64", "Commits covered; null if the target has no history, or they are not counted yet."),
    Column("documents", "int64", "Files or blobs covered."),
    Column("bytes", "int64", "Content bytes covered."),
    Column("losses", "int64", "Pieces of content that should have been scanned and were not."),
)

TARGET_HEALTH_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("target_id", "string", "Stable id of the target, or a provisional one if it was never opened.", True),
    Column("seq", "int64", "Number of the commit, from 1. A merged row keeps the lowest.", True),
    Column("target", "string", "The target as named. Never with credentials.", True),
    Column("read_at", "timestamp", "When the target was last read in full, or found unchanged."),
    Column("error", "string", "The last error. Never with credentials."),
    Column("error_at", "timestamp", "When that error happened."),
    Column("failing_since", "timestamp", "Start of the failure that the error belongs to."),
)
