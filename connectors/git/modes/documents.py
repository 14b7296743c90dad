"""The documents of units, read from the object store."""

from __future__ import annotations

import io
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import author_of
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.connectors.git.packs.pack import BLOB, loss_kind
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.observer import Observer
from gossip.schemas.protocols import Document, Lineage
from gossip.schemas.summary import Loss
from gossip.schemas.units import Place

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.packs.plan import PackUnit
    from gossip.schemas.protocols import Opened


def open_pack(store: ObjectStore, unit: PackUnit, observer: Observer) -> Iterator[Opened]:
    """The wanted blobs of a unit of a pack."""
    from gossip.connectors.git.packs.reader import UnitReader

    file = store.packs.at(Path(unit.pack))
    if file is None:
        yield Loss("vanished", unit.pack, "the repository was repacked during the scan; scan again")
        return
    for rebuilt in UnitReader(file.pack, unit, file.index, file.checks, observer).objects():
        name = file.index.name(unit.entries[rebuilt.node])
        if rebuilt.error:
            yield _from_elsewhere(store, name, rebuilt.error)
        elif rebuilt.data is not None:
            yield blob_document(name, rebuilt.data, lineage=rebuilt.lineage)
        elif rebuilt.pieces is not None:
            try:
                first = next(rebuilt.pieces, b"")
            except PermanentError as err:
                yield Loss("damaged-object", name.hex(), str(err))
            else:
                document = blob_document(name, first, rebuilt.pieces)
                document.size = file.pack.entry(unit.offsets[rebuilt.node]).size
                yield document


def _from_elsewhere(store: ObjectStore, name: bytes, error: PermanentError) -> Opened:
    """A blob that its pack cannot deliver, read from another copy in the store; else its loss."""
    try:
        kind, data = store.read(name)
    except PermanentError:
        return Loss(loss_kind(error), name.hex(), str(error))
    if kind != BLOB:
        return Loss("damaged-object", name.hex(), str(error))
    return blob_document(name, data)


def open_object(store: ObjectStore, name: bytes, path: bytes | None, commit: bytes) -> Iterator[Opened]:
    """Yield the document of a blob, or nothing for other object types. Pass `path` and `commit` if known."""
    where = name.hex() if path is None else f"{display_path(path)} ({name.hex()})"
    try:
        kind, data = store.read(name)
    except MissingObjectError:
        if path is None and not store.has(name):
            # It existed when the unit was planned. If it is reachable, the walk reports it as missing too.
            yield Loss("vanished", name.hex(), "the repository was repacked during the scan; scan again")
        else:
            yield Loss("missing-object", name.hex(), "" if path is None else display_path(path))
    except PermanentError as err:
        yield Loss(loss_kind(err), where, str(err))
    else:
        if kind == BLOB:
            place = None if path is None else (lambda: place_of(store, path, commit))
            yield blob_document(name, data, place=place, path=path)


def place_of(store: ObjectStore, path: bytes, commit: bytes) -> Place:
    """A path in a commit (empty: none), with its author."""
    if not commit:
        return Place(path)
    try:
        author, email, date = author_of(store.read(commit)[1])
    except PermanentError:
        author = email = date = ""  # damaged since planning, where commit losses are counted
    return Place(path, commit.hex(), author, email, date)


def blob_document(
    name: bytes,
    first: bytes,
    more: Iterator[bytes] | None = None,
    *,
    place: Callable[[], Place] | None = None,
    path: bytes | None = None,
    lineage: Lineage | None = None,
) -> Document:
    """The document of a blob."""
    text = name.hex()
    shown = display_path(path) if path else text
    if more is not None:
        return Document(shown, _chained(first, more), lambda: name, place, path, text)
    return Document(
        shown,
        (first,),
        lambda: name,
        place,
        path,
        text,
        lambda: io.BytesIO(first),
        lineage or Lineage(first),
        len(first),
    )


def _chained(first: bytes, more: Iterator[bytes]) -> Iterator[bytes]:
    yield first
    yield from more
