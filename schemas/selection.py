"""The files that a scan is limited to, in the form in which sources and operators ask about them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from gossip.schemas.units import PlanReport

EXCLUDED, OVERSIZED = "excluded", "oversized"
"""The reasons in `Totals.skipped` for a path that the options exclude, and for a file above the size limit."""
ALL_EXCLUDED, NO_PATHS, NO_SIZE = "all-excluded", "no-paths", "no-size"
"""Kinds of notes: a target had only excluded paths, a target has no paths, and the size of a file was not known."""


def _nothing(*_spellings: bytes) -> bool:
    return False


class Selection(NamedTuple):
    """The limits on paths and sizes. A source with a method `select` is given them, and plans no excluded path."""

    excludes: Callable[..., bool] = _nothing
    """Whether a path is excluded. In a worktree, the first argument is the path from its root, and further
    ones are the same path from other folders. A path that ends with a slash is excluded only if everything below it
    is, and an empty path never is.
    """
    bytes_max: int | None = None

    @property
    def by_path(self) -> bool:
        """Whether any path can be excluded."""
        return self.excludes is not _nothing

    def oversized(self, size: int | None) -> bool:
        """Whether a size is known and above the limit."""
        return self.bytes_max is not None and size is not None and size > self.bytes_max


EVERYTHING = Selection()


class PathTally:
    """Applies a selection to the paths of one plan, and counts those that it excludes."""

    def __init__(self, selection: Selection, *, repeats: bool = False) -> None:
        """With `repeats`, a path may come several times and is counted once."""
        self.selection = selection
        self.kept_any = False
        self._seen = set[bytes]() if repeats else None
        self._excluded = 0

    def keeps(self, path: bytes) -> bool:
        """Whether a file is scanned, or a folder (with a final slash) is entered."""
        if not self.selection.excludes(path):
            self.kept_any = self.kept_any or not path.endswith(b"/")
            return True
        if self._seen is None:
            self._excluded += 1
        else:
            self._seen.add(path)
        return False

    def take_excluded(self) -> int:
        """Return the number of paths that were excluded since the last call. It is not for paths that repeat."""
        count, self._excluded = self._excluded, 0
        return count

    def added_to(self, report: PlanReport) -> PlanReport:
        """The report with the number of excluded paths, and with a note if no other path was seen."""
        count = len(self._seen) if self._seen else self._excluded
        if not count:
            return report
        notes = report.notes if self.kept_any else (*report.notes, (ALL_EXCLUDED, 1))
        return replace(report, skipped=(*report.skipped, (EXCLUDED, count)), notes=notes)
