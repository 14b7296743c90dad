"""Carries the results of key ranges through the store to the owner of their target, which commits them.

A delivery is compressed JSON in one or more numbered records. It counts only once its range's record includes these
numbers, which happens in the same write that moves the cursor. It holds hashes and previews, and never a secret.
"""

from __future__ import annotations

import json
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import astuple
from datetime import datetime
from typing import Any

from gossip.connectors.share.cached import REQUESTS_AT_ONCE, get_all
from gossip.connectors.share.divisions import Division
from gossip.connectors.share.ranges import RangeRecord
from gossip.connectors.share.records import decoded
from gossip.connectors.share.store import Store
from gossip.connectors.state.unreported import finding_fields, finding_from
from gossip.schemas.errors import PermanentError
from gossip.schemas.ranges import Delivered, Delivery, Unlisted
from gossip.schemas.results import Result
from gossip.schemas.summary import Loss, Skipped, Totals

RECORD_BYTES_MAX = 1 << 20
"""Requests to the store have short timeouts, so a larger delivery is cut into several records."""
_RECORDS_PER_FOLDER = 256
"""A store in a file system lists a record's folder for each request."""


def results_folder(division: Division) -> str:
    """Return the folder of a division's deliveries."""
    return f"{division.folder}/results"


def _name(division: Division, token: str, number: int) -> str:
    return f"{results_folder(division)}/{token}-{number // _RECORDS_PER_FOLDER}/{number:08d}"


def write_delivery(store: Store, division: Division, token: str, stored: int, delivery: Delivery) -> int:
    """Store a delivery after the `stored` records of a lease, and return their new number. Raises `GossipError`."""
    fields = {"units": list(map(_unit_fields, delivery.units)), **_outcome_fields(delivery.unlisted)}
    data = zlib.compress(json.dumps(fields).encode(), 1)
    starts = range(0, len(data), RECORD_BYTES_MAX)
    for number, start in enumerate(starts, stored):
        store.put(_name(division, token, number), data[start : start + RECORD_BYTES_MAX], None)
    return stored + len(starts)


class DeliveryReader:
    """Yields each delivery of a division once, also if a call fails and is repeated."""

    def __init__(self, store: Store, division: Division) -> None:
        self._store, self._division = store, division
        self._read: Counter[str] = Counter()
        """By the token of a lease, the number of its records that have been yielded."""

    def new(self, ranges: Iterable[RangeRecord]) -> Iterator[tuple[bytes, Delivery]]:
        """Yield the new deliveries of the ranges, each with the start of its range. Raises `GossipError`."""
        due = [
            (record.shard.spec.range.start, token, number, count)
            for record in ranges
            for token, count in record.results.items()
            for number in range(self._read[token], count)
        ]
        names = [_name(self._division, token, number) for _, token, number, _ in due]
        inflater, text = zlib.decompressobj(), bytearray()
        for (start, token, number, count), name, data in zip(due, names, self._contents(names), strict=True):
            try:
                text += inflater.decompress(data)
            except zlib.error as err:
                raise self._damaged(name) from err
            if inflater.eof:
                with decoded(self._store, name, bytes(text)) as fields:
                    delivery = Delivery(list(map(_unit_from, fields["units"])), _outcome_from(fields))
                self._read[token], inflater, text = number + 1, zlib.decompressobj(), bytearray()
                yield start, delivery
            elif number + 1 == count:
                raise self._damaged(name)

    def _contents(self, names: list[str]) -> Iterator[bytes]:
        for first in range(0, len(names), REQUESTS_AT_ONCE):
            some = names[first : first + REQUESTS_AT_ONCE]
            for name, found in zip(some, get_all(self._store, some), strict=True):
                if found is None:
                    raise self._damaged(name)
                yield found.data

    def _damaged(self, name: str) -> PermanentError:
        return PermanentError(f"{self._store.shown}: the results in {name} are missing or damaged")


def _outcome_fields(outcome: Unlisted | Result) -> dict[str, Any]:
    totals = {name: value for name, value in vars(outcome.totals).items() if value}
    return {"totals": totals, "losses": list(map(astuple, outcome.losses))}


def _outcome_from(fields: dict[str, Any]) -> Unlisted:
    stored, totals = Totals(**fields["totals"]), Totals()
    stored.skipped_named = {reason: [Skipped(*one) for one in files] for reason, files in stored.skipped_named.items()}
    totals.add(stored)  # turns the plain dictionaries into counters
    return Unlisted(totals, [Loss(*loss) for loss in fields["losses"]])


def _unit_fields(unit: Delivered) -> dict[str, Any]:
    fields: dict[str, Any] = {"id": unit.id, "kind": unit.kind}
    if unit.result is not None and unit.started is not None:
        fields |= {"started": unit.started.isoformat(), "attempts": unit.attempts, **_outcome_fields(unit.result)}
        fields["findings"] = list(map(finding_fields, unit.result.findings))
    return fields


def _unit_from(fields: dict[str, Any]) -> Delivered:
    if "findings" not in fields:
        return Delivered(fields["id"], fields["kind"])
    outcome = _outcome_from(fields)
    result = Result(0, list(map(finding_from, fields["findings"])), outcome.losses, outcome.totals)
    return Delivered(
        fields["id"], fields["kind"], result, datetime.fromisoformat(fields["started"]), fields["attempts"]
    )
