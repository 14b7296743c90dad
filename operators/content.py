"""Scans one unit: opens, decodes and searches its documents. Does not import the dataflow runtime."""

from __future__ import annotations

import time
from array import array
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from gossip.engine.decode.documents.recognise import needs_name
from gossip.engine.decode.plain import is_plain
from gossip.engine.decode.standins import stand_in
from gossip.engine.detect.detector import Base, Detector, Scanned
from gossip.engine.detect.match import Match
from gossip.engine.findings import display_path
from gossip.engine.limits import SEARCHED_BYTES_MAX, SEGMENT_BYTES
from gossip.operators.selection import WITHOUT_PATHS
from gossip.operators.worker import Tools
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import LOCATION
from gossip.schemas.observer import CONFIRM, READ
from gossip.schemas.protocols import BEFORE, Document, Lineage, Opened, Skip
from gossip.schemas.results import UnitResult
from gossip.schemas.selection import EVERYTHING, EXCLUDED, NO_SIZE, OVERSIZED
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import RedactedMatch, ScanUnit

if TYPE_CHECKING:
    from gossip.engine.decode.content import Content, Gap, Left, Text
    from gossip.engine.detect.delta import DeltaDetector


def scan_unit(tools: Tools, unit: ScanUnit) -> UnitResult:
    """Scan a unit and return its findings, redacted matches, losses and totals."""
    result = UnitResult(unit.target, totals=Totals(units=1))
    before = tools.detector.suppressed.copy()
    detector = tools.detector if unit.again is None else tools.delta(unit.again)
    batch = _Batch(tools, detector, result)
    try:
        for opened in tools.observer.iterated(READ, tools.source(unit.target).open)(unit):
            if tools.selection is not EVERYTHING and _filtered_out(tools, unit, opened, result):
                continue
            if isinstance(opened, Loss):
                result.losses.append(opened)
            elif isinstance(opened, Skip):
                (result.totals.notes if opened.note else result.totals.skipped)[opened.reason] += 1
                if opened.path is not None:
                    result.totals.name_skipped(opened.reason, display_path(opened.path))
                    _by_path(tools, unit.target, opened, result)
            else:
                _scan_document(tools, batch, unit, opened, result)
    except (GossipError, OSError) as err:
        # The rest of the unit is lost, and its size is unknown.
        result.losses.append(Loss(_kind(err), f"{tools.name(unit.target)}: a {unit.kind} unit", str(err)))
    batch.scan()
    result.totals.suppressed = tools.detector.suppressed - before
    return result


def _filtered_out(tools: Tools, unit: ScanUnit, opened: Opened, result: UnitResult) -> bool:
    """Return whether a document is excluded or above the size limit, and count it if so."""
    if isinstance(opened, Loss) or unit.kind == BEFORE or (isinstance(opened, Document) and opened.layer):
        return False
    selection, target = tools.selection, unit.target
    decided = hasattr(tools.source(target), "select") or tools.config.targets[target].kind in WITHOUT_PATHS
    if not decided and selection.excludes(opened.path or b""):
        result.totals.skipped[EXCLUDED] += 1
        return True
    if isinstance(opened, Skip) or selection.bytes_max is None:
        return False
    size = opened.size
    if size is None:
        result.totals.notes[NO_SIZE] += 1
    if not selection.oversized(size):
        return False
    result.totals.skip(OVERSIZED, opened.name, f"{size:,} bytes")
    _by_path(tools, target, opened, result)
    if opened.lineage is not None:
        opened.lineage.base = opened.lineage.copies = None  # see `_search`
    return True


class _Batch:
    """Plain documents of a unit that were read, and are then all searched before any of their hits are confirmed.

    Each of the three needs most of the CPU cache. Alternating them per document took a fifth longer.
    """

    def __init__(self, tools: Tools, detector: Detector | DeltaDetector, result: UnitResult) -> None:
        self.detector = detector
        self._confirm = tools.observer.timed(CONFIRM, detector.confirm)
        self._tools = tools
        self._result = result
        self._waiting: list[tuple[Document, Lineage, bytes]] = []
        self._size = 0

    def add(self, document: Document, lineage: Lineage, data: bytes) -> None:
        """Add a document, and scan the batch if it is full. A document's base must be added before it."""
        self._waiting.append((document, lineage, data))
        base = lineage.base
        # The base stays in memory too. One of about the same size is not counted: most are in the batch themselves.
        self._size += len(data) + (base.size if base is not None and base.size > 2 * len(data) else 0)
        if self._size > SEARCHED_BYTES_MAX:
            self.scan()

    def scan(self) -> None:
        """Scan the documents and add their matches to the result."""
        waiting, self._waiting, self._size = self._waiting, [], 0
        detector, result, unreported = self.detector, self._result, Counter[str]()
        searched = [
            _search(detector, lineage, data, result.totals.whole if document.object_id else unreported)
            for document, lineage, data in waiting
        ]
        for (document, _, data), hits in zip(waiting, searched, strict=True):
            if not _is_placeholder(document, data, result) and (hits is None or hits or detector.everywhere):
                found = _matches(document, (), self._confirm(data, hits), result)
                if found:
                    _report(self._tools, result.target, document, [(match, ()) for match in found], result)


