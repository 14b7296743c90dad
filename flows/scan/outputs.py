"""The outputs of a scan: files, a Kafka topic, and standard output with its progress bar."""

from __future__ import annotations

import os
import sys
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.disk.reading import leave_out_outputs
from gossip.connectors.report.base import Options
from gossip.flows.process.stdio import is_terminal
from gossip.flows.run.threshold import Threshold
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import STDIN
from gossip.flows.targets.urls import is_elsewhere
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.report.today import Today
    from gossip.flows.run.catalog import Catalogued
    from gossip.flows.run.report import RunReport
    from gossip.flows.run.scan import Scan
    from gossip.flows.run.session import Session
    from gossip.flows.scan.listing import ListReporter
    from gossip.flows.scan.options import ScanOptions
    from gossip.flows.scan.progress import ProgressBar
    from gossip.flows.scan.today import Searched
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.excerpts import SourceLines
    from gossip.schemas.finding import SecretKey
    from gossip.schemas.protocols import KnownSecrets, Reporter
    from gossip.schemas.summary import Summary


class Outputs(NamedTuple):
    """The open outputs of a scan."""

    reporters: list[Reporter]
    bar: ProgressBar | None
    listing: ListReporter | None
    """The reporter, also in `reporters`, that prints the human-readable list of secrets."""


def open_outputs(
    config: ScanConfig,
    options: ScanOptions,
    session: Session | None,
    to: EventTopic | None,
    searched: Mapping[str, Searched] | None = None,
) -> Outputs:
    """Open all outputs, and exclude their files from the scan. Raises GossipError."""
    shown = _report_options(config, options, session, searched)
    bar, listing = _progress_bar(options), _listing(options, shown)
    reporters = _reporters(options, shown, bar, to, session, listing)
    leave_out_outputs()
    return Outputs(reporters, bar, listing)


def report_of(
    scan: Scan, options: ScanOptions, outputs: Outputs, known: KnownSecrets | None, found: Catalogued | None = None
) -> RunReport:
    """Return the report that gives the chosen findings to the outputs, and knows whether they fail the scan."""
    report = scan.report(outputs.reporters, known, outputs.bar)
    report.summary.settings = options.settings.name if options.settings else ""
    report.roles = options.roles
    report.threshold = Threshold(options.fail_on, scan.rules.rules, pass_low=options.pass_low)
    return with_members(report, scan, options, found)


def with_members(report: RunReport, scan: Scan, options: ScanOptions, found: Catalogued | None = None) -> RunReport:
    """Make a report include the losses and counts of the scan's organisations."""
    if options.expansion is not None:
        from gossip.flows.run.members import MemberCounts

        report.members = MemberCounts(options.expansion, scan.config.targets, report.summary, found)
        report.members.shared = options.share is not None
    return report


def check_outputs(config: ScanConfig, options: ScanOptions) -> None:
    """Raise MisuseError if an output would overwrite another output or an input. Call this before opening any."""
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


def _report_options(
    config: ScanConfig, options: ScanOptions, session: Session | None, searched: Mapping[str, Searched] | None
) -> Options:
    """The settings that all outputs share. Only those for people look at the targets again, and load what it takes."""
    lake = session.state.lake if session else None
    states: dict[SecretKey, Today] = {}

    def today(findings: Sequence[Finding], summary: Summary) -> Mapping[SecretKey, Today]:
        from gossip.flows.scan.today import today_of

        # All outputs ask about the same findings when the scan has ended, so the targets are searched only once.
        if not states:
            ordered = sorted(findings, key=Finding.sort_key)
            for key, state in today_of(config, lake, ordered, summary, searched).items():
                wanted = tuple(place for place in state.places if place.role in options.roles)
                states[key] = state._replace(places=wanted or state.places)
        return states

    def lines(findings: Sequence[Finding], summary: Summary) -> SourceLines:
        from gossip.flows.scan.source_lines import lines_of_scan

        return lines_of_scan(config, lake, findings, summary)

    return Options(
        rules=options.rules,
        changes=options.staged or options.since is not None or options.state is not None,
        verified=options.verify,
        today=today,
        lines=lines,
    )


def _listing(options: ScanOptions, shown: Options) -> ListReporter | None:
    """The list of secrets for standard output: on a terminal or with `--all`, unless a format is given."""
    if options.fmt is not None or STDIN in options.outputs or not (options.everything or is_terminal(sys.stdout)):
        return None
    from gossip.flows.scan.listing import ListReporter

    return ListReporter(shown, everything=options.everything)


def _reporters(
    options: ScanOptions,
    shown: Options,
    bar: ProgressBar | None,
    to: EventTopic | None,
    session: Session | None,
    listing: Reporter | None,
) -> list[Reporter]:
    """Open the reporters. An incremental scan has none for the topic, because its shards send the events themselves."""
    from gossip.connectors.report import open_reporter

    open_one: Callable[..., Reporter] = partial(open_reporter, **shown._asdict())
    reporters: list[Reporter] = [open_one(None, path) for path in options.outputs]
    elsewhere = options.outputs or to is not None
    if listing is not None:
        reporters.append(listing)
    elif options.fmt is not None or not elsewhere:
        reporters.append(_interleaved(open_one(options.fmt, None, debug=options.debug), bar))
    if to is not None and session is None:
        from gossip.connectors.kafka.events import EventReporter

        reporters.append(EventReporter(to))
    return reporters


def _progress_bar(options: ScanOptions) -> ProgressBar | None:
    if options.quiet or options.no_progress or not is_terminal(sys.stderr) or os.environ.get("TERM") == "dumb":
        return None
    from rich.console import Console

    from gossip.flows.scan.progress import ProgressBar

    return ProgressBar(Console(stderr=True))


def _interleaved(reporter: Reporter, bar: ProgressBar | None) -> Reporter:
    if bar is None or not is_terminal(sys.stdout):
        return reporter
    from gossip.flows.scan.progress import Interleaved

    return Interleaved(reporter, bar)
