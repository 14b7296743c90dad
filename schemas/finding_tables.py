"""The columns of the tables `findings` and `secrets`, which are those of the views of the same names."""

from gossip.schemas.columns import Column

_FIRST = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("finding_id", "string", "The secret under its rule in its target: 64 hex digits.", True),
    Column("rule_id", "string", "Rule that found it."),
    Column("description", "string", "Description of the rule."),
    Column("confidence", "int64", "Highest confidence of its occurrences, from 0 to 10."),
    Column("level", "string", "`low`, `medium` or `high`: the confidence in words."),
    Column(
        "state",
        "string",
        "What scans saw: `present`, `removed`, `reappeared`, `retracted`, or `open` (unknown, or on another branch).",
        True,
    ),
    Column(
        "status",
        "string",
        "`open`, `accepted`, `fixed` or `false`; `retired` replaces `open` in a retired target.",
        True,
    ),
    Column("reason", "string", "Reason given with the last decision."),
    Column("until", "timestamp", "When an acceptance ends."),
    Column("decided_by", "string", "Author of the last decision."),
    Column("decided_at", "timestamp", "Time of the last decision."),
    Column("at_head", "bool", "Whether the secret is in the current files of its target; null if that is unknown."),
    Column("places", "int64", "Number of occurrences."),
    Column("paths", "int64", "Number of different paths among them."),
    Column("introduced", "timestamp", "Author date of its first commit; without a commit, `first_seen`."),
    Column("first_seen", "timestamp", "When a scan first found the secret in this target."),
    Column("last_seen", "timestamp", "When a scan last found an occurrence, or saw one enter the current files."),
    Column("first_commit", "string", "Commit of its oldest occurrence."),
    Column("first_author", "string", "Author of that commit."),
    Column("first_email", "string", "The author's address."),
    Column("first_date", "string", "Author date of that commit, ISO 8601 with offset."),
    Column("first_path", "string", "Path of its oldest occurrence."),
    Column("first_line", "int64", "Line of that occurrence, from 1."),
    Column("first_object_id", "string", "Git blob of that occurrence."),
    Column("removed_commit", "string", "Commit that removed the secret's last place; null if none is known."),
    Column("removed_at", "timestamp", "When a scan saw the secret go; null if it was gone before the first scan."),
    Column("secret_hash", "string", "Keyed hash of the secret. It is the same in all targets of a tenant.", True),
    Column("preview", "string", "Redacted secret: at most its first four characters, then its length."),
    Column("secret_bytes", "int64", "Length of the secret in bytes."),
    Column("validation", "string", "Result of the offline check: `valid`, `invalid`, `indeterminate` or `none`."),
    Column("unreachable", "bool", "Whether it was found only in Git objects that no ref led to."),
    Column("target", "string", "Current name of the target.", True),
    Column("target_id", "string", "Stable id of the target.", True),
    Column("rule_fingerprint", "string", "Hash of the rule's definition."),
    Column(
        "live", "string", "`live`, `limited`, `revoked`; `unclear` if it never had another result; null if unverified."
    ),
    Column("live_at", "timestamp", "Time of that result."),
    Column("live_reason", "string", "Why the last verification was unclear, even if an older result still applies."),
    Column("live_facts", "strings", "Details from the provider, each `name=value`."),
    Column("role", "string", "Most serious role among its current files, or else among all its files."),
)
_OF_SECRETS = (
    Column("finding_ids", "strings", "Ids of all its findings, including retracted ones."),
    Column("rule_ids", "strings", "Rules that find it."),
    Column("tags", "strings", "Tags of its best rule."),
    Column("expires", "timestamp", "Expiry time that the secret itself states."),
)
_LAST = (
    Column("reopened", "string", "Why a secret that was marked as fixed is open again."),
    Column("reopened_at", "timestamp", "When that was noticed."),
    Column("removed_date", "timestamp", "Committer date of `removed_commit`."),
    Column("labels", "map", "Labels of the target, by name."),
    Column("owners", "strings", "Code owners of its paths, sorted."),
)

FINDINGS_COLUMNS = (*_FIRST, *_LAST)
SECRETS_COLUMNS = (
    *_FIRST,
    *_OF_SECRETS,
    *_LAST,
    Column("current_paths", "int64", "Number of paths at which it is in the current files."),
    Column("main_places", "string", "JSON for lists: up to three current places, or else one. Its fields may change."),
)