def _scan_document(tools: Tools, batch: _Batch, unit: ScanUnit, document: Document, result: UnitResult) -> None:
    lineage, name = document.lineage, _base_name(document)
    data = None if lineage is None else lineage.data
    # Content that is plain even as a dotenv file is plain under every name, so most blobs are looked at only once.
    plain = data is not None and is_plain(name or ".env", data, tools.policy)
    if data is not None and not plain and not name and tools.policy.archives:
        plain = is_plain("", data, tools.policy)
        if (plain or needs_name(data)) and not _is_quiet_as_dotenv(tools, data):
            _scan_under_both_names(tools, unit, replace(document, chunks=(data,)), result)
            return
    if lineage is not None and data is not None and not tools.config.whole_blobs:
        if plain:
            batch.add(document, lineage, data)
            result.totals.bytes += len(data)
            result.totals.documents += 1
            if document.path is not None:
                _by_path(tools, unit.target, document, result)
            return
        if document.object_id:  # this is reported for blobs only
            result.totals.whole["content"] += 1
    _scan_contents(tools, batch.detector, unit, document, name, result)


def _is_quiet_as_dotenv(tools: Tools, data: bytes) -> bool:
    from gossip.engine.decode.documents.registry import extract

    return all(tools.detector.quiet(part.text) for part in extract("dotenv", "", data).parts)


def _scan_under_both_names(tools: Tools, unit: ScanUnit, document: Document, result: UnitResult) -> None:
    """Scan a blob both as plain text and as a dotenv file. Each path that it turns out to have selects one reading."""
    before, other = len(result.redacted_matches), UnitResult(unit.target)
    _scan_contents(tools, tools.detector, unit, document, "", result)
    _scan_contents(tools, tools.detector, unit, document, ".env", other)
    plain, dotenv = result.redacted_matches[before:], other.redacted_matches
    if plain != dotenv:
        result.redacted_matches[before:] = [
            *(match._replace(only_as="plain") for match in plain),
            *(match._replace(only_as="dotenv") for match in dotenv),
        ]


def _scan_contents(
    tools: Tools, detector: Detector | DeltaDetector, unit: ScanUnit, document: Document, name: str, result: UnitResult
) -> None:
    """Scan all texts of a document, and account for everything else in it as a loss or as left out."""
    from gossip.engine.decode.content import Gap, Text
    from gossip.engine.detect.document import DocumentMatches

    counted, found = _Counted(document.chunks), DocumentMatches(tools.detector)
    members: dict[tuple[str, ...], None] = {}
    unread: list[Gap | Left] = []
    scanned = 0
    try:
        for item in _contents(tools, document, name, counted):
            if not isinstance(item, Text) and item.reason == EXCLUDED:
                result.totals.skipped[EXCLUDED] += 1
                continue
            # A layer may have millions of files, so only those that a rule for paths matches are kept.
            if not document.layer or tools.detector.path_findings(inside("", item.container).encode(errors="replace")):
                members[item.container] = None
            if isinstance(item, Text):
                scanned += 1
                # A text with several readings needs all rules: one rule's match may duplicate another's in another
                # reading.
                matched = _scan_text(tools, detector if item.alone else tools.detector, item)
                found.add(item, _matches(document, item.container, matched, result))
            else:
                unread.append(item)
    except (GossipError, OSError) as err:
        unread.append(Gap(_kind(err), (), str(err)))
    _account(document, unread, counted.first, result)
    result.totals.bytes += counted.size
    result.totals.documents += bool(scanned)
    chosen = [
        (match, container) for match, container in found.chosen() if unit.again is None or match.rule in unit.again
    ]
    if not _is_placeholder(document, counted.first, result) and chosen:
        _report(tools, unit.target, document, chosen, result)
    _members_by_path(tools, unit, document, filter(None, members), result)
    if document.path is not None:
        _by_path(tools, unit.target, document, result)


def _contents(tools: Tools, document: Document, name: str, chunks: Iterable[bytes]) -> Iterator[Content]:
    if document.layer:
        from gossip.engine.decode.layers import LayerReader

        return LayerReader(tools.policy, time.monotonic, tools.selection).contents(name, chunks)
    from gossip.engine.decode.content import contents

    return contents(name, chunks, tools.policy, time.monotonic, document.seekable)


def _scan_text(tools: Tools, detector: Detector | DeltaDetector, text: Text) -> Scanned:
    """Scan one text of a document. If it fits in a segment, what is known of its lines is used, as for a plain file."""
    rest, held, room = iter(text.chunks), list[bytes](), tools.config.segment_bytes or SEGMENT_BYTES
    for chunk in rest:
        held.append(chunk)
        room -= len(chunk)
        if room <= 0 or tools.config.whole_blobs:
            return tools.observer.timed(CONFIRM, detector.scan)(chain(held, rest))
    data = b"".join(held)
    held.clear()
    return tools.observer.timed(CONFIRM, detector.confirm)(data, detector.search(data))


