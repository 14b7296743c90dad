"""`gossip watch`: runs one cluster after another on one state, each with the settings that are current at its start.

A change of settings drains the cluster as a signal does. The ledger and the snapshots carry progress over to
the next cluster.
"""

from __future__ import annotations

import signal
import time
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted
from gossip.connectors.state.folder import unparked_of
from gossip.flows.process.child import child
from gossip.flows.process.errors import ClusterError
from gossip.flows.process.recovery import Recovery
from gossip.flows.process.tuning import usable_cpus
from gossip.flows.run.detector import build_detector
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import Session
from gossip.flows.service.background import UPKEEP_SECONDS, Background, measure_lake, tidy_lake
from gossip.flows.service.journal import Journal
from gossip.flows.service.log import log, log_failure
from gossip.flows.service.loop import Service
from gossip.flows.service.metrics import CommitClock
from gossip.flows.share.machine import Machine, assigned
from gossip.flows.share.session import WATCH, SharedSession
from gossip.flows.targets.poller import Poller
from gossip.flows.watch.options import WatchOptions
from gossip.flows.watch.push_events import follow_pushes
from gossip.flows.watch.settings import WatchSettings, load_settings
from gossip.operators.rounds import Assigned, Polled
from gossip.schemas.errors import GossipError, MisuseError, RetryableError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.service.endpoint import MetricsPage
    from gossip.flows.watch.verifying import BackgroundVerifier
    from gossip.operators.spread import WorkQueue
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import Reporter
    from gossip.schemas.results import Result

RELOAD_SECONDS = 30.0
"""Time between two reloads of the settings, which expand globs again. Edited files are noticed within a second."""
GAUGES_SECONDS = 60.0
"""Time between two measurements of the lake for metrics; each costs a process and a query."""
FIRST_GAUGES_SECONDS = 2.0
"""The same interval until a measurement finds files: a new lake is missing or empty before its first commit."""
VACUUM_SECONDS = 86400.0
_END_SECONDS = 60.0


