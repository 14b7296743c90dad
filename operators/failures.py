"""Errors inside a step, which the runtime would hide behind the panic of its own threads."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager


@contextmanager
def reported(failed: Callable[[BaseException], None]) -> Iterator[None]:
    """Show `failed` whatever is raised in the block, and let it go on."""
    try:
        yield
    except BaseException as err:
        failed(err)
        raise
