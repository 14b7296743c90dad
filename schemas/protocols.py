"""What connectors offer and operators use. Neither imports the other: flows hand the objects over."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import BinaryIO, NamedTuple, Protocol, runtime_checkable

from gossip.schemas.finding import Finding
from gossip.schemas.results import Result
from gossip.schemas.summary import Loss, Summary
from gossip.schemas.units import BlobPlace, HistoryUnit, Place, PlanReport, ScanUnit, Target, WalkResult, WalkUnit


@dataclass(slots=True)
class Lineage:
    """A document held whole, and how it was made of another one: what they have in common need not be scanned twice."""

    data: bytes | None
    """None: no longer held."""
    base: Lineage | None = None
    copies: Callable[[], Iterable[tuple[int, int, int]] | bytes] | None = None
    """(start, start in the base, size) of what was copied from the base, or the bytes of an `array("q")` of these; set
    where `base` is."""
    cause: str = "no-delta"
    """Why there is no base."""
    awaited: bool = False
    """Others are made of it."""
    size: int = 0
    """Of `data`; kept where that is no longer held."""
    hits: array[int] | None = None
    """The scanner's: what it needs for documents that are made of this one."""


@dataclass(slots=True)  # not frozen: one is made for every blob, and that takes three times as long
class Document:
    """Content to scan, opened on the worker that scans it; it never leaves that worker.

    `chunks` is read once. A read that fails raises an error of ours, which becomes a loss.
    """

    name: str
    """Display form of where it lies, for losses."""
    chunks: Iterable[bytes]
    version: Callable[[], bytes]
    """Version bytes; called after `chunks` was read, and only if something was found."""
    place: Callable[[], Place] | None = None
    """Called only if something was found. None: the place is found later, by the history."""
    path: bytes | None = None
    """Where known beforehand: for rules that look at paths alone."""
    object_id: str = ""
    seekable: Callable[[], BinaryIO] | None = None
    """Opens the same content anew, for formats that are read from their end."""
    lineage: Lineage | None = None
    """Where all of the content is in memory."""


@dataclass(frozen=True, slots=True)
class Skip:
    """A document that policy left out, instead of a Document."""

    reason: str
    path: bytes | None = None


Opened = Document | Skip | Loss


class Source(Protocol):
    """One target's content. Built in the shard that plans it and again on every worker that opens its units."""

    connector: str
    """Connector tag of item identity, at most 8 bytes."""

    @property
    def instance(self) -> bytes:
        """What tells this target from others of its kind, whatever the spelling of its name."""

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Units in a deterministic order, ended by one PlanReport."""

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The documents of a unit. A document must be read before the next one is asked for."""


class HistorySource(Source, Protocol):
    """A source whose documents find their places in a history."""

    def ahead(self, history: HistoryUnit) -> HistoryUnit:
        """Add which blobs each commit introduces, so that `walk` only filters them."""

    def walk(self, unit: WalkUnit, path_wanted: Callable[[bytes], bool] | None) -> WalkResult:
        """The places of a history unit's wanted blobs."""

    def places_beyond(self, wanted: frozenset[bytes]) -> list[BlobPlace]:
        """Places of blobs that no ref leads to: in commits to which none leads either, earliest first; else, for an
        object of this repository, one without a path. None for what only an alternate object folder holds.
        """


class Before(NamedTuple):
    """What a change started from, as far as it tells a new secret from one that was there. Files are (path, raw id)."""

    at: Callable[[str], Iterable[tuple[bytes, bytes]]]
    """The files that were at a path, as findings show it."""
    gone: tuple[tuple[bytes, bytes], ...]
    """Files that the change took away or replaced, and did not merely move."""
    came: tuple[frozenset[tuple[str, str]], ...]
    """(path, id in hex) of the files that it brought or changed; for each of its ends, as the branches of a push."""


class ChangeSource(Source, Protocol):
    """A source of what a change brings. It opens units of kind `BEFORE` too: files of `Before`."""

    def before(self) -> Before:
        """What the change started from. To be called after `plan`."""


BEFORE = "before"


@runtime_checkable
class RereadSource(Protocol):
    """A source that can open one document again, so that its secrets can be asked about."""

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """The document of a finding, if it is still there."""


class ResultWriter(Protocol):
    """Takes results as they come: an output in this process, or the way to the one that has it."""

    def write(self, result: Result) -> None:
        """Take one result."""

    def failed(self, err: BaseException) -> None:
        """What is to be written failed before it came here; the caller raises the error."""

    def close(self) -> None:
        """No more results will come."""


class Reporter(Protocol):
    """Turns findings into one output: `finding` any number of times, then `close` or `abort`, all from one thread.

    A GossipError of any call means that the output is lost. BrokenPipeError means that the reader of the output has
    seen enough; it is no failure of the run.
    """

    def finding(self, finding: Finding, /) -> None:
        """Take one finding. Streaming formats have written it when this returns."""

    def close(self, summary: Summary, /) -> None:
        """Write what is left and put the output in its place. To be called once."""

    def abort(self) -> None:
        """Give the output up: a file that is not streamed stays as it was before the run. Never raises."""


class IncrementalSource(Source, Protocol):
    """A source that can tell what it has given before."""

    def fresh(self) -> IncrementalSource:
        """A source of the same content, as it was when this one was opened, that has planned nothing yet."""

    @property
    def reach(self) -> str:
        """Digest of what decides which documents have a place, as `PlanReport.reach`."""

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """As `plan`, less what the covered tips lead to. `covered` are ids that reports gave as `reached`."""

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Whether objects that were missing in what is covered have to be looked for anew: one is there now, or may be
        missed by nobody.
        """

    def fingerprint(self) -> bytes:
        """Bytes that differ when a plan may give something new. Cheap: nothing is read but what lists the content.

        Only of a source that was just opened. Raises what opening it raises.
        """

    def content_key(self, unit: ScanUnit) -> bytes:
        """Bytes that are the same in every run exactly while the unit's content is."""

    def head(self) -> Head:
        """The target as it is now. Raises errors of ours where that cannot be known."""


class Seen(NamedTuple):
    """An occurrence in the lake, as far as is needed to see whether it is still there."""

    occurrence_id: str
    finding_id: str
    path: str
    object_id: str
    start: int
    end: int
    container_path: tuple[str, ...]
    present: bool | None
    """What the lake says of it; None: nothing yet."""
    match_id: bytes = b""
    """What its id was made of, beside its place: see `engine.identity.match_id`."""


class Head(Protocol):
    """A target as it is now."""

    commit: str
    """Id in hex; empty where there are no commits. So are the others."""
    author: str
    email: str
    date: str

    def holds(self, seen: Seen) -> bool | None:
        """Whether an occurrence is there; None where that cannot be read now, which is a loss and no removal."""


SourceFactory = Callable[[Target], Source]


class KnownSecrets(Protocol):
    """Secrets that are not to be reported: a baseline."""

    def covers(self, finding: Finding) -> bool:
        """Whether a finding is one of them. Asked once for each finding."""


RememberedSource = IncrementalSource
"""The released name of `IncrementalSource`."""
