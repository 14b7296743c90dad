"""Regexes that are compiled when they are first used."""

from __future__ import annotations

import re

import pytest

from gossip.schemas import lazy


def test_it_has_all_of_a_pattern() -> None:
    """Every public attribute, but for the one that Python does not document."""
    ours, theirs = lazy.regex("(?P<x>a)b", re.IGNORECASE), re.compile("(?P<x>a)b", re.IGNORECASE)
    names = [name for name in dir(theirs) if not name.startswith("_") and name not in {"scanner", "prefixmatch"}]
    assert [getattr(ours, name) for name in names] == [getattr(theirs, name) for name in names]


@pytest.mark.parametrize("pattern", ["(", "a{2,1}"])
def test_nothing_is_compiled_before_it_is_used(pattern: str) -> None:
    """A wrong pattern shows then."""
    wrong = lazy.regex(pattern)
    with pytest.raises(re.error):
        wrong.search("")
