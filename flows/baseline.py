"""Implementation of `gossip baseline`."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import click

from gossip.flows.process.stdio import say
from gossip.flows.scan.options import ScanOptions
from gossip.flows.settings import BASELINE_NAME
from gossip.flows.settings.options import Configurable
from gossip.schemas.errors import MisuseError
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS, EXIT_INCOMPLETE

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.baseline.book import Baseline, Entry
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

LOSSES_SHOWN = 10


@dataclass(frozen=True)
class BaselineOptions(Configurable):
    """One field per option; see `gossip baseline create --help`."""

    targets: tuple[str, ...] = ()
    history: bool = True
    tenant_key_file: str | None = None
    jobs: int | None = None
    quiet: bool = False
    reason: str = ""

    @property
    def file(self) -> str:
        """The path of the baseline."""
        return BASELINE_NAME if self.baseline is None else self.baseline


def create(options: BaselineOptions) -> int:
    """Write a new baseline. Raises MisuseError, also if the file exists."""
    from gossip.flows.run.baseline import entries_of, secrets_among, write_baseline

    if os.path.exists(options.file):
        raise MisuseError(f"{options.file}: already exists; `gossip baseline update` adds to it")
    baseline = _empty(options)
    findings, summary = _scanned(options)
    _add(baseline, entries_of(findings, options.reason))
    write_baseline(options.file, baseline)
    return _finish(options, summary, f"known secrets: {secrets_among(baseline)}")


def update(options: BaselineOptions, *, prune: bool) -> int:
    """Add new secrets to a baseline; with `prune`, remove entries that match nothing. Raises MisuseError."""
    from gossip.flows.run.baseline import entries_of, secrets_among, write_baseline

    baseline, known = _opened(options)
    findings, summary = _scanned(options)
    fresh = [finding for finding in findings if not known.covers(finding)]
    added = entries_of(fresh, options.reason)
    gone: list[Entry] = []
    unseen = _match_filtered(options, known, summary) if prune else ""
    if unseen:
        say(f"gossip: no entries were removed: their secrets may be in {unseen}\n")
    elif prune:
        gone = list(known.unmet())
    for one in gone:
        del baseline.entries[one.known]
    _add(baseline, added)
    write_baseline(options.file, baseline)
    changes = f"added: {secrets_among(added)}, removed: {secrets_among(gone)}"
    return _finish(options, summary, f"known secrets: {secrets_among(baseline)}; {changes}")


def check(options: BaselineOptions) -> int:
    """List the entries that match nothing on stdout. Raises MisuseError."""
    from gossip.connectors.report.display import visible
    from gossip.flows.run.baseline import entries_of, secrets_among

    baseline, known = _opened(options)
    findings, summary = _scanned(options)
    fresh = entries_of((finding for finding in findings if not known.covers(finding)), "")
    unseen = _match_filtered(options, known, summary)
    unmet = list(known.unmet())
    for one in unmet:
        click.echo(visible(f"matches nothing: {one.shown}"))
    changes = f"no longer found: {secrets_among(unmet)}; new secrets: {secrets_among(fresh)}"
    code = _finish(options, summary, f"known secrets: {secrets_among(baseline)}; {changes}")
    if unmet and unseen:
        say(f"gossip: keep these entries: their secrets may be in {unseen}\n")
    return code or (EXIT_FINDINGS if unmet else EXIT_CLEAN)


def import_(options: BaselineOptions, source: str, kind: str, hmac_key_file: str | None) -> int:
    """Add the findings that another scanner's file refers to, and list its unmatched entries. Raises MisuseError."""
    from gossip.connectors.report.display import visible
    from gossip.engine.baseline.foreign.matching import match_claims
    from gossip.engine.baseline.foreign.reading import read_claims
    from gossip.engine.usertext import read_text
    from gossip.flows.run.baseline import entries_of, secrets_among, write_baseline

    claims = read_claims(read_text(source), source, kind)
    key = None if hmac_key_file is None else read_text(hmac_key_file).rstrip("\r\n").encode()
    baseline = _opened(options)[0] if os.path.exists(options.file) else _empty(options)
    findings, summary = _scanned(options, show_secrets=True)
    met = match_claims(claims, findings, _spellings, key)
    before = secrets_among(baseline)
    for one in met:
        entries = entries_of(one.findings, options.reason or one.claim.reason)
        _add(baseline, (entry for entry in entries if entry.known not in baseline.entries))
    write_baseline(options.file, baseline)
    missed = [one for one in met if one.problem]
    for one in missed:
        click.echo(visible(f"matches nothing: {one.claim.shown}: {one.problem}"))
    count = len(met) - len(missed)
    code = _finish(
        options, summary, f"imported entries: {count} of {len(met)}; added secrets: {secrets_among(baseline) - before}"
    )
    return code or (EXIT_FINDINGS if missed else EXIT_CLEAN)


