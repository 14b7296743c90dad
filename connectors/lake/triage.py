"""Writing verdicts on findings. Append-only: of two on one finding, that of the later commit holds.

What people have decided, as scans and streams ask for it.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.table import append_in_turn
from gossip.schemas.rows import triage_columns
from gossip.schemas.tables import TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.triage import Verdict


def record_verdicts(
    place: Location,
    verdicts: Sequence[Verdict],
    *,
    tenant: str = "default",
    hook: Callable[[str], None] = lambda _point: None,
) -> int:
    """Add verdicts in one commit and return its number; durable when this returns. 0 where there are none.

    The table is made if it is not there. `hook` and errors are those of `append_in_turn`.
    """
    if not verdicts:
        return 0
    return append_in_turn(place.table(TRIAGE, create=True), partial(triage_columns, verdicts, tenant), hook)


class Verdicts:
    """What people have decided, as it stands when somebody asks, but for the last `pause`. `clock` is monotonic."""

    def __init__(
        self,
        location: Location,
        tenant: str,
        pause: timedelta = timedelta(0),
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._location = location
        self._tenant = tenant
        self._pause = pause.total_seconds()
        self._clock = clock
        self._due = clock()
        self._table: LakeTable | None = None
        self._read = -1
        self._settled: defaultdict[str, dict[str, datetime | None]] = defaultdict(dict)
        """By target and secret: until when."""

    def on(self, target_id: str) -> frozenset[str]:
        """Hashes of the secrets of a target on which somebody has decided. Raises errors of the storage."""
        if (asked := self._clock()) >= self._due:
            self._refresh()
            self._due = asked + self._pause
        settled, now = self._settled.get(target_id, {}), datetime.now(UTC)
        return frozenset(secret for secret, until in settled.items() if until is None or until > now)

    def end_pause(self) -> None:
        """Let the next question see what was decided until then."""
        self._due = self._clock()

    def look_again(self) -> None:
        """Forget what was read: a secret that was decided on has another form now."""
        self._read = -1

    def _refresh(self) -> None:
        try:
            if self._table is None:
                self._table = self._location.table(TRIAGE)
            else:
                self._table.refresh()
        except LakeMissingError:
            return  # nobody has decided anything
        version = self._table.delta.version()
        if version != self._read:
            self._read = version
            self._load()

    def _load(self) -> None:
        from gossip.connectors.lake.views import query

        asked = "SELECT DISTINCT target_id, secret_hash, until FROM triage WHERE tenant = $tenant AND status <> 'open'"
        answer = query(self._location, asked, {"tenant": self._tenant})
        self._settled.clear()
        for target, secret, until in answer.rows():
            self._settled[target][secret] = until
        answer.close()
