"""Places in a document that is cut into segments, against those in the whole text."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hypothesis import given
from hypothesis import strategies as st

from gossip.engine.decode.segment import Spot, segments

if TYPE_CHECKING:
    from collections.abc import Iterator

TEXTS = st.lists(st.sampled_from(["a", "\t", "\n", "é", "秘", "🔑", "\r\n", "x" * 5000, "ü" * 3000]), max_size=12).map(
    "".join
)


def spot_in(text: str, start: int, end: int) -> Spot:
    """The place of a span of characters, counted by hand."""

    def place(at: int) -> tuple[int, int, int]:
        line = text[:at].rpartition("\n")[2]
        return text.count("\n", 0, at) + 1, len(line.encode()) + 1, len(line) + 1

    (line, column, first), (end_line, end_column, last) = place(start), place(end)
    return Spot(line, column, end_line, end_column, (first, last))


def spans(text: str) -> Iterator[tuple[int, int]]:
    """Some spans of characters, among them the whole."""
    step = max(1, len(text) // 7)
    for start in range(0, len(text), step):
        yield start, min(len(text), start + step)
    yield 0, len(text)


@given(TEXTS, st.integers(1, 9000), st.integers(1, 700))
def test_places_do_not_depend_on_cuts(text: str, size: int, overlap: int) -> None:
    """Whatever the chunks, also where a line or a character lies in two segments."""
    data = text.encode()
    chunks = [data[at : at + size] for at in range(0, len(data), size)]
    pieces = list(segments(chunks, size + overlap, overlap))
    for start, end in spans(text):
        first, last = len(text[:start].encode()), len(text[:end].encode())
        found = {
            piece.spot(first - piece.base, last - piece.base)
            for piece in pieces
            if piece.base <= first and last <= piece.base + len(piece.data)
        }
        assert found <= {spot_in(text, start, end)}


def test_a_byte_order_mark_is_no_column() -> None:
    """Editors do not show it; it counts as the bytes that it is."""
    (piece,) = segments(["\ufeffü = x\nü = x".encode()], 1, 1)
    assert piece.spot(8, 9) == Spot(1, 9, 1, 10, (5, 6))
    assert piece.spot(15, 16) == Spot(2, 6, 2, 7, (5, 6))


def test_what_is_no_utf8_has_columns() -> None:
    """A letter of Latin-1 is a character."""
    (piece,) = segments(["Schlüssel = x".encode("latin-1")], 1, 1)
    assert piece.spot(12, 13) == Spot(1, 13, 1, 14, (13, 14))
