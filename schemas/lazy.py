"""Regexes that are compiled on first use. A short scan needs a few of about 250, and compiling all of them would take
as long as the scan.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Any, AnyStr, cast


def regex(pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Lazy `re.compile` for module constants. The result has a pattern's methods, but functions of `re` reject it."""
    return cast("re.Pattern[AnyStr]", _Pattern(pattern, flags))


def _of_compiled(name: str) -> cached_property[Any]:
    # Cached on the instance, so later calls go directly to the compiled pattern's method.
    return cached_property(lambda self: getattr(self.compiled, name))


class _Pattern:
    def __init__(self, pattern: str | bytes, flags: int) -> None:
        self.pattern, self._flags = pattern, flags

    @cached_property
    def compiled(self) -> re.Pattern[Any]:
        return re.compile(self.pattern, self._flags)

    findall, finditer, fullmatch = map(_of_compiled, ("findall", "finditer", "fullmatch"))
    match, search, split, sub, subn = map(_of_compiled, ("match", "search", "split", "sub", "subn"))
    flags, groups, groupindex = map(_of_compiled, ("flags", "groups", "groupindex"))
