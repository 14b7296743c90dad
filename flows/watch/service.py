"""`gossip watch`: runs one cluster after another on one state, each with the settings that are current at its start.

A changed list of targets is handed to the running cluster. Other changes drain the cluster as a signal does, and the
ledger and the snapshots carry progress over to the next one.
"""

from __future__ import annotations

import signal
import time
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.display import counted
from gossip.connectors.state.folder import unparked_of
from gossip.flows.notify.watch import Notifier
from gossip.flows.process.errors import ClusterError
from gossip.flows.process.recovery import Recovery
from gossip.flows.process.tuning import tune_for_weeks, usable_cpus
from gossip.flows.run.detector import build_detector
from gossip.flows.run.repositories import retired_members
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import Session
from gossip.flows.service.health import TargetHealth
from gossip.flows.service.journal import Journal
from gossip.flows.service.log import log
from gossip.flows.service.loop import Service
from gossip.flows.service.metrics import CommitClock
from gossip.flows.share.health import SharedHealth
from gossip.flows.share.machine import Machine
from gossip.flows.share.session import WATCH, SharedSession
from gossip.flows.targets.poller import Poller
from gossip.flows.watch.catalog import CatalogFollower
from gossip.flows.watch.options import WatchOptions
from gossip.flows.watch.organisations import Organisations
from gossip.flows.watch.pushes.service import Pushes
from gossip.flows.watch.reloading import RELOAD_SECONDS, Reloader
from gossip.flows.watch.settings import WatchSettings
from gossip.flows.watch.upkeep import LakeUpkeep, MirrorUpkeep
from gossip.operators.rounds import Assigned, Polled, Rounds
from gossip.operators.target_list import SPARE_TARGETS
from gossip.schemas.errors import GossipError, MisuseError, RetryableError
from gossip.schemas.results import Result

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.service.endpoint import MetricsPage
    from gossip.flows.watch.verifying import BackgroundVerifier
    from gossip.operators.spread import WorkQueue
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Reporter


class _Cluster(NamedTuple):
    """The parts of the running cluster that the supervisor deals with."""

    poller: Poller
    rounds: Rounds
    commits: CommitClock
    mirrors: MirrorUpkeep


