"""Hexadecimal text, two digits a byte."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from gossip.engine.decode.transforms.base import Decoded, Form, Hit, run_start
from gossip.engine.decode.transforms.compressed import HEX_FORMS, is_read_whole
from gossip.engine.limits import DECODE_REACH_BYTES, ENCODED_MIN_CHARS
from gossip.engine.structure.rewriting import Origin

_DIGITS = b"0123456789abcdefABCDEF"
_RUN = re.compile(rb"[0-9a-fA-F]*")


class Hex:
    """The hex transform. A hit starts at a byte's first digit, which selects one of the two alignments of a run."""

    forms: tuple[Form, ...] = (
        # gzip and zip, as a dump of a database writes them.
        Form(rb"1[fF]8[bB]08[01][0-9a-fA-F]{9}0[024][0fF][0-9a-fA-F]{13}", 32),
        Form(rb"504[bB]0304[0-3][0-9a-fA-F]00[0-9a-fA-F]{20}", 32),
        *(Form(start + rb"[0-9a-fA-F]{%d}" % (32 - size), 32) for start, size in HEX_FORMS),
    )
    thorough: tuple[Form, ...] = (
        Form(rb"[^0-9a-fA-F](?:[2-7][0-9a-fA-F]){12}", 24, breaks=1),
        Form(rb"\A(?:[2-7][0-9a-fA-F]){12}", 24),
    )

    joins = False

    def decode(self, data: bytes, hits: Sequence[Hit]) -> Iterator[Decoded]:
        """Yield one result for each run and alignment that was hit."""
        before: list[tuple[int, int]] = []
        for hit in sorted(hits):
            at = hit.end - hit.width
            if any(low <= at < high and (at - low) % 2 == 0 for low, high in before):
                continue
            start = run_start(data, at, _DIGITS, DECODE_REACH_BYTES)
            start += (at - start) % 2
            end = _end(data, at, at + DECODE_REACH_BYTES)
            if end == at + DECODE_REACH_BYTES and is_read_whole(bytes.fromhex(data[start:end].decode("ascii"))):
                end = _end(data, at, len(data))
            if end - start >= ENCODED_MIN_CHARS:
                text = data[start:end]
                # Keep two spans, for the two alignments of the last run.
                before = [*before[-1:], (start, end)]
                yield Decoded("hex", bytes.fromhex(text.decode("ascii")), _origin(start), start, end)


def _end(data: bytes, at: int, ceiling: int) -> int:
    """Return the end of the whole pairs of digits that begin at `at`."""
    run = _RUN.match(data, at, ceiling)
    return at + (run.end() - at) // 2 * 2 if run else at


def _origin(first: int) -> Origin:
    return lambda start, end: (first + 2 * start, first + 2 * end)
