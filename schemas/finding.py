"""A finding as users see it. One row of the JSON Lines output, of the CSV, and of the lake's `occurrences` table."""

from __future__ import annotations

import json
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection

    from gossip.schemas.live import Liveness, SecretPlace
    from gossip.schemas.roles import Role

Level = Literal["low", "medium", "high"]
Validation = Literal["valid", "invalid", "indeterminate", "none"]
SecretKey = tuple[str, str]

LEVELS: tuple[Level, ...] = ("high", "medium", "low")
"""Levels in display order."""
LOCATION = "location"
"""The name of the fact that says where in a document a secret is."""
EXPIRES = "expires"
"""The name of the fact that says when a secret expires."""
LINK = "link"
"""The name of the fact under which the lake stores `Finding.link`."""
BLOB_SHORT_CHARS = 8
LEVEL_HIGH_MIN = 7
LEVEL_MEDIUM_MIN = 4
FORMLESS_TAGS = frozenset({"generic", "login"})
KEY_TAGS = frozenset({"keys", "private-key", "hash"})


def level_of(confidence: int) -> Level:
    """The level of a confidence: 0 to 3 low, 4 to 6 medium, 7 to 10 high."""
    if confidence >= LEVEL_HIGH_MIN:
        return "high"
    return "medium" if confidence >= LEVEL_MEDIUM_MIN else "low"


def has_format(tags: Collection[str]) -> bool:
    """Whether a rule with these tags recognises a secret by the format of a provider or of a key."""
    return not KEY_TAGS.isdisjoint(tags) or FORMLESS_TAGS.isdisjoint(tags)


class Part(NamedTuple):
    """A component of a multi-part finding: another rule's match near the secret."""

    rule_id: str
    secret_hash: str
    preview: str
    line: int
    column: int
    start: int
    end: int