class Watch(Service):
    """Follows the targets of a settings file."""

    def __init__(
        self,
        options: WatchOptions,
        state: State,
        reporters: Sequence[Reporter],
        page: MetricsPage | None,
        pushes: Pushes,
    ) -> None:
        """Load the settings. Raises MisuseError if they are invalid."""
        super().__init__(reporters, page, quiet=options.quiet)
        self._state, self._pushes = state, pushes
        self.recovery = Recovery(state.folder, "watch")
        self._processes = options.jobs or usable_cpus()
        self._reloader = Reloader(options, state.tenant_key)
        share = self._reloader.settings.share
        self._machine = None if share is None else Machine(share, state, self.say)
        self._health = TargetHealth(state.folder) if share is None else SharedHealth(state, share.name)
        self.metrics.health = self._health
        self._organisations, self._members_due = Organisations(state, self, self._health), 0.0
        self._organisations.follow(self._reloader.settings, time.monotonic())
        self._settings = self._organisations.with_members(self._reloader.settings)
        """The settings of the running cluster, with members; while it drains, those of the next one."""
        self._notifier = Notifier(state, share.name if share else None)
        self._notifier.configure(self._settings.notify, self._settings.unreadable_after)
        self._verifier = _verifier(options, self._settings)
        self._cluster: _Cluster
        self._catalog = CatalogFollower(state)
        self._lake = LakeUpkeep(None if page is None else self.metrics.gauges)

    def run(self) -> None:
        """Run until a signal arrives. Raises ClusterError if restarts fail, and the errors of outputs."""
        tune_for_weeks()
        self.take_signals()
        signal.signal(signal.SIGHUP, lambda _number, _frame: self._reloader.reload_soon())
        try:
            self.loop()
        except ClusterError as err:
            why = "the same would happen again" if err.permanent else f"{self.failures} failures in a row"
            log(f"giving up: {why}", "error")
            raise
        finally:
            self._organisations.end()
            self._notifier.close()
            self._catalog.end()
            self._lake.end()
            if self._verifier is not None:
                self._verifier.end()
        assert self.stopped is not None, "a watch has no last cluster"
        self.say(f"stopped by {self.stopped.name}; everything that was found is in the lake")

    def cluster(self) -> bool:
        """Run a cluster with the present settings; another one always follows."""
        settings = self._settings
        _use_kafka(settings)
        spare = SPARE_TARGETS + len(settings.config.targets)
        poller = Poller(self._identified(settings), settings.remotes, self._state.folder, spare=spare)
        poller.server_limit = settings.server_limit
        config = poller.config
        detector = build_detector(config)  # reject invalid rules before joining a share
        session = self._session(settings)
        scan = Scan(config, session, detector=detector)
        session.send_rest()
        schedule = poller.schedule() if self._machine is None else self._machine.schedule(poller, session, once=False)
        # After `gossip unpark`, all targets are planned again at once.
        schedule = replace(schedule, conditions=repr(sorted(self._state.unparked.items())))
        schedule = replace(
            schedule, catch_up=bool(settings.listen or settings.events), grows=bool(settings.organisations)
        )
        rounds, commits, rules = schedule.rounds, CommitClock(self._processes), len(scan.rules.rules)
        flows = scan.cluster(self._processes, schedule, commits.add, self.prepare_recovery(self._processes))
        report = scan.report(self.reporters, settings.known)
        self._health.attach(session)
        self._health.begin(poller.targets, schedule, settings.absent)
        self.metrics.begin(rounds, commits, rules=rules)
        report.endless = True
        self._notifier.attach(scan, settings.known, poller.targets, rounds)
        self.show()
        self._cluster = _Cluster(poller, rounds, commits, MirrorUpkeep(poller, rounds))
        self._announce(settings, rules)
        journal = Journal(report, poller.targets, self.target_log, quiet=self.quiet, metrics=self.metrics)
        if self._verifier is not None:
            self._verifier.report = partial(self._reopened, journal)
        try:
            with (
                self._pushes.receiving(settings, poller, schedule, self._state, self._organisations.requests),
                self._leasing(schedule, flows.units, poller, session),
            ):
                self.supervise(self._processes, rounds, flows, partial(self._write, journal))
        finally:
            self._cluster.mirrors.end()
            self._health.end()
            report.summary.targets = list(dict.fromkeys(target.name for target in poller.targets))
            report.close()
            self._lake.write("write the run's row", lambda: session.end(report.summary))
        return True

    def _identified(self, settings: WatchSettings) -> ScanConfig:
        """Return the settings with the ids that the lake has for their targets. Raises GossipError."""
        found = self._catalog.look_up(settings)
        listings = self._organisations.listings.current.values()
        self._health.retired = found.retired | retired_members(self._state.folder, listings, found.catalog)
        self._notifier.label(found.labels)
        return found.config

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

    def _reopened(self, journal: Journal, finding: Finding) -> None:
        """Report and count a fixed secret that its provider still accepts."""
        if finding.target in self._health.indexes:
            journal.write(Result(self._health.indexes[finding.target], [finding]))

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
        count = len(settings.organisations)
        listing = f", and listing {counted(count, 'organisation')}" if count else ""
        self.say(f"watching {targets} with {counted(rules, 'rule')}{listing}")
        for warning in self._catalog.current.warnings:
            # The rename of a member reaches the lake a moment before its listing arrives.
            if warning.partition(" ")[0] not in self._organisations.listings.members.origins:
                log(warning, "warning")
        for name in (name for name in settings.absent if name not in self._health.retired):
            log(f"{name}: not there; it is looked for again every {RELOAD_SECONDS:.0f} s", "warning", target=name)

    def tick(self, now: float) -> None:
        """Measure and maintain the lake, verify secrets, and reload the settings, each when it is due."""
        self._pushes.tick(now)
        if self._machine is not None:
            self._machine.tick()
        cluster = self._cluster
        self._health.tick(now)
        leader = self._machine is None or self._machine.status.leader
        self._notifier.unreadable(self._health.failing())
        self._notifier.tick(now, leader=leader)
        self.metrics.notifications = self._notifier.backlog()
        self.metrics.mirror_bytes, self.metrics.pushes = cluster.mirrors.size, self._pushes.counts()
        if self.draining:
            return
        if self._verifier is not None:
            found, to = self.metrics.findings.total(), partial(self._topic, self._settings)
            if self._verifier.tick(now, found, cluster.poller, cluster.rounds, self._state, to):
                self._lake.measure_soon()
        if leader:
            self._lake.tick(now, self._state, cluster.commits.totals()[0])
        cluster.mirrors.tick(now, self._settings.mirrors_max, incomplete=self._organisations.unknown)
        if self._unparked():
            self.drain()
        elif self._catalog.tick(now, cluster.commits.totals()[0]):
            self._follow_catalog()
        else:
            self._reloader.tick(now, self._apply)
            self.metrics.rejected_settings = self._reloader.rejections
        if not self.draining:
            self._follow_organisations(now)

    def _follow_organisations(self, now: float) -> None:
        organisations = self._organisations
        organisations.follow(self._reloader.settings, now)
        organisations.keep_listing(self._reloader.settings, now)
        organisations.receive(now)
        if organisations.listings.changed and now >= self._members_due:
            try:
                self._apply(self._reloader.settings, announce=False)
            except (GossipError, OSError) as err:
                self._members_due = now + RELOAD_SECONDS
                log(f"a new listing could not be used, and is tried again: {err}", "warning")
        organisations.report(now)
        organisations.listings.advise(self._cluster.poller.targets, self._cluster.rounds, now)

    def _unparked(self) -> bool:
        """Whether a user has unparked units since the cluster began."""
        if self._machine is not None:
            return self._machine.status.unparked
        before, self._state = self._state, replace(self._state, unparked=unparked_of(self._state.folder))
        return self._state.unparked != before.unparked

    def _apply(self, loaded: WatchSettings, *, announce: bool = True) -> None:
        """Hand new targets to the running cluster, or drain it for any other change. Raises GossipError."""
        before, found, listings = self._settings, self._organisations.with_members(loaded), self._organisations.listings
        same = found.plan() == before.plan()
        if not same:
            build_detector(found.config)  # raises if the new rules are invalid
        changed = not same or found.target_list() != before.target_list()
        # A clone may have been given another origin, which changes its id but not the settings.
        moved = not changed and self._catalog.has_other_ids(found)
        known = self._catalog.current.config, self._health.retired
        config = self._identified(found) if changed or moved or listings.changed else None
        listings.save()
        self._notifier.configure(found.notify, found.unreadable_after)
        self._settings = found
        if announce and (changed or moved or found.organisations != before.organisations):
            self.say("settings have changed")
        if config is not None and (changed or (config, self._health.retired) != known):
            self._change_targets(found, config, restart=not same)

    def _follow_catalog(self) -> None:
        before, retired = self._catalog.current.config, self._health.retired
        try:
            config = self._identified(self._settings)
        except GossipError as err:
            log(f"the changes of targets could not be read: {err}", "warning")
            return
        if self._health.retired != retired or self._organisations.differ(before.targets, config.targets):
            self.say("targets were renamed, retired or resumed")
            self._change_targets(self._settings, config)

    def _change_targets(self, found: WatchSettings, config: ScanConfig, *, restart: bool = False) -> None:
        if not restart and self._cluster.poller.change(config.targets, found.remotes):
            self._cluster.rounds.wake()
            self._health.list_changed(found.absent)
            self._announce(found, self.metrics.rules)
        else:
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
    if settings.kafka or any(target.kind == "kafka" for target in settings.config.targets):
        from gossip.connectors.kafka.security import use_options

        use_options(dict(settings.kafka))
