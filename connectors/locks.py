"""Exclusive file locks between processes."""

from __future__ import annotations

import errno
import math
import os
import time
from collections.abc import Callable
from io import FileIO

_POLL_SECONDS = 0.02


def locked(
    path: str | os.PathLike[str],
    wait: float = math.inf,
    *,
    give_up: Callable[[], bool] | None = None,
    create: bool = True,
    permissions: int = 0o600,
) -> FileIO:
    """Lock a file and return it, open for reading and appending. Use it like `open`: closing it releases the lock.

    Forked children share the lock, and the system releases it when the last of them ends, so it is never stale. A
    symbolic link is refused, because the caller may write to the file.

    Raises BlockingIOError if the lock is still taken after `wait` seconds or once `give_up` returns True, and another
    OSError if the file cannot be opened or locked at all.
    """
    try:
        import fcntl
    except ImportError as err:
        raise OSError(errno.ENOSYS, "file locks as Linux and macOS have them are needed") from err
    flags = os.O_RDWR | os.O_APPEND | os.O_NOFOLLOW | (os.O_CREAT if create else 0)
    file = FileIO(os.open(path, flags, permissions), "r+")
    blocks, deadline = wait == math.inf and give_up is None, time.monotonic() + wait
    try:
        while True:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | (0 if blocks else fcntl.LOCK_NB))
            except BlockingIOError:
                if time.monotonic() >= deadline or (give_up is not None and give_up()):
                    raise
                time.sleep(_POLL_SECONDS)
            else:
                return file
    except BaseException:
        file.close()
        raise
