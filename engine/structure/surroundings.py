"""Reads from the line of a secret the name that it is assigned to, and whether it may be a variable."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.schemas import lazy

if TYPE_CHECKING:
    from gossip.engine.structure.entry import Entry

_NAME_REACH_BYTES = 80
_NAME_REVERSED = lazy.regex(rb"""[ \t"'`\\]*(?:[A-Za-z]+ ?["']? ?)??>?[:=]{1,2}[ \t"'`\\\]]*([\w.-]+)""")
"""`name = "` or `name: Bearer `, read backwards from the value."""
_OPERAND = lazy.regex(rb"[!&*$(]*[A-Za-z_]")
_VARIABLE = lazy.regex(rb"[!&*$(]*_*(?:(?:[A-Z]?[a-z]{2,}+|[A-Z]{3,}+)[0-9]{0,4}+_*+)+(?:\Z|[.(\[])")
_STRING = lazy.regex(rb"""(["'`])(?:\\.|(?!\1)[^\\])*\1""")
_NOT_CODE = lazy.regex(rb"""["'`#]|//|/\*|\A\s*(?:\*|--)""")


def name_before(text: bytes, start: int) -> bytes:
    """Return the name that the value at `start` is assigned to, or an empty string.

    >>> name_before(b'{"api_token": "abc"}', 15), name_before(b"see abc", 4)
    (b'api_token', b'')
    """
    found = _NAME_REVERSED.match(text[max(0, start - _NAME_REACH_BYTES) : start][::-1])
    return found[1][::-1] if found else b""


def is_expression(entry: Entry) -> bool:
    """Whether an entry is written like a statement that assigns a variable, outside any string and comment.

    A line that nothing ends may be a setting in a string or a comment of several lines. It counts as a statement only
    if it has spaces around `=`, and the value begins like the name of a variable.
    """
    glue = entry.glue
    if not glue.rstrip().endswith((b"=", b":", b"=>")) or not _OPERAND.match(entry.value):
        return False
    ended = b":=" in glue or entry.after.lstrip().startswith((b";", b",", b")", b"}"))
    if not (ended or (glue.endswith((b"= ", b"=> ")) and _VARIABLE.match(entry.value))):
        return False
    return not _NOT_CODE.search(_STRING.sub(b"", entry.before + glue))
