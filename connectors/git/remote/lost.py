"""A source for a repository that could not be fetched. It reports one loss, so that other targets are still scanned."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.git.identity import kept_identity
from gossip.connectors.git.remote.urls import normal_url
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.protocols import Head, Opened
    from gossip.schemas.units import Target

REASON = "reason"
"""The target option that holds the reason."""


class LostSource:
    """Plans one loss."""

    connector = "gitlocal"
    reach = ""

    def __init__(self, target: Target) -> None:
        self._target = target

    @property
    def instance(self) -> bytes:
        """The identity that the repository would have had."""
        return kept_identity(self._target, normal_url(self._target.location).encode("utf-8", "surrogateescape"))

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Yield only a report with the loss."""
        loss = Loss("unreadable", self._target.name, self._target.option(REASON))
        yield PlanReport(self._target.index, 0, 0, 0, (loss,))

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """The same as `plan`. Covered commits stay covered."""
        return self.plan()

    def fresh(self) -> LostSource:
        """This same source, since it has no state."""
        return self

    def head(self) -> Head:
        """Raises PermanentError, since the head is unknown."""
        raise PermanentError(f"{self._target.name}: {self._target.option(REASON)}")

    def fingerprint(self) -> bytes:
        """A constant."""
        return b""

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Always False, since the repository cannot be checked."""
        return False

    def content_key(self, unit: ScanUnit) -> bytes:
        """Never called, since no unit is planned."""
        raise AssertionError(unit.kind)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Never called, since no unit is planned."""
        raise AssertionError(unit.kind)
