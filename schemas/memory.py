"""Interfaces between an incremental scan and its stored state, and the data that they exchange."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, Protocol

from gossip.schemas.coverage import Amount, StoredTotals
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.protocols import Head, Seen

if TYPE_CHECKING:
    from gossip.schemas.images import ImageTable


@dataclass(frozen=True, slots=True)
class Failure:
    """A unit that an earlier run could not scan in full."""

    attempts: int
    """Attempts since the unit was last unparked."""
    permanent: bool
    losses: tuple[str, ...]
    """The losses in the text form of the ledger."""


@dataclass(frozen=True, slots=True)
class LedgerState:
    """The ledger's record of earlier runs for one target under one policy."""

    done: frozenset[str] = frozenset()
    """Ids of units that need no scan, including those that failed permanently."""
    failed: Mapping[str, Failure] = field(default_factory=dict)
    covered: frozenset[str] = frozenset()
    """Hex ids of the tips that were scanned completely, except for the missing objects."""
    missing: tuple[tuple[str, str], ...] = ()
    """Hex id and location of each object that was missing in those scans."""
    policy: str = ""
    """The policy of the target: that of the run, or one that builds on an earlier one."""
    base: LedgerState | None = None
    """State under the policy that this one builds on, if some rules still have to scan that content."""
    again: frozenset[int] = frozenset()
    """The rules that still have to scan the content of `base`, as indexes into the run's rule set."""
    opened: bool = True
    """Whether the ledger already records that the target is under this policy."""
    head: str = ""
    """State of the target after its last complete scan; empty if none has completed since the policy was opened."""
    head_unit: str = ""
    """Id of the last unit of kind `head`."""
    unheaded: bool = True
    """Whether findings may have been added since the last `head` unit."""
    outages: tuple[tuple[str, str], ...] = ()
    """The policy and id of each `access` unit that still says that the target cannot be read."""
    past_outages: int = 0
    amounts: Mapping[str, Amount] = field(default_factory=dict, compare=False)
    """The content that the best attempt at each unit has covered."""
    totals: StoredTotals = field(default_factory=StoredTotals, compare=False)


class News(NamedTuple):
    """The findings of a unit at new places. Those of secrets that the target had before are marked as `known`."""

    findings: list[Finding]
    settled: int = 0
    """Number of secrets that are left out because they have a triage decision."""


class Additions(Protocol):
    """Compares commits with their parents. The `Head` of a repository has one, as `additions`."""

    incomplete: bool
    """Whether a commit could not be compared."""

    def commits(self, last: str, since: int) -> Iterator[str]:
        """Yield HEAD and its ancestors, back to the commit `last` or to the Unix time `since`."""

    def added(self, name: str, blobs: Container[str], since: int) -> str:
        """Return one of `blobs` if a commit made since then has them in more files than its parents; else ""."""


class Shard(Protocol):
    """Commits the results of an incremental scan exactly once. A GossipError from it ends the run."""

    def add(self, record: UnitRecord) -> News | None:
        """Add a unit to the next commit. Returns its unreported, untriaged findings, or None if it is already done."""

    def close(self) -> None:
        """End the shard; no more units are added. Call it after a commit."""

    def forget(self, target_id: str) -> None:
        """Drop the state of a target that gets no more units until it is planned again. Call it after a commit."""

    def next_round(self, target_id: str) -> None:
        """Begin another round of a target that was not forgotten: the secrets found so far are known from now on."""

    def retract_rescanned(self, record: UnitRecord, head: Head, seen: Iterable[Seen]) -> None:
        """Retract the outdated occurrences in the part of a target that was scanned. Then `add` the `head` mark."""

    def set_owners(self, record: UnitRecord, owners: Mapping[str, tuple[str, ...]]) -> None:
        """Note in a `head` mark whose code owners have changed, given all by finding id. Call it after `reopen`."""

    def reopen(self, record: UnitRecord, head: Head) -> list[Finding]:
        """Note in a `head` mark which fixed secrets are back, and return a finding of each. Then `add` the mark."""

    def images(self, record: UnitRecord) -> ImageTable:
        """Return the stored blobs of a record's target, which is a repository of container images."""

    def last_head(self, record: UnitRecord) -> str:
        """Return the version of the last `head` unit of a record's target; empty if the rules have changed since."""

    def searched_tips(self, target_id: str) -> set[str]:
        """Return the tips whose history the stored removals of a target account for."""

    def seen(self, target_id: str) -> Iterator[Seen]:
        """Yield each occurrence of a target once, under all policies, committed or not, the newest first."""


class Outbox(Protocol):
    """Sends the findings that a shard commits, exactly once. After an error the next run sends what is left."""

    def stage(self, seq: int, findings: Iterable[Finding]) -> None:
        """Record the findings that the shard's commit number `seq` will add. Call it before the commit."""

    def publish(self) -> None:
        """Send the staged findings. Call it once their commit is durable."""

    def close(self) -> None:
        """Close the connection."""


class Unreported(Protocol):
    """Keeps new findings until an output has them. A GossipError from it ends the run."""

    def add(self, target_id: str, findings: Iterable[Finding]) -> None:
        """Keep findings. Call it before they are committed."""

    def sync(self) -> None:
        """Make the added findings durable."""


class Announcer(Protocol):
    """Queues the notifications of new secrets. A GossipError from it ends the run."""

    def add(self, target_id: str, findings: list[Finding]) -> None:
        """Make their messages durable. Call it before the findings are committed."""

    def committed(self) -> None:
        """Let the messages be sent."""


class Memory(Protocol):
    """The stored state that an incremental scan reads and extends. Each process may have its own instance."""

    shards: int
    """Number of shards; fixed when the state is created."""

    def known(self, target_id: str, shard: int) -> LedgerState:
        """Return the ledger's state for a target. Raises GossipError."""

    def refresh(self) -> None:
        """Refresh before the next queries, so that they see the commits of other processes."""

    def commit(self, shards: Iterable[Shard]) -> None:
        """Make everything that was added to some shards durable, in one commit."""

    def shard(self, number: int) -> Shard:
        """Open a shard for committing. Only one process at a time may hold it."""
