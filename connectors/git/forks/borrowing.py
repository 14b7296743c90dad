"""Gives a new mirror the packs of a relative's mirror, so that its first fetch gets only the rest.

The packs are hard links in the mirror's own folder `borrowed`, which is its alternate object folder. So the two mirrors
share the disk space, and either can be removed, renamed or repacked at any time.
"""

from __future__ import annotations

import os
import shutil
import threading
from collections.abc import Sequence
from contextlib import closing, suppress
from itertools import islice
from pathlib import Path

from gossip.connectors.git.forks.family import Family
from gossip.connectors.git.forks.offer import offer_of
from gossip.connectors.git.objects.alternates import FETCHED_TIPS
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.refs.files import read_refs
from gossip.schemas.errors import GossipError

BORROWED = "borrowed"
LENDERS_TRIED_MAX = 3
_reading = threading.Lock()
"""Lets one fetch at a time hold the commits of a history in memory."""


def borrow(ancestry: Sequence[str], mirror: str) -> list[bytes]:
    """Add a mirror to its family, and let it borrow if it is empty. The caller holds the mirror's lock.

    Returns the commits to offer to the server. After any failure there are none, so that everything is fetched.
    """
    family, path = Family(mirror, ancestry), Path(mirror)
    with suppress(GossipError, OSError):
        family.join()
        if any(path.glob("objects/pack/*.idx")) or read_refs(os.fsencode(mirror)).ids:
            return []
        offer = _offer(path / BORROWED) if (path / BORROWED).is_dir() else _link_first(family, path)
        if offer:
            # In this order, no reader takes the borrowed objects for the mirror's own.
            _write(path / "objects" / FETCHED_TIPS, "ab", b"")
            _write(path / "objects/info/alternates.new", "wb", f"../{BORROWED}\n".encode())
            os.replace(path / "objects/info/alternates.new", path / "objects/info/alternates")
        return offer
    return []


def _link_first(family: Family, mirror: Path) -> list[bytes]:
    """Link the packs of the first relative that has sound ones. They are checked afterwards, so it needs no lock."""
    beside = mirror / f"{BORROWED}.making"
    for indexes in islice(filter(None, map(_indexes, family.mirrors())), LENDERS_TRIED_MAX):
        shutil.rmtree(beside, ignore_errors=True)
        with suppress(GossipError, OSError):
            (beside / "pack").mkdir(parents=True)
            for index in indexes:
                for file in (index.with_suffix(".pack"), index):
                    os.link(file, beside / "pack" / file.name)
            offer = _offer(beside)
            beside.rename(mirror / BORROWED)
            return offer
    shutil.rmtree(beside, ignore_errors=True)
    return []


def _indexes(mirror: Path) -> list[Path]:
    found = (index for folder in (BORROWED, "objects") for index in mirror.glob(f"{folder}/pack/*.idx"))
    return list({index.name: index for index in found}.values())


def _offer(objects: Path) -> list[bytes]:
    with _reading, closing(ObjectStore(objects)) as store:
        return offer_of(store)


def _write(path: Path, mode: str, data: bytes) -> None:
    with open(path, mode) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
