"""What an incremental scan asks of its memory, and what it is told."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from gossip.schemas.finding import Finding
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.protocols import Seen
from gossip.schemas.results import UnitResult


@dataclass(frozen=True, slots=True)
class Failure:
    """A unit that an earlier run could not scan in full."""

    attempts: int
    """Since the unit was last unparked."""
    permanent: bool
    losses: tuple[str, ...]
    """As the ledger names them."""


@dataclass(frozen=True, slots=True)
class LedgerState:
    """What earlier runs left in the ledger about a target, under one policy."""

    done: frozenset[str] = frozenset()
    """Ids of units that need no scan, those that failed for good included."""
    failed: Mapping[str, Failure] = field(default_factory=dict)
    covered: frozenset[str] = frozenset()
    """Ids in hex of tips that were scanned completely, but for the missing objects."""
    missing: tuple[tuple[str, str], ...] = ()
    """Objects that were not there then: id in hex, and where it belongs."""
    policy: str = ""
    """The policy of the target: that of the run, or one that builds on an earlier one."""
    base: LedgerState | None = None
    """What is known under the policy that this one builds on, where some rules still have to look at that content."""
    again: frozenset[int] = frozenset()
    """Those rules, by their index in the rule set of the run."""
    opened: bool = True
    """Whether the ledger says that the target stands under this policy."""
    head: str = ""
    """State of the target at the end of its last complete scan; empty where none ended since the policy was opened."""
    head_unit: str = ""
    """Id of the last unit of kind `head`."""
    unheaded: bool = True
    """Whether findings may have come since then."""


class News(NamedTuple):
    """What of a unit's findings is to be reported."""

    findings: list[Finding]
    settled: int = 0
    """Secrets that are left out because somebody has decided on them."""


class Shard(Protocol):
    """Commits what an incremental scan did, exactly once. Errors of ours end the run."""

    def add(self, record: UnitRecord) -> News | None:
        """Take a unit: what nobody was told of and nobody has decided on. None where the unit is done already."""

    def close(self) -> None:
        """Nothing more comes. To be called after a commit."""

    def forget(self, target_id: str) -> None:
        """Nothing more of the target comes until it is planned again. To be called after a commit."""

    def seen(self, target_id: str) -> Iterator[Seen]:
        """Each occurrence of a target once, of all policies; with what was added and is not committed yet."""


class Outbox(Protocol):
    """Sends the findings that a shard commits, exactly once. After an error the next run sends what is left."""

    def stage(self, seq: int, findings: Iterable[Finding]) -> None:
        """Findings that the shard's commit of this number will add. Before the commit."""

    def publish(self) -> None:
        """That commit is durable."""

    def close(self) -> None:
        """Let go of the connection."""


class PendingResults(Protocol):
    """The matches of units whose history was not walked yet."""

    def keep(self, unit_id: str, result: UnitResult) -> None:
        """Keep what was matched in a unit until its history was walked: a cache, which may forget. Never raises."""

    def find(self, unit_id: str, target: int) -> UnitResult | None:
        """What `keep` was given in an earlier run."""

    def drop(self, unit_id: str) -> None:
        """Forget what `keep` was given: the unit was committed. Never raises."""


class Memory(Protocol):
    """Where an incremental scan looks up and keeps what was done. Any process may have its own."""

    shards: int
    """Fixed for the life of a state."""

    @property
    def pending(self) -> PendingResults:
        """The cache beside the lake."""

    def known(self, target_id: str, shard: int) -> LedgerState:
        """What is known of a target. Raises errors of ours."""

    def look_again(self) -> None:
        """Others have committed what the next questions are about."""

    def commit(self, shards: Iterable[Shard]) -> None:
        """Make everything that was added to some shards durable, in one commit."""

    def shard(self, number: int) -> Shard:
        """A shard to commit by; one process at a time may hold it."""
