"""Copies a few objects of a mirror into a repository of their own, so that the mirror can be deleted."""

from __future__ import annotations

import shutil
import zlib
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path

from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.pack import BLOB, COMMIT, TAG
from gossip.connectors.git.remote.mirror_folder import size_of

_WORDS = {BLOB: b"blob", COMMIT: b"commit", TAG: b"tag"}
_BLOCK_BYTES = 4096


def extract(mirror: str, object_ids: Iterable[str], to: Path) -> bool:
    """Make a bare repository with these objects and the mirror's origin, and without refs.

    Gives up and returns False once it is larger than the mirror, which stores the versions of a file as deltas. Raises
    GossipError and OSError.
    """
    for folder in ("objects", "refs"):
        (to / folder).mkdir(parents=True)
    for file in ("HEAD", "config"):
        shutil.copyfile(Path(mirror, file), to / file)
    room = size_of(mirror)
    with closing(ObjectStore(Path(mirror, "objects"))) as store:
        for name in object_ids:
            kind, data = store.read(bytes.fromhex(name))
            path = to / "objects" / name[:2] / name[2:]
            path.parent.mkdir(exist_ok=True)
            stored = zlib.compress(b"%s %d\0%s" % (_WORDS[kind], len(data), data), 1)
            room -= max(path.write_bytes(stored), _BLOCK_BYTES)
            if room < 0:
                return False
    return True
