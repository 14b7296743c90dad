"""The session of an incremental run: its state folder, its policy, its access to the lake, and its run row there."""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gossip.engine.identity import scan_policy
from gossip.engine.incremental.policies import sheet_of
from gossip.flows.run.detector import policy_of
from gossip.flows.run.keys import given_key
from gossip.flows.run.tables import update_tables
from gossip.flows.targets.sources import IMAGE
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.ledger import RunRecord, ShardContext, new_run_id
from gossip.schemas.rows import encodable
from gossip.schemas.tables import OCCURRENCES
from gossip.schemas.units import CONTINUES

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.memory import LakeMemory
    from gossip.connectors.state.folder import State
    from gossip.engine.detect.detector import Detector
    from gossip.flows.run.health import HealthRecorder
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.memory import Outbox
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target

_NO_KEY = bytes(32)
SCAN_FILES_MAX = 16
"""The small files that a scan leaves in a table. They are fewer than a watch leaves, which reads each only once."""


class Session:
    """One run on a state. This process must not use the Delta library until the run has forked."""

    context: ShardContext
    memory: LakeMemory
    health: HealthRecorder | None = None

    def __init__(self, state: State, to: EventTopic | None = None) -> None:
        self.state = state
        self._run_id = new_run_id()
        self._to = to
        self._started = datetime.now(UTC)

    def begin(self, config: ScanConfig, detector: Detector) -> None:
        """Determine the run's policy, and create `context` and `memory` for it."""
        from gossip.connectors.lake.memory import LakeMemory
        from gossip.connectors.state.folder import note_folders
        from gossip.engine.incremental.policies import Running

        rules = detector.rule_set
        self._config = config
        self._rules = rules
        policy = policy_of(config, rules).hex()
        options = scan_policy(_NO_KEY, config.policy_text()).hex()
        wordless = detector.wordless if config.decode == "anchors" else frozenset[int]()
        running = Running(rules, sheet_of(rules, wordless), options)
        self.context = ShardContext(config.tenant, policy, rules.digest.hex(), self._run_id)
        state = self.state
        note_folders(state.folder, _absolute_paths(config.targets))
        self.memory = LakeMemory(
            state.lake,
            self.context,
            state.shards,
            unparked=state.unparked,
            running=running,
            outbox=self._outbox(),
        )
        self.memory.shown = self.memory.shown._replace(min_confidence=config.min_confidence)
        self._keep_identities()
        if any(target.kind == IMAGE for target in config.targets):
            from gossip.connectors.images.cache import CACHE

            CACHE.state = state.folder

    def _keep_identities(self) -> None:
        """Let signed links that an earlier version has scanned keep their ids, so that their triage decisions hold."""
        if any(target.kind == "objects" for target in self._config.targets):
            from gossip.flows.run.signed_links import keep_identities

            keep_identities(self._config.targets, self.memory)

    def _outbox(self) -> Callable[[int, Callable[[int, int], set[str]]], Outbox] | None:
        to, folder = self._to, self.state.folder
        if to is None:
            return None
        from gossip.connectors.kafka.events import Outbox

        return lambda shard, written: Outbox(to, folder, shard, written)

    def send_rest(self) -> None:
        """Send the events that earlier runs committed but did not send. Raises GossipError.

        This runs in a child, because this process must use neither the Kafka nor the Delta client before it forks.
        """
        if self._to is None:
            return
        from gossip.connectors.kafka.events import staged_shards
        from gossip.flows.process.child import run_in_child

        def send() -> None:
            for shard in shards:
                if outbox := self.memory.outbox(shard):
                    outbox.close()  # without a fork, this process goes on

        shards = staged_shards(self.state.folder)
        if shards:
            run_in_child(send)

    def prepare_end(self) -> None:
        """Start DuckDB beside the scan, since `end` needs it. This process must not fork afterwards."""
        from gossip.connectors.lake.derived.computing import small_database

        threading.Thread(target=small_database, name="gossip-duckdb").start()

    def end(self, summary: Summary) -> None:
        """Complete the commits that a killed run began, and write the run row. Raises storage errors."""
        self.memory.recover()
        self.write_run(summary)

    def tidy(self) -> None:
        """Compact the lake if that is due, since each scan adds files that every later command reads.

        Files that earlier compactions have replaced are removed at the same time. Raises storage errors.
        """
        from gossip.connectors.lake.maintain import compact, vacuum

        done = compact(self.state.lake, only_if_needed=True, small_files_max=SCAN_FILES_MAX)
        if any(table.files_after < table.files_before for table in done):
            vacuum(self.state.lake)

    def write_run(self, summary: Summary) -> None:
        """Write the run row, unless it exists, and update the derived tables. Raises storage errors."""
        from gossip.connectors.lake.status import write_run

        if any(target.option(CONTINUES) for target in self._config.targets):
            from gossip.connectors.lake.merged_targets import move_secrets

            move_secrets(self.state.lake, self._config.tenant)
        config = replace(self._config, tenant_key=_NO_KEY, cache_folder=None)
        run = RunRecord(
            run_id=self.context.run_id,
            tenant=self.context.tenant,
            config_digest=scan_policy(self._rules.policy_hash, repr(config).encode("utf-8", "surrogateescape")).hex(),
            rules_digest=self.context.rules_digest,
            rule_fingerprints=tuple((rule.id, rule.fingerprint.hex()) for rule in self._rules.rules),
            started_at=self._started,
            finished_at=datetime.now(UTC),
        )
        write_run(self.state.lake, run, summary)
        self.update_tables()

    def update_tables(self) -> None:
        """Write the health of the targets, and update the derived tables. Failures are only warnings."""
        if self.health is not None:
            self.health.publish(self.state.lake, self.context.tenant)
        update_tables(self.state.lake)


