"""A detector for content that was scanned before, which reports only the matches of new or changed rules.

A scan with those rules alone shows that most documents have no match. The other documents are scanned with all rules,
because one rule's findings can depend on the others, and the result is filtered. So it equals that of a full scan by
construction.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from gossip.engine.detect.detector import Base, Detector, Scanned
from gossip.engine.rules.model import RuleSet

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterable

HELD_BYTES_MAX = 32 * 1024 * 1024
"""A longer document is not held for a second pass. It skips the precheck and is scanned with all rules."""


def prechecked(rule_set: RuleSet, again: frozenset[int]) -> list[int]:
    """Return the indexes of the rules in `precheck`."""
    return [number for number, rule in enumerate(rule_set.rules) if number in again and rule.regex is not None]


def precheck(rule_set: RuleSet, again: frozenset[int]) -> RuleSet:
    """Return the rules in `again` as a rule set of their own, without components and with every match reported."""
    chosen = (rule_set.rules[number] for number in prechecked(rule_set, again))
    alone = tuple(replace(rule, components=(), skip_report=False) for rule in chosen)
    return replace(rule_set, rules=alone)


class DeltaDetector:
    """Returns the matches of `full` for the rules in `again`. `first` lazily builds the detector for `precheck`."""

    def __init__(self, full: Detector, first: Callable[[], Detector], again: frozenset[int]) -> None:
        self._full = full
        self._build = first
        self._first: Detector | None = None
        self._again = again

    @property
    def _precheck(self) -> Detector:
        if self._first is None:
            self._first = self._build()
        return self._first

    def scan(self, chunks: Iterable[bytes]) -> Scanned:
        """See `Detector.scan`."""
        rest = iter(chunks)
        held: list[bytes] = []
        size = 0
        for chunk in rest:
            held.append(chunk)
            size += len(chunk)
            if size > HELD_BYTES_MAX:
                break
        else:
            found = self._precheck.scan(held)
            if not found.matches and not found.dropped:
                return Scanned([], Counter())
        return self._chosen(chain(held, rest))

    @property
    def everywhere(self) -> bool:
        """See `Detector.everywhere`."""
        return self._precheck.everywhere

    def search(self, data: bytes, base: Base | None = None) -> array[int] | None:
        """See `Detector.search`. The hits are those of the precheck rules."""
        return self._precheck.search(data, base)

    def confirm(self, data: bytes, places: array[int] | None) -> Scanned:
        """See `Detector.confirm`. `places` must come from this detector's `search`."""
        scanned = self._precheck.confirm(data, places)
        return self._chosen((data,)) if scanned.matches or scanned.dropped else scanned

    def _chosen(self, chunks: Iterable[bytes]) -> Scanned:
        matches, dropped = self._full.scan(chunks)
        return Scanned([match for match in matches if match.rule in self._again], dropped)
