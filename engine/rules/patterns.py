"""Converts the patterns of rules, which are written for text, into patterns over bytes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.matching import Pattern, PatternError, compile_bytes, compile_text
from gossip.schemas import lazy

if TYPE_CHECKING:
    from gossip.engine.rules.syntax.parser import Parsed

__all__ = ["PatternError", "byte_form", "checked_form", "checked_pattern", "compile_bytes", "read_pattern"]

_MAYBE_WIDE = lazy.regex(r"\\(?:[pP2-7]|x[^0-7])|\(\?&")
"""Escapes that may stand for more than ASCII, and the call of a named pattern."""


def read_pattern(pattern: str) -> Parsed:
    """The tree of a pattern, after RE2 has accepted it as text. Raises PatternError."""
    # Most scans have only plain patterns and a compiled program, and so never load the parser.
    from gossip.engine.rules.syntax.parser import UnsupportedSyntaxError, parse
    from gossip.engine.rules.syntax.words import SECRET_NAME

    compile_text(pattern.replace(SECRET_NAME, "(?:name)"))
    try:
        return parse(pattern)
    except (UnsupportedSyntaxError, ValueError, IndexError) as err:
        raise PatternError(f"not understood: {err}") from err
    except RecursionError as err:
        raise PatternError("not understood: groups are nested too deeply") from err


def byte_form(pattern: str, parsed: Parsed | None = None) -> bytes:
    """The pattern for `compile_bytes`: itself where it is plain, else written out over bytes. Raises PatternError."""
    from gossip.engine.rules.syntax.forms import render

    parsed = parsed or read_pattern(pattern)
    return (pattern if parsed.exact else render(parsed.node, "re2")).encode("ascii")


def checked_form(pattern: str) -> bytes:
    """The `byte_form` of a pattern that is known to be valid. Plain ones are not parsed, which takes long."""
    return pattern.encode() if pattern.isascii() and not _MAYBE_WIDE.search(pattern) else byte_form(pattern)


def checked_pattern(pattern: str) -> Pattern:
    """Compile a pattern that is known to be valid."""
    return Pattern(checked_form(pattern))
