"""Patterns in the syntax of gitignore(5).

Patterns and names are untrusted, so they are matched by RE2, which runs in linear time and, like Git, on bytes.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from gossip.engine.matching import Pattern, PatternError, compile_bytes

_MEMBER = r"(?s)(\[:\w*:\])|(\\.|[^\\])(?:-(\\.|[^\\]))?"
_PIECE = r"(?s)(\\.|\[[!^]?\]?(?:\[:\w*:\]|\\.|[^\]\\])*(\])?|.)"
"""An escape, a bracket expression or a character. The closing bracket is optional, so the search never backtracks."""
_HOLE = "\0"
"""Stands for a part that pathspec reads differently than Git does: a bracket expression, an escape or white space."""
_OR_BELOW = r"\(\?:\(\?P<\w+>/\)\|\$\)$"
"""The end of pathspec's expressions, by which they also match everything below a folder."""


class Glob(NamedTuple):
    """One pattern. It matches a file or a folder itself, and not what lies in the folder."""

    regex: Pattern
    negated: bool
    folders_only: bool
    start: bytes
    """The bytes with which every matching path begins."""
    any_name: bool
    """Whether it matches either all entries of a folder or none, as `data/*` does."""
    from_root: bool = False
    """Whether it applies only to the first spelling of a path."""


def glob_of(line: bytes) -> Glob:
    """Compile a line. Raises PatternError for a blank line, a comment, and a pattern that cannot match anything."""
    from pathspec.patterns.gitignore.spec import GitIgnoreSpecPattern

    if line.startswith(b"#"):
        raise PatternError("a pattern that begins with # is a comment; write \\# for the character")
    found = re.findall(_PIECE, line.removeprefix(b"!").decode("latin-1"))
    if any(piece[0] == "[" and not closed for piece, closed in found):
        raise PatternError("a [ is not closed; write \\[ for the character")
    pieces = [piece for piece, _ in found]
    while pieces[-1:] == [" "]:
        pieces.pop()
    parts = [_own_regex(piece) for piece in pieces]
    text = "".join(_HOLE if part else piece[-1] for piece, part in zip(pieces, parts, strict=True))
    body = re.sub(r"\*{3,}", "**", text.removesuffix("/"))
    if not body:
        raise PatternError("the pattern is empty (is a variable unset?)")
    if {"", ".", ".."}.intersection(body.removeprefix("/").split("/")):
        raise PatternError("no path in a target has //, . or .. as a part; write the path from the target's root")
    regex, _ = GitIgnoreSpecPattern.pattern_to_regex(body + "/*" if body.endswith("/**") else body)
    own = filter(None, parts)
    whole = re.sub(_HOLE, lambda _: next(own), re.sub(_OR_BELOW, "$", f"(?s){regex}")).encode("latin-1")
    compile_bytes(whole)  # `Pattern` compiles only when it is first used
    start = re.split(r"[*?\0]", body.removeprefix("/"))[0] if "/" in body else ""
    any_name = text.endswith(("/*", "/**"))
    return Glob(Pattern(whole), line.startswith(b"!"), text.endswith("/"), start.encode("latin-1"), any_name)


def _own_regex(piece: str) -> str:
    """The expression for a piece, or an empty string if pathspec translates it. Raises PatternError."""
    if piece == "\\":
        raise PatternError("the pattern ends with a backslash; folders are separated by /")
    if piece[0] == "[":
        return _bracket(piece[1:-1])
    literal = piece != "\\/" and (piece[0] in "\\!#\0" or piece.isspace())
    return f"\\x{ord(piece[-1]):02x}" if literal else ""


def _bracket(inside: str) -> str:
    """The expression for the text between brackets, which never matches a slash. Raises PatternError."""
    negated, members = inside[0] in "!^", set[int]()
    for name, low, high in re.findall(_MEMBER, inside[negated:]):
        if name:
            named = compile_bytes(f"[{name}]".encode("latin-1"))
            members.update(byte for byte in range(128) if named.match(bytes((byte,))))
        else:
            members.update((ord(low[-1]),), range(ord(low[-1]), ord((high or low)[-1]) + 1))
    members = members | {ord("/")} if negated else members - {ord("/")}
    if not members:
        raise PatternError("brackets never match a slash")
    return ("[^" if negated else "[") + "".join(f"\\x{byte:02x}" for byte in sorted(members)) + "]"


def verdict(globs: Sequence[Glob], spellings: Sequence[bytes], *, is_folder: bool) -> bool | None:
    """Whether the last pattern that matches one of a path's spellings is a positive one; None if none matches."""
    for glob in reversed(globs):
        paths = spellings[:1] if glob.from_root else spellings
        if (is_folder or not glob.folders_only) and any(map(glob.regex.holds, paths)):
            return not glob.negated
    return None
