"""The Windows code pages in which office files store 8-bit text."""

from __future__ import annotations

import codecs
from functools import lru_cache

WESTERN = "cp1252"

_NAMES = {10000: "mac-roman", 10007: "mac-cyrillic", 20866: "koi8-r", 32768: "mac-roman", 54936: "gb18030"}


@lru_cache(maxsize=64)
def codec(code_page: int) -> str:
    """Return Python's codec for a code page, or the Western one if there is none. It keeps ASCII text either way."""
    try:
        name = codecs.lookup(_NAMES.get(code_page, f"cp{code_page}")).name
    except LookupError:
        return WESTERN
    return name if b"a=Z".decode(name, "replace") == "a=Z" else WESTERN
