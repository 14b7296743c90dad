"""Parses the values of the options that select files. Every function raises MisuseError for a wrong value."""

from __future__ import annotations

import os
import re
from functools import lru_cache

from gossip.engine.matching import PatternError, compile_text
from gossip.engine.paths.globs import Glob, glob_of
from gossip.schemas.errors import MisuseError

_FILE_BYTES_MAX = 1 << 20
_SIZE = r"([0-9]{1,30}(?:\.[0-9]*)?|\.[0-9]+)\s*(b|[kmgt](?:i?b?))?"
_BARE_MAX = 4096
"""A larger number without a unit was most likely meant as bytes, and would have no effect as megabytes."""


@lru_cache(16)
def globs_of(option: str, patterns: tuple[str, ...]) -> tuple[Glob, ...]:
    """Compile the patterns of an option. A leading `./` anchors a pattern, as a leading `/` does."""
    globs = []
    for pattern in patterns:
        if re.search(r"[\0\r\n]", pattern):
            raise MisuseError(f"{option} {pattern!r}: a pattern is one line of text; repeat the option for each")
        try:
            globs.append(glob_of(os.fsencode(re.sub(r"^(!?)(?:\./)+(?=.)", r"\1/", pattern))))
        except (PatternError, UnicodeError) as err:
            raise MisuseError(f"{option} {pattern!r}: {err}") from err
    if globs and all(glob.negated for glob in globs):
        raise MisuseError(f"{option} {patterns[0]!r}: ! makes an exception to an earlier pattern, and there is none")
    return tuple(globs)


def regexes_in(path: str) -> tuple[str, ...]:
    """Read the regular expressions of a file as trufflehog does: each whole line that is not blank or a comment."""
    from gossip.engine.usertext import read_text

    if not path:
        raise MisuseError("--exclude-paths: needs a file, not an empty text (is a variable unset?)")
    if os.path.isdir(path) or ("*" in path and not os.path.lexists(path)):
        raise MisuseError(f"--exclude-paths {path}: needs a file of regular expressions; --exclude takes a pattern")
    lines = enumerate(read_text(path, what="--exclude-paths", most=_FILE_BYTES_MAX).split("\n"), 1)
    regexes = {number: line for number, line in lines if line.strip() and not line.lstrip().startswith("#")}
    for number, line in regexes.items():
        try:
            compile_text(line)
        except PatternError as err:
            why = f"is not a regular expression: {err}"
            if line.startswith(("*", "?")) or "**" in line:
                why = "is a glob, but this file holds regular expressions; give globs to --exclude"
            raise MisuseError(f"--exclude-paths {path}: line {number}: {line!r} {why}") from err
    return tuple(sorted(set(regexes.values())))


def bytes_of(size: str, option: str = "--max-file-size") -> int:
    """Parse a size. A single letter is a binary unit, as in Git, and a bare number means MB.

    >>> [bytes_of(size) for size in ("500KB", "10MiB", "10 MB", "1.5m", "70B", "2")]
    [500000, 10485760, 10000000, 1572864, 70, 2000000]
    """
    found = re.fullmatch(_SIZE, size.strip().lower())
    if found is None:
        raise MisuseError(f"{option} {size!r}: must be a size such as 500KB, 10MiB or 1.5GB")
    number, unit = float(found[1]), found[2] or "mb"
    if not found[2] and number > _BARE_MAX:
        raise MisuseError(f"{option} {size!r}: a bare number means MB; write {found[1]}B or {found[1]}MB")
    count: int = round(number * (1000 if unit[1:] == "b" else 1024) ** "bkmgt".index(unit[0]))
    if count < 1:
        raise MisuseError(f"{option} {size!r}: must be at least 1B; leave the option out for no limit")
    return count
