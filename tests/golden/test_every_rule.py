"""One secret of every built-in rule, where it was put, whatever the way to it."""

from __future__ import annotations

import pytest

from gossip.engine.detect.detector import Detector
from gossip.engine.limits import MATCH_BYTES_MAX, overlap_bytes
from tests.support.planted import document, planted
from tests.support.scanning import builtin_detector

SMALLEST = overlap_bytes(MATCH_BYTES_MAX) + 1


@pytest.mark.parametrize("segment_bytes", [SMALLEST + 997, 1 << 22])
def test_all_of_them_in_one_document(segment_bytes: int) -> None:
    """Each is found at its place, as alone; and nothing is, that none of the texts holds."""
    shared = builtin_detector()
    detector = Detector(shared.rule_set, shared.program, segment_bytes=segment_bytes)
    data, places = document(planted(1))
    chunks = [data[at : at + 70_001] for at in range(0, len(data), 70_001)]
    matches = detector.scan(chunks).matches
    found = {(shared.rule_set.rules[match.rule].id, match.start, match.end) for match in matches}
    assert [one for one in places if one not in found] == []
    alone = [len(shared.scan((one.text,)).matches) for one in planted(1)]
    assert len(matches) == sum(alone)
