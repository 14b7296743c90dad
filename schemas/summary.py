"""The summary of a run: its totals and losses. It is the last line of JSON Lines output and decides the exit code."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

LOSSES_NAMED_MAX = 50
"""Most losses of each kind that a summary names, apart from whole targets; the counters stay exact."""

SKIPPED_NAMED_MAX = 1000
"""Most files that a summary names for each reason for leaving them out; the counters stay exact."""

MEDIA = "image, font, sound or video"
"""The description of binary files that are least likely to hold a secret. They are named last."""

UNNAMED_COLUMNS = "unnamed-columns"
"""The reason in `skipped` for a database's log whose rows were read without the names of their columns."""

ANONYMOUS = "there was no login, so private repositories were not seen"

OWNERS_NOTE = "codeowners:"
"""The start of the note for a CODEOWNERS file that cannot be used. A sentence follows."""

LOSSES_REMEMBERED_MAX = 1 << 20
"""Most lost objects that are tracked so that each counts once. Beyond that, every report of an object counts."""

_OBJECT_LOSSES = frozenset({"damaged-object", "missing-object", "too-large", "tree-too-deep"})

EXIT_CLEAN = 0
EXIT_FINDINGS = 1
EXIT_MISUSE = 2
EXIT_INCOMPLETE = 3
EXIT_INTERNAL = 4
EXIT_SIGNAL = 128
"""A run that a signal ends exits with this plus the signal number."""

PARKED = "parked"
"""Kind of the loss of a parked unit."""


@dataclass(frozen=True, slots=True)
class Loss:
    """Something that should have been scanned and was not. Any loss makes a run incomplete (exit code 3)."""

    kind: str
    """A stable code: `unreadable`, `missing-object`, `damaged-object`, ..."""
    where: str
    """Display form of the path, object id or unit."""
    detail: str = ""
    """The reason, in a few words. Never contains document bytes."""


class Skipped(NamedTuple):
    """A file that was left out without making the run incomplete."""

    where: str
    """Display form of the path or object id."""
    detail: str = ""
    """The kind of file, if that is known."""


class Organisation(NamedTuple):
    """The counts of the repositories of one `org://` name. Those that the run did not reach are only listed."""

    name: str
    listed: int
    filtered: int
    empty: int
    scanned: int
    lost: int
    anonymous: bool
    """Whether the listing was made without a login."""


def _first_named(named: Iterable[Skipped]) -> list[Skipped]:
    """Return the files to name. The choice does not depend on the order in which they were seen."""
    return sorted(set(named), key=lambda one: (one.detail == MEDIA, one))[:SKIPPED_NAMED_MAX]


@dataclass(kw_only=True)
class Totals:
    """The counters of scanned content: of one unit, a round, a run or a service."""

    units: int = 0
    documents: int = 0
    """Files or blobs whose content was scanned."""
    bytes: int = 0
    """Content bytes scanned, after decompression by Git."""
    skipped: Counter[str] = field(default_factory=Counter)
    """Left out by policy (`binary`, `symlink`, `special`, `ignored`, ...): no loss, the run stays complete."""
    suppressed: Counter[str] = field(default_factory=Counter)
    """Candidates rejected, by gate; shown with --debug."""
    whole: Counter[str] = field(default_factory=Counter)
    """Git blobs that were scanned in full and not as a delta from their base, by reason; shown with --debug."""
    notes: Counter[str] = field(default_factory=Counter)
    """Counts of remarks about the content (`shallow`, `lfs`, ...). They are not losses: the run stays complete."""
    skipped_named: dict[str, list[Skipped]] = field(default_factory=dict)
    """The files behind the counts of `skipped` and `notes`, by the key of the count, in no order."""

    def skip(self, reason: str, where: str, detail: str = "") -> None:
        """Count and name a file that is left out by policy."""
        self.skipped[reason] += 1
        self.name_skipped(reason, where, detail)

    def name_skipped(self, reason: str, where: str, detail: str = "") -> None:
        """Name a file that is counted under `reason` in `skipped` or `notes`."""
        self._name(reason, [Skipped(where, detail)])

    def _name(self, reason: str, files: list[Skipped]) -> None:
        named = self.skipped_named.setdefault(reason, [])
        named += files
        if len(named) > 2 * SKIPPED_NAMED_MAX:
            named[:] = _first_named(named)

    def named(self, reason: str) -> list[Skipped]:
        """Return the first SKIPPED_NAMED_MAX files counted under `reason`: media last, and otherwise by name."""
        return _first_named(self.skipped_named.get(reason, ()))

    def add(self, other: Totals) -> None:
        """Add the counters of `other` to these."""
        self.units += other.units
        self.documents += other.documents
        self.bytes += other.bytes
        self.skipped.update(other.skipped)
        self.suppressed.update(other.suppressed)
        self.whole.update(other.whole)
        self.notes.update(other.notes)
        for reason, files in other.skipped_named.items():
            self._name(reason, files)


