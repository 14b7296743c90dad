"""Shared records in a folder of a file system that several machines have mounted. It uses no locks.

A record is a series of versions `name.1`, `name.2`, ...; the writer that links its draft as the next one wins. Old
versions are removed, so a writer that was paused for long could link one a second time. Two rules prevent that. A
writer creates its draft, then checks that the version has not been made, then links. Cleanup first removes the drafts
of versions that were made, and then the old versions, oldest first.

So a draft that passed the check is gone before its version's name is free again. The empty file `name.0` records
permanently that there was a first version.
"""

from __future__ import annotations

import errno
import os
import re
import secrets
import shutil
import threading
from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import suppress
from typing import TypeVar

from gossip.connectors.lake.storage import classed, reason
from gossip.connectors.share.store import Listed, Record, tag_after_failure
from gossip.schemas.errors import GossipError, MisuseError, RetryableError

WAIT_SECONDS = 10.0
_LISTINGS_MAX = 100
_ABANDONED_SECONDS = 3600
"""A draft of this age belongs to a writer that was killed. If it was only paused, its put fails."""
_UNFIT = {errno.EROFS, errno.EOPNOTSUPP, errno.ENOSYS, errno.EPERM}
"""EPERM is how link(2) reports a file system without hard links."""
_VERSION = re.compile(r"(.+)\.([0-9]+)")
_DRAFT = re.compile(r"(.+)\.([0-9]+)\.[0-9a-f]+\.draft")
_T = TypeVar("_T")


class FolderStore:
    """A `Store` whose tags are the numbers of versions. Files and folders get the rights that the umask leaves."""

    def __init__(self, root: str) -> None:
        self.shown = self._root = root

    def get(self, name: str) -> Record | None:
        """See `Store`."""
        found = self._run(f"read {name}", lambda: _newest(os.path.join(self._root, name)))
        return None if found is None else Record(found[0], found[1].tag)

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """See `Store`."""
        number = int(tag or 0) + 1
        failure = self._run(f"write {name}", lambda: _write(os.path.join(self._root, name), number, data))
        if failure is None:
            return str(number)
        return tag_after_failure(self, name, data, tag, self._converted(failure, f"write {name}"))

    def listed(self, folder: str) -> dict[str, Listed]:
        """See `Store`."""
        return self._run(f"list {folder or 'it'}", lambda: _listed(os.path.join(self._root, folder)))

    def delete(self, name: str) -> None:
        """See `Store`."""
        self._run(f"remove {name}", lambda: _delete(os.path.join(self._root, name)))

    def clear(self, folder: str) -> None:
        """See `Store`."""
        self._run(f"remove {folder}", lambda: shutil.rmtree(os.path.join(self._root, folder), ignore_errors=True))

    def _run(self, doing: str, work: Callable[[], _T]) -> _T:
        """Run `work` on a thread that can be abandoned: a call to a mount whose server is down never returns."""
        outcome: Future[_T] = Future()

        def run() -> None:
            try:
                outcome.set_result(work())
            except Exception as err:  # raised again below
                outcome.set_exception(err)

        threading.Thread(target=run, name="share", daemon=True).start()
        if not wait([outcome], WAIT_SECONDS).done:
            raise RetryableError(f"{self.shown}: cannot {doing}: no answer in {WAIT_SECONDS:g} s; check the mount")
        try:
            return outcome.result()
        except OSError as err:
            raise self._converted(err, doing) from err

    def _converted(self, err: OSError, doing: str) -> GossipError:
        if err.errno in _UNFIT:
            return MisuseError(f"{self.shown}: cannot {doing}: {reason(err)}; it must be writable and have hard links")
        return classed(err, doing, self.shown)


def _files(folder: str) -> list[str]:
    try:
        with os.scandir(folder) as entries:
            return [entry.name for entry in entries if not entry.is_dir()]
    except FileNotFoundError:
        return []


