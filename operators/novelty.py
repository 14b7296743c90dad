"""Finds the secrets that a change introduces: those that were not there before it.

A change is judged by its secrets, not its files: editing, renaming or merging a file with an old secret adds none.
Content from before the change is read only if something was found.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from functools import cached_property, lru_cache
from itertools import chain
from typing import TYPE_CHECKING, cast

from gossip.engine.decode.transforms.escapes import BackslashEscape
from gossip.engine.findings import display_path
from gossip.operators.content import scan_unit
from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import is_message
from gossip.schemas.protocols import BEFORE, Document
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gossip.operators.worker import Tools, Worker
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Before, ChangeSource
    from gossip.schemas.units import Target

_MODES = frozenset({"since", "staged"})
_WORD = re.compile(rb"\w")
_SPACED = bytes(byte if bytes((byte,)).isalnum() or byte == ord("_") else ord(" ") for byte in range(256))
"""A table that turns every byte outside a word into a space."""
_SEARCHES_MAX = 32
"""Up to this many secrets are searched for one by one, which is faster than splitting a file into words."""
_PIECE_BYTES = 1 << 20
_ESCAPES = BackslashEscape()
_TEXT_BYTES_MIN = 8
_COMPARED_BYTES_MAX = 64 << 20
"""Largest file that is held in memory to search for a secret's text."""
_CONTENTS_KEPT = 1
"""Number of file contents cached for the next secret."""


def is_change(target: Target) -> bool:
    """Return whether a target is a change, of which only new secrets are reported."""
    return (target.kind == "pushed" or target.option("mode") in _MODES) and not target.option("whole_files")


def new_secrets(worker: Worker, target: int, findings: Sequence[Finding]) -> tuple[list[Finding], list[Loss]]:
    """Return the findings whose secrets are new, in order, and losses for the missing files needed to judge others."""
    secrets: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        if not is_message(finding.path):  # a message is always new
            secrets[_key(finding)].append(finding)
    if not secrets:
        return list(findings), []
    try:
        comparison = _Comparison(worker.tools, target, [found[0] for found in secrets.values()])
        new = {id(finding) for found in secrets.values() for finding in comparison.new(found)}
    except GossipError:  # what cannot be compared counts as new
        return list(findings), []
    return [finding for finding in findings if id(finding) in new or is_message(finding.path)], comparison.losses


def _key(finding: Finding) -> str:
    """Return a key for the secret that is independent of the rule; for a finding by path, the rule's id."""
    return (finding.unix_hash or finding.secret_hash) if finding.end > finding.start else finding.rule_id


