"""Descriptors of work that travel through the dataflow. They never hold content, and all of them can be pickled.

Types that are sent by the thousand are named tuples, which pickle several times faster than dataclasses with slots.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Literal, NamedTuple

if TYPE_CHECKING:
    import builtins

    from gossip.schemas.coverage import PlannedTotals
    from gossip.schemas.finding import Part, Validation
    from gossip.schemas.ledger import UnitRecord
    from gossip.schemas.summary import Loss

HOST_CONTENT = "host_content"
"""The kind of the targets for a repository's issues and the like. No scheme, and so no plugin, can have this name."""
IMAGE_BLOB, HOST_TEXTS, HOST_DOWNLOAD = "oci-blob", "host-texts", "host-download"
"""The kinds of the units of images and of those targets. They must differ from the kinds that plugins may use."""
CONTINUES = "continues"
"""The option with which a renamed target keeps its id."""


@dataclass(frozen=True, slots=True)
class Target:
    """One thing to scan. The meaning of `options` depends on its source."""

    kind: str
    """Key into the flows' table of sources, such as `files`, `git` or `stdin`."""
    location: str
    """Path or URL; undecodable bytes as surrogates."""
    name: str
    """The name as the user typed it; shown in every finding."""
    options: tuple[tuple[str, str], ...] = ()
    index: int = 0
    """Position among the run's targets; its units carry it."""

    def option(self, key: str, default: str = "") -> str:
        """One option's value."""
        return dict(self.options).get(key, default)

    def continuing(self, own: str, kept: str) -> Target:
        """Return this target with the id `kept` for as long as its source gives the id `own`. Both are in hex."""
        return replace(self, options=tuple(sorted({**dict(self.options), CONTINUES: f"{own} {kept}"}.items())))

    def kept_item(self, own: bytes) -> bytes:
        """Return the target's id, given that of its source. They differ after a rename."""
        given, _, kept = self.option(CONTINUES).partition(" ")
        return bytes.fromhex(kept) if given == own.hex() else own


@dataclass(frozen=True, slots=True)
class ScanUnit:
    """Some MiB of content, described so that any worker can open it."""

    target: int
    """Index into the run's targets."""
    kind: str
    """Tells the target's source how to read `payload`."""
    payload: object
    bytes: int = 0
    """Estimated content bytes, for progress."""
    id: str = ""
    """Identifies the same content in every run; empty unless the scan is incremental."""
    policy: str = ""
    """Hash of the policy under which it is scanned; empty unless the scan is incremental."""
    again: frozenset[int] | None = None
    """For content that was scanned before, the indexes of the rules that must scan it again. None means all rules."""
    round: int = field(default=0, compare=False)
    """The number of the target's round, for workers that share no memory with its planner; else 0."""
    item: builtins.bytes = field(default=b"", compare=False)
    """The target's item id, for a worker that cannot open the source any more. Empty if no step will need it."""
    work: int = field(default=0, compare=False)
    """The bytes of text that would take as long to scan, if the source has a better estimate than `bytes`."""


@dataclass(slots=True, repr=False)
class HistoryUnit:
    """Consecutive commits, ancestors first, that are searched for the locations of blobs with findings."""

    target: int
    payload: object


@dataclass(slots=True, repr=False)
class WalkUnit:
    """A HistoryUnit and the raw object ids of the blobs to locate in it."""

    history: HistoryUnit
    wanted: frozenset[bytes]


@dataclass(slots=True, repr=False)
class WalkBatch:
    """Several HistoryUnits of a target that one worker walks, so that `wanted` is sent once for all of them."""

    histories: tuple[HistoryUnit, ...]
    wanted: frozenset[bytes]
    round: int = field(default=0, compare=False)
    """See `ScanUnit.round`."""


@dataclass(frozen=True, slots=True)
class PlanReport:
    """Sent once by a target's planner when all its units have been sent."""

    target: int
    units: int
    histories: int
    bytes: int
    losses: tuple[Loss, ...] = ()
    skipped: tuple[tuple[str, int], ...] = ()
    reached: tuple[str, ...] = ()
    """Hex ids of the tips that a complete scan of this plan covers for the first time."""
    known: tuple[Loss, ...] = ()
    """Losses already stored in the ledger. They are reported, but do not keep the target from being completed."""
    reach: str = ""
    """Digest of everything that decides which documents get a location. Empty if every document gets one."""
    opening: tuple[UnitRecord, ...] = ()
    """Records that an incremental scan commits before any others of the target."""
    closing: tuple[UnitRecord, ...] = ()
    """Records that an incremental scan commits once the whole target has been scanned."""
    policy: str = ""
    """The policy of its units."""
    news: bool = False
    """Whether the target changed since its last complete scan. If not, `closing` is committed only with findings."""
    notes: tuple[tuple[str, int], ...] = ()
    """See `Summary.notes`."""
    round: int = field(default=0, compare=False)
    """See `ScanUnit.round`."""
    item: builtins.bytes = field(default=b"", compare=False)
    """See `ScanUnit.item`."""
    skipped_named: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    """The reason and the path of files that `skipped` counts."""
    commits: int | None = field(default=None, compare=False)
    """The commits of the history, including the covered ones; None if the plan has not read them."""
    partial: bool = field(default=False, compare=False)
    """Whether the plan leaves out a history that is covered."""
    coverage: PlannedTotals | None = field(default=None, compare=False)


class Place(NamedTuple):
    """Location of a document. `path` is raw bytes, relative to its target."""

    path: bytes
    commit: str = ""
    author: str = ""
    email: str = ""
    date: str = ""
    unreachable: bool = False
    """True if no ref leads to the document. `path` is empty if no commit holds it either."""


class RedactedMatch(NamedTuple):
    """A match in the form that may leave its worker, before its location is known. It holds no secret bytes unless the
    user asked to see secrets.
    """

    rule: int
    secret_hash: bytes
    preview: str
    start: int
    end: int
    line: int
    column: int
    end_line: int
    end_column: int
    version_id: bytes
    object_id: str
    pending: tuple[int, ...]
    confidence: int
    validation: Validation = "none"
    facts: tuple[tuple[str, str], ...] = ()
    decode_path: tuple[str, ...] = ()
    container_path: tuple[str, ...] = ()
    parts: tuple[Part, ...] = ()
    secret: bytes | None = None
    characters: tuple[int, int] = (1, 1)
    """See `Finding.characters`."""
    unix_hash: bytes = b""
    """See `Finding.unix_hash`."""
    only_as: Literal["", "dotenv", "plain"] = ""
    """For a blob that is read differently under a name such as `.env`, the reading in which this match was found."""
    name_hash: str = ""
    """See `Finding.name_hash`."""
    expression: bool = False
    """Whether the value has no quotes and stands where source code has a variable."""
    cut_hash: str = ""
    """See `Finding.cut_hash`."""


class BlobPlace(NamedTuple):
    """One location of a wanted blob. `order` sorts by position in the history, then by path."""

    blob: bytes
    order: tuple[int, bytes]
    place: Place


@dataclass(slots=True, repr=False)
class WalkResult:
    """The locations and losses that one WalkUnit produced."""

    target: int
    places: tuple[BlobPlace, ...]
    losses: tuple[Loss, ...] = ()
    path_only: tuple[BlobPlace, ...] = ()
    """Blobs that a rule without a regex reports because of their path."""
