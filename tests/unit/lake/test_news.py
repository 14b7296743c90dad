from __future__ import annotations

import pytest

from gossip.engine.incremental.target import StoredPlace
from tests.support.lake import digest, finding


@pytest.mark.parametrize(
    ("known", "found", "same"),
    [
        ((10, 50), (10, 50), True),
        ((10, 50), (43, 50), True),
        ((10, 30), (10, 50), True),
        ((10, 29), (10, 50), False),
        ((0, 10), (10, 20), False),
        ((0, 0), (0, 0), True),
        ((0, 20), (0, 0), False),
        ((0, 0), (0, 20), False),
    ],
)
def test_what_stands_where_something_was_known(known: tuple[int, int], found: tuple[int, int], same: bool) -> None:
    """It is the same if half of it was known: a judged user name says nothing of the address around it. A rule for
    paths, whose secret has no bytes, is about another thing than one for content.
    """
    place = StoredPlace(digest("rule"), digest("secret"), *known, object_id="", path="a", finding_id="", former_id=None)
    assert place.holds(finding(1)._replace(start=found[0], end=found[1])) is same
