"""A family's record of the blobs that were scanned and had neither a match nor a loss.

A blob is scanned before its path is known, so that result holds in every repository. All other blobs are scanned by
each member, which thereby gets findings and losses of its own.

There is one file for each policy, to which any process appends a line of JSON for each unit. A line that is missing or
cut short only makes the next member scan more.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from pathlib import Path
from typing import TYPE_CHECKING, cast

from blake3 import blake3

from gossip.connectors.git.packs.plan import PackUnit, with_wanted
from gossip.schemas.errors import GossipError, RetryableError
from gossip.schemas.forks import Reduced
from gossip.schemas.results import UnitResult, blob_in

if TYPE_CHECKING:
    from gossip.connectors.git.forks.family import Family
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.schemas.units import ScanUnit

POLICIES_KEPT = 4
_SUFFIX = ".scanned"
_Known = dict[bytes, tuple[tuple[str, str, str], ...]]
"""By blob: what was left out of it."""


class FamilyBlobs:
    """The `ScannedBlobs` of a family. Each file is read when a plan first needs it."""

    def __init__(self, family: Family, store: ObjectStore, scope: str) -> None:
        self._family, self._store, self._scope = family, store, scope
        self._known: dict[frozenset[int] | None, _Known] = {}

    def add(self, unit: ScanUnit, result: UnitResult) -> None:
        """Record the blobs of a unit that another member need not scan."""
        others, path = _with_results(result), self._path(unit.again)
        if others is None or not self._family.folder.is_dir():
            return
        with suppress(GossipError, OSError):
            blobs = [name.hex() for name in self._names(unit) if name and name.hex() not in others]
            if not blobs:
                return
            if not path.exists():
                for old in sorted(path.parent.glob(f"*{_SUFFIX}"), key=os.path.getmtime)[: 1 - POLICIES_KEPT]:
                    old.unlink(missing_ok=True)
            named = result.totals.skipped_named.items()
            skipped = [(reason, *one) for reason, files in named for one in files if blob_in(one.where) not in others]
            with open(path, "ab", buffering=0) as file:
                file.write(b"\n" + json.dumps(["".join(blobs), skipped]).encode())

    def reduced(self, unit: ScanUnit) -> ScanUnit:
        """Return the unit without the recorded blobs."""
        if unit.again not in self._known:
            self._known[unit.again] = {}
            with suppress(OSError):
                for again in {None, unit.again} if self._family.has_others() else ():
                    self._known[unit.again].update(self._read(self._path(again)))
        if not (known := self._known[unit.again]):
            return unit
        names = self._names(unit)
        wanted = bytes(bool(name) and name not in known for name in names)
        skipped = tuple(one for name in names for one in known.get(name, ()))
        whole = unit.payload
        rest = with_wanted(whole, wanted) if isinstance(whole, PackUnit) else b"".join(compress(names, wanted))
        return replace(unit, payload=Reduced(rest, skipped))

    def _path(self, again: frozenset[int] | None) -> Path:
        """Return the file for scans with the rules `again`, or with all rules."""
        key = f"{self._scope} {None if again is None else sorted(again)}"
        return self._family.folder / f"{blake3(key.encode()).hexdigest(16)}{_SUFFIX}"

    def _read(self, path: Path) -> _Known:
        known: _Known = {}
        with suppress(FileNotFoundError), open(path, "rb") as file:
            for line in file:
                with suppress(ValueError, TypeError, KeyError):
                    blobs, skipped = json.loads(line)
                    found: _Known = dict.fromkeys(self._split(bytes.fromhex(blobs)), ())
                    for reason, where, detail in skipped:
                        found[bytes.fromhex(blob_in(where))] += ((reason, where, detail),)
                    known |= found
        return known

    def _names(self, unit: ScanUnit) -> list[bytes]:
        """Return the ids of a unit's objects, with an empty one for each that is only needed as a delta base."""
        if not isinstance(part := unit.payload, PackUnit):
            return list(self._split(cast("bytes", part)))
        if (file := self._store.packs.at(Path(part.pack))) is None:
            raise RetryableError("the repository was repacked during the scan; scan again")
        return [file.index.name(entry) if yes else b"" for entry, yes in zip(part.entries, part.wanted, strict=True)]

    def _split(self, names: bytes) -> Iterator[bytes]:
        size = self._store.form.size
        return (names[at : at + size] for at in range(0, len(names), size))


def _with_results(result: UnitResult) -> set[str] | None:
    """Return the blobs that have a match, a loss or a note; None if the result does not name all of them."""
    totals = result.totals
    named = {reason: len(files) for reason, files in totals.skipped_named.items()}
    if result.findings or named != dict(totals.skipped + totals.notes):
        return None
    blobs = {match.object_id for match in result.redacted_matches} | {blob_in(loss.where) for loss in result.losses}
    blobs.update(blob_in(one.where) for note in +totals.notes for one in totals.skipped_named[note])
    return None if "" in blobs else blobs
