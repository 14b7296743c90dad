"""`gossip scan --share`: runs clusters, restarting after failures, until the machines have finished all shards."""

from __future__ import annotations

import os
import time
from collections import defaultdict
from contextlib import ExitStack
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted, size_of
from gossip.connectors.share.manifest import SHARDS
from gossip.connectors.state.folder import is_state
from gossip.engine.durations import option_seconds
from gossip.engine.incremental.records import TRANSIENT_LOSSES
from gossip.flows.process.child import run_in_child
from gossip.flows.process.command_line import command
from gossip.flows.process.errors import interruptible
from gossip.flows.process.recovery import Recovery
from gossip.flows.process.tuning import usable_cpus
from gossip.flows.run.delivery import Delivery
from gossip.flows.run.detector import build_detector, policy_of
from gossip.flows.run.keys import tenant_key_of
from gossip.flows.run.report import RunReport
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import held_state
from gossip.flows.scan.outputs import check_outputs, open_outputs, report_of
from gossip.flows.scan.settings import (
    baseline_of,
    catalog_of,
    check_incremental,
    config_of_scan,
    notifier_of,
    topic_of,
    use_stores,
)
from gossip.flows.scan.summary import say_summary
from gossip.flows.service.background import UPKEEP_SECONDS, Background, TableUpdates, tidy_lake
from gossip.flows.service.loop import Service
from gossip.flows.share.health import SharedHealth
from gossip.flows.share.machine import Machine
from gossip.flows.share.session import SCAN
from gossip.flows.share.settings import LEASE_SECONDS, ShareSettings, digest_of, shared_key
from gossip.flows.targets.ids import item_named
from gossip.flows.targets.mirrors import remotes_of, temporary_folder
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.poller import Poller
from gossip.schemas.errors import MisuseError
from gossip.schemas.ranges import RangeTotals
from gossip.schemas.results import TargetEnd
from gossip.schemas.summary import EXIT_CLEAN, EXIT_SIGNAL

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.notify.scan import ScanNotifier
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.catalog import Catalogued
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.share.session import SharedSession
    from gossip.schemas.results import Result
    from gossip.schemas.summary import Loss

PROGRESS_SECONDS = 30.0
_LAST_UPDATE_SECONDS = 10.0
"""How long a machine that was told to stop waits for its update of the tables."""


def run_shared_scan(options: ScanOptions) -> int:
    """Scan this machine's part of the targets, and return the exit code for that part.

    Raises MisuseError before anything is scanned, ClusterError if restarts fail, and the errors of outputs.
    """
    settings, notifier = _settings(options), notifier_of(options)
    with ExitStack() as held:
        folder = options.state or os.path.join(held.enter_context(temporary_folder()), "state")
        own = replace(options, state=folder, no_progress=True)
        if listing := any(map(is_organisation, own.targets)):
            from gossip.flows.share.organisations import typed_config, with_shared_listings
        named = typed = typed_config(own) if listing else config_of_scan(own)
        settings.check(named.targets, "--same-paths")
        check_incremental(own, named)
        use_stores(named, own)
        check_outputs(named, own)
        known = baseline_of(own)
        to = topic_of(named, own, known)
        key = shared_key(tenant_key_of(own.tenant_key_file), folder)
        state = held.enter_context(held_state(folder, key, own.lake, own.storage_options, SHARDS))
        if known is not None:
            known.check_key(state.tenant_key, options.state)
        if listing:
            own = with_shared_listings(own, state.lake)
            named, settings = config_of_scan(own), _settings(own)
        found = catalog_of(replace(named, tenant_key=state.tenant_key), own, state)
        poller = Poller(found.config, remotes_of(found.config, own.names), folder, keep=options.state is not None)
        return SharedScan(own, settings, state, poller, to).run(found, digest_of(typed.targets), known, notifier)


