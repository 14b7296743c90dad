"""Whether a unit has to be scanned: the one place that says why content was, or was not."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from gossip.engine.identity import unit_id
from gossip.schemas.ledger import ATTEMPTS_MAX
from gossip.schemas.memory import LedgerState
from gossip.schemas.rows import loss_of
from gossip.schemas.summary import PARKED, Loss


class Decision(Enum):
    """What an incremental scan does with a unit."""

    SCAN = auto()
    SCAN_SOME_RULES = auto()
    """It was scanned under earlier rules: only those that have changed look at it."""
    DONE = auto()
    PARKED = auto()
    """It failed too often, and waits for `gossip unpark`."""
    LOST = auto()
    """It cannot be read in full, now or later."""


class Decided(NamedTuple):
    """A decision, with the id under which the unit is recorded, and what is still lost in it."""

    decision: Decision
    unit_id: str
    losses: tuple[Loss, ...] = ()


def decide(name: str, state: LedgerState, reach: str, covered_in: bytes | None = None) -> Decided:
    """Decide on the unit with this id. `reach`: that of its source.

    `covered_in`: the target's item id, if all of the unit's content was scanned under the earlier rules, in whichever
    units.
    """
    recorded, base = _recorded(name, state, reach), state.base
    if recorded is not None or base is None:
        return recorded or Decided(Decision.SCAN, name)
    names = {name, for_reach(name, reach)}
    if base.done & names and not base.failed.keys() & names:
        return Decided(Decision.SCAN_SOME_RULES, name)
    if covered_in is None:
        return Decided(Decision.SCAN, name)
    # An id of its own: that some rules looked at the unit says nothing of what may later lead to the same objects.
    name = unit_id(covered_in, "again", name.encode()).hex()
    return _recorded(name, state, reach) or Decided(Decision.SCAN_SOME_RULES, name)


def _recorded(name: str, state: LedgerState, reach: str) -> Decided | None:
    """What the ledger settles about a unit under the present policy; None where it settles nothing."""
    for each in (name, for_reach(name, reach)):
        failure = state.failed.get(each)
        if failure is not None and failure.permanent:
            return Decided(Decision.LOST, each, tuple(map(loss_of, failure.losses)))
        if failure is not None and failure.attempts >= ATTEMPTS_MAX:
            why = f"parked after {failure.attempts} attempts; `gossip unpark` lets it be tried again"
            return Decided(
                Decision.PARKED, each, (Loss(PARKED, f"unit {each}", f"{why}: {'; '.join(failure.losses)}"),)
            )
        if each in state.done:
            return Decided(Decision.DONE, each)
    return None


def for_reach(name: str, reach: str) -> str:
    """The id under which a unit is done for one reach only: it holds matches that nothing there leads to."""
    return f"{name}@{reach[:16]}" if reach else name
