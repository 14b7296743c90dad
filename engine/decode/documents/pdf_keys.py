"""Joins the armoured private keys that the layout of a PDF has split.

A key is too long for one page in many documents, and headers and footers then stand between its lines. A key within a
paragraph, such as a string of JSON, may also wrap in the middle of its BEGIN or END line.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterator, Mapping
from itertools import accumulate, pairwise

_ARMOUR = re.compile(
    r"-(?:\n?-){4}\n?(BEGIN|END)\s((?:[A-Z0-9-]{1,12}\s){0,2}PRIVATE\sKEY(?:\sBLOCK)?)(?:\n?-){5}",
)
_BODY = re.compile(r"[A-Za-z0-9+/=\\]+")
_FULL_LINE = re.compile(r"[A-Za-z0-9+/]{32}")
_HEADER = re.compile(r"(?:Proc-Type|DEK-Info|Version|Comment): [^\\]*")
_WORD = re.compile(r"[A-Z]?[a-z]{7,20}|[A-Z]{8,20}")
"""A header or footer of one word. The rest of a wrapped line of base64 hardly ever looks like this."""
_NUMBER = re.compile(r"[0-9]+")
_ESCAPE = re.compile(r"\\+[nr]?")
_CHECKSUM = re.compile(r"=[A-Za-z0-9+/]{4}\Z")
_MARGIN_LINES = 4
"""The most lines of a header or a footer that are recognised by being repeated."""


def split_keys(pages: Mapping[int, str]) -> Iterator[tuple[int, str]]:
    """Yield each key that is not whole in the text of a page, with the number of the page on which it begins."""
    if not any("PRIVATE" in page for page in pages.values()):
        return
    numbers, texts = list(pages), [page + "\n" for page in _without_repeated(pages)]
    starts, text = list(accumulate(map(len, texts), initial=0)), "".join(texts)
    floor = 0
    for begin, end in pairwise(_ARMOUR.finditer(text)):
        first, last = (bisect_right(starts, at) - 1 for at in (begin.start(), end.start()))
        if (begin[1], end[1]) == ("BEGIN", "END") and (first < last or "\n" in begin[0] + end[0]):
            cuts = [begin.end(), *starts[first + 1 : last + 1], end.start()]
            lines = [line for low, high in pairwise(cuts) for line in _without_margins(text[low:high].splitlines())]
            label = " ".join(begin[2].split())
            body = _rewrapped(lines, 70 if label.startswith("OPENSSH") else 64)
            # Lines with a prefix stay as they are. The detector removes it, given the one of the BEGIN line.
            prefix = "" if body else text[floor : begin.start()].rpartition("\n")[2]
            body = body or "\n" + "\n".join(lines) + "\n" + prefix
            yield numbers[first], f"{prefix}-----BEGIN {label}-----{body}-----END {label}-----\n"
        floor = begin.end()


def _without_repeated(pages: Mapping[int, str]) -> Iterator[str]:
    """Yield the text of each page without the first and last lines that a neighbouring page has too."""
    lines = {number: page.splitlines() for number, page in pages.items()}
    for number, own in lines.items():
        others = [lines.get(number + step, []) for step in (-1, 1)]
        top = max(_repeated(own, other) for other in others)
        bottom = max(_repeated(own[::-1], other[::-1]) for other in others)
        kept = own[top : len(own) - bottom]
        # The first page often has no number, so that of the second may not be repeated.
        yield "\n".join(kept[:-1] if number > 1 and not bottom and kept[-1:] == [str(number)] else kept)


def _repeated(lines: list[str], others: list[str]) -> int:
    """Return how many lines both pages begin with, apart from their numbers. Two keys may begin or end alike."""
    for count, (line, other) in enumerate(zip(lines[:_MARGIN_LINES], others, strict=False)):
        if _NUMBER.sub("0", line) != _NUMBER.sub("0", other) or "PRIVATE KEY" in line or _FULL_LINE.search(line):
            return count
    return min(_MARGIN_LINES, len(lines), len(others))


def _without_margins(lines: list[str]) -> list[str]:
    """Return the lines that a key has on one page, without other text before its first and after its last full line."""
    full = [number for number, line in enumerate(lines) if _FULL_LINE.search(line)] or [-1]
    return [line for number, line in enumerate(lines) if full[0] <= number <= full[-1] or _may_belong(line.strip())]


def _may_belong(line: str) -> bool:
    """Whether a line may be part of a key. The dots of a shortened example stay, so that it does not become a key."""
    if _BODY.fullmatch(line):
        return not _WORD.fullmatch(line)
    return bool(_HEADER.fullmatch(line)) or "..." in line or "\u2026" in line or line.endswith("=")


def _rewrapped(lines: list[str], width: int) -> str:
    """Return what a key's file has between BEGIN and END, or an empty string if the lines hold more than the key."""
    stripped = [line.strip() for line in lines]
    headers = [line for line in stripped if _HEADER.fullmatch(line)]
    joined = "".join(stripped[len(headers) :])
    if not _BODY.fullmatch(joined):
        return ""
    body = _ESCAPE.sub("", joined)
    checksum = _CHECKSUM.findall(body)
    body = _CHECKSUM.sub("", body)
    wrapped = [body[at : at + width] for at in range(0, len(body), width)]
    return "\n".join(["", *headers, *([""] if headers or checksum else []), *wrapped, *checksum, ""])
