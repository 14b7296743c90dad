"""Protocols that connectors implement and operators use. Neither imports the other; flows pass the objects in."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import BinaryIO, NamedTuple, Protocol, runtime_checkable

from gossip.schemas.finding import Finding
from gossip.schemas.results import Result
from gossip.schemas.summary import Loss, Summary
from gossip.schemas.units import BlobPlace, HistoryUnit, Place, PlanReport, ScanUnit, Target, WalkResult, WalkUnit


@dataclass(slots=True, repr=False, eq=False)
class Lineage:
    """A document held in memory and its delta from a base, so that the bytes they share are not scanned twice."""

    data: bytes | None
    """The content; None once it has been released."""
    base: Lineage | None = None
    copies: Callable[[], Iterable[tuple[int, int, int]] | bytes] | None = None
    """Ranges copied from the base as (start, start in the base, size), or the bytes of an `array("q")` of such triples.
    Set whenever `base` is.
    """
    cause: str = "no-delta"
    """Reason why there is no base."""
    awaited: bool = False
    """Whether other documents use this one as their base."""
    size: int = 0
    """Size of `data`; kept after `data` is released."""
    hits: array[int] | None = None
    """The scanner's hits in this document, kept for the documents that use it as their base."""


@dataclass(slots=True)  # not frozen: one is created for every blob, and a frozen one takes three times as long
class Document:
    """Content to scan, opened on the worker that scans it; it never leaves that worker.

    `chunks` is read once. A failed read raises a GossipError, which becomes a loss.
    """

    name: str
    """Display form of its location, used in losses."""
    chunks: Iterable[bytes]
    version: Callable[[], bytes]
    """Returns the bytes that identify its version. Called after `chunks` was read, and only if there is a match."""
    place: Callable[[], Place] | None = None
    """Returns its location; called only if there is a match. None if the history walk finds the location later."""
    path: bytes | None = None
    """Its path if known in advance, for rules that match on paths alone."""
    object_id: str = ""
    seekable: Callable[[], BinaryIO] | None = None
    """Opens the same content again as a seekable file, for formats that are read from the end."""
    lineage: Lineage | None = None
    """Set if the whole content is in memory."""
    size: int | None = None
    """Its size in bytes, if that is known before `chunks` is read."""
    layer: bool = False
    """Whether it is a blob of a container image. Limits and path options then apply to each file in it."""
    within: str = ""
    """The whole that it belongs to, such as `layer 2 of app:1`. The `location` of its findings begins with this."""


@dataclass(frozen=True, slots=True)
class Skip:
    """Yielded in place of a `Document` that is left out on purpose."""

    reason: str
    path: bytes | None = None
    note: bool = False
    """Whether `reason` is counted among the notes of the summary instead."""


Opened = Document | Skip | Loss


class Source(Protocol):
    """The content of one target. It is built by the target's planner, and again by each worker that opens its units."""

    connector: str
    """Tag of the connector, at most 8 bytes; it is part of every item's identity."""

    @property
    def instance(self) -> bytes:
        """Bytes that distinguish this target from others of its kind, however its name is spelled."""

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Yield the units in a deterministic order, then one PlanReport."""

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Yield the documents of a unit. Each must be read before the next one is requested."""


def close_source(source: object) -> None:
    """Call the optional `close()` of a source, which releases its files and connections."""
    if close := getattr(source, "close", None):
        close()


class HistorySource(Source, Protocol):
    """A source whose documents are located by walking a history."""

    def ahead(self, history: HistoryUnit) -> HistoryUnit:
        """Return the unit with the blobs that each commit introduces, so that `walk` only has to filter them."""

    def walk(self, unit: WalkUnit, path_wanted: Callable[[bytes], bool] | None) -> WalkResult:
        """Return the locations of the wanted blobs in a history unit."""

    def places_beyond(self, wanted: frozenset[bytes]) -> list[BlobPlace]:
        """Return the locations of unreachable blobs in unreachable commits, earliest first. A blob in no commit gets a
        location without a path, unless only an alternate object folder holds it.
        """


class Before(NamedTuple):
    """The state before a change, as needed to tell new secrets from existing ones. Files are (path, raw id)."""

    at: Callable[[str], Iterable[tuple[bytes, bytes]]]
    """Returns the files that were at a path, given in the form that findings show."""
    gone: tuple[tuple[bytes, bytes], ...]
    """Files that the change deleted or replaced; files that it only moved are not included."""
    came: tuple[frozenset[tuple[str, str]], ...]
    """(path, hex id) of the added or changed files: one set for each tip of the change, such as a pushed branch."""


class ChangeSource(Source, Protocol):
    """A source for the content that a change adds. It also opens units of kind `BEFORE`: the files of `Before`."""

    def before(self) -> Before:
        """Return the state before the change. Call it after `plan`."""


BEFORE = "before"