@dataclass
class Summary(Totals):
    """Totals of one run. Mutable while the run adds to it; `to_record` freezes it into the output form."""

    targets: list[str] = field(default_factory=list)
    findings: int = 0
    unreachable: int = 0
    """Findings in objects that no ref leads to; counted in `findings` too."""
    losses: Counter[str] = field(default_factory=Counter)
    losses_named: list[Loss] = field(default_factory=list)
    secrets: int = 0
    """Distinct secrets so far, including those not yet located in a history. Used for progress display."""
    policy_hash: str = ""
    rules: int = 0
    seconds: float = 0.0
    version: str = ""
    unverified: int = field(default=0, kw_only=True)
    """Secrets that should have been verified and could not be. This is not a loss: no finding is missing."""
    settings: str = field(default="", kw_only=True)
    """The name of the settings file that was read, if any."""
    withheld: set[tuple[str, str]] = field(default_factory=set, kw_only=True, repr=False, compare=False)
    """The hash and the preview of each secret that was found and not reported. Source lines mask these too."""
    unread: dict[str, str] = field(default_factory=dict, kw_only=True, repr=False, compare=False)
    """The error of each target that could not be read at all, by its name."""
    organisations: list[Organisation] = field(default_factory=list, kw_only=True)
    _lost: set[tuple[int, str, str]] = field(default_factory=set, repr=False)

    @property
    def status(self) -> Literal["complete", "incomplete"]:
        """The run's status: `incomplete` if there is any loss."""
        return "incomplete" if self.losses else "complete"

    def add_losses(self, losses: list[Loss], target: int = -1) -> None:
        """Count every loss of a target, an object once; name the first LOSSES_NAMED_MAX of each kind."""
        name = self.targets[target] if 0 <= target < len(self.targets) else None
        for loss in losses:
            if name and loss.kind in {"unreadable", PARKED} and loss.where in {name, "."}:
                self.add_unread(name, loss)
                continue
            if loss.kind in _OBJECT_LOSSES:
                key = (target, loss.kind, loss.where)
                if key in self._lost:
                    continue
                if len(self._lost) < LOSSES_REMEMBERED_MAX:
                    self._lost.add(key)
            self.losses[loss.kind] += 1
            if self.losses[loss.kind] <= LOSSES_NAMED_MAX:
                self.losses_named.append(loss)

    def add_unread(self, name: str, loss: Loss) -> None:
        """Count a loss of a whole target or listing. Each of these is named, however many there are."""
        self.losses[loss.kind] += 1
        if name not in self.unread or self.losses[loss.kind] <= LOSSES_NAMED_MAX:
            self.losses_named.append(loss)
        self.unread[name] = loss.detail

    def exit_code(self, *, exit_zero: bool = False) -> int:
        """0 complete and clean, 1 complete with findings (0 with `exit_zero`), 3 incomplete or unverified."""
        if self.losses or self.unverified:
            return EXIT_INCOMPLETE
        return EXIT_FINDINGS if self.findings and not exit_zero else EXIT_CLEAN

    def to_record(self) -> dict[str, Any]:
        """Return the summary as a mapping with `type` first and sorted counters."""
        named = [{"reason": key, **one._asdict()} for key in sorted(self.skipped_named) for one in self.named(key)]
        return {
            "type": "summary",
            "status": self.status,
            "targets": list(self.targets),
            "findings": self.findings,
            "unreachable": self.unreachable,
            "units": self.units,
            "documents": self.documents,
            "bytes": self.bytes,
            "skipped": dict(sorted(self.skipped.items())),
            **({"skipped_named": named} if named else {}),
            "losses": dict(sorted(self.losses.items())),
            "losses_named": [
                {"kind": loss.kind, "where": loss.where, "detail": loss.detail}
                for loss in sorted(self.losses_named, key=lambda loss: (loss.kind, loss.where, loss.detail))
            ],
            "suppressed": dict(sorted(self.suppressed.items())),
            "whole": dict(sorted(self.whole.items())),
            "notes": dict(sorted(self.notes.items())),
            "rules": self.rules,
            "policy_hash": self.policy_hash,
            "seconds": round(self.seconds, 3),
            "version": self.version,
            **({"unverified": self.unverified} if self.unverified else {}),
            **({"settings": self.settings} if self.settings else {}),
            **({"organisations": [one._asdict() for one in self.organisations]} if self.organisations else {}),
        }
