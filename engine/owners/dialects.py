"""Parses GitHub's and GitLab's dialects of CODEOWNERS into entries of one form. Like both, it skips invalid lines."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import takewhile
from typing import NamedTuple

from gossip.engine.owners.location import GITHUB_PATH, GITLAB_PATH, OwnersFile
from gossip.engine.usertext import text_of

ANY_DEPTH = "**"
"""The part of a pattern that matches any number of names, or none."""
OWNERS_MAX = 100
"""Most owners of one line, path or finding."""
_PATTERN = re.compile(r"(?:\\.|[^\s\\]){1,4096}(?!\S)")
_OWNER = re.compile(r"@@?\w[\w./-]{0,254}|[\w.+%'-]{1,64}@\w[\w.-]{0,254}")
_HEADING = re.compile(r"\^?\[([^\]]*)\](?:\[[^\]]*\])?")
_CLEAR_HEADING = re.compile(rf"{_HEADING.pattern}(?!\S)")
"""Does not match a pattern that only begins with brackets, such as `[id].tsx`."""


class Entry(NamedTuple):
    """A line with a pattern."""

    parts: tuple[str, ...]
    """A glob for each name in the whole path of a file, or ANY_DEPTH."""
    owners: tuple[str, ...]
    section: str = ""
    excludes: bool = False


def entries_of(file: OwnersFile) -> Iterator[Entry]:
    """Return the entries of a file in order. Raises MisuseError if it is not text."""
    stripped = (line.strip() for line in text_of(file.data, file.path, names=True).split("\n"))
    lines = [line for line in stripped if line and not line.startswith("#")]
    return _gitlab(lines) if _is_gitlab(file, lines) else _github(lines)


def _is_gitlab(file: OwnersFile, lines: list[str]) -> bool:
    if file.path in (GITHUB_PATH, GITLAB_PATH):
        return file.path == GITLAB_PATH
    if file.host in ("github", "gitlab"):
        return file.host == "gitlab"
    return any(line.startswith("!") or _CLEAR_HEADING.match(line) for line in lines)


def _github(lines: Iterable[str]) -> Iterator[Entry]:
    for line in lines:
        if not line.startswith(("!", "\\#")) and (pattern := _PATTERN.match(line)):
            words = tuple(takewhile(lambda word: not word.startswith("#"), line[pattern.end() :].split()))
            if all(map(_OWNER.fullmatch, words)):
                yield Entry(_github_parts(pattern[0]), words[:OWNERS_MAX])


def _github_parts(pattern: str) -> tuple[str, ...]:
    """The rules are those of gitignore, except that brackets are literal and `docs/*` leaves out subfolders."""
    body = re.sub(r"(\\.)|\[", lambda found: found[1] or "\\[", pattern).removesuffix("/")
    *folders, name = body.removeprefix("/").split("/") if "/" in body else (ANY_DEPTH, body)
    below = (ANY_DEPTH, "*") if pattern.endswith("/") else () if name == "*" else (ANY_DEPTH,)
    return (*folders, "*" if name == ANY_DEPTH else name, *below)


def _gitlab(lines: Iterable[str]) -> Iterator[Entry]:
    section, defaults = "", tuple[str, ...]()
    for line in lines:
        excludes = line.startswith("!")
        if heading := _HEADING.match(line):
            section, defaults = heading[1].strip().lower(), _gitlab_owners(line[heading.end() :].partition("#")[0])
        elif not line.startswith(("[", "^[")) and (pattern := _PATTERN.match(line, excludes)):
            rest = line[pattern.end() :]
            yield Entry(_gitlab_parts(pattern[0]), _gitlab_owners(rest) if rest else defaults, section, excludes)


def _gitlab_owners(text: str) -> tuple[str, ...]:
    words = (word.rstrip(".") for word in re.split(r"[\s,;#()]+", text))
    return tuple(filter(_OWNER.fullmatch, words))[:OWNERS_MAX]


def _gitlab_parts(pattern: str) -> tuple[str, ...]:
    """The rules are those of Ruby's `File.fnmatch`, in which `**` crosses folders only if a slash follows it."""
    *folders, name = (pattern[1:] if pattern.startswith("/") else f"{ANY_DEPTH}/{pattern}").split("/")
    return (*folders, "*" if name == ANY_DEPTH else name) if name else (*folders, ANY_DEPTH, "*")
