"""Regexes that are compiled when they are first used. Of some 250 a short scan needs a few, and to compile all takes
as long as the scan.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Any, AnyStr, cast


def regex(pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """As `re.compile`, for a constant of a module. The result has a pattern's methods; `re` itself does not take it."""
    return cast("re.Pattern[AnyStr]", _Pattern(pattern, flags))


def _of_compiled(name: str) -> cached_property[Any]:
    # It stays in the instance: from the second time on the pattern's own method is called, with nothing between.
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