class _Comparison:
    """Compares the findings of a change with the content before it."""

    def __init__(self, tools: Tools, target: int, examples: list[Finding]) -> None:
        """`examples` holds one occurrence of each secret."""
        self._examples = examples
        self._texts: dict[str, bytes] = {}
        """Cached results of `_text`, by secret."""
        self._tools = tools
        self._target = target
        self._source = cast("ChangeSource", tools.source(target))
        self._secrets: dict[bytes, frozenset[str]] = {}
        """The secrets of each blob scanned so far."""
        # A file may have thousands of secrets, and is opened once for all of them.
        self._bytes = lru_cache(_CONTENTS_KEPT)(self._read)
        self._content = lru_cache(_CONTENTS_KEPT)(self._plain_content)
        self._lost: dict[bytes, Loss] = {}
        """Missing files that may have held a secret, by blob."""

    @cached_property
    def _before(self) -> Before:
        return self._source.before()

    @cached_property
    def _gone(self) -> dict[str, set[tuple[str, str]]]:
        """The (path, id) of the files that the change removed or replaced, by the secrets in them.

        Computed only once a secret appears at a new path.
        """
        found = defaultdict(set)
        for finding in self._scanned(self._before.gone):
            found[_key(finding)].add((finding.path, finding.object_id))
        texts = {_key(finding): self._text(finding) for finding in self._examples}
        index = _WordIndex(texts)
        for file in self._before.gone:
            content, place = self._content(file), (display_path(file[0]), file[1].hex())
            for key in index.candidates(content):
                if place not in found[key] and stands_in(texts[key], content):
                    found[key].add(place)
        return found

    @cached_property
    def _came(self) -> list[dict[str, set[str]]]:
        """For each tip of the change, the paths of the files that it added, by object id."""
        ends: list[dict[str, set[str]]] = []
        for came in self._before.came:
            paths: dict[str, set[str]] = defaultdict(set)
            for path, name in came:
                paths[name].add(path)
            ends.append(paths)
        return ends

    def new(self, found: list[Finding]) -> list[Finding]:
        """Return the occurrences that make one secret new; none if it is in no more files than before."""
        objects = {finding.object_id for finding in found}
        paths = {finding.path for finding in found}.union(*self._paths(objects))
        held = {path for path in paths if self._was_at(path, found[0])}
        if held == paths:
            return []
        gone = self._gone.get(_key(found[0]), set())
        held.update(path for path, _ in gone)
        now = max(map(len, self._paths(objects.union(name for _, name in gone))), default=0)
        if held and now <= len(held):
            return []
        return [finding for finding in found if finding.path not in held] or found

    def _paths(self, objects: set[str]) -> list[set[str]]:
        """Return the paths of `objects` at each tip of the change."""
        return [set().union(*(paths[name] for name in objects if name in paths)) for paths in self._came]

    def _was_at(self, path: str, finding: Finding) -> bool:
        """Return whether the secret was already in the file at `path`, whatever text surrounded it."""
        key = _key(finding)
        return any(
            key in self._secrets_of(file)
            or file[1] in self._lost
            or stands_in(self._text(finding), self._content(file))
            for file in self._before.at(path)
        )

    @property
    def losses(self) -> list[Loss]:
        """Files that a partial clone lacks, and that may have held a secret."""
        return list(self._lost.values())

    def _secrets_of(self, file: tuple[bytes, bytes]) -> frozenset[str]:
        path, blob = file
        if blob not in self._secrets:
            result = scan_unit(self._tools, self._unit((file,)))
            self._secrets[blob] = frozenset(map(_key, result.findings))
            if any(loss.kind == "missing-object" for loss in result.losses):
                why = f"{display_path(path)} as it was before; whether its secrets are new is not known"
                self._lost[blob] = Loss("missing-object", blob.hex(), why)
        return self._secrets[blob]

    def _text(self, finding: Finding) -> bytes:
        """Return the secret as written in its file, without escapes.

        The result is empty if it is archived or encoded there, or is short or a word that could mean something else.
        """
        key = _key(finding)
        if key not in self._texts:
            plain = not (finding.container_path or finding.decode_path)
            content = self._bytes((b"", bytes.fromhex(finding.object_id))) if plain else b""
            text = _plain(content[finding.start : finding.end])
            self._texts[key] = b"" if len(text) < _TEXT_BYTES_MIN or text.isalpha() else text
        return self._texts[key]

    def _unit(self, files: Iterable[tuple[bytes, bytes]]) -> ScanUnit:
        return ScanUnit(self._target, BEFORE, tuple((blob, path, b"") for path, blob in files))

    def _scanned(self, files: Iterable[tuple[bytes, bytes]]) -> list[Finding]:
        return scan_unit(self._tools, self._unit(files)).findings

    def _plain_content(self, file: tuple[bytes, bytes]) -> bytes:
        return _plain(self._read(file))

    def _read(self, file: tuple[bytes, bytes]) -> bytes:
        """Return the bytes of a file; empty if it is unreadable or too large."""
        parts: list[bytes] = []
        size = 0
        try:
            for opened in self._source.open(self._unit((file,))):
                for part in opened.chunks if isinstance(opened, Document) else ():
                    size += len(part)
                    if size > _COMPARED_BYTES_MAX:
                        return b""
                    parts.append(part)
        except GossipError:
            return b""
        return b"".join(parts)


class _WordIndex:
    """Says which of many texts may stand in a file, at a cost that does not grow with their number.

    Where a text is not part of a longer word, each of its words is a word of the file. So it is filed under one of its
    words, the rarest among all texts.
    """

    def __init__(self, texts: Mapping[str, bytes]) -> None:
        words = {key: set(_words(text)) for key, text in texts.items() if text}
        counts = Counter(chain.from_iterable(words.values()))
        few = len(words) <= _SEARCHES_MAX
        self._always = [key for key, own in words.items() if few or not own]
        self._by_word: defaultdict[bytes, list[str]] = defaultdict(list)
        for key, own in words.items():
            if own and not few:
                self._by_word[min(own, key=lambda word: (counts[word], -len(word), word))].append(key)

    def candidates(self, content: bytes) -> list[str]:
        """Return the keys of the texts that may stand in `content`."""
        present = self._by_word.keys() & _words(content) if self._by_word else ()
        return [*self._always, *(key for word in present for key in self._by_word[word])]


def _words(content: bytes) -> Iterator[bytes]:
    """Yield the words of `content`. It is split in pieces, because a list of all words takes many times its size."""
    spaced, start = content.translate(_SPACED), 0
    while start < len(spaced):
        end = spaced.find(b" ", start + _PIECE_BYTES) + 1 or len(spaced)
        yield from spaced[start:end].split()
        start = end


def _plain(text: bytes) -> bytes:
    """Normalise line ends to LF and remove backslash escapes, since a rewrite of the file may change both."""
    return _ESCAPES.replaced(text.replace(b"\r\n", b"\n"))


def stands_in(text: bytes, content: bytes) -> bool:
    """Return whether `text` occurs in `content` other than as part of a longer word."""
    at = content.find(text) if text else -1
    while at >= 0:
        around = content[max(at - 1, 0) : at] + content[at + len(text) : at + len(text) + 1]
        if not _WORD.search(around):
            return True
        at = content.find(text, at + 1)
    return False
