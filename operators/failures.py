"""Reports exceptions inside a step, which Bytewax would hide behind the panic of its own threads."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager


@contextmanager
def reported(failed: Callable[[BaseException], None]) -> Iterator[None]:
    """Pass any exception from the block to `failed`, and then re-raise it."""
    try:
        yield
    except BaseException as err:
        failed(err)
        raise
