"""What the lines around a value say of it: a telling heading, a list of checksums, an account of the same name."""

from __future__ import annotations

from gossip.engine.detect.gates.window import window
from gossip.engine.limits import WINDOW_RADIUS_BYTES
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_OF_ALL = lazy.regex(rb"(?i)(?:checksums|hashes|digests|encrypted_?data|dependencies|(?:key|secret|remote)ref)\W*\Z")
_OF_KEYS = lazy.regex(rb"(?i)cache\W*\Z|cache@|cache/")
_CHECKSUM = lazy.regex(rb"[0-9a-f]{40}|[0-9a-f]{64}")
_LISTED = lazy.regex(rb"""(?m)([\w.-]+)"?: "?(?:[0-9a-f]{40}|[0-9a-f]{64})"?,?\r?$""")
_OTHERS_MIN = 2
"""Checksums around it under names that say nothing of secrets."""
_WORD = lazy.regex(rb"[a-z]{3,16}")
_ACCOUNT = lazy.regex(rb"""(?i)(?:user(?:name)?|database|db(?:_?name)?)["']? ?[:=] ?["']?([a-z]+)\b""")


def listed_as_other(data: bytes, start: int, end: int, name: bytes) -> bool:
    """Whether the value data[start:end] of this name is something else by where it stands."""
    meaning, heading = read_name(name), _heading(data[max(0, start - WINDOW_RADIUS_BYTES) : start])
    if _OF_ALL.search(heading) or (meaning.kind == "any key" and _OF_KEYS.search(heading)):
        return True
    if _WORD.fullmatch(data, start, end):
        return data[start:end] in _ACCOUNT.findall(window(data, start, end))
    if (meaning.telling and meaning.kind != "auth") or not _CHECKSUM.fullmatch(data, start, end):
        return False
    return sum(not read_name(other).kind for other in _LISTED.findall(window(data, start, end))) >= _OTHERS_MIN


def _heading(before: bytes) -> bytes:
    """The nearest line that is indented less than the last one; empty if there is none."""
    *earlier, own = before.split(b"\n")
    indent = len(own) - len(own.lstrip())
    return next((line for line in reversed(earlier) if line[:indent].strip()), b"")
