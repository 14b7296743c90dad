"""Maps files into memory without keeping them open, so that the limit of open files does not limit packs."""

from __future__ import annotations

import mmap
import os
import sys
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

_FEW_FILES = 32
"""While fewer files than this are open, one more costs less than loading ctypes."""
_MAP_FIXED = 0x10


def mapped(descriptor: int) -> mmap.mmap:
    """Map a whole file for reading. Raises OSError, and ValueError if the file is empty."""
    if sys.platform in {"linux", "darwin"}:
        if sys.version_info >= (3, 13):
            return mmap.mmap(descriptor, 0, access=mmap.ACCESS_READ, trackfd=False)
        if _is_crowded(descriptor) and (size := os.fstat(descriptor).st_size):
            with suppress(ImportError, AttributeError):  # a Python without ctypes keeps its files open
                return _mapper()(descriptor, size)
    return mmap.mmap(descriptor, 0, access=mmap.ACCESS_READ)


def _is_crowded(descriptor: int) -> bool:
    """Whether many files are open. A copy of a descriptor gets the lowest free number."""
    os.close(copy := os.dup(descriptor))
    return copy >= _FEW_FILES


@cache
def _mapper() -> Callable[[int, int], mmap.mmap]:
    """Before Python 3.13, `mmap` keeps a copy of the descriptor. So the file is mapped over an anonymous map."""
    import ctypes
    from ctypes import byref, c_int, c_long, c_size_t, c_void_p

    locate, system_map = ctypes.pythonapi["PyObject_AsReadBuffer"], ctypes.CDLL(None, use_errno=True).mmap
    system_map.argtypes, system_map.restype = (c_void_p, c_size_t, c_int, c_int, c_int, c_long), c_void_p

    def make(descriptor: int, size: int) -> mmap.mmap:
        memory, address = mmap.mmap(-1, size, mmap.MAP_PRIVATE, mmap.PROT_READ), c_void_p()
        locate(ctypes.py_object(memory), byref(address), byref(c_size_t()))
        if system_map(address, size, mmap.PROT_READ, mmap.MAP_SHARED | _MAP_FIXED, descriptor, 0) != address.value:
            memory.close()
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        return memory

    return make