def _absolute_paths(targets: Iterable[Target]) -> dict[str, str]:
    """The absolute paths of local targets, by their names in the lake, where that name is not the path itself."""
    local = (target for target in targets if target.kind in {"files", "git"} and os.path.lexists(target.name))
    stored = {encodable(target.name): target for target in local}
    return {
        name: os.path.abspath(t.location) for name, t in stored.items() if name != t.name or not os.path.isabs(name)
    }


@contextmanager
def held_state(
    folder: str, key: bytes | None, lake: str | None, storage: Iterable[str], shards: int | None = None
) -> Iterator[State]:
    """Lock a state folder, creating it if necessary, and yield it with its lake. Raises MisuseError.

    `key` is the content of the user's key file, and `storage` holds the `--storage-option` values as typed. `shards` is
    the number of shards of a new lake, and is given only for a share.
    """
    from gossip.connectors.lake.location import location
    from gossip.connectors.state.folder import held, is_state, open_state
    from gossip.flows.run.lake_names import storage_options

    key, options = given_key(key), storage_options(storage)
    with held(folder):
        if lake is not None and not is_state(folder):
            _refuse_unfit_store(location(lake, options), shards)
        yield open_state(folder, key=key, lake=lake, options=options)


def _refuse_unfit_store(lake: Location, shards: int | None) -> None:
    """Create a remote lake before a new state is bound to it. Raises MisuseError if the store cannot hold a lake."""
    from gossip.connectors.lake.making import UnfitStoreError, make_table
    from gossip.flows.process.child import run_in_child
    from gossip.flows.process.errors import ClusterError

    def begin() -> None:
        try:
            make_table(lake, OCCURRENCES, shards)
        except GossipError as err:  # the run will meet any other error again, and a service then retries
            if isinstance(err, UnfitStoreError):
                raise

    if lake.local is None:
        try:
            run_in_child(begin)
        except ClusterError as err:
            raise MisuseError(str(err)) if err.permanent else err from None
