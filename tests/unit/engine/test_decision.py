"""Why a unit is scanned, or not."""

from __future__ import annotations

from typing import Any

import pytest

from gossip.engine.identity import unit_id
from gossip.engine.incremental.decision import Decided, Decision, decide
from gossip.schemas.memory import Failure, LedgerState
from gossip.schemas.summary import Loss

ITEM = bytes(32)
AGAIN = unit_id(ITEM, "again", b"u").hex()


def done(*units: str, **more: Any) -> LedgerState:
    """A ledger that has these units."""
    return LedgerState(frozenset(units), **more)


def failed(attempts: int, *, permanent: bool = False) -> dict[str, Failure]:
    """The unit has failed so often."""
    return {"u": Failure(attempts, permanent, ("damaged: a.zip: cut short",))}


@pytest.mark.parametrize(
    ("state", "covered_in", "decided"),
    [
        (done(), None, Decided(Decision.SCAN, "u")),
        (done("u"), None, Decided(Decision.DONE, "u")),
        (done("u@refs"), None, Decided(Decision.DONE, "u@refs")),
        (done("u@others"), None, Decided(Decision.SCAN, "u")),
        (done(failed=failed(2)), None, Decided(Decision.SCAN, "u")),
        (
            done("u", failed=failed(1, permanent=True)),
            None,
            Decided(Decision.LOST, "u", (Loss("damaged", "a.zip", "cut short"),)),
        ),
        (done(base=done("u")), None, Decided(Decision.SCAN_SOME_RULES, "u")),
        (done(base=done("u", failed=failed(1, permanent=True))), None, Decided(Decision.SCAN, "u")),
        (done(base=done()), None, Decided(Decision.SCAN, "u")),
        (done(base=done()), ITEM, Decided(Decision.SCAN_SOME_RULES, AGAIN)),
        (done(AGAIN, base=done()), ITEM, Decided(Decision.DONE, AGAIN)),
    ],
)
def test_decisions(state: LedgerState, covered_in: bytes | None, decided: Decided) -> None:
    """By what the ledger says under this policy, and under the one before."""
    assert decide("u", state, "refs", covered_in) == decided


def test_the_third_failure_parks() -> None:
    """The loss says why, and what to do."""
    why = "parked after 3 attempts; `gossip unpark` lets it be tried again: damaged: a.zip: cut short"
    assert decide("u", done(failed=failed(3)), "") == (Decision.PARKED, "u", (Loss("parked", "unit u", why),))
