"""Tells plain text, which most documents are, from other content, without loading the readers of other content."""

from __future__ import annotations

from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from typing import NamedTuple

from gossip.engine.decode.archives.kinds import archive_kind, ends_like_zip, may_precede_zip
from gossip.engine.decode.documents.recognise import binary_kind, text_kind

_MARKS = (BOM_UTF16_LE, BOM_UTF16_BE)
"""The byte order marks of wide text that have no NUL."""


class Policy(NamedTuple):
    """The kinds of content that are scanned besides plain text."""

    archives: bool = True
    """Open archives and structured documents."""
    binary: bool = False
    """Scan binary content of no known format."""


def is_plain(name: str, data: bytes, policy: Policy) -> bool:
    """Whether `contents` would yield only `data`, unchanged. Also False if a quick check cannot tell."""
    if not needs_no_conversion(data):
        return False
    return not (policy.archives and has_format(name, data))


def has_format(name: str, data: bytes) -> bool:
    """Whether `data` is an archive or a structured document."""
    if archive_kind(name, data) or binary_kind(name, data) or text_kind(name, data):
        return True
    return may_precede_zip(data) and ends_like_zip(data)


def needs_no_conversion(data: bytes) -> bool:
    """Whether a whole content is 8-bit text throughout. Called for every document, so it must be fast."""
    return 0 not in data and not data.startswith(_MARKS)
