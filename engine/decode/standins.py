"""Stand-ins that Git stores instead of a file: LFS pointers and git-crypt output. Neither contains a secret."""

from __future__ import annotations

from typing import Literal

from gossip.schemas import lazy

LFS_POINTER = lazy.regex(rb"version [^\n]+\n((?:ext-[^\n]+\n)*)oid sha256:([0-9a-f]{64})\nsize ([0-9]{1,18})\n?")
"""See https://github.com/git-lfs/git-lfs/blob/main/docs/spec.md. The groups are extension lines, hash and size."""
GIT_CRYPT = b"\0GITCRYPT\0"
"""The first bytes of git-crypt's output."""
_BEGINNINGS = b"version http", GIT_CRYPT
_POINTER_BYTES_MAX = 1024


def stand_in(data: bytes) -> Literal["", "encrypted", "lfs"]:
    """Return the kind of stand-in that `data` is, or an empty string. Called for every document, so it must be fast."""
    if not data.startswith(_BEGINNINGS):
        return ""
    if data.startswith(GIT_CRYPT):
        return "encrypted"
    return "lfs" if len(data) <= _POINTER_BYTES_MAX and LFS_POINTER.fullmatch(data) else ""
