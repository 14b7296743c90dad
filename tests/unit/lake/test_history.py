"""Undoing decisions."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path
from random import Random

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.history import decided_again, decisions, undo
from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.sql.decisions import triage_of
from gossip.connectors.lake.triage import Verdicts, record_for_all, record_verdicts
from gossip.connectors.lake.views import query
from gossip.connectors.notify.verified import verified_secrets
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import VerificationResult
from gossip.schemas.triage import STATUSES, Verdict
from tests.support.lake import START, asking, digest, finding, record_askings, shard, unit

pytestmark = pytest.mark.slow
SECRET_OF = {0: 0, 1: 1, 2: 2, 3: 0}
"""Finding 3 is the secret of finding 0 under another rule."""


@pytest.fixture
def lake(tmp_path: Path) -> Location:
    """Return a lake with the findings of SECRET_OF."""
    writer = shard(tmp_path)
    found = [finding(n, secret=s, finding_id=digest("finding", n), rule_id=f"r{n}") for n, s in SECRET_OF.items()]
    writer.add(unit(1, found))
    writer.commit()
    return location(str(tmp_path))


def decide(lake: Location, status: str, *numbers: int, step: int = 0) -> int:
    """Record a decision whose author, time and reason show its step."""
    verdict = Verdict("", status, f"by {step}", START + timedelta(days=step), f"why {step}")
    return record_for_all(lake, verdict, [("default", digest("finding", n)) for n in numbers])


def statuses(lake: Location, view: str = "secrets", columns: str = "status") -> list[tuple]:
    """Return some columns for each secret."""
    rows = {row[0]: row[1:] for row in query(lake, f"SELECT secret_hash, {columns} FROM {view}").rows()}
    return [rows.get(digest("secret", n), ("open",)) for n in range(3)]


def last_rows(lake: Location) -> list[tuple]:
    """Return the statuses as an earlier Gossip reads them, which does not know of undoing."""
    return statuses(lake, f"({triage_of('triage_rows')})")


def test_undoing_in_any_order(lake: Location) -> None:
    """After each undo, the stored table is as if only the remaining decisions had been made."""
    random, made = Random(5), {}
    for step, numbers in enumerate([(0, 1, 2), (3, 1), (0,), (1, 2)]):
        status = STATUSES[(step + 1) % len(STATUSES)]
        row = status, f"by {step}", START + timedelta(days=step), f"why {step}"
        made[decide(lake, status, *numbers, step=step)] = {SECRET_OF[n]: row for n in numbers}
    assert [decided_again(lake, number) for number in (1, 2, 3)] == [3, 2, 0]
    for number in random.sample(sorted(made), len(made)):
        undo(lake, number, "Bob")
        update(lake)
        del made[number]
        last = {secret: row for rows in made.values() for secret, row in rows.items()}
        expected = [last.get(n, ("open", None, None, None)) for n in range(3)]
        assert statuses(lake, columns="status, decided_by, decided_at, reason") == expected
        assert last_rows(lake) == [row[:1] for row in expected]
    assert [(one.number, one.undone_by) for one in decisions(lake)] == [(n, "Bob") for n in (4, 3, 2, 1)]
    assert Verdicts(lake, "default").on(digest("repo")) == frozenset()
    assert verify(lake).violations == ()


def test_races(lake: Location) -> None:
    """A decision that is committed during an undo holds, and of two equal undos only one is written."""
    decide(lake, "false", 0, 1)
    others = [lambda: decide(lake, "fixed", 3)]
    undo(lake, 1, "Bob", lambda _: others and others.pop()())
    assert statuses(lake) == last_rows(lake) == [("fixed",), ("open",), ("open",)]
    others = [lambda: undo(lake, 2, "Cleo")]
    with pytest.raises(MisuseError, match="undone already"):
        undo(lake, 2, "Bob", lambda _: others and others.pop()())
    assert [one.undone_by for one in decisions(lake)] == ["Cleo", "Bob"]


def test_a_disproved_fix_stays_disproved(lake: Location, tmp_path: Path) -> None:
    """A restored fix keeps its time. Once the fix is undone too, no message says that it has failed."""
    decide(lake, "fixed", 1)
    record_askings(tmp_path, asking(1, VerificationResult("live"), hour=1))
    undo(lake, decide(lake, "false", 1, step=1), "Bob")
    assert statuses(lake, columns="status, reopened")[1] == ("open", "the provider still accepts it")
    undo(lake, 1, "Bob")
    assert verified_secrets(lake, "default", ()) == []


def test_a_commit_with_different_rows(lake: Location) -> None:
    """The history does not present one row's decision as that of all."""
    accepted = Verdict(digest(2), "accepted", "Ann", START, "planned", START)
    record_verdicts(lake, [Verdict(digest(1), "fixed", "Bob", START), accepted])
    assert decisions(lake) == [(1, START, "Ann, Bob", "accepted or fixed", 2, None, None, None, None)]


def test_tenants_share_one_commit(lake: Location) -> None:
    """One number undoes all that a command has decided."""
    record_for_all(lake, Verdict("", "fixed", "Ann", START), [("a", digest(1)), ("b", digest(2))])
    assert decisions(lake) == [(1, START, "Ann", "fixed", 2, None, None, None, None)]
    undo(lake, 1, "Bob")
    assert list(query(lake, "FROM triage").rows()) == []
