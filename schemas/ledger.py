"""The records that commit shards write for units and runs, and the statuses that the ledger stores.

A unit has the highest status among its rows, so a late or repeated failure never hides content that was scanned.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from enum import IntEnum
from typing import Literal
from urllib.parse import quote, unquote

from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.summary import Loss
from gossip.schemas.tables import KIND_ABSENT, KIND_PRESENT, KIND_RESTORED, KIND_RETRACTED

CODE_CHARS_MAX = 128
DETAIL_CHARS_MAX = 1000
LOSS_NAMES_MAX = 10
"""Most losses that a ledger row names; the counters stay exact. A row of `runs` names as many as its summary."""

ATTEMPTS_MAX = 3
"""Failed attempts after which a unit is parked: it is not tried again until `gossip unpark`."""

KIND_COVERED = "covered"
"""Unit kind that records the tips that were scanned completely; its version lists them."""
KIND_WALK = "walk"
"""Unit kind for a history walk: it holds the findings of path-only rules and the missing objects."""
KIND_RULES = "rules"
"""Unit kind that opens a policy for a target; its version names the rules and the policy that it builds on."""
KIND_CHANGE = "change"
"""Unit kind without content that retracts or restores the findings of some rules under its policy."""
KIND_HEAD = "head"
"""Unit kind that ends a complete scan; its version identifies the state of the target that was scanned."""
KIND_FINDINGS = "findings"
"""Unit kind for findings that a `LakeSink` was given without the units that they were found in."""
KIND_ACCESS = "access"
"""Unit kind for an outage of a whole target: `failed_retryable` at its start, and `skipped` once it is over."""
KIND_TOTALS = "totals"
"""Unit kind that ends a round in which something has changed; its version holds what is covered of the target."""
UNITS_WITHOUT_CONTENT = (
    KIND_ACCESS, KIND_FINDINGS, KIND_COVERED, KIND_WALK, KIND_RULES, KIND_CHANGE, KIND_HEAD, KIND_TOTALS,
)  # fmt: skip

REMOVAL_KINDS = ("removed", "on_branch")
"""The kinds of event that say what became of a secret that is not in the head."""

CODE = re.compile(rf"(?=.*[^ ])[A-Za-z0-9 _\-.:/]{{1,{CODE_CHARS_MAX}}}")


class Status(IntEnum):
    """Status of a unit; of several, the highest applies. The numbers are stored, so their meanings never change."""

    FAILED_RETRYABLE = 1
    FAILED_PERMANENT = 2
    SKIPPED = 3
    SCANNED_CLEAN = 10
    SCANNED_WITH_FINDINGS = 11

    @property
    def label(self) -> str:
        """The name in the ledger's `status` column."""
        return self.name.lower()

    @property
    def scanned(self) -> bool:
        """Whether the content was seen by the rules."""
        return self >= Status.SCANNED_CLEAN

    @property
    def done(self) -> bool:
        """Whether a unit with this status needs no further scan under the same policy."""
        return self is not Status.FAILED_RETRYABLE


STATUS_OF_LABEL = {status.label: status for status in Status}

Outcome = Literal["scanned", "skipped", "failed_permanent", "failed_retryable"]
"""Outcome of scanning a unit. Only the shard can tell if `scanned` means clean: it knows of earlier attempts."""


def new_run_id() -> str:
    """Return a random, unique run id."""
    return os.urandom(16).hex()


def coverage_text(tips: Iterable[str], missing: Iterable[tuple[str, str]]) -> str:
    """Encode the version of a `covered` unit: the tips' ids in hex, then the id and location of each missing object.

    >>> coverage_text(["aa", "bb"], [("cc", "a b.txt")])
    'aa bb !cc:a%20b.txt'
    """
    return " ".join((*sorted(tips), *(f"!{name}:{quote(where, errors='replace')}" for name, where in sorted(missing))))


def read_coverage(version: str) -> tuple[list[str], tuple[tuple[str, str], ...]]:
    """The tips and the missing objects in the version of a `covered` unit."""
    parts = version.split()
    missing = (part[1:].partition(":") for part in parts if part.startswith("!"))
    return [part for part in parts if not part.startswith("!")], tuple((n, unquote(where)) for n, _, where in missing)


def status_of(outcome: Outcome, findings: int) -> Status:
    """Return the status for an outcome. `findings` counts all occurrences of the unit, earlier attempts included."""
    if outcome == "scanned":
        return Status.SCANNED_WITH_FINDINGS if findings else Status.SCANNED_CLEAN
    return Status[outcome.upper()]


