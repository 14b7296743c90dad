"""Decides whether a unit has to be scanned. No other module makes that decision."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from gossip.engine.identity import unit_id
from gossip.schemas.ledger import ATTEMPTS_MAX
from gossip.schemas.memory import LedgerState
from gossip.schemas.rows import loss_of
from gossip.schemas.summary import PARKED, Loss


class Decision(Enum):
    """The action that an incremental scan takes for a unit."""

    SCAN = auto()
    SCAN_SOME_RULES = auto()
    """The unit was scanned under earlier rules, so only the affected rules run."""
    DONE = auto()
    PARKED = auto()
    """The unit failed too often, and waits for `gossip unpark`."""
    LOST = auto()
    """The unit can never be read in full."""


class Decided(NamedTuple):
    """A decision, with the id under which the unit is recorded and the losses that it still has."""

    decision: Decision
    unit_id: str
    losses: tuple[Loss, ...] = ()


def decide(name: str, state: LedgerState, reach: str, covered_in: bytes | None = None) -> Decided:
    """The decision for the unit with the id `name`. `reach` is the reach of its source.

    `covered_in` is the target's item id if the earlier rules have scanned all of the unit's content, in any units.
    """
    recorded, base = _recorded(name, state, reach), state.base
    if recorded is not None or base is None:
        return recorded or Decided(Decision.SCAN, name)
    names = {name, for_reach(name, reach)}
    if base.done & names and not base.failed.keys() & names:
        return Decided(Decision.SCAN_SOME_RULES, name)
    if covered_in is None:
        return Decided(Decision.SCAN, name)
    # Use a separate id: a scan with only some rules must not count for a later unit with the same objects.
    name = unit_id(covered_in, "again", name.encode()).hex()
    return _recorded(name, state, reach) or Decided(Decision.SCAN_SOME_RULES, name)


def _recorded(name: str, state: LedgerState, reach: str) -> Decided | None:
    """The decision that follows from the ledger under the current policy, or None if it has none for the unit."""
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
    """The id that marks a unit as done for one reach only. Used if the unit has matches that are unreachable there."""
    return f"{name}@{reach[:16]}" if reach else name
