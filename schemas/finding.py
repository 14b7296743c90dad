"""A finding as users see it. One row of the JSON Lines output, of the CSV, and of the lake's `occurrences` table."""

from __future__ import annotations

import json
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

if TYPE_CHECKING:
    from gossip.schemas.live import Liveness

Level = Literal["low", "medium", "high"]
Validation = Literal["valid", "invalid", "indeterminate", "none"]

LEVELS: tuple[Level, ...] = ("high", "medium", "low")
"""In the order in which people are shown them."""
BLOB_SHORT_CHARS = 8
LEVEL_HIGH_MIN = 7
LEVEL_MEDIUM_MIN = 4


def level_of(confidence: int) -> Level:
    """The level of a confidence: 0 to 3 low, 4 to 6 medium, 7 to 10 high."""
    if confidence >= LEVEL_HIGH_MIN:
        return "high"
    return "medium" if confidence >= LEVEL_MEDIUM_MIN else "low"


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
    """One occurrence of one secret. No field but `secret` ever holds secret bytes, and `secret` is None unless asked
    for.

    Offsets are bytes in the scanned object, half-open. Lines and columns are 1-based; columns count bytes; `end_column`
    is the column after the last byte of the secret, in `end_line`.
    """

    finding_id: str
    """Stable id of the secret under this rule in this target: 64 hex digits. Survives edits, moves and rebases."""
    occurrence_id: str
    """Id of this place of the secret: 64 hex digits."""
    rule_id: str
    description: str
    confidence: int
    """0 (a guess) to 10 (checksum proven)."""
    level: Level
    secret_hash: str
    """Keyed BLAKE3 of the secret under the tenant key: 64 hex digits."""
    preview: str
    """Redacted secret: at most its first four characters, then its length."""
    target: str
    """What the user named: a path, a URL, `-`."""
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
    """In an object of the repository that no ref leads to: of a deleted branch, an amended commit, a dropped stash.
    `commit` and `path` then name a commit that no ref leads to either, or are empty where there is none.
    """
    decode_path: tuple[str, ...] = ()
    """Transforms from the outermost to the innermost, for example ('base64', 'percent')."""
    container_path: tuple[str, ...] = ()
    """Members of archives from the outermost to the innermost."""
    validation: Validation = "none"
    """What the rule's offline validator says of the secret."""
    facts: tuple[tuple[str, str], ...] = ()
    """What the validator read off it, by name: an account number, an algorithm, a time of expiry."""
    parts: tuple[Part, ...] = ()
    """The components of a multi-part rule, in the rule's order."""
    rule_fingerprint: str = ""
    """BLAKE3 of the rule's definition: 64 hex digits."""
    tags: tuple[str, ...] = ()
    secret: str | None = None
    """The secret itself, only with `--show-secrets`."""
    characters: tuple[int, int] = (1, 1)
    """`column` and `end_column`, counted in characters; (1, 1) where nobody counted. This and what follows are for
    reports that are read beside the text: no record has them, nor has the lake.
    """
    unix_hash: str = ""
    """`secret_hash` of a secret of several lines as Git keeps it, where its file has the line ends of Windows; of a
    private key, as its program saves it, where it is written otherwise."""
    version_id: str = ""
    """Identity of the content's version, in hex: with secret and place the same, whichever rule sees it."""
    severity: str = "high"
    """How bad a leak of this kind is, as the rule says: `low`, `medium`, `high` or `critical`."""
    former_id: str = ""
    """The finding that stood here before, where a rule took other bytes for the secret. Only shards know it."""
    first_rule_id: str = ""
    """What the rule was called first, if it was renamed."""
    liveness: Liveness | None = None
    """What its provider says of the secret, only with `--verify`."""

    def to_record(self) -> dict[str, Any]:
        """A flat mapping in the documented field order, led by `type`; `secret` and liveness only where set."""
        record: dict[str, Any] = {"type": "finding"}
        record.update(zip(FINDING_FIELDS, _columns_of(self), strict=True))
        for name in _LISTS:
            record[name] = list(record[name])
        record["facts"] = dict(self.facts)
        record["parts"] = [part._asdict() for part in self.parts]
        if self.liveness is not None:
            record |= self.liveness.to_record()
        if self.secret is not None:
            record["secret"] = self.secret
        return record

    def to_json(self) -> str:
        """The record as one line of JSON, in ASCII."""
        return json.dumps(self.to_record(), separators=(",", ":"))

    @property
    def shown_path(self) -> str:
        """What stands for the path in outputs for people: of a blob without one, its id; else of no path, the target.

        >>> fields = dict.fromkeys(Finding._fields, "") | {"object_id": "12345678" * 5, "unreachable": True}
        >>> Finding(**fields).shown_path
        '<blob 12345678>'
        """
        return self.path or (f"<blob {self.object_id[:BLOB_SHORT_CHARS]}>" if self.unreachable else self.target)

    @property
    def alert_rule_id(self) -> str:
        """The rule for services that know an alert by it: a rule that is renamed must not close and open all of its."""
        return self.first_rule_id or self.rule_id

    def sort_key(self) -> tuple[Any, ...]:
        """A total order that does not depend on how the scan was run."""
        return (self.target, self.path, self.start, self.end, self.rule_id, self.object_id, self.occurrence_id)


_NO_COLUMNS = ("secret", "characters", "unix_hash", "version_id", "severity", "former_id", "first_rule_id", "liveness")
FINDING_FIELDS: tuple[str, ...] = tuple(name for name in Finding._fields if name not in _NO_COLUMNS)
"""The columns of every record. A new field of `Finding` is one, unless it is named above."""
_columns_of = itemgetter(*map(Finding._fields.index, FINDING_FIELDS))
_LISTS = ("decode_path", "container_path", "tags")