class Finding(NamedTuple):
    """One occurrence of one secret. Only `secret` holds secret bytes, and it is None unless the user requests it.

    Offsets are bytes in the scanned object, half-open. Lines and columns are 1-based; columns count bytes; `end_column`
    is the column after the last byte of the secret, in `end_line`.
    """

    finding_id: str
    """Stable id of the secret under this rule in this target: 64 hex digits. Survives edits, moves and rebases."""
    occurrence_id: str
    """Id of this occurrence: 64 hex digits."""
    rule_id: str
    description: str
    confidence: int
    """0 (a guess) to 10 (checksum proven)."""
    level: Level
    secret_hash: str
    """Keyed BLAKE3 of the secret under the tenant key: 64 hex digits."""
    preview: str
    """Redacted secret: at most its first four characters (none of a password), then its length."""
    target: str
    """The target as the user named it: a path, a URL or `-`."""
    path: str
    """Relative to the target; bytes that are not UTF-8 are shown as `\\xNN`."""
    start: int
    end: int
    line: int
    column: int
    end_line: int
    end_column: int
    object_id: str = ""
    """Git blob id in hex, else empty."""
    commit: str = ""
    """First commit that introduced the blob at `path`, in hex; empty where there is none (files, staged blobs)."""
    author: str = ""
    email: str = ""
    date: str = ""
    """Author date of `commit`, ISO 8601 with offset."""
    unreachable: bool = False
    """True if no ref leads to the Git object, as after a deleted branch, an amended commit or a dropped stash. `commit`
    and `path` then refer to an unreachable commit, or are empty if no commit holds the object.
    """
    decode_path: tuple[str, ...] = ()
    """Transforms from the outermost to the innermost, for example ('base64', 'percent')."""
    container_path: tuple[str, ...] = ()
    """Members of archives from the outermost to the innermost."""
    validation: Validation = "none"
    """Result of the rule's offline validator."""
    facts: tuple[tuple[str, str], ...] = ()
    """Named values that the validator extracted from the secret (an account number, an algorithm, an expiry time), and
    the secret's `location` in a structured document.
    """
    parts: tuple[Part, ...] = ()
    """The components of a multi-part rule, in the rule's order."""
    rule_fingerprint: str = ""
    """BLAKE3 of the rule's definition: 64 hex digits."""
    tags: tuple[str, ...] = ()
    secret: str | None = None
    """The secret itself, only with `--show-secrets`."""
    characters: tuple[int, int] = (1, 1)
    """`column` and `end_column` in characters; (1, 1) if they were not counted. This field and the following ones are
    for reports that are read next to the source text. They are not columns of records or of the lake.
    """
    unix_hash: str = ""
    """`secret_hash` of the normalised secret, if that differs: a multi-line secret with Unix line ends, as Git stores
    it, or a private key in the form in which its program saves it.
    """
    version_id: str = ""
    """Id of the content's version, in hex. For the same secret and location it is equal under every rule."""
    severity: str = "high"
    """Severity that the rule gives to a leak: `low`, `medium`, `high` or `critical`."""
    former_id: str = ""
    """Id of an earlier finding at this location whose rule captured other bytes. Set only by commit shards."""
    first_rule_id: str = ""
    """Original id of the rule, if it was renamed."""
    liveness: Liveness | None = None
    """The provider's verdict on the secret, only with `--verify`."""
    link: str = ""
    """URL of the line in `commit` at the repository's host; empty if there is none."""
    role: Role = ""
    """The role of the file. It is a column of records and of the lake."""
    name_hash: str = ""
    """Short keyed hash of the name that the secret is assigned to; empty if it has none. A name may hold a secret."""
    lowered: bool = False
    """Whether the role or the language of the file has made this occurrence `low`."""
    cut_hash: str = ""
    """`secret_hash` of the beginning of the secret, if earlier releases ended it at a symbol."""
    first_occurrence: bool = False
    """Whether this occurrence has made its secret new in the target, or open again. Set only with a state."""
    backfill: bool = False
    """Whether it was found by the first scan of its target, or by a scan after the rules changed. Only with a state."""
    reopened: str = ""
    """Why a secret that was marked as fixed is open again; else empty."""
    known: bool | None = None
    """Whether its secret was known in the target before this scan, so that reports omit it. None without a state."""
    owners: tuple[str, ...] = ()
    """The code owners of its path, sorted. Set only in a run that can send notifications."""

    def open_again(self, reason: str) -> Finding:
        """Return this occurrence as the one that opens its fixed secret again."""
        return self._replace(first_occurrence=True, known=False, reopened=reason)

    def to_record(self) -> dict[str, Any]:
        """Return a flat mapping: `type`, the documented fields in order, then those that only some findings have."""
        record: dict[str, Any] = {"type": "finding"}
        record.update(zip(FINDING_FIELDS, _columns_of(self), strict=True))
        for name in _LISTS:
            record[name] = list(record[name])
        record["facts"] = dict(self.facts)
        record["parts"] = [part._asdict() for part in self.parts]
        if self.link:
            record[LINK] = self.link
        if self.known is not None:
            record |= {"first_occurrence": self.first_occurrence, "backfill": self.backfill}
        if self.reopened:
            record["reopened"] = self.reopened
        if self.liveness is not None:
            record |= self.liveness.to_record()
        if self.secret is not None:
            record["secret"] = self.secret
        return record

    def to_json(self) -> str:
        """The record as one line of JSON, in ASCII."""
        return json.dumps(self.to_record(), separators=(",", ":"))

    @property
    def secret_key(self) -> SecretKey:
        """Identifies the secret: its value in its target, whichever rule has matched it."""
        return self.target, self.secret_hash

    @property
    def shown_path(self) -> str:
        """The path to display. Without a path, an unreachable blob is shown by its id and anything else by its target.

        >>> fields = dict.fromkeys(Finding._fields, "") | {"object_id": "12345678" * 5, "unreachable": True}
        >>> Finding(**fields).shown_path
        '<blob 12345678>'
        """
        return self.path or (f"<blob {self.object_id[:BLOB_SHORT_CHARS]}>" if self.unreachable else self.target)

    @property
    def location(self) -> str:
        """Where in a structured document the secret is, such as `page 3` or `sheet Servers, cell B2`; else empty."""
        return dict(self.facts).get(LOCATION, "")

    @property
    def alert_rule_id(self) -> str:
        """Rule id for services that identify alerts by it. It is the original id, so that a rename reopens no alert."""
        return self.first_rule_id or self.rule_id

    def secret_place(self) -> SecretPlace:
        """Return the fields that an occurrence in the lake has too."""
        from gossip.schemas.live import SecretPlace

        return SecretPlace(**{name: getattr(self, name) for name in SecretPlace._fields if name in self._fields})

    def sort_key(self) -> tuple[Any, ...]:
        """Return a key that sorts findings in the same total order however the scan was run."""
        return (self.target, self.path, self.start, self.end, self.rule_id, self.object_id, self.occurrence_id)


_NO_COLUMNS = (
    "secret", "characters", "unix_hash", "version_id", "severity", "former_id", "first_rule_id", "liveness", LINK,
    "name_hash", "lowered", "cut_hash", "first_occurrence", "backfill", "reopened", "known",
    "owners",
)  # fmt: skip
FINDING_FIELDS: tuple[str, ...] = tuple(name for name in Finding._fields if name not in _NO_COLUMNS)
"""Columns of every record. A new field of `Finding` becomes a column unless it is listed in `_NO_COLUMNS`."""
_columns_of = itemgetter(*map(Finding._fields.index, FINDING_FIELDS))
_LISTS = ("decode_path", "container_path", "tags")
