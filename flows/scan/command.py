"""What `gossip scan` does once its options are read."""

from __future__ import annotations

import os
import sys
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.files.reading import leave_out_outputs
from gossip.flows.process.stdio import is_terminal, say, say_compiling, tell
from gossip.flows.run.config import STDIN, scan_config, tenant_key_of
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.run.session import remembering
from gossip.flows.scan.fetch_progress import fetching
from gossip.flows.scan.processes import processes_for
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.sources import OpenedSources
from gossip.flows.targets.urls import is_elsewhere, use_storage_options
from gossip.operators.novelty import new_secrets
from gossip.schemas.errors import MisuseError
from gossip.schemas.summary import EXIT_CLEAN

if TYPE_CHECKING:
    from collections.abc import Callable

    from bytewax.dataflow import Dataflow

    from gossip.connectors.kafka.events import EventTopic
    from gossip.engine.detect.detector import Detector
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.session import Session
    from gossip.flows.scan.listing import ListReporter
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.scan.progress import ProgressBar
    from gossip.operators.profile import Profile
    from gossip.operators.worker import Worker
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import Reporter, ResultWriter
    from gossip.schemas.summary import Summary

_SIGNAL_EXIT = 128


def run_scan(options: ScanOptions) -> int:
    """Run a scan and return its exit code. Raises MisuseError before anything is scanned, and the errors of outputs."""
    config = _config(options)
    _use_storage_options(config, options)
    sources = OpenedSources(target for target in config.targets if not is_waiting(target))
    _check_outputs(config, options)
    known = _known(options)
    to = _topic(config, options, known)
    with remembering(options, config, to) as session, fetching(config, options) as here:
        sources.add(target for target in here.targets if target not in config.targets)
        final = replace(here, tenant_key=session.state.tenant_key) if session else here
        if known is not None:
            known.check_key(final.tenant_key, options.state)
        return _run(final, options, session, sources, to, known)


def _known(options: ScanOptions) -> KnownSecrets | None:
    """The secrets of `--baseline`. Raises MisuseError."""
    if options.baseline is None:
        return None
    from gossip.flows.run.baseline import known_secrets

    return known_secrets(options.baseline)


def _topic(config: ScanConfig, options: ScanOptions, known: KnownSecrets | None) -> EventTopic | None:
    """Where events go. Raises MisuseError, and errors of ours where the cluster does not answer."""
    read = any(target.kind == "kafka" for target in config.targets)
    if options.to is None and not options.kafka_options and not read:
        return None
    from gossip.flows.run.topic import event_topic, pairs_of

    pairs = pairs_of(options.kafka_options)
    if read:
        from gossip.connectors.kafka.security import use_options

        use_options(pairs)
    elif options.to is None and pairs:
        raise MisuseError("--kafka-option is for a topic: scan one, or give --to")
    if options.to is None:
        return None
    if options.show_secrets:
        raise MisuseError("--show-secrets and --to exclude each other: events never hold secrets")
    return event_topic(options.to, pairs, options.min_confidence, known)


def _listing(config: ScanConfig, options: ScanOptions, session: Session | None) -> ListReporter | None:
    """The list of secrets, if standard output gets it: where no format is named, on a terminal or with `--all`."""
    if options.fmt is not None or STDIN in options.outputs or not (options.everything or is_terminal(sys.stdout)):
        return None
    from gossip.flows.scan.listing import ListReporter

    return ListReporter(config.targets, session.state.lake if session else None, everything=options.everything)


def _reporters(
    options: ScanOptions,
    bar: ProgressBar | None,
    to: EventTopic | None,
    session: Session | None,
    listing: Reporter | None,
) -> list[Reporter]:
    """The outputs; with a state, lanes send events themselves."""
    from gossip.connectors.report import open_reporter

    changes = options.staged or options.since is not None or options.state is not None
    open_one = partial(open_reporter, rules=options.rules, changes=changes)
    reporters: list[Reporter] = [open_one(None, path) for path in options.outputs]
    elsewhere = options.outputs or to is not None
    if listing is not None:
        reporters.append(listing)
    elif options.fmt is not None or not elsewhere:
        reporters.append(_beside(open_one(options.fmt, None, debug=options.debug), bar))
    if to is not None and session is None:
        from gossip.connectors.kafka.events import EventReporter

        reporters.append(EventReporter(to))
    return reporters


