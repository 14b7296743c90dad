"""Tells a shortage of the system's resources from a problem with the file that was being read."""

from __future__ import annotations

import errno

from gossip.schemas.errors import RetryableError

_ADVICE = {
    errno.EMFILE: "; raise the limit with `ulimit -n`",
    errno.ENOMEM: "; check the free memory, `ulimit -v` and vm.max_map_count",
    **dict.fromkeys((errno.ENFILE, errno.ENOBUFS, errno.EAGAIN), ""),
}


def raise_if_shortage(err: Exception) -> None:
    """Raise RetryableError if file handles or memory ran out, so that the file is not taken for damaged or absent."""
    if isinstance(err, OSError) and err.errno in _ADVICE:
        raise RetryableError(f"{err.strerror}{_ADVICE[err.errno]}") from err