def _settings(options: ScanOptions) -> ShareSettings:
    assert options.share is not None
    if options.lake is None and not (options.state and is_state(options.state)):
        raise MisuseError("--share: give --lake URI too, a bucket or a folder that all machines reach")
    if options.profile:
        raise MisuseError("--share and --profile exclude each other: profile one target, on one machine")
    lease = LEASE_SECONDS if options.lease is None else option_seconds("--lease", options.lease)
    return ShareSettings(options.share, lease, options.same_paths)


class SharedScan(Service):
    """One machine's part of a scan. Its report covers only what it scanned itself; the lake has all results."""

    _session: SharedSession
    _scan: Scan
    _report: RunReport
    _delivery: Delivery

    def __init__(
        self, options: ScanOptions, settings: ShareSettings, state: State, poller: Poller, to: EventTopic | None
    ) -> None:
        super().__init__((), None, quiet=options.quiet)
        self._options, self._state, self._poller, self._to = options, state, poller, to
        self._machine = Machine(settings, state, self.say)
        self._health = SharedHealth(state, settings.name)
        self._detector = build_detector(poller.config)
        self.recovery = self._recovery = Recovery(state.folder, "scan")
        self._upkeep, self._tables = Background(), TableUpdates()
        now = time.monotonic()
        self._progress_due, self._upkeep_due = now + PROGRESS_SECONDS, now + UPKEEP_SECONDS
        self._unlisted = [] if options.expansion is None else options.expansion.losses
        self._ended: set[int] = set()
        self._helped: set[int] = set()
        """The targets of other machines in which this one has scanned key ranges."""
        self._transient: defaultdict[int, list[Loss]] = defaultdict(list)
        """The transient losses of each target's last round. A retry, on any machine, may still read that content."""

    def run(
        self, found: Catalogued, digest: str, known: KnownSecrets | None, notifier: ScanNotifier | None = None
    ) -> int:
        """Scan until the end or a signal, and return the exit code. `digest` is that of the targets as typed."""
        config, options = self._poller.config, self._options
        self._health.retired = found.retired
        self._join(digest)  # before any output is created, because the share may refuse this machine
        outputs = open_outputs(config, options, self._session, self._to)
        report = self._report = report_of(self._scan, options, outputs, known, found)
        self._delivery = Delivery(self._scan, report)
        if notifier is not None:
            notifier.attach(self._scan, known, options.roles, shared=True, labels=found.labels)
        self.take_signals()
        try:
            self.loop()
            parked = self._end()
        except BrokenPipeError:
            return EXIT_CLEAN  # the reader closed the only output, which is not an error
        finally:
            report.abort()
            self._upkeep.wait(0)
        if not options.quiet:
            say_summary(report, config, options, known, outputs.listing, self._next_steps(parked))
        if notifier is not None and parked is not None:
            with interruptible():
                notifier.send_shared(report.summary, parked, self._session.context.run_id)
        if parked is None and self.stopped is not None:
            return EXIT_SIGNAL + self.stopped
        return report.summary.exit_code(exit_zero=options.exit_zero or not report.threshold.reached)

    def _join(self, targets: str) -> None:
        config, detector = self._poller.config, self._detector
        policy = policy_of(config, detector.rule_set).hex()
        self._session = self._machine.join(self._to, SCAN, policy, targets)
        self._scan = Scan(config, self._session, detector=detector)
        self._health.attach(self._session)

    def cluster(self) -> bool:
        """Run a cluster; another one follows only after a failure."""
        machine, processes = self._machine, self._options.jobs or usable_cpus()
        schedule = machine.schedule(self._poller, self._session, once=True)
        flows, rounds = (
            self._scan.cluster(processes, schedule, epochs=self.prepare_recovery(processes)),
            schedule.rounds,
        )
        self._health.begin(self._poller.targets, schedule)
        try:
            with machine.leasing(schedule, flows.units, self._poller, self._session, last=lambda: rounds.stopping):
                self.supervise(processes, rounds, flows, self._write)
        finally:
            self._tables.end()
            self._health.end()
            if machine.status.completed:
                self.failures = 0  # this cluster made progress, so the failures are not consecutive
        return False

    def tick(self, now: float) -> None:
        """Receive the lease status, and log progress and maintain the lake when these are due."""
        self._machine.tick()
        self._health.tick(now)
        if now >= self._progress_due:
            self._progress_due, summary = now + PROGRESS_SECONDS, self._report.summary
            done = f"{counted(len(self._ended), 'target')}, {size_of(summary.bytes)}"
            self.say(f"this machine so far: {done}, {counted(summary.findings, 'finding')}")
        if self._machine.status.leader:
            self._tables.tick(now, self._state)
        if now >= self._upkeep_due and self._machine.status.leader:
            self._upkeep_due = now + UPKEEP_SECONDS
            self._upkeep.start("keep the lake tidy", lambda: tidy_lake(self._state, vacuum=False))

    def _write(self, result: Result) -> None:
        target = result.target
        self._machine.count(result)
        if isinstance(result, RangeTotals):
            if result.helping:
                self._helped.add(target)
            self._report.write(result)
            return
        self._health.take(result)
        result.losses = self._health.reported_losses(result)
        if target in self._ended:  # the target is being retried
            self._ended.remove(target)
            self._transient.pop(target, None)
        if isinstance(result, TargetEnd):
            self._ended.add(target)
        if transient := [loss for loss in result.losses if loss.kind in TRANSIENT_LOSSES]:
            self.target_log.losses(self._poller.config.targets[target].name, transient)
            self._transient[target] += transient
            result.losses = [loss for loss in result.losses if loss.kind not in TRANSIENT_LOSSES]
        self._report.write(result)

    def _end(self) -> tuple[str, ...] | None:
        """Close the report. If all shards have ended, also end the run and return the share's parked targets."""
        report, parked = self._report, self._machine.status.parked
        parked = parked and tuple(name for name in parked if name not in self._health.retired)
        left_out = frozenset(parked or ())
        for target, losses in self._transient.items():
            if parked is None or self._poller.config.targets[target].name in left_out:
                report.summary.add_losses(losses, target)
        if parked is None:
            report.interrupted(f"by {self.stopped.name}" if self.stopped else "")
        try:
            if parked is not None:
                named = self._poller.named.targets
                self._delivery.add_earlier(lambda target: item_named(named[target.index]), forks_later=True)
            self._delivery.close()
        finally:
            if parked is not None:
                self._recovery.folder.discard()
                run_in_child(lambda: self._session.end_scan(report.summary, len(parked), self._unlisted))
            else:
                self._upkeep.wait(0)
                self._upkeep.start("update the tables for analysts", self._session.update_tables)
                self._upkeep.wait(_LAST_UPDATE_SECONDS)
        return parked

    def _next_steps(self, parked: tuple[str, ...] | None) -> list[str]:
        lake, name = self._state.lake.shown, self._machine.settings.name
        count = counted(len(self._helped), "large target")
        helped = [f"This machine helped with {count}; the owner reports those findings"] if self._helped else []
        if parked is None:
            return [*helped, "Next: run it again, or leave the rest to the other machines"]
        own = f"{len(self._ended):,} of {counted(len(self._poller.config.targets), 'target')}"
        lines = [*helped, f"The share {name} is done; this machine had {own}"]
        if self._unlisted:
            lines.append("Its listing was incomplete; once the cause is fixed, the same command scans the rest")
        if parked:
            lines.append(f"Next: see the {counted(len(parked), 'target')} that it has left out:")
            return [*lines, f"  {command('status', '--lake', lake, '--share', name)}"]
        lines.append("Next: see what all machines found; a later scan takes another name:")
        return [*lines, f"  {command('findings', '--lake', lake)}"]