def _run(
    config: ScanConfig,
    options: ScanOptions,
    session: Session | None,
    sources: OpenedSources,
    to: EventTopic | None,
    known: KnownSecrets | None,
) -> int:
    from gossip.flows.run.detector import build_detector, build_first_look
    from gossip.operators.worker import Worker

    detector = build_detector(config) if options.quiet else build_detector(config, say_compiling)
    _say_warnings(detector, options)
    if session is not None:
        session.begin(config, detector)
        session.send_rest()
    bar = _progress_bar(options)
    listing = _listing(config, options, session)
    reporters = _reporters(options, bar, to, session, listing)
    leave_out_outputs()
    worker = Worker(
        config,
        sources,
        lambda: detector,
        session.memory if session else None,
        lambda again: build_first_look(config, detector, again),
    )
    report = RunReport(config, reporters, detector.rule_set, bar, known, partial(new_secrets, worker))
    repeated = len(options.targets) - len(config.targets)
    if repeated and not options.quiet:
        say(f"gossip: {repeated} of {len(options.targets)} targets are named more than once; each is scanned once\n")
    if session is not None:
        report.summary.policy_hash = session.context.policy_hash
    stopped = _guarded(worker, options, report, bar, session)
    if stopped != EXIT_CLEAN and not options.quiet:
        from gossip.flows.scan.summary import say_summary

        say_summary(report, config, options, known, listing)
    return report.summary.exit_code(exit_zero=options.exit_zero) if stopped is None else stopped


def _say_warnings(detector: Detector, options: ScanOptions) -> None:
    """What of the rule file has no effect."""
    from gossip.connectors.report.display import visible

    for warning in () if options.quiet else detector.rule_set.warnings:
        tell(f"gossip: {visible(warning)}\n")


def scan_into(options: ScanOptions, reporter: Reporter) -> Summary:
    """Run a scan whose findings go to `reporter`, and return its totals. Raises MisuseError and what a scan raises."""
    from gossip.flows.run.detector import build_detector
    from gossip.operators.worker import Worker

    config = _config(options)
    sources = OpenedSources(target for target in config.targets if not is_waiting(target))
    with fetching(config, options) as here:
        sources.add(target for target in here.targets if target not in config.targets)
        detector = build_detector(here)
        _say_warnings(detector, options)
        worker = Worker(here, sources, lambda: detector, None)
        report = RunReport(here, [reporter], detector.rule_set, new=partial(new_secrets, worker))
        try:
            _execute(worker, options, report, None)
            report.close()
        finally:
            report.abort()
    return report.summary


def _use_storage_options(config: ScanConfig, options: ScanOptions) -> None:
    """Give the options to what they are for. Raises MisuseError where that is nothing."""
    from gossip.flows.cli.lake import storage_options

    used = use_storage_options(config, storage_options(options.storage_options))
    if options.storage_options and options.state is None and not used:
        raise MisuseError("--storage-option is for object stores: scan one, or give --state DIR and --lake URI too")


def _check_outputs(config: ScanConfig, options: ScanOptions) -> None:
    """Refuse outputs that would overwrite each other, or what is to be read, before one of them is opened."""
    from gossip.connectors.report import STDOUT, format_of

    targets = (t for t in config.targets if t.kind != "stdin" and not is_waiting(t) and not is_elsewhere(t))
    places = [target.location for target in targets]
    taken = {os.path.realpath(place): "a target" for place in places}
    read = ((options.rules, "rule file"), (options.tenant_key_file, "tenant key file"), (options.baseline, "baseline"))
    for path, what in read:
        if path:
            taken[os.path.realpath(path)] = f"the {what}"
    if options.fmt is not None:
        format_of(options.fmt, None)
        taken[STDOUT] = "the output of --format"
    for path in options.outputs:
        format_of(None, path)
        place = path if path == STDOUT else os.path.realpath(path)
        if place in taken and (place == STDOUT or not os.path.isdir(place)):
            raise MisuseError(f"output {path}: is {taken[place]} too; choose another place")
        taken[place] = "another output"


