"""Searches texts for the values of known secrets, whether or not a rule matches them there."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

import hyperscan

from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from gossip.engine.structure.entry import Span

CONTEXT_BYTES = 64
"""The bytes on each side of a value that `as_written` and the test of its edges may look at."""
_VALUE_BYTES_MIN, _WORD_BYTES_MAX = 8, 15
_ANCHOR_BYTES = 16
_HASHED_BYTES_MAX = 256
"""The longest value that is sought by its hash if its beginning is unknown."""
_BEGINS = lazy.regex(rb"(?<!\w)|(?<=\\[nrt])|(?<=%[0-9A-Fa-f]{2})|(?<= -p)")
"""A value may follow a sign, an escape or the option `-p`, but not a part of a word."""
_WORD, _SPACE = lazy.regex(rb"\w"), lazy.regex(rb"\s")
_NAME_BEFORE = lazy.regex(rb"\w+[^\w\r\n]+\Z")


class Form(NamedTuple):
    """One way to write a secret. It holds the secret, so it is never shown, stored or sent to another process."""

    text: bytes
    margins: tuple[int, int] = (0, 0)
    """The numbers of bytes before and after the secret in `text`."""
    decode_path: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return "Form(...)"


def is_distinctive(value: bytes) -> bool:
    """Whether a value is unlikely to stand in a file by coincidence.

    >>> [is_distinctive(value) for value in (b"abc123", b"postgres", b"20240101", b"winter63")]
    [False, False, False, True]
    """
    return len(value) > _WORD_BYTES_MAX or (len(value) >= _VALUE_BYTES_MIN and not (value.isalpha() or value.isdigit()))


def forms_of(value: bytes) -> list[Form]:
    """Return a value with each kind of line end, or nothing if it is not distinctive."""
    lines = re.split(rb"\r?\n|\\n", value)
    texts = (value, *(end.join(lines) for end in (b"\n", b"\r\n", rb"\n")))
    return [Form(text) for text in dict.fromkeys(texts)] if is_distinctive(value) else []


def as_written(text: bytes, start: int, end: int, decode_path: tuple[str, ...]) -> Form | None:
    """Return the form that a secret has in `text`. A value that is not distinctive needs the name before it."""
    if is_distinctive(text[start:end]):
        return Form(text[start:end], decode_path=decode_path)
    name = _NAME_BEFORE.search(text, 0, start)
    if name is None:
        return None
    quote = int(text.startswith((b'"', b"'"), end))
    return Form(text[name.start() : end + quote], (len(name[0]), quote), decode_path)


class ValueSearch:
    """Finds many values in one pass over a text. It belongs to one thread.

    Vectorscan gets one short piece of each form: the one that the fewest others have, since keys often begin alike.
    """

    def __init__(self, forms: Mapping[str, Iterable[Form]]) -> None:
        sought = [(key, form) for key, own in forms.items() for form in own]
        counts = Counter(piece for _, form in sought for piece, _ in _pieces(form.text))
        anchored: defaultdict[bytes, list[tuple[str, Form, int]]] = defaultdict(list)
        for key, form in sought:
            piece, end = min(_pieces(form.text), key=lambda one: counts[one[0]])
            anchored[piece].append((key, form, end))
        self.bytes_max = max((len(form.text) for _, form in sought), default=0)
        self._anchored = list(anchored.values())
        # Block mode takes up to fifty times as long to compile some sets of literals.
        self._database = hyperscan.Database(mode=hyperscan.HS_MODE_STREAM)
        if anchored:
            literals = [rb"\x%02x" * len(piece) % tuple(piece) for piece in anchored]
            self._database.compile(literals, list(range(len(literals))), len(literals), 0)

    def first_in(self, data: bytes, within: Span | None = None) -> dict[str, tuple[Span, Form]]:
        """Return, by key, the first place at which each value is not part of a longer word."""
        low, high = within or (0, len(data))
        found: dict[str, tuple[Span, Form]] = {}

        def confirm(number: int, _start: int, at: int, _flags: int, _context: object) -> None:
            for key, form, anchor_end in self._anchored[number]:
                start = at - anchor_end
                end = start + len(form.text)
                if key not in found and start >= low and end <= high and stands_at(form, data, start):
                    found[key] = (start + form.margins[0], end - form.margins[1]), form

        if self._anchored and data:
            with self._database.stream(confirm) as stream:
                stream.scan(data)
        return found


def _pieces(text: bytes) -> Iterator[tuple[bytes, int]]:
    """Yield some pieces of a text with their ends, the middle one first."""
    room = max(len(text) - _ANCHOR_BYTES, 0)
    for start in dict.fromkeys((room // 2, room, room * 3 // 4, room // 4, 0)):
        piece = text[start : start + _ANCHOR_BYTES]
        yield piece, start + len(piece)


def stands_at(form: Form, data: bytes, start: int) -> bool:
    """Whether a form is at an offset, other than as part of a longer word. Encoded text has no words."""
    if not data.startswith(form.text, start):
        return False
    return bool(form.decode_path or (_BEGINS.match(data, start) and not _WORD.match(data, start + len(form.text))))


def hashes_in(data: bytes, preview: str, hash_of: Callable[[bytes], str]) -> Iterator[str]:
    """Yield the hashes of the distinctive texts that fit a preview. This finds a secret whose value is not known."""
    shown, _, digits = preview.removesuffix(")").rpartition("...(")
    size = int(digits) if digits.isdecimal() else 0
    prefix = shown.partition(".")[0].encode()  # a dot may stand for any byte
    if size < _VALUE_BYTES_MIN or (size > _HASHED_BYTES_MAX and not prefix):
        return
    for edge in _BEGINS.finditer(data):
        start, end = edge.start(), edge.start() + size
        fits = data.startswith(prefix, start) if prefix else not _SPACE.search(data, start, end)
        if fits and not _WORD.match(data, end) and is_distinctive(data[start:end]):
            yield hash_of(data[start:end])
