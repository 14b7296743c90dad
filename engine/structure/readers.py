"""The table of readers, by the names that rules use, and the stretch of text that each one is given."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import NamedTuple

from gossip.engine.limits import JUDGED_BYTES_MAX, READ_AHEAD_BYTES, READ_BEHIND_BYTES
from gossip.engine.structure.annotations import annotation
from gossip.engine.structure.assignments import AFTER_BYTES, BEFORE_BYTES, as_matched, assignment, login
from gossip.engine.structure.calls import call
from gossip.engine.structure.commands import command
from gossip.engine.structure.entry import Entry, OutOfReachError, Placed, Span
from gossip.engine.structure.records import FIELDS_BEHIND_BYTES, declaration, record
from gossip.engine.structure.translated import translated
from gossip.engine.structure.walks import Walk

Read = Callable[[bytes, Span, Span], Iterable[Placed]]
"""Reads entries, given a text and the spans of the whole match and of its group."""
_VALUE_BYTES_MIN = 3
_CUT_LINE_BYTES_MAX = 2048
"""A line that the reach ends in is left out if less of it is in reach. Otherwise it is cut."""
_GLANCE_BYTES, _GLANCES_MAX = 400, 8192
"""A glance reads this many bytes past a match. Text repeats within and across files, so this many are cached."""


class Reading(NamedTuple):
    """The result of a reader at one match."""

    entries: list[tuple[Entry, Span, Span]]
    """Each entry with its whole match and the span of its value."""
    glanced: bool = False
    """Whether a glance was enough."""
    lost: bool = False
    """Whether a value may lie beyond the reader's reach."""


class Reader(NamedTuple):
    """A function that reads entries at a match, and the extent of the text that it sees."""

    read: Read = as_matched
    lined: bool = False
    """Whether the reader sees only the lines of the match."""
    behind: int = READ_BEHIND_BYTES
    ahead: int = READ_AHEAD_BYTES
    glances: bool = False
    """Whether to try a glance first (a short, cached read), for readers with many matches and nearby values."""
    walk: Callable[[], Walk] | None = None
    """Set for a reader that follows its structure to the end. It replaces `read`, and has its own reach."""
    by_name: bool = True
    """Whether the regex only says where a name stands. If not, it matches a whole form, and gates see all of that."""

    def entries(self, data: bytes, full: Span, group: Span) -> Reading:
        """Read at a match. Text beyond the reader's reach is cut off, so it cannot affect the entries."""
        if self.walk is not None:
            walked = self.walk().through(data, [full], len(data))
            return Reading([(judged_part(entry), span, span) for entry, span in walked if is_value(span)])
        low, high = max(0, full[0] - self.behind), group[1] + self.ahead
        last = high
        if self.lined:
            line_end = data.find(b"\n", group[1], high)
            low, high = data.rfind(b"\n", low, full[0]) + 1 or low, high if line_end < 0 else line_end
        elif high < len(data):
            high = data.rfind(b"\n", max(full[1], high - _CUT_LINE_BYTES_MAX), high) + 1 or high
            last -= AFTER_BYTES  # half a value would be reported as a secret of its own
        match = (full[0] - low, full[1] - low), (group[0] - low, group[1] - low)
        near = min(high, full[1] + _GLANCE_BYTES)
        found = _cached_read(self, data[low:near], *match) if self.glances else None
        enough = found is not None and not (
            near < high and any(low + end + AFTER_BYTES > near for _, (_, end) in found)
        )
        if not enough:
            found = _read(self, data[low:high], *match)
        entries = [
            (entry, (full[0] if self.lined else low + start, low + end), (low + start, low + end))
            for entry, (start, end) in found or ()
            if low + end <= last
        ]
        if not self.by_name:
            entries = [(entry, full, span) for entry, _, span in entries]
        # A record may end with the text, but a command is out of reach by the number of its words.
        return Reading(entries, enough, found is None and (high < len(data) or self.read is command))

    def glanced(self, data: bytes, low: int, high: int) -> Span | None:
        """Return the span that glances at matches in data[low:high] depend on, plus one byte; None if too long."""
        if not self.glances:
            return None
        last = high + _GLANCE_BYTES
        if not self.lined:  # a line that does not end within the reader's reach would be cut off
            last = data.find(b"\n", last, low + self.ahead)
            if last < 0 and len(data) > low + self.ahead:
                return None
        return max(0, low - self.behind - 1), len(data) if last < 0 else min(len(data), last + 1)


def _read(reader: Reader, text: bytes, full: Span, group: Span) -> list[Placed] | None:
    """Return the entries in a text, or None if the reader needs more of it."""
    if not reader.lined and b"\n" not in text:
        text = text.replace(b"\r", b"\n")  # old Macs and their spreadsheets end lines with CR
    found: list[Placed] = []
    try:
        for entry, span in reader.read(text, full, group):
            found += [(judged_part(entry), span)] if is_value(span) else ()
    except OutOfReachError:
        return found or None
    return found


def judged_part(entry: Entry) -> Entry:
    """Return an entry with as much of its value as the scorer sees."""
    return entry._replace(value=entry.value[:JUDGED_BYTES_MAX]) if len(entry.value) > JUDGED_BYTES_MAX else entry


def is_value(span: Span) -> bool:
    """Whether a span is long enough to hold a secret."""
    return span[1] - span[0] >= _VALUE_BYTES_MIN


_cached_read = lru_cache(_GLANCES_MAX)(_read)


def _tables() -> Walk:
    from gossip.engine.structure.tables import Tables  # most scans meet no table

    return Tables()


def _secrets() -> Walk:
    from gossip.engine.structure.kubernetes import Secrets

    return Secrets()


READERS = {
    "match": Reader(as_matched, lined=True, behind=BEFORE_BYTES, ahead=AFTER_BYTES, glances=True),
    "login": Reader(login, lined=True, behind=BEFORE_BYTES, ahead=AFTER_BYTES, glances=True),
    "connection": Reader(login, lined=True, behind=BEFORE_BYTES, ahead=AFTER_BYTES, by_name=False),
    "assignment": Reader(assignment, lined=True, behind=BEFORE_BYTES, glances=True),
    "record": Reader(record, behind=FIELDS_BEHIND_BYTES, glances=True),
    "declaration": Reader(declaration, behind=FIELDS_BEHIND_BYTES, glances=True),
    "annotation": Reader(annotation, behind=FIELDS_BEHIND_BYTES, ahead=FIELDS_BEHIND_BYTES),
    "translated": Reader(translated, behind=FIELDS_BEHIND_BYTES),
    "command": Reader(command),
    "call": Reader(call),
    "table": Reader(walk=_tables),
    "kubernetes-secret": Reader(walk=_secrets),
}
