"""What `.gitattributes` files say of a path (https://git-scm.com/docs/gitattributes).

They are strangers' patterns: RE2 matches them, for whose time there is a bound.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, NamedTuple, Protocol

from gossip.connectors.git.quoting import QUOTED, unquoted
from gossip.engine.rules.patterns import PatternError, compile_bytes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_LINE = re.compile(rb"\s*+(" + QUOTED + rb"|[^\s#]\S*+)\s++(.*)")
_MACRO = b"[attr]"
_FILE_BYTES_MAX = 100 << 20
"""As in Git."""
_ANYWHERE = rb"(?:.*/)?"

Value = bytes | bool | None
"""`-name` is False, `!name` None, as if nobody had said anything."""


class _Pattern(Protocol):
    def fullmatch(self, text: bytes, /) -> object: ...


class _Rule(NamedTuple):
    pattern: _Pattern
    words: _Words


_Words = tuple[tuple[bytes, Value], ...]
"""What a line says, the last word first: it counts."""


class Attributes:
    """Those of a checkout."""

    def __init__(self, root: bytes, general: Iterable[bytes], special: bytes) -> None:
        """`root`: of the checkout. `general`: files of the machine and the user, the weakest first. `special`: the file
        that no other one overrides.
        """
        self._root = root
        self._macros: dict[bytes, _Words] = {}
        """What a word of its own stands for."""
        self._general = [rule for path in general for rule in self._rules(path, b"")]
        self._folders = {b"": self._rules(os.path.join(root, b".gitattributes"), b"")}
        self._special = self._rules(special, b"")

    def of(self, path: bytes) -> dict[bytes, Value]:
        """The attributes of a file."""
        found: dict[bytes, Value] = {}
        for rule in reversed([*self._general, *self._above(path), *self._special]):
            if rule.pattern.fullmatch(path):
                self._say(rule.words, found)
        return found

    def _say(self, words: _Words, found: dict[bytes, Value]) -> None:
        """Add what nobody has said yet (fill_one in Git's attr.c)."""
        for name, value in words:
            if name not in found:
                found[name] = value
                if value is True:
                    self._say(self._macros.get(name, ()), found)

    def _above(self, path: bytes) -> Iterator[_Rule]:
        """The rules of each folder on the way to a path."""
        yield from self._folders[b""]
        at = path.find(b"/")
        while at >= 0:
            folder = path[: at + 1]
            if folder not in self._folders:
                self._folders[folder] = self._rules(os.path.join(self._root, folder, b".gitattributes"), folder)
            yield from self._folders[folder]
            at = path.find(b"/", at + 1)

    def _rules(self, path: bytes, folder: bytes) -> list[_Rule]:
        """Those of a file, for paths below a folder. A pattern that Git cannot read matches nothing there either."""
        try:
            if not os.path.isfile(path):
                return []
            with open(path, "rb") as file:
                lines = file.read(_FILE_BYTES_MAX).splitlines()
        except OSError:
            return []
        from dulwich.wildmatch import MalformedPattern, translate

        found = []
        for name, words in (line.groups() for line in map(_LINE.match, lines) if line):
            if name.startswith(_MACRO):
                self._macros[name.removeprefix(_MACRO)] = _read(words)
                continue
            glob = unquoted(name)
            where = b"(?s)" + re.escape(folder) + (b"" if b"/" in glob else _ANYWHERE)
            try:
                found.append(_Rule(compile_bytes(where + translate(glob.removeprefix(b"/"))), _read(words)))
            except (MalformedPattern, PatternError):
                continue
        return found


def _read(text: bytes) -> _Words:
    found: list[tuple[bytes, Value]] = []
    for word in reversed(text.split()):
        name, equals, value = word.lstrip(b"-!").partition(b"=")
        found.append((name, value if equals else None if word[:1] == b"!" else word[:1] != b"-"))
    return tuple(found)