@runtime_checkable
class RereadSource(Protocol):
    """A source that can open one document again, so that its secrets can be verified."""

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """Yield the document of a finding, if it still exists."""


class HostedSource(Protocol):
    """A source whose content has web pages."""

    def web_link(self, finding: Finding) -> str:
        """Return the URL of a finding's line, or an empty string."""


class ResultWriter(Protocol):
    """Receives results as they arrive, and writes them to an output or forwards them to the process that has it."""

    def write(self, result: Result) -> None:
        """Take one result."""

    def failed(self, err: BaseException) -> None:
        """Report that producing the results failed. The caller raises the error."""

    def close(self) -> None:
        """Signal that no more results will come."""


class Reporter(Protocol):
    """Turns findings into one output: `finding` any number of times, then `close` or `abort`, all from one thread.

    A GossipError from any call means that the output is lost. BrokenPipeError means that the reader closed the pipe,
    which is not a failure of the run.
    """

    def finding(self, finding: Finding, /) -> None:
        """Take one finding. Streaming formats have written it when this returns."""

    def close(self, summary: Summary, /) -> None:
        """Write the rest and move the output into place. Call it once."""

    def abort(self) -> None:
        """Discard the output: a file that is not streamed stays as it was before the run. Never raises."""


class IncrementalSource(Source, Protocol):
    """A source that identifies its content across runs, so that scanned content can be skipped."""

    def fresh(self) -> IncrementalSource:
        """Return a source that has planned nothing yet, for the content as it was when this one was opened."""

    @property
    def reach(self) -> str:
        """Digest of everything that decides which documents get a location; see `PlanReport.reach`."""

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Like `plan`, but skip what the `covered` tips lead to. They are ids from `PlanReport.reached`."""

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Whether the covered history must be walked again: a missing object has appeared or may no longer matter."""

    def fingerprint(self) -> bytes:
        """Return bytes that change whenever a plan may yield something new. Only listings are read, no content.

        Call it only on a source that was just opened. It raises the same errors as opening.
        """

    def content_key(self, unit: ScanUnit) -> bytes:
        """Return bytes that stay the same across runs if and only if the unit's content does."""

    def head(self) -> Head:
        """Return the current state of the target. Raises GossipError if it cannot be determined."""


REFS_VERSION = "refs-"
"""The start of a head's `refs_version`. A `head` mark without such a word was written without looking for removals."""


class Removal(NamedTuple):
    """The commit that removed a secret, or a branch that still has it. All fields are empty if neither is known."""

    commit: str = ""
    date: str = ""
    """The committer date, ISO 8601."""
    branch: str = ""
    """The ref of a branch whose tip still has the secret. There is no commit then."""


class Seen(NamedTuple):
    """The fields of a stored occurrence that are needed to check whether it is still present."""

    occurrence_id: str
    finding_id: str
    path: str
    object_id: str
    start: int
    end: int
    container_path: tuple[str, ...]
    present: bool | None
    """Whether the lake records it as present; None if nothing is recorded yet."""
    match_id: bytes = b""
    """The part of its id that does not depend on its location; see `engine.identity.match_id`."""
    secret_hash: str = ""
    preview: str = ""
    decode_path: tuple[str, ...] = ()
    value_path: str = ""
    """The file that had its value at the last scan, if the occurrence is present for that reason alone."""
    retracted: bool = False
    past_value_paths: frozenset[str] = frozenset()
    """Every `value_path` that it has had."""
    removal: Removal | None = None
    """The last removal of its secret, unless one of the secret's occurrences has come or gone since."""


class StoredFile(NamedTuple):
    """A blob at a path, or without an id a file on disk."""

    path: bytes
    object_id: str = ""
    committed: bool = False


class CurrentFiles(Protocol):
    """The files in which values are searched for. A `Head` may have them as its attribute `current_files`."""

    def changed(self, since: str) -> Iterator[StoredFile]:
        """Yield the files that differ from a commit, or all without one. Raises GossipError if some are missing."""

    def at(self, path: str) -> Iterator[StoredFile]:
        """Yield the files at a path, given in the form that findings show."""

    def open(self, file: StoredFile) -> Iterator[Opened]:
        """Yield the document of a current file, or of an earlier blob."""


class Head(Protocol):
    """The current state of a target."""

    commit: str
    """Commit id in hex. It is empty, as are the fields below, if the target has no commits."""
    author: str
    email: str
    date: str

    def holds(self, seen: Seen) -> bool | None:
        """Whether an occurrence is present. None if it cannot be read now, which is a loss and not a removal."""


SourceFactory = Callable[[Target], Source]


class KnownSecrets(Protocol):
    """Secrets that are not to be reported: a baseline."""

    def covers(self, finding: Finding) -> bool:
        """Whether the finding's secret is known. Called once for each finding."""


RememberedSource = IncrementalSource
"""The released name of `IncrementalSource`."""
