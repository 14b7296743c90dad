"""The `gossip scan` command: checks the options, runs the scan, closes the outputs and returns the exit code."""

from __future__ import annotations

from contextlib import ExitStack, nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted, visible
from gossip.flows.process.errors import Interrupted
from gossip.flows.process.stdio import say, say_compiling, tell
from gossip.flows.run.report import RunReport
from gossip.flows.run.scan import Scan
from gossip.flows.scan.execution import execute, has_bytewax
from gossip.flows.scan.fetching import fetching, mirrors_max
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.outputs import check_outputs, open_outputs, report_of, with_members
from gossip.flows.scan.settings import (
    baseline_of,
    catalog_of,
    config_of_scan,
    listed_labels,
    notifier_of,
    open_session,
    topic_of,
    use_stores,
    with_organisations,
)
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import with_tags_joined
from gossip.flows.targets.sources import OpenedSources
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import GossipError
from gossip.schemas.observer import UNOBSERVED, Observer
from gossip.schemas.protocols import Reporter
from gossip.schemas.summary import EXIT_CLEAN, EXIT_SIGNAL, Summary

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.kafka.events import EventTopic
    from gossip.engine.rules.cache import Compiling
    from gossip.flows.run.catalog import Catalogued
    from gossip.flows.run.delivery import Delivery
    from gossip.flows.run.session import Session
    from gossip.flows.scan.profile import Profiles
    from gossip.flows.scan.progress import ProgressBar
    from gossip.flows.scan.verifying import Verifying


def run_scan(options: ScanOptions) -> int:
    """Run a scan and return its exit code. Raises MisuseError before anything is scanned, and the errors of outputs."""
    _check_packages(options)
    mirrors_max(options)  # a mistake is reported before a state is made
    return _run_scan(with_organisations(options))


def _run_scan(options: ScanOptions) -> int:
    named = config_of_scan(options)
    if options.state is not None:
        from gossip.flows.scan.state_names import with_distinct_names

        named = with_distinct_names(named, options.state)
    use_stores(named, options)
    sources = _local_sources(named)
    check_outputs(named, options)
    known, notifier = baseline_of(options), notifier_of(options)
    to = topic_of(named, options, known)
    with ExitStack() as held:
        session = held.enter_context(open_session(options, named, to))
        found = None if session is None else _identified(named, options, session, sources)
        fetched, backfill = held.enter_context(fetching(found.config if found else named, options, sources))
        config = replace(fetched, tenant_key=session.state.tenant_key) if session else fetched
        if known is not None and options.is_supplied("baseline"):
            known.note_key(config.tenant_key)  # every state has its own key, so an error would rule out all states
        elif known is not None:
            known.check_key(config.tenant_key, options.state)
        profiles = _profiles() if options.profile else None
        scan = _scan(config, options, sources, session, profiles.own if profiles else UNOBSERVED)
        health = scan.health(options.lists, options.expansion.listings if options.expansion else ())
        if health and found:
            health.retired = found.retired
        extracts = backfill.extracts(config) if backfill else None
        reread = extracts.config if extracts else config
        verifying = _verifying(reread, options, session, to) if options.verify else None
        outputs = open_outputs(reread, options, session, to, extracts.searched if extracts else None)
        if backfill is not None:
            backfill.bar = outputs.bar
        if notifier is not None:
            labels = found.labels if found else listed_labels(named, options)
            notifier.attach(scan, known, options.roles, labels=labels)
            outputs.reporters.append(notifier)
        report = report_of(scan, options, outputs, known, found)
        report.health = health
        _say_repeated(config, options)
        run = partial(execute, scan, report, options.jobs, profiles=profiles, backfill=backfill)
        stopped = _run_and_close(scan, options, report, outputs.bar, run, verifying)
        if session is not None and stopped is None:
            _after(session, report, quiet=options.quiet)
        if stopped != EXIT_CLEAN and not options.quiet:
            from gossip.flows.scan.summary import say_summary

            verdicts = verifying.said if verifying else ""
            still_open = "" if stopped or report.summary.findings else _still_open(scan)
            say_summary(report, config, options, known, outputs.listing, verdicts=verdicts, still_open=still_open)
        unsent = notifier.send(report.summary) if notifier and stopped is None else EXIT_CLEAN
        passes = options.exit_zero or not report.threshold.reached
        return (report.summary.exit_code(exit_zero=passes) or unsent) if stopped is None else stopped


def scan_into(options: ScanOptions, reporter: Reporter) -> Summary:
    """Run a scan whose findings go to `reporter`, and return its totals. Raises MisuseError and errors of the scan."""
    options = with_organisations(options)
    named = config_of_scan(options)
    sources = _local_sources(named)
    with fetching(named, options, sources) as (config, backfill):
        scan = _scan(config, options, sources, None, UNOBSERVED)
        report = with_members(scan.report([reporter]), scan, options)
        try:
            execute(scan, report, options.jobs, backfill=backfill)
            report.close()
        finally:
            report.abort()
    return report.summary


def _identified(config: ScanConfig, options: ScanOptions, session: Session, sources: OpenedSources) -> Catalogued:
    found = catalog_of(config, options, session.state)
    if found.config.targets != config.targets:  # a source that is open has the identity of its own spelling
        sources.close()
        sources.add(target for target in found.config.targets if not is_waiting(target))
    return found


def _local_sources(named: ScanConfig) -> OpenedSources:
    return OpenedSources((one for one in named.targets if not is_waiting(one)), listed=len(named.targets) > 1)


