"""The step that keeps the matches of a history's units in recovery state, until their commits are known.

A unit is committed together with its findings, and a match in a history becomes a finding only after the last unit of
that history. Without this step, a killed scan would have to scan all units with matches again. The state is keyed by
unit, because Bytewax stores the whole state of each key that an epoch has touched. It holds hashes, previews and
offsets, and never a secret.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any
from zlib import crc32

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import StatefulBatchLogic

from gossip.engine.snapshots import Snapshot, packed, unpacked
from gossip.operators.cursors import Forget, Recall
from gossip.operators.units import scanned
from gossip.operators.worker import Worker
from gossip.schemas.finding import Part
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Totals
from gossip.schemas.units import RedactedMatch

_COUNTERS = ("skipped", "suppressed", "whole", "notes")
_BYTES = ("secret_hash", "version_id", "unix_hash")


class Matches:
    """The matches and totals of one unit."""

    def __init__(self, unit_id: str, matches: list[RedactedMatch], totals: Totals) -> None:
        self.unit_id, self.matches, self.totals = unit_id, matches, totals

    @classmethod
    def of(cls, result: UnitResult) -> Matches | None:
        """The part of a result that is kept; None if it has no match, or has what the stored form leaves out."""
        if result.record is None or result.findings or result.losses or not result.redacted_matches:
            return None
        if any(match.secret is not None or match.only_as for match in result.redacted_matches):
            return None
        return cls(result.record.unit_id, result.redacted_matches, result.totals)

    def stored(self) -> dict[str, Any]:
        """The form for JSON: one list of values for each field of the matches."""
        columns = dict(zip(RedactedMatch._fields, zip(*self.matches, strict=True), strict=True))
        del columns["secret"], columns["only_as"]
        columns |= {name: tuple(value.hex() for value in columns[name]) for name in _BYTES}
        totals = {name: value for name, value in vars(self.totals).items() if name != "skipped_named"}
        return {"unit": self.unit_id, "totals": totals, "matches": columns}

    @classmethod
    def restored(cls, stored: dict[str, Any]) -> Matches:
        """The inverse of `stored`."""
        totals, columns = stored["totals"], stored["matches"]
        matches = [_match(dict(zip(columns, row, strict=True))) for row in zip(*columns.values(), strict=True)]
        return cls(stored["unit"], matches, Totals(**totals | {name: Counter(totals[name]) for name in _COUNTERS}))


def _match(values: dict[str, Any]) -> RedactedMatch:
    read: dict[str, Any] = {name: tuple(value) if isinstance(value, list) else value for name, value in values.items()}
    read |= {name: bytes.fromhex(values[name]) for name in _BYTES}
    read["facts"] = tuple(map(tuple, values["facts"]))
    read["parts"] = tuple(Part(*part) for part in values["parts"])
    return RedactedMatch(**read)


class HeldLogic(StatefulBatchLogic[Matches | Recall | Forget, UnitResult, Snapshot | None]):
    """Keeps the matches of one unit. If it is asked for matches that it does not have, it scans the unit itself."""

    def __init__(self, worker: Worker, resumed: Snapshot | None) -> None:
        self._worker = worker
        self._resumed = resumed
        """The snapshot of an earlier execution, until this one asks for it."""
        self._matches: Matches | None = None

    def on_batch(self, values: list[Matches | Recall | Forget]) -> tuple[Iterable[UnitResult], bool]:
        """Keep, forget or emit the unit's matches."""
        results = []
        for value in values:
            if isinstance(value, Recall):
                results.append(self._recalled(value))
            else:
                self._matches = value if isinstance(value, Matches) else None
            self._resumed = None
        return results, self._matches is None

    def _recalled(self, recall: Recall) -> UnitResult:
        unit, known = recall.unit, None
        if (stored := unpacked(self._resumed, self._worker.scope)) is not None:
            in_order = stored.get("order") in (None, self._order())  # earlier snapshots do not say
            self._matches = Matches.restored(stored) if in_order else None
        if self._matches is not None and self._matches.unit_id == unit.id:
            known = UnitResult(unit.target, totals=self._matches.totals, redacted_matches=self._matches.matches)
        result = scanned(self._worker, unit, known)
        self._matches = Matches.of(result)
        return result

    def on_eof(self) -> tuple[Iterable[UnitResult], bool]:
        """Retain only the matches of a run that was stopped early. Those that it never asked for are out of date."""
        rounds = self._worker.rounds
        return (), self._matches is None or rounds is None or not rounds.stopping

    def snapshot(self) -> Snapshot | None:
        """The matches. They are encoded only now, so a scan that ends within one epoch does not pay for it."""
        if self._matches is None:
            return self._resumed
        return packed({"order": self._order(), **self._matches.stored()}, self._worker.scope)

    def _order(self) -> int:
        """A checksum of the order of the rules. Matches name their rules by position, which the policy ignores."""
        return crc32(ascii([rule.id for rule in self._worker.tools.detector.rule_set.rules]).encode())


@operator
def held(
    step_id: str, requests: Stream[Recall | Forget], results: Stream[UnitResult], worker: Worker
) -> Stream[UnitResult]:
    """Keep the matches of `results` until they are forgotten, and emit a result for each unit that is recalled."""
    merged: Stream[Matches | Recall | Forget] = op.merge("merge", op.filter_map("keep", results, Matches.of), requests)
    keyed = op.key_on("by_unit", merged, lambda item: item.unit_id)
    return op.key_rm("results", op.stateful_batch("matches", keyed, lambda state: HeldLogic(worker, state)))
