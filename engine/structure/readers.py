"""The readers by the names that rules call them, and the stretch of text that each is given."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import NamedTuple

from gossip.engine.limits import JUDGED_BYTES_MAX, READ_AHEAD_BYTES, READ_BEHIND_BYTES
from gossip.engine.structure.assignments import AFTER_BYTES, BEFORE_BYTES, as_matched, assignment, login
from gossip.engine.structure.calls import call
from gossip.engine.structure.commands import command
from gossip.engine.structure.entry import Entry, Placed, Span
from gossip.engine.structure.kubernetes import secret_data
from gossip.engine.structure.records import FIELDS_BEHIND_BYTES, declaration, record
from gossip.engine.structure.tables import table

Read = Callable[[bytes, Span, Span], Iterable[Placed]]
"""Takes a text, and in it the whole match and its group."""
_VALUE_BYTES_MIN = 3
_STRETCHES_MAX, _LINE_BYTES_MAX = 4096, 512
"""Text repeats, in a file and in its versions: the entries of so many glances and short lines are remembered."""
_GLANCE_BYTES = 400


class Reader(NamedTuple):
    """One way to get from a match to entries."""

    read: Read
    lined: bool = False
    """It sees the lines of the match, and no others."""
    ahead: int = READ_AHEAD_BYTES
    glances: bool = False
    """Its matches are many and mostly lead to nothing: it reads on only where a value begins near one."""

    def entries(self, data: bytes, full: Span, group: Span) -> list[tuple[Entry, Span, Span]]:
        """The entries of a match in `data`, each with what counts as its whole match, and with its value's place. What
        lies beyond the reader's reach is cut off, so it cannot count.
        """
        if self.glances:
            near = max(0, full[0] - FIELDS_BEHIND_BYTES), full[1] + _GLANCE_BYTES
            if not self._within(data, near, full, group, remember=True):
                return []
        low, high = max(0, full[0] - (BEFORE_BYTES if self.lined else READ_BEHIND_BYTES)), group[1] + self.ahead
        if self.lined:
            line_end = data.find(b"\n", group[1], high)
            low, high = data.rfind(b"\n", low, full[0]) + 1 or low, high if line_end < 0 else line_end
        elif high < len(data):
            # Half a value would be reported as a secret of its own.
            high = data.rfind(b"\n", full[1], high) + 1 or high
        return [
            (entry, (full[0] if self.lined else low + start, low + end), (low + start, low + end))
            for entry, (start, end) in self._within(
                data, (low, high), full, group, remember=high - low <= _LINE_BYTES_MAX
            )
        ]

    def _within(self, data: bytes, stretch: Span, full: Span, group: Span, *, remember: bool) -> list[Placed]:
        low, high = stretch
        text = data[low:high]
        if not self.lined and b"\n" not in text:
            text = text.replace(b"\r", b"\n")  # as old Macs and their spreadsheets end lines
        read = _remembered if remember else _read
        return read(self.read, text, (full[0] - low, full[1] - low), (group[0] - low, group[1] - low))


def _read(read: Read, text: bytes, full: Span, group: Span) -> list[Placed]:
    return [
        (entry._replace(value=entry.value[:JUDGED_BYTES_MAX]) if len(entry.value) > JUDGED_BYTES_MAX else entry, span)
        for entry, span in read(text, full, group)
        if span[1] - span[0] >= _VALUE_BYTES_MIN
    ]


_remembered = lru_cache(_STRETCHES_MAX)(_read)


READERS = {
    "match": Reader(as_matched, lined=True, ahead=AFTER_BYTES),
    "login": Reader(login, lined=True, ahead=AFTER_BYTES),
    "assignment": Reader(assignment, lined=True),
    "record": Reader(record, glances=True),
    "declaration": Reader(declaration, glances=True),
    "command": Reader(command),
    "call": Reader(call),
    "table": Reader(table),
    "kubernetes-secret": Reader(secret_data),
}