def _check_packages(options: ScanOptions) -> None:
    """Raise MissingPackageError if a state needs a package that is not installed. Each format checks its own."""
    if options.state is not None:
        from gossip.flows.run.lake_names import VARIABLE, usual_state
        from gossip.schemas.packages import STATE, require

        what = f"the state in ${VARIABLE} (--no-state ignores it)" if options.state == usual_state() else "--state"
        require("--to" if options.to else what, *STATE, *(("kafka",) if options.to else ()))


def _verifying(config: ScanConfig, options: ScanOptions, session: Session | None, to: EventTopic | None) -> Verifying:
    from gossip.flows.scan.verifying import Verifying

    return Verifying(config, options, session.state if session else None, to)


def _profiles() -> Profiles:
    from gossip.flows.scan.profile import Profiles

    return Profiles()


def _scan(
    config: ScanConfig, options: ScanOptions, sources: OpenedSources, session: Session | None, observer: Observer
) -> Scan:
    """Build the scan, print the warnings of its rules, and send the events that an earlier run has left."""
    compiling: Compiling = nullcontext if options.quiet else say_compiling
    scan = Scan(config, session, sources=sources, observer=observer, compiling=compiling)
    for warning in () if options.quiet else scan.rules.warnings:
        tell(f"gossip: {visible(options.settings.files.shown(warning) if options.settings else warning)}\n")
    if (options.jobs or 1) > 1 and not options.quiet and not has_bytewax():
        say(f"gossip: --jobs {options.jobs} is ignored: without the package bytewax, a scan runs in one process\n")
    if session is not None:
        session.send_rest()
    return scan


def _say_repeated(config: ScanConfig, options: ScanOptions) -> None:
    repeated = len(options.names) - len(config.targets)
    repeated -= len(set(options.names)) - len(set(with_tags_joined(options.names)))  # other tags are no repetition
    if repeated and not options.quiet:
        say(f"gossip: {repeated} of {len(options.names)} targets are named more than once; each is scanned once\n")


def _run_and_close(
    scan: Scan,
    options: ScanOptions,
    report: RunReport,
    bar: ProgressBar | None,
    run: Callable[[Callable[[], None]], None],
    verifying: Verifying | None,
) -> int | None:
    """Run the scan and end the report. Returns an exit code if the scan was stopped early, else None."""

    def started() -> None:
        if bar is not None:
            bar.start()
        if scan.session is not None:
            scan.session.prepare_end()
        if not options.quiet:
            # The summary's modules are loaded while the workers scan.
            import gossip.flows.scan.summary  # noqa: F401

    if verifying is not None:
        report.hold()
    delivery = _delivery(scan, report)
    try:
        try:
            run(started)
        except Interrupted as stop:
            report.interrupted(f"by {stop}")
            _end(scan, report, delivery, bar, None, complete=False)
            return EXIT_SIGNAL + stop.number
        _end(scan, report, delivery, bar, verifying, complete=True)
    except BrokenPipeError:
        # The reader of the only output has closed it, which is not an error.
        return EXIT_CLEAN
    finally:
        report.abort()
        if bar is not None:
            bar.stop()
    return EXIT_SIGNAL + verifying.stop.number if verifying and verifying.stop else None


def _delivery(scan: Scan, report: RunReport) -> Delivery | None:
    if scan.session is None:
        return None
    from gossip.flows.run.delivery import Delivery

    return Delivery(scan, report)


def _end(
    scan: Scan,
    report: RunReport,
    delivery: Delivery | None,
    bar: ProgressBar | None,
    verifying: Verifying | None,
    *,
    complete: bool,
) -> None:
    """Verify the secrets, close the outputs and write the run's row. Each step runs even if an earlier one fails."""
    if bar is not None:
        bar.stop()
    with ExitStack() as then:
        if scan.session is not None:
            then.callback(scan.session.end, report.summary)
        then.callback(report.close if delivery is None else delivery.close)
        if delivery is not None and complete:
            delivery.add_earlier(lambda target: scan.worker.tools.item(target.index))
        if verifying is not None:
            report.release(verifying.verified)
            if delivery is not None:
                delivery.add_reopened(verifying.reopened)
            report.summary.unverified = verifying.unverified


def _still_open(scan: Scan) -> str:
    """Return a line on the open findings in the state, so that nobody takes "no new secrets" for "no secrets"."""
    if scan.session is None:
        return ""
    from gossip.connectors.lake.status import open_findings

    try:
        counts = open_findings(scan.session.state.lake)
        total = sum(counts.values())
        own = counts.get(scan.worker.tools.item(0).hex(), 0) if len(scan.config.targets) == 1 else total
    except (GossipError, OSError) as err:
        return f"The open findings of earlier scans could not be counted: {visible(str(err))}"
    others = f" in this target, and {total - own:,} in others" if own < total else ""
    return f"Still open from earlier scans: {counted(own, 'secret')}{others}" if total else ""


def _after(session: Session, report: RunReport, *, quiet: bool) -> None:
    """Say what an incremental scan has taken over, and compact its lake. A failure there changes no result."""
    if report.earlier and not quiet:
        say(f"gossip: this report includes {counted(report.earlier, 'finding')} that an earlier run could not report\n")
    try:
        session.tidy()
    except GossipError as err:
        if not quiet:
            tell(f"gossip: the lake was not compacted: {visible(str(err))}\n")
