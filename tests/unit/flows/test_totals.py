"""The totals of a run while it goes on, and what is said of one that was stopped."""

from __future__ import annotations

from gossip.engine.rules.model import RuleSet
from gossip.flows.run.baseline import Collected
from gossip.flows.run.report import RunReport
from gossip.schemas.config import ScanConfig
from gossip.schemas.results import UnitResult
from gossip.schemas.units import RedactedMatch, Target
from tests.unit.report.examples import finding


def redacted(number: int) -> RedactedMatch:
    """A secret whose place is not known yet."""
    return RedactedMatch(0, bytes([number]) * 32, "abcd...(9)", 0, 9, 1, 1, 1, 10, bytes(32), "ab" * 20, (), 8)


def report() -> RunReport:
    """Of a run over one repository."""
    config = ScanConfig((Target("git", ".", "."),), bytes(32))
    return RunReport(config, [Collected()], RuleSet((), (), b""))


def test_secrets_of_a_history_count_before_their_places_are_known() -> None:
    """Each once, in however many blobs it is; a stopped run says how many have no place."""
    run = report()
    for numbers in ((1, 2), (2, 3)):
        run.write(UnitResult(0, redacted_matches=[redacted(number) for number in numbers]).for_writer())
    assert (run.summary.secrets, run.summary.findings) == (3, 0)
    run.write(UnitResult(0, [finding(1, secret_hash="01" * 32)]))
    assert (run.summary.secrets, run.summary.findings) == (3, 1)
    run.interrupted("by SIGINT")
    assert run.summary.notes == {"unplaced": 2}
    run.close()
    assert run.summary.to_record()["losses"] == {"interrupted": 1}


def test_the_surest_place_gives_a_secret_its_level() -> None:
    """As in the lake, in whichever order its places come."""
    places = [finding(1, confidence=5, level="medium"), finding(1, confidence=8, level="high")]
    for order in (places, places[::-1]):
        run = report()
        run.write(UnitResult(0, order))
        assert +run.secrets == {"high": 1}


def test_a_service_counts_new_secrets_and_keeps_none() -> None:
    """A new secret counts once however many places it has, and a known one is only noted."""
    run, sizes = report(), set()
    run.endless = True
    for number in range(3):
        places = [finding(number, known=False, first_occurrence=first) for first in (True, False)]
        run.write(UnitResult(0, [*places, finding(10 + number, known=True)]))
        sizes.add(sum(len(one) for one in (vars(run) | vars(run.summary)).values() if isinstance(one, set | dict)))
    assert (run.levels, run.summary.findings, run.summary.notes, len(sizes)) == ({"high": 3}, 6, {"known": 3}, 1)
