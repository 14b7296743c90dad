"""The rows of shards, read once and held in memory: a scan asks several things about each of a shard's targets."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

SHARD_BYTES_MAX = 32 << 20
"""Of one shard's rows. Those of a larger one are read for each question, some columns at a time."""
HELD_BYTES_MAX = 64 << 20
"""Of all shards of a table, and as much of its small files; what was not asked for longest goes first."""
SMALL_FILE_BYTES = 1 << 20
"""Such a file is read whole, and serves each of its shards."""


class Files(Protocol):
    """The files of a table."""

    def sizes(self, *, shard: str | None = None) -> dict[str, int]:
        """Bytes of the files that may hold rows of a shard."""

    def read(self, sizes: Mapping[str, int], condition: Any = None) -> Iterator[tuple[str, Any]]:
        """The rows of some files in batches, each after the name of its file."""


class _Held(NamedTuple):
    number: int
    """The shard's last commit: as long as that stays, so do its rows, in whatever files."""
    files: frozenset[str]
    batches: list[Any] | None
    """None: too many."""


class HeldRows:
    """What one process has read of one table."""

    def __init__(self, table: Files) -> None:
        self._table = table
        self._shards: OrderedDict[str, tuple[int, _Held]] = OrderedDict()
        self._files: OrderedDict[str, tuple[int, list[Any]]] = OrderedDict()
        """Both: each thing after its bytes."""

    def of(self, shard: str, number: int) -> list[Any] | None:
        """All rows of a shard that stands at a commit, as `pyarrow.RecordBatch`es; None where they are too many."""
        size, held = self._shards.pop(shard, (0, _Held(-1, frozenset(), [])))
        if held.number != number and held.batches is not None:
            files = self._table.sizes(shard=shard)
            read, batches = (held.files, held.batches) if held.files <= files.keys() else (frozenset(), [])
            new = {name: size for name, size in files.items() if name not in read}
            held = _Held(number, frozenset(files), self._with(batches, new, shard))
            size = _bytes(held.batches or ())
        self._shards[shard] = size, held
        _trim(self._shards)
        return held.batches

    def _with(self, batches: list[Any], files: dict[str, int], shard: str) -> list[Any] | None:
        """Some batches and a shard's rows in more files, as one batch."""
        import pyarrow as pa
        import pyarrow.compute as pc

        large = {name: size for name, size in files.items() if size > SMALL_FILE_BYTES}
        small = self._small({name: size for name, size in files.items() if name not in large})
        found, size = list(batches), _bytes(batches)
        for read in (small, self._table.read(large, pc.field("lane") == shard)):
            for _, batch in read:
                if (own := batch.filter(pc.equal(batch["lane"], shard))).num_rows:
                    found.append(own)
                    size += own.nbytes
                if size > SHARD_BYTES_MAX:
                    return None
        return pa.Table.from_batches(found).combine_chunks().to_batches() if found else []

    def _small(self, files: dict[str, int]) -> Iterator[tuple[str, Any]]:
        unread = {name: size for name, size in files.items() if name not in self._files}
        for name in files.keys() - unread.keys():
            self._files.move_to_end(name)
            yield from ((name, batch) for batch in self._files[name][1])
        fresh: dict[str, list[Any]] = {name: [] for name in unread}
        room = HELD_BYTES_MAX
        for name, batch in self._table.read(unread):
            yield name, batch
            if (room := room - batch.nbytes) > 0:
                fresh[name].append(batch)
        if room > 0:
            self._files.update({name: (_bytes(batches), batches) for name, batches in fresh.items()})
            _trim(self._files)


def _bytes(batches: Iterable[Any]) -> int:
    return sum(batch.nbytes for batch in batches)


def _trim(things: OrderedDict[str, tuple[int, Any]]) -> None:
    over = sum(size for size, _ in things.values()) - HELD_BYTES_MAX
    while over > 0:
        over -= things.popitem(last=False)[1][0]