@dataclass(frozen=True, slots=True)
class Event:
    """A change in the state of earlier findings, recorded without reading content.

    `retracted` and `restored` withdraw or reinstate what the rule with `rule_fingerprint` found in the target, under
    the policy of the event's unit.

    `present` and `absent` state whether the occurrence is in the head of the target, as of `commit`. A `present`
    with a `path` says that the content is gone, but the file at that path has the same value.

    `removed` and `on_branch` are about the occurrence's secret, which is not in the head. The first has the `commit`
    that removed its last place, if that is known. The second has, as `path`, a branch whose tip still has it.
    """

    kind: Literal["retracted", "restored", "present", "absent", "removed", "on_branch", "owned"]
    rule_id: str = ""
    rule_fingerprint: str = ""
    finding_id: str = ""
    occurrence_id: str = ""
    commit: str = ""
    author: str = ""
    email: str = ""
    date: str = ""
    path: str = ""
    reopened: str = ""
    """Why the occurrence's secret, which was marked as fixed, is open again."""
    tags: tuple[str, ...] = ()
    """For `owned`: the code owners that the finding has from now on. For `retracted`: the occurrences that stay."""

    def __post_init__(self) -> None:
        if self.kind in {KIND_RETRACTED, KIND_RESTORED} and not self.rule_fingerprint:
            raise MisuseError(f"event {self.kind}: it is about a rule; give its fingerprint")
        if self.kind in {KIND_PRESENT, KIND_ABSENT, *REMOVAL_KINDS} and not (self.finding_id and self.occurrence_id):
            raise MisuseError(f"event {self.kind}: it is about an occurrence; give its id and its finding's")

    @property
    def subject(self) -> str:
        """The occurrence id, rule fingerprint or finding id. With `kind` it identifies the event within its unit."""
        return self.occurrence_id or self.rule_fingerprint or self.finding_id


@dataclass(slots=True)
class UnitRecord:
    """Everything that a shard commits for one unit: its rows in `occurrences` and its row in `ledger`.

    `unit_id` identifies the same content in every run. It is derived from the target, the object version or range and
    whatever else distinguishes units, never from a position in a run. The record holds all of the unit's findings.
    """

    unit_id: str
    target: str
    target_id: str
    kind: str
    version: str = ""
    outcome: Outcome = "scanned"
    code: str = ""
    """Reason why the unit was not fully scanned: 1 to CODE_CHARS_MAX of `[A-Za-z0-9 _-.:/]`, not all spaces."""
    detail: str = ""
    findings: list[Finding] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    documents: int = 0
    bytes: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    suppressed: Counter[str] = field(default_factory=Counter)
    losses: list[Loss] = field(default_factory=list)
    started_at: datetime | None = None
    policy: str = ""
    """Policy hash for its rows; if empty, the one in the `ShardContext` is used."""

    def __post_init__(self) -> None:
        if not self.unit_id:
            raise MisuseError("a unit without an id cannot be recorded")
        if self.outcome != "scanned" and not self.code:
            raise MisuseError(f"unit {self.unit_id}: outcome {self.outcome} needs a code that says why")
        if self.outcome == "skipped" and self.findings:
            raise MisuseError(f"unit {self.unit_id}: it was skipped, yet it has {len(self.findings)} findings")
        if self.code and not CODE.fullmatch(self.code):
            raise MisuseError(
                f"unit {self.unit_id}: its code has {len(self.code)} characters, or one outside [A-Za-z0-9 _-.:/]; "
                f"give 1 to {CODE_CHARS_MAX}"
            )

    @property
    def rows(self) -> int:
        """Most rows that the record can add, its ledger row included."""
        return len(self.findings) + len(self.events) + 1


@dataclass(frozen=True, slots=True)
class ShardContext:
    """Values that are the same in all rows that a shard writes during one execution."""

    tenant: str
    policy_hash: str
    """Hash of the rules and settings that decide whether an earlier scan is still valid."""
    rules_digest: str
    """Digest of the rules that run: all rules of the policy, or only those that changed."""
    run_id: str


@dataclass(frozen=True, slots=True)
class RunRecord:
    """The columns of a `runs` row that do not come from the run's `Summary`."""

    run_id: str
    tenant: str
    config_digest: str
    rules_digest: str
    rule_fingerprints: tuple[tuple[str, str], ...]
    """(rule id, fingerprint in hex) of every rule."""
    started_at: datetime
    finished_at: datetime