def _match_filtered(options: BaselineOptions, known: KnownSecrets, summary: Summary) -> str:
    """Look for the unmatched entries in a scan without filters. Returns a description of what is still unseen."""
    if (lifted := options.without_filters()) and any(known.unmet()):
        try:
            findings, summary = _scanned(replace(options, quiet=True, **lifted))
        except MisuseError:  # a rule may be disabled because it cannot be compiled
            return "text that only the disabled rules match"
        for finding in findings:
            known.covers(finding)
    return known.unseen(options.targets, summary)


def _spellings(finding: Finding) -> Iterable[str]:
    """Return the paths that other scanners may give a finding: relative to the target or its parent, or absolute."""
    from gossip.engine.baseline.foreign.claims import plain_path

    whole = os.path.realpath(finding.target)
    bases = ("", finding.target, whole, os.path.basename(whole))
    return {plain_path(os.path.join(base, finding.path) if finding.path else base) for base in bases}


def _opened(options: BaselineOptions) -> tuple[Baseline, KnownSecrets]:
    from gossip.flows.run.baseline import KnownSecrets, open_baseline

    baseline = open_baseline(options.file)
    known = KnownSecrets(options.file, baseline)
    known.check_key(_key(options))
    return baseline, known


def _empty(options: BaselineOptions) -> Baseline:
    from gossip.engine.baseline.book import Baseline
    from gossip.engine.identity import tenant_key_id

    return Baseline(tenant_key_id(_key(options)).hex())


def _key(options: BaselineOptions) -> bytes:
    from gossip.flows.run.keys import open_tenant_key, tenant_key_of

    return tenant_key_of(options.tenant_key_file) or open_tenant_key()


def _add(baseline: Baseline, entries: Iterable[Entry]) -> None:
    for one in entries:
        baseline.add(one)


def _scanned(options: BaselineOptions, *, show_secrets: bool = False) -> tuple[list[Finding], Summary]:
    """Scan and return the findings and summary. Findings contain their secrets only with `show_secrets`."""
    from gossip.flows.run.baseline import Collected
    from gossip.flows.scan.command import scan_into

    collected = Collected()
    scan = ScanOptions(
        options.targets or (".",),
        jobs=options.jobs,
        history=options.history,
        tenant_key_file=options.tenant_key_file,
        quiet=options.quiet,
        no_progress=True,
        **options.detection(show_secrets=show_secrets),
    )
    summary = scan_into(scan, collected)
    return collected.findings, summary


def _finish(options: BaselineOptions, summary: Summary, message: str) -> int:
    from gossip.connectors.report.display import visible

    if not options.quiet:
        say(f"gossip: {options.file}: {message}\n")
    for loss in summary.losses_named[:LOSSES_SHOWN]:
        say(visible(f"gossip: not scanned: {loss.where}: {loss.kind} {loss.detail}".rstrip()) + "\n")
    return EXIT_INCOMPLETE if summary.losses else EXIT_CLEAN