def _versions(files: list[str]) -> dict[str, list[int]]:
    """Return the version numbers of each record, ascending."""
    found: dict[str, list[int]] = {}
    for version in filter(None, map(_VERSION.fullmatch, files)):
        found.setdefault(version[1], []).append(int(version[2]))
    return {name: sorted(numbers) for name, numbers in found.items()}


def _read(path: str, number: int) -> tuple[bytes, Listed] | None:
    """Read one version; None if other writers have removed it since it was listed."""
    # NFS reports ESTALE, which has no exception class, for a file that another machine has removed.
    try:
        with open(f"{path}.{number}", "rb") as file:
            return (file.read(), Listed(str(number), os.fstat(file.fileno()).st_mtime)) if number else None
    except OSError as err:
        if err.errno not in {errno.ENOENT, errno.ESTALE}:
            raise
        return None


def _newest(path: str) -> tuple[bytes, Listed] | None:
    folder, name = os.path.split(path)
    for _ in range(_LISTINGS_MAX):
        numbers = _versions(_files(folder)).get(name)
        if numbers is None:
            return None
        if found := _read(path, numbers[-1]):
            return found
    raise OSError(f"the newest version of {name} is gone")


def _listed(folder: str) -> dict[str, Listed]:
    listed = {}
    for name, numbers in _versions(_files(folder)).items():
        path = os.path.join(folder, name)
        if found := _read(path, numbers[-1]) or _newest(path):
            listed[name] = found[1]
    return listed


def _write(path: str, number: int, data: bytes) -> OSError | None:
    """Write a version. Returns the error if that seems to have failed."""
    draft = f"{path}.{number}.{secrets.token_hex(8)}.draft"
    os.makedirs(os.path.dirname(path), exist_ok=True)
    try:
        with open(draft, "xb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        if not _is_next(path, number):
            return OSError("it changed meanwhile")
        _link(draft, f"{path}.{number}")
    except OSError as err:
        return err
    finally:
        with suppress(OSError):
            os.unlink(draft)
    # The record is written, whatever fails here; the next writer tidies too.
    with suppress(OSError):
        _sync(os.path.dirname(path))
    with suppress(OSError):
        _tidy(path, number)
    return None


def _link(draft: str, version: str) -> None:
    """NFS may report the failure of a link that it has made (link(2), BUGS)."""
    try:
        os.link(draft, version)
    except OSError:
        if not (_exists(version) and os.path.samefile(draft, version)):
            raise


def _is_next(path: str, number: int) -> bool:
    """Return whether a version is the next to be made. If it had been removed, its predecessor would be gone too, so
    that is checked second. A listing could miss a file that is created and removed while it is read.
    """
    if _exists(f"{path}.{number}"):
        return False
    return _exists(f"{path}.{number - 1}") if number > 1 else not _exists(f"{path}.0")


def _exists(path: str) -> bool:
    """Test by opening the file: NFS then asks the server instead of its cache (nfs(5), close-to-open)."""
    try:
        os.close(os.open(path, os.O_RDONLY))
    except FileNotFoundError:
        return False
    return True


def _sync(folder: str) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _tidy(path: str, number: int) -> None:
    """Remove drafts and old versions after a write. The previous version stays for readers that have listed it."""
    folder, name = os.path.split(path)
    files, now = _files(folder), os.stat(f"{path}.{number}").st_mtime
    for draft in filter(None, map(_DRAFT.fullmatch, files)):
        file = os.path.join(folder, draft[0])
        with suppress(FileNotFoundError):
            if (draft[1] == name and int(draft[2]) <= number) or now - os.stat(file).st_mtime > _ABANDONED_SECONDS:
                os.unlink(file)
    numbers = _versions(files).get(name, [])
    if number > 1 and 0 not in numbers:
        with suppress(FileExistsError), open(f"{path}.0", "xb"):
            pass
    _remove(path, [old for old in numbers if 0 < old < number - 1])


def _delete(path: str) -> None:
    folder, name = os.path.split(path)
    _remove(path, _versions(_files(folder)).get(name, []))


def _remove(path: str, numbers: list[int]) -> None:
    for number in numbers:
        with suppress(FileNotFoundError):
            os.unlink(f"{path}.{number}")