class Watch(Service):
    """Follows the targets of a settings file."""

    def __init__(
        self, options: WatchOptions, state: State, reporters: Sequence[Reporter], page: MetricsPage | None
    ) -> None:
        """Load the settings. Raises MisuseError if they are invalid."""
        super().__init__(reporters, page, quiet=options.quiet)
        self._path = options.config
        self._state = state
        self.recovery = Recovery(state.folder, "watch")
        self._processes = options.jobs or usable_cpus()
        self._given = options
        self._settings = load_settings(self._path, tenant_key=state.tenant_key, given=options)
        """The settings of the running cluster; while it drains, those of the next one."""
        share = self._settings.share
        self._machine = None if share is None else Machine(share, state, self.say)
        self._verifier = _verifier(options, self._settings)
        self._scanned: ScanConfig | None = None
        """The configuration of the running cluster, with remote targets replaced by their mirrors."""
        self._signature: tuple[object, ...] = ()
        self._rejected: object = None
        """The signature of the last settings that failed to load, so that the warning is logged once."""
        self._gauges, self._upkeep = Background(), Background()
        now = time.monotonic()
        self._gauges_due, self._reload_due = now, now + RELOAD_SECONDS
        self._upkeep_due, self._vacuum_due = now + UPKEEP_SECONDS, now + VACUUM_SECONDS

    def run(self) -> None:
        """Run until a signal arrives. Raises ClusterError if restarts fail, and the errors of outputs."""
        self.take_signals()
        signal.signal(signal.SIGHUP, self._reload_soon)
        try:
            self.loop()
        except ClusterError as err:
            why = "the same would happen again" if err.permanent else f"{self.failures} failures in a row"
            log(f"giving up: {why}", "error")
            raise
        finally:
            self._upkeep.wait(_END_SECONDS)
            self._gauges.wait(0)
            if self._verifier is not None:
                self._verifier.end()
        assert self.stopped is not None, "a watch has no last cluster"
        self.say(f"stopped by {self.stopped.name}; everything that was found is in the lake")

    def _reload_soon(self, _number: int, _frame: object) -> None:
        self._reload_due = 0.0

    def cluster(self) -> bool:
        """Run a cluster with the present settings; another one always follows."""
        settings = self._settings
        _use_kafka(settings)
        poller = Poller(settings.config, settings.remotes, self._state.folder)
        config = self._scanned = poller.config
        detector = build_detector(config)  # reject invalid rules before joining a share
        session = self._session(settings)
        scan = Scan(config, session, detector=detector)
        session.send_rest()
        schedule = poller.schedule() if self._machine is None else assigned(poller, session, once=False)
        # After `gossip unpark`, all targets are planned again at once.
        schedule = replace(schedule, conditions=repr(sorted(self._state.unparked.items())))
        rounds, commits, rules = schedule.rounds, CommitClock(self._processes), len(scan.rules.rules)
        flows = scan.cluster(self._processes, schedule, commits.add, self.prepare_recovery(self._processes))
        report = scan.report(self.reporters, settings.known)
        names = tuple(target.name for target in config.targets)
        self.metrics.begin(names, rounds, commits, rules=rules, absent=len(settings.absent))
        self.show()
        self._signature = settings.signature()
        self._announce(settings, rules)
        journal = Journal(report, names, quiet=self.quiet, metrics=self.metrics)
        pushes = partial(follow_pushes, settings, config.targets, rounds)
        try:
            with (
                child("gossip-events", pushes, log_failure("read events")) if settings.events else nullcontext(),
                self._leasing(schedule, flows.units, poller, session),
            ):
                self.supervise(self._processes, rounds, flows, partial(self._write, journal))
        finally:
            report.close()
            self._upkeep.wait(_END_SECONDS)
            self._upkeep.start("write the run's row", lambda: session.end(report.summary))
            self._upkeep.wait(_END_SECONDS)
        return True

    def _session(self, settings: WatchSettings) -> Session:
        if self._machine is None:
            return Session(self._state, self._topic(settings))
        session = self._machine.join(self._topic(settings), WATCH)
        self._state = session.state
        return session

    def _leasing(
        self, schedule: Polled, units: WorkQueue, poller: Poller, session: Session
    ) -> AbstractContextManager[None]:
        if self._machine is None:
            return nullcontext()
        assert isinstance(session, SharedSession)
        assert isinstance(schedule, Assigned)
        return self._machine.leasing(schedule, units, poller, session, last=lambda: self.stopped is not None)

    def _write(self, journal: Journal, result: Result) -> None:
        if self._machine is not None:
            self._machine.count(result)
        journal.write(result)

    def _topic(self, settings: WatchSettings) -> EventTopic | None:
        """The topic for findings, if any. Raises ClusterError if Kafka does not answer, so that the watch retries."""
        if settings.to is None:
            return None
        from gossip.flows.run.topic import event_topic

        try:
            return event_topic(settings.to, dict(settings.kafka), settings.config.min_confidence, settings.known)
        except RetryableError as err:
            raise ClusterError(str(err)) from err

    def _announce(self, settings: WatchSettings, rules: int) -> None:
        targets = counted(len(settings.config.targets), "target")
        self.say(f"watching {targets} with {counted(rules, 'rule')}")
        for name in settings.absent:
            log(f"{name}: not there; it is looked for again every {RELOAD_SECONDS:.0f} s", "warning", target=name)

    def tick(self, now: float) -> None:
        """Measure and maintain the lake, verify secrets, and reload the settings, each when it is due."""
        if self._machine is not None:
            self._machine.tick()
        maintains_lake = self._machine is None or self._machine.status.leader
        if self._verifier is not None and self._scanned is not None and not self.draining:
            found, to = self.metrics.findings.total(), partial(self._topic, self._settings)
            if self._verifier.tick(now, found, self._scanned, self._state, to):
                self._gauges_due = now
        if maintains_lake and self.page is not None and now >= self._gauges_due:
            _, _, files, _ = self.metrics.gauges.get()
            if self._gauges.start("measure the lake", lambda: measure_lake(self._state, self.metrics.gauges)):
                self._gauges_due = now + (GAUGES_SECONDS if files else FIRST_GAUGES_SECONDS)
        if self.draining:
            return
        if self._unparked():
            self.drain()
            return
        if now >= self._reload_due or self._settings.signature() != self._signature:
            self._reload_due = now + RELOAD_SECONDS
            self._reload()
        if maintains_lake and now >= self._upkeep_due:
            self._upkeep_due = now + UPKEEP_SECONDS
            vacuum = now >= self._vacuum_due
            if self._upkeep.start("keep the lake tidy", lambda: tidy_lake(self._state, vacuum=vacuum)) and vacuum:
                self._vacuum_due = now + VACUUM_SECONDS

    def _unparked(self) -> bool:
        """Whether a user has unparked units since the cluster began."""
        if self._machine is not None:
            return self._machine.status.unparked
        before, self._state = self._state, replace(self._state, unparked=unparked_of(self._state.folder))
        return self._state.unparked != before.unparked

    def _reload(self) -> None:
        """Reload the settings. If they have changed and are valid, drain the cluster so that the next one uses them."""
        signature = self._settings.signature()
        try:
            found = load_settings(self._path, tenant_key=self._state.tenant_key, given=self._given)
            if (found.lake, found.share) != (self._settings.lake, self._settings.share):
                raise MisuseError("lake, share, lease and same_paths change only when the watch is restarted")
            rules_changed = signature != self._signature and found.config.rules is not None
            same = found.plan() == self._settings.plan()
            if same and not rules_changed:
                self._settings, self._signature = found, found.signature()
                return
            build_detector(found.config)  # raises if the new rules are invalid
        except (GossipError, OSError) as err:
            if self._rejected != signature:
                self._rejected = signature
                self.metrics.rejected_settings += 1
                log(f"settings are kept as they were: {err}", "warning")
            self._signature = signature
            return
        self._rejected = None
        self._settings = found
        self.say("settings have changed")
        self.drain()


def _verifier(options: WatchOptions, settings: WatchSettings) -> BackgroundVerifier | None:
    """The background verifier, if `--verify` is given. Raises MisuseError."""
    if not options.verify:
        if options.verify_every is not None:
            raise MisuseError("--verify-every is for verification: give --verify too")
        return None
    from gossip.flows.watch.verifying import BackgroundVerifier

    return BackgroundVerifier(options, settings.config)


def _use_kafka(settings: WatchSettings) -> None:
    """Apply the settings' Kafka options to the topics that are scanned."""
    if any(target.kind == "kafka" for target in settings.config.targets):
        from gossip.connectors.kafka.security import use_options

        use_options(dict(settings.kafka))
