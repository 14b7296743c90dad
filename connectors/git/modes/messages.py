"""The messages, authors and committers of commits, and the messages and taggers of annotated tags.

Object ids, times and signatures are left out, because they hold no secrets and look like random keys.
"""

from __future__ import annotations

import re
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import Graph, author_of, encoding_of, peeled
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.connectors.git.packs.pack import COMMIT, TAG, loss_kind
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError
from gossip.schemas.git_messages import UNREACHABLE_MESSAGES, Message, MessageBatch
from gossip.schemas.protocols import Document
from gossip.schemas.summary import Loss
from gossip.schemas.units import Place

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.schemas.units import ScanUnit

MESSAGES_PER_UNIT = 2048
MESSAGE_BYTES_GUESS = 512
"""The assumed size of a commit. Used only for progress."""
BATCH_BYTES = 1 << 20
"""A batch ends once its objects have this size."""
_NAME_BYTES_MAX = 200
"""The part of a tag's name that is shown in a path."""

_USUAL = lazy.regex(
    rb"tree .*+\n(?:parent .*+\n)*author ([^>\n]*+>)[ 0-9+-]*+\ncommitter ([^>\n]*+>)[ 0-9+-]*+\n"
    rb"(?:gpgsig .*+\n(?: .*+\n)*)?\n"
)
"""The header of nearly all commits. Any other header is parsed field by field."""
_FIELD = lazy.regex(rb"(?m)^(author|committer|tagger|mergetag|tag) (.*(?:\n .*)*)")
"""A header field, with the lines that continue it."""
_TIME = lazy.regex(rb"(?<=>)[ 0-9+-]*\Z")
_SIGNATURE = lazy.regex(
    rb"-----BEGIN (PGP SIGNATURE|PGP MESSAGE|SSH SIGNATURE|SIGNED MESSAGE)-----\n"
    rb"(?:Version: [ -~]{0,40}\n)?[A-Za-z0-9+/=\n]*-----END \1-----\n?"
)
"""The signature that ends the message of a tag (gitformat-signature(5))."""

Stored = tuple[bytes, int, bytes]
"""The id, kind and content of an object."""


def payloads(names: Iterable[bytes]) -> Iterator[tuple[bytes, int]]:
    """The payload and estimated size of each unit for these commits and tags."""
    rest = iter(names)
    while batch := tuple(islice(rest, MESSAGES_PER_UNIT)):
        yield b"".join(batch), MESSAGE_BYTES_GUESS * len(batch)


def tags_of(store: ObjectStore, tips: Iterable[bytes], commits: Container[bytes]) -> Iterator[bytes]:
    """The annotated tags among `tips` that lead to one of `commits`, including the tags that they lead through."""
    for tip in tips:
        graph = Graph()
        if any(commit in commits for commit, _ in peeled(store, tip, "", graph)):
            yield from graph.tags


def read_messages(store: ObjectStore, unit: ScanUnit) -> Iterator[MessageBatch | Loss]:
    """The texts of a unit's commits and tags. Objects of other kinds are passed over."""
    assert isinstance(unit.payload, bytes)
    names, step, unreachable = unit.payload, store.form.size, unit.kind == UNREACHABLE_MESSAGES
    objects: list[Stored] = []
    size = 0
    for start in range(0, len(names), step):
        name = names[start : start + step]
        try:
            kind, data = store.read(name)
        except MissingObjectError:
            yield Loss("vanished", name.hex(), "the repository was repacked during the scan; scan again")
        except PermanentError as err:
            yield Loss(loss_kind(err), name.hex(), str(err))
        else:
            objects.append((name, kind, data))
            size += len(data)
            if size >= BATCH_BYTES:
                yield MessageBatch(_texts(objects), partial(_placed, objects, unreachable=unreachable))
                objects, size = [], 0
    if objects:
        yield MessageBatch(_texts(objects), partial(_placed, objects, unreachable=unreachable))


def reopen_message(store: ObjectStore, name: bytes, path: bytes) -> Iterator[Document]:
    """The document that a finding with this object id and path refers to. Raises PermanentError."""
    for where, text in parts_of(*store.read(name)):
        if where == path:
            yield Document(name.hex(), (text,), lambda: name, object_id=name.hex())


def _texts(objects: list[Stored]) -> list[bytes]:
    """The distinct texts that `parts_of` gives for these objects."""
    texts: dict[bytes, None] = {}
    usual = _USUAL.match
    for _, kind, data in objects:
        header = usual(data) if kind == COMMIT else None
        if header:
            texts[header[1]] = texts[header[2]] = texts[data[header.end() :]] = None
        else:
            texts.update((text, None) for _, text in parts_of(kind, data))
    return list(texts)


def _placed(objects: list[Stored], wanted: Container[bytes], *, unreachable: bool) -> Iterator[Message]:
    for name, kind, data in objects:
        for path, text in parts_of(kind, data):
            if text in wanted:
                commit = name.hex() if kind == COMMIT else _tagged_commit(data)
                yield Message(text, name.hex(), Place(path, commit, *author_of(data), unreachable))


def parts_of(kind: int, data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """The path and the text, as UTF-8, of each part of a commit or a tag. Other objects have none."""
    if kind not in (COMMIT, TAG):
        return
    head, _, message = data.partition(b"\n\n")
    fields: list[tuple[bytes, bytes]] = _FIELD.findall(head)
    owner = b"commit" if kind == COMMIT else b"tag " + dict(fields).get(b"tag", b"")[:_NAME_BYTES_MAX]
    parts: dict[bytes, list[bytes]] = {b"message": [message if kind == COMMIT else _unsigned(message)]}
    for field, value in fields:
        if field == b"mergetag":  # a merge keeps a copy of a signed tag, which outlives the tag
            parts.setdefault(field, []).append(_unsigned(value.replace(b"\n ", b"\n")))
        elif field in (b"author", b"committer", b"tagger"):
            parts.setdefault(field, []).append(_TIME.sub(b"", value))
    if parts.get(b"committer") == parts.get(b"author"):
        parts.pop(b"committer", None)
    encoding = encoding_of(head)
    for part, texts in parts.items():
        yield b"<%s %s>" % (owner, part), _as_utf8(b"\n".join(texts), encoding)


def _tagged_commit(tag: bytes) -> str:
    """The id of the commit that a tag names; empty if it names another kind of object."""
    found = re.match(rb"object ([0-9a-f]{40}|[0-9a-f]{64})\ntype commit\n", tag)
    return found[1].decode() if found else ""


def _unsigned(message: bytes) -> bytes:
    """A tag's message without its signature. A signature with other text in it stays, and is scanned."""
    start = message.rfind(b"-----BEGIN ")
    return message[:start] if start >= 0 and _SIGNATURE.fullmatch(message, start) else message


def _as_utf8(text: bytes, encoding: str) -> bytes:
    """The text as UTF-8, or unchanged if it does not fit its encoding."""
    try:
        return text if encoding == "utf-8" else text.decode(encoding).encode()
    except ValueError:
        return text