def _account(document: Document, unread: list[Gap | Left], head: bytes, result: UnitResult) -> None:
    """Record what was not read of a document. A file that is a loss or a placeholder is not also called left out."""
    from gossip.engine.decode.content import Gap

    lost = {item.container for item in unread if isinstance(item, Gap)}
    for item in unread:
        where = inside(document.name, item.container)
        if isinstance(item, Gap):
            result.losses.append(Loss(item.reason, where, item.detail))
        elif item.container not in lost and not stand_in(head):
            result.totals.skip(item.reason, where, item.detail)


def _is_placeholder(document: Document, data: bytes, result: UnitResult) -> bool:
    """Return whether `data` is Git's placeholder for a file, and note it if so. It holds no real secrets."""
    kind = stand_in(data)
    if kind:
        result.totals.notes[kind] += 1
        result.totals.name_skipped(kind, document.name)
    return bool(kind)


def times(count: int) -> str:
    """Return "once" or "N times"."""
    return "once" if count == 1 else f"{count} times"


def _kind(err: Exception) -> str:
    return err.loss_kind if isinstance(err, GossipError) else GossipError.loss_kind


class _Counted:
    """Iterates over chunks, counting their bytes and keeping the first chunk."""

    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks = chunks
        self.size = 0
        self.first = b""

    def __iter__(self) -> Iterator[bytes]:
        for chunk in self._chunks:
            self.first = self.first or chunk
            self.size += len(chunk)
            yield chunk


def _base_name(document: Document) -> str:
    return "" if document.path is None else display_path(document.path.rpartition(b"/")[2])


def inside(name: str, container: tuple[str, ...]) -> str:
    """Return the name of an archive member, such as `backup.zip!etc/app.env`."""
    return "!".join((name, *container))


def _search(
    detector: Detector | DeltaDetector, lineage: Lineage, data: bytes, whole: Counter[str]
) -> array[int] | None:
    """Return the hits of a document in memory. If its delta base's hits are known, only the changes are searched."""
    base, copies, cause = lineage.base, lineage.copies, lineage.cause
    # Unlink the bases: else one kept document keeps its whole delta chain in memory.
    lineage.base = lineage.copies = None
    known: Base | None = None
    if base is not None and copies is not None:
        if base.hits is None and base.data is not None:
            base.hits = detector.search(base.data)  # it was not scanned, or not as raw bytes
        cause = "base"  # it has too many hits, or was released before it was scanned
        if base.hits is not None:
            known = Base(base.hits, base.size, copies())
    hits = detector.search(data, known)
    lineage.hits = hits if lineage.awaited else None
    if known is None:
        whole[cause] += 1
    elif hits is None:
        whole["many-hits"] += 1
    return hits


def _matches(document: Document, container: tuple[str, ...], scanned: Scanned, result: UnitResult) -> list[Match]:
    """Return the matches of one text, and record a loss for each budget that was exceeded."""
    for cause, count in sorted(scanned.dropped.items()) if scanned.dropped else ():
        detail = f"{times(count)}; the rest of the document was scanned"
        result.losses.append(Loss(f"budget-{cause}", inside(document.name, container), detail))
    return scanned.matches


def _report(
    tools: Tools, target: int, document: Document, matches: list[tuple[Match, tuple[str, ...]]], result: UnitResult
) -> None:
    version = document.version()
    redacted_matches = [
        tools.maker.redacted(match, version, document.object_id, container) for match, container in matches
    ]
    _place(tools, target, document, redacted_matches, result)


def _place(
    tools: Tools, target: int, document: Document, redacted_matches: list[RedactedMatch], result: UnitResult
) -> None:
    if document.place is None or not redacted_matches:
        result.redacted_matches.extend(redacted_matches)
        return
    place = document.place()
    for redacted in redacted_matches:
        finding = tools.finding(target, redacted, place)
        if finding is not None and document.within:
            location = "; ".join(filter(None, (document.within, finding.location)))
            finding = finding._replace(facts=tuple((dict(finding.facts) | {LOCATION: location}).items()))
        if finding is not None:
            result.findings.append(finding)


def _by_path(tools: Tools, target: int, opened: Document | Skip, result: UnitResult) -> None:
    """Apply the rules that match on the path alone. They need no content, so they cover binary files too."""
    if opened.path is None or not tools.path_wanted(opened.path):
        return
    object_id = opened.object_id if isinstance(opened, Document) else ""
    place = opened.place() if isinstance(opened, Document) and opened.place else None
    result.findings.extend(tools.path_findings(target, opened.path, object_id, place))


def _members_by_path(
    tools: Tools, unit: ScanUnit, document: Document, members: Iterable[tuple[str, ...]], result: UnitResult
) -> None:
    """Apply the path rules to the members of an archive; in a rescan, only the rules being rescanned."""
    named = (redacted for member in members for redacted in tools.maker.member_redacted_matches(member, document))
    _place(tools, unit.target, document, [one for one in named if unit.again is None or one.rule in unit.again], result)
