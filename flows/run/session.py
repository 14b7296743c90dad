"""An incremental run: its state folder, its policy, its memory in the lake, and its row there."""

from __future__ import annotations

import os
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gossip.engine.identity import scan_policy
from gossip.engine.incremental.policies import sheet_of
from gossip.flows.run.keys import given_key
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.ledger import RunRecord, ShardContext, new_run_id
from gossip.schemas.rows import encodable
from gossip.schemas.tables import OCCURRENCES

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.lake.location import Location
    from gossip.connectors.lake.memory import LakeMemory
    from gossip.connectors.state.folder import State
    from gossip.connectors.state.pending import Pending
    from gossip.engine.detect.detector import Detector
    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.memory import Outbox
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target

_NO_KEY = bytes(32)


class Session:
    """One run on a state. Nothing of the Delta library may be used in this process before the run has forked."""

    context: ShardContext
    memory: LakeMemory
    pending: Pending

    def __init__(self, state: State, to: EventTopic | None = None) -> None:
        self.state = state
        self._run_id = new_run_id()
        self._to = to
        self._started = datetime.now(UTC)

    def begin(self, config: ScanConfig, detector: Detector) -> None:
        """Fix the policy of the run, and make its memory."""
        from gossip.connectors.lake.memory import LakeMemory
        from gossip.connectors.state.folder import note_folders
        from gossip.connectors.state.pending import Pending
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
        note_folders(state.folder, _whole_paths(config.targets))
        self.pending = Pending(state.folder, policy)
        self.memory = LakeMemory(
            state.lake,
            self.context,
            state.shards,
            self.pending,
            unparked=state.unparked,
            running=running,
            outbox=self._outbox(),
        )

    def _outbox(self) -> Callable[[int, Callable[[int, int], set[str]]], Outbox] | None:
        to, folder = self._to, self.state.folder
        if to is None:
            return None
        from gossip.connectors.kafka.events import Outbox

        return lambda shard, written: Outbox(to, folder, shard, written)

    def send_rest(self) -> None:
        """Send events that earlier runs had committed and not sent. Raises errors of ours.

        In a process of its own: neither client has been used in this one before it forks.
        """
        if self._to is None:
            return
        from gossip.connectors.kafka.events import staged_shards
        from gossip.flows.process.child import run_in_child

        def send() -> None:
            for shard in shards:
                self.memory.outbox(shard)

        shards = staged_shards(self.state.folder)
        if shards:
            run_in_child(send)

    def end(self, summary: Summary, *, keep_pending: bool = False) -> None:
        """Write the run's row; what is pending is over then, unless it is to be kept. Raises errors of the storage."""
        self.memory.recover()
        self.write_run(summary)
        if not keep_pending and "interrupted" not in summary.losses:
            self.pending.clear()

    def write_run(self, summary: Summary) -> None:
        """Write the run's row, unless it is there. Raises errors of the storage."""
        from gossip.connectors.lake.runs import write_run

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


def _whole_paths(targets: Iterable[Target]) -> dict[str, str]:
    """Of the folders and files among some targets, those whose name in the lake does not say where they are."""
    local = (target for target in targets if target.kind in {"files", "git"} and os.path.lexists(target.name))
    stored = {encodable(target.name): target for target in local}
    return {
        name: os.path.abspath(t.location) for name, t in stored.items() if name != t.name or not os.path.isabs(name)
    }


def policy_of(config: ScanConfig, rules: RuleSet) -> bytes:
    """What decides whether an earlier scan of the same content still counts: 32 bytes.

    Not in it: what is planned (each unit says that itself), and what is shown.
    """
    return scan_policy(rules.policy_hash, config.policy_text())


@contextmanager
def held_state(
    folder: str, key: bytes | None, lake: str | None, storage: Iterable[str], shards: int | None = None
) -> Iterator[State]:
    """Hold a state folder, made if it is not there, with its lake. Raises MisuseError.

    `key`: of the file that the user named; `storage`: `--storage-option` as typed; `lanes`: of a new lake,
    if it is for a share.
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
    """Begin a lake at a URI before a new state is bound to it. Raises MisuseError for a store that cannot hold one."""
    from gossip.connectors.lake.making import UnfitStoreError, make_table
    from gossip.flows.process.child import run_in_child
    from gossip.flows.process.errors import ClusterError

    def begin() -> None:
        try:
            make_table(lake, OCCURRENCES, shards)
        except GossipError as err:  # the run meets any other again, and a service has retry deadline with it
            if isinstance(err, UnfitStoreError):
                raise

    if lake.local is None:
        try:
            run_in_child(begin)
        except ClusterError as err:
            raise MisuseError(str(err)) if err.permanent else err from None
