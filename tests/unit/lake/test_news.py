from __future__ import annotations

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from gossip.connectors.lake.location import location
from gossip.connectors.lake.stream import StreamNews
from gossip.connectors.lake.triage import Verdicts
from gossip.engine.incremental.news import SecretRanks, Shown, backfill_of
from gossip.engine.incremental.policies import LedgerRow, Standing
from gossip.engine.incremental.target import StoredPlace, known_secrets
from tests.support.lake import context, digest, finding, shard, unit

NOW = datetime(2026, 1, 1, tzinfo=UTC)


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


@pytest.mark.parametrize(
    ("shown", "before", "now", "new"),
    [
        (Shown(), 3, 5, True),
        (Shown(), 5, 8, True),
        (Shown(), 5, 6, False),
        (Shown(), 8, 3, False),
        (Shown(6), 5, 6, True),
        (Shown(roles=("code",)), 8, 8, True),
    ],
)
def test_a_secret_is_new_at_a_higher_rank(shown: Shown, before: int, now: int, new: bool) -> None:
    """That is a higher level, or passing a filter that has hidden it."""
    ranks, found = SecretRanks(shown), finding(1)._replace(confidence=now, role="code")
    ranks.know(found.secret_hash, before, "test")
    assert ranks.marked([found]) == [found._replace(first_occurrence=new, known=not new)]


def test_a_secret_of_a_killed_run_is_reported_in_full() -> None:
    """Its further occurrences are not left out, and none of them is the first."""
    found = finding(1)
    ranks = SecretRanks(Shown(), {found.secret_hash})
    ranks.know(found.secret_hash, found.confidence, "code")
    assert ranks.marked([found]) == [found._replace(known=False)]


def test_retracted_secrets_and_ended_acceptances_are_not_known() -> None:
    """A retraction after the last complete scan does not count yet."""
    rows = [("found", 1, 0, "old", name, NOW, name, 8, "code", name) for name in ("gone", "rerun", "accepted")]
    rows += [("retracted", seq, 0, "old", name, NOW, "", 0, "", "") for seq, name in ((2, "gone"), (3, "rerun"))]
    known = known_secrets(rows, Standing("new", {}), 2, {"accepted": NOW + timedelta(1)}, set())
    assert list(known) == [("rerun", 8, "code")]


@pytest.mark.parametrize(
    ("kind", "status", "days", "goes_on"),
    [
        ("rules", "scanned_clean", 9, True),
        ("pack", "scanned_clean", 0, True),
        ("pack", "scanned_clean", 2, False),
        ("walk", "scanned_clean", 0, False),
        ("files", "failed_retryable", 0, False),
    ],
)
def test_a_backfill_ends_without_a_complete_scan(kind: str, status: str, days: int, goes_on: bool) -> None:
    """One that was killed or has not begun goes on, and one with a unit that fails does not."""
    rows = [LedgerRow((1, 0), "policy", "unit", kind, status, 1, "", [], 0)]
    assert (backfill_of(rows, Standing("policy", {}), lambda _row: NOW, NOW + timedelta(days)) is not None) is goes_on


def test_a_stream_knows_the_secrets_of_its_lake(tmp_path: Path) -> None:
    """An occurrence that was stored before a kill is still the first when its batch comes again."""
    writer, stored, lake = shard(tmp_path), unit(1, [finding(1)]), location(str(tmp_path))
    writer.add(stored)
    writer.commit()
    news = StreamNews(lake, context("later"), stored.target_id, Verdicts(lake, "default"), Shown(), once=False)
    batches = [finding(2, secret=1)], [finding(1)], [finding(3), finding(4, secret=3)], [finding(5, secret=3)]
    marks = [(one.first_occurrence, one.known) for batch in batches for one in news.marked(batch)]
    assert marks == [(False, True), (True, False), (True, False), (False, False), (False, True)]
