"""Caches the matches of units whose history has not been walked yet, so that a killed scan need not match again.

Only the ledger says what is done; a damaged or missing file costs one scan of its unit. Like findings, the files hold
hashes, previews and locations, and never a secret.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
from collections import Counter
from typing import Any

from gossip.schemas.finding import Part
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Totals
from gossip.schemas.units import RedactedMatch

FOLDER = "pending"
_BYTES = ("secret_hash", "version_id")


class Pending:
    """The cached results of one policy in a state folder."""

    def __init__(self, folder: str, policy: str) -> None:
        self._folder = os.path.join(folder, FOLDER, policy)

    def keep(self, unit_id: str, result: UnitResult) -> None:
        """Cache a unit's result, unless it holds a secret, a finding or a loss (which may not recur). Ignores disk
        errors.
        """
        if result.findings or result.losses or any(redacted.secret is not None for redacted in result.redacted_matches):
            return
        path = os.path.join(self._folder, unit_id)
        beside = f"{path}.{os.getpid()}"
        try:
            os.makedirs(self._folder, exist_ok=True)
            with open(beside, "w", encoding="utf-8", errors="surrogateescape") as file:
                json.dump(_plain(result), file, separators=(",", ":"))
            os.replace(beside, path)
        except OSError:
            return

    def find(self, unit_id: str, target: int) -> UnitResult | None:
        """A unit's result as an earlier run cached it; None if it is missing or unreadable."""
        try:
            with open(os.path.join(self._folder, unit_id), encoding="utf-8", errors="surrogateescape") as file:
                return _result(json.load(file), target)
        except (OSError, ValueError, KeyError, TypeError, AttributeError):
            return None

    def drop(self, unit_id: str) -> None:
        """Remove a unit's result, even if the unit is done for only one history."""
        with contextlib.suppress(OSError):
            os.unlink(os.path.join(self._folder, unit_id.partition("@")[0]))

    def clear_others(self) -> None:
        """Remove the results of other policies."""
        above, own = os.path.split(self._folder)
        with contextlib.suppress(OSError):
            for name in os.listdir(above):
                if name != own:
                    shutil.rmtree(os.path.join(above, name), ignore_errors=True)

    def clear(self) -> None:
        """Remove the results of all policies."""
        shutil.rmtree(os.path.dirname(self._folder), ignore_errors=True)


def _plain(result: UnitResult) -> dict[str, Any]:
    redacted_matches = []
    for redacted in result.redacted_matches:
        values = redacted._asdict()
        # Leave out the fields that only this run needs, so that the stored form is the same in all versions.
        del values["characters"], values["unix_hash"]
        for name in _BYTES:
            values[name] = values[name].hex()
        redacted_matches.append(values)
    return {
        "documents": result.totals.documents,
        "bytes": result.totals.bytes,
        "skipped": dict(result.totals.skipped),
        "suppressed": dict(result.totals.suppressed),
        "sightings": redacted_matches,
    }


def _result(values: dict[str, Any], target: int) -> UnitResult:
    return UnitResult(
        target,
        redacted_matches=[_redacted(each) for each in values["sightings"]],
        totals=Totals(
            units=1,
            documents=values["documents"],
            bytes=values["bytes"],
            skipped=Counter(values["skipped"]),
            suppressed=Counter(values["suppressed"]),
        ),
    )


def _redacted(values: dict[str, Any]) -> RedactedMatch:
    read: dict[str, Any] = {name: tuple(value) if isinstance(value, list) else value for name, value in values.items()}
    read |= {name: bytes.fromhex(values[name]) for name in _BYTES}
    read["facts"] = tuple((name, value) for name, value in values["facts"])
    read["parts"] = tuple(Part(*part) for part in values["parts"])
    return RedactedMatch(**read)
