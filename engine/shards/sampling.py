"""Finds a split point in a range of keys that has not been listed, by sampling pages of its listing.

The byte midpoint of a range is useless for real keys, which share long prefixes and use few characters. So the guesses
are made from the last listed key: each raises one of its characters and drops the rest. The highest guess that a full
page of keys follows divides the range at the outermost level at which there is anything to divide.
"""

from __future__ import annotations

import string
import sys
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from os.path import commonprefix
from typing import NamedTuple

from gossip.engine.limits import KEY_BYTES_MAX
from gossip.schemas.ranges import Sampled

PAGE_KEYS = 1000
"""The keys of one listing request. Fewer are not worth a shard."""
SAMPLES_MAX, _SAMPLES_ENOUGH = 12, 3
"""Most samples for finding any split point, and for finding a better one."""
_SAMPLE_KEYS_MAX = 20 * PAGE_KEYS
"""If filters exclude most keys, it may take several pages to find one that ends a unit."""
_ALPHABETS = (string.digits, string.ascii_lowercase, string.ascii_uppercase)


class Cut(NamedTuple):
    """A split point, with the ceiling of each part: a key that less than a page of that part's keys follows."""

    key: bytes
    """The last key of the lower part; empty if no split point was found."""
    lower_ceiling: bytes
    upper_ceiling: bytes


def sampled_cut(listed: Sequence[bytes], ceiling: bytes, sample: Callable[[bytes], Iterable[Sampled]]) -> Cut:
    """Search for a split point beyond the `listed` keys, which ascend. An empty `ceiling` means that none is known.

    `sample` yields the keys of the range that follow a given one. Its errors propagate.
    """
    cut = start = b""
    for attempt in range(SAMPLES_MAX):
        guesses = [guess for guess in _guesses(listed, ceiling) if guess > cut]
        if not guesses or (cut and attempt >= _SAMPLES_ENOUGH):
            break
        # The highest guess is right for evenly spread keys. Bisection gets past a long common prefix.
        guess = guesses[len(guesses) // 2 if attempt else 0]
        if found := _unit_end(sample(guess), guess):
            cut, start = found, guess
        else:
            ceiling = guess
    return Cut(cut, start, ceiling)


def _unit_end(sample: Iterable[Sampled], after: bytes) -> bytes:
    """Return the first key of a sample that ends a unit, or an empty one if the sample is less than a page."""
    found = b""
    for count, (key, ends_unit) in enumerate(islice(sample, _SAMPLE_KEYS_MAX), 1):
        if found and count >= PAGE_KEYS:
            return found
        if ends_unit and not found and key > after and len(key) < KEY_BYTES_MAX:
            found = key
    return b""


def _guesses(listed: Sequence[bytes], ceiling: bytes) -> list[bytes]:
    """Return keys between the last listed one and the ceiling, highest first."""
    recent, last, top = (key.decode("utf-8", "surrogateescape") for key in (listed[-3:][0], listed[-1], ceiling))
    outermost, innermost = (len(commonprefix([last, other])) for other in (top, recent))  # noqa: RUF071 - not paths
    guesses = {
        last[:at].encode("utf-8", "surrogateescape") + raised.encode("utf-8", "ignore")
        for at in range(outermost, min(innermost + 1, len(last)))
        if at in (outermost, outermost + 1, innermost) or not _inside_word(last, at)
        for raised in _raised(last[at], top[at : at + 1] if at == outermost else "")
    }
    return sorted((key for key in guesses if key > listed[-1] and (key < ceiling or not ceiling)), reverse=True)


def _inside_word(key: str, at: int) -> bool:
    """Whether a letter follows another one. Neighbouring names seldom differ first at such a place."""
    return key[at - 1 : at + 1].isalpha()


def _raised(character: str, limit: str) -> str:
    """Return the next character, and the one halfway to `limit` or to the end of its alphabet; none for a separator."""
    if not character.isascii():
        code = ord(character)
        end = ord(limit) if limit else 1 << code.bit_length()
        return "".join(chr(min(one, sys.maxunicode)) for one in (code + 1, (code + end + 1) // 2))
    used = sorted("".join(letters for letters in _ALPHABETS if character in letters or (limit and limit in letters)))
    above = [one for one in used if one > character and (one <= limit or not limit)]
    if not above:
        return chr(ord(character) + 1) if character.isalnum() else ""
    return above[0] + above[(len(above) - 1) // 2]
