"""The totals of what is covered of a target, which the ledger stores in rows of kind `totals`."""

from __future__ import annotations

import json
from typing import NamedTuple


class Amount(NamedTuple):
    """The content that some units have covered, and the number of their losses."""

    documents: int = 0
    bytes: int = 0
    losses: int = 0

    def plus(self, *others: Amount) -> Amount:
        """Return the sum of this amount and others."""
        return Amount(*map(sum, zip(self, *others, strict=True)))


class TargetTotals(NamedTuple):
    """The totals of a target at the end of a round."""

    commits: int | None = None
    whole: Amount = Amount()
    history: Amount = Amount()
    """The part of `whole` that the covered tips lead to. Later plans leave it out."""

    def text(self) -> str:
        """Return the stored form."""
        return json.dumps({"commits": self.commits, **self.whole._asdict(), "history": self.history})

    @classmethod
    def parse(cls, text: str) -> TargetTotals:
        """Read the stored form."""
        found = json.loads(text)
        return cls(found["commits"], Amount(*(found[name] for name in Amount._fields)), Amount(*found["history"]))


class StoredTotals(NamedTuple):
    """The totals of a target according to the ledger."""

    unit: str = ""
    text: str = ""
    """With `unit`, the last row of kind `totals` under any policy."""
    commits: int | None = None
    history: Amount = Amount()
    """With `commits`, what the covered tips of the current policy lead to."""


class PlannedTotals(NamedTuple):
    """The totals of a round without the units that it scans, which the commit step adds."""

    name: str
    item: bytes
    previous: tuple[str, str]
    """The id and the text of the last row of kind `totals`."""
    totals: TargetTotals
    history: Amount | None
    """Replaces that of `totals` if the round covers new tips. It is None if the plan has none."""
    repeated: frozenset[str]
    """The ids of units whose content is also in other units of the plan."""