def _config(options: ScanOptions) -> ScanConfig:
    chosen = [name for name, on in (("staged", options.staged), ("since", options.since is not None)) if on]
    if not options.history:
        chosen.append("checkout")
    if len(chosen) > 1:
        raise MisuseError("--staged, --since and --no-history exclude each other")
    return scan_config(
        options.targets,
        mode=chosen[0] if chosen else "history",
        since=options.since,
        refs=(*(f"refs/heads/{name}" for name in options.branches), *options.refs),
        excluded_refs=options.excluded_refs,
        all_refs=options.all_refs,
        whole_files=options.whole_files,
        gitignore=options.gitignore,
        ignored=options.ignored,
        verify_packs=options.verify_packs,
        rules=options.rules,
        enabled_rules=options.enabled_rules,
        disabled_rules=options.disabled_rules,
        show_secrets=options.show_secrets,
        min_confidence=options.min_confidence,
        segment_bytes=options.segment_bytes,
        whole_blobs=options.whole_blobs,
        tenant_key=tenant_key_of(options.tenant_key_file),
        decode=options.decode,
        decode_depth=options.decode_depth,
        archives=options.archives,
        scan_binary=options.scan_binary,
        reachable_only=options.reachable_only,
        allow_comments=options.allow_comments,
        no_git=options.no_git,
    )


def _progress_bar(options: ScanOptions) -> ProgressBar | None:
    if options.quiet or options.no_progress or not is_terminal(sys.stderr) or os.environ.get("TERM") == "dumb":
        return None
    from rich.console import Console

    from gossip.flows.scan.progress import ProgressBar

    return ProgressBar(Console(stderr=True))


def _beside(reporter: Reporter, bar: ProgressBar | None) -> Reporter:
    if bar is None or not is_terminal(sys.stdout):
        return reporter
    from gossip.flows.scan.progress import Interleaved

    return Interleaved(reporter, bar)


def _guarded(
    worker: Worker,
    options: ScanOptions,
    report: RunReport,
    bar: ProgressBar | None,
    session: Session | None,
) -> int | None:
    """Run the flow and end the report; an exit code where the run did not reach its end, else None."""
    from gossip.flows.process.cluster import Interrupted

    try:
        try:
            worker.profile = _profile(options, report)
            _execute(worker, options, report, bar)
        except Interrupted as stop:
            report.interrupted(f"by {stop}")
            _end(report, session, bar)
            return _SIGNAL_EXIT + stop.number
        _end(report, session, bar)
    except BrokenPipeError:
        # The reader has seen enough, and nobody else wants to see more: no error.
        return EXIT_CLEAN
    finally:
        report.abort()
        if bar is not None:
            bar.stop()
    return None


def _end(report: RunReport, session: Session | None, bar: ProgressBar | None) -> None:
    """End the outputs, and write the run down whatever became of them."""
    if bar is not None:
        bar.stop()
    try:
        report.close()
    finally:
        if session is not None:
            session.end(report.summary)


def _profile(options: ScanOptions, report: RunReport) -> Profile | None:
    if not options.profile:
        return None
    from gossip.flows.scan.profile import profile_of_run
    from gossip.operators.profile import OUTPUT

    profile = profile_of_run()
    report.write = profile.timed(OUTPUT, report.write)  # type: ignore[method-assign]
    return profile


def _execute(worker: Worker, options: ScanOptions, report: RunReport, bar: ProgressBar | None) -> None:
    from gossip.flows.process.cluster import run_cluster, run_single, supported
    from gossip.flows.scan.dataflow import build_flow
    from gossip.flows.scan.profile import Profiles

    config = worker.config
    profiles = None if worker.profile is None else Profiles(worker.profile)
    processes = options.jobs or processes_for(config)
    if processes > 1 and supported() and not any(target.kind == "stdin" for target in config.targets):

        def started() -> None:
            if bar is not None:
                bar.start()
            if not options.quiet:
                # What the summary needs is loaded while the others work.
                import gossip.flows.scan.summary  # noqa: F401

        def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
            if worker.profile is not None:
                worker.profile.restart()
            worker.in_cluster(number)
            return build_flow(worker, writer)

        worker.for_cluster(processes)
        run_cluster(
            processes, make_flow, report.write, started, farewell=None if profiles is None else profiles.farewell()
        )
    else:
        if bar is not None:
            bar.start()
        run_single(build_flow(worker, lambda: DirectWriter(report, owner=False)))
    if profiles is not None:
        say(profiles.table())
