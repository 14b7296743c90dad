"""The text that `gossip scan` prints on stderr when it ends: the summary, unused configuration, and the next step.

Rule and ignore files in a target are used only if they are named: anyone who can write to it could silence its scan.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from collections.abc import Collection
from dataclasses import asdict, replace
from itertools import chain, count
from typing import TYPE_CHECKING, Any

from gossip.connectors.git.detect import small_text
from gossip.connectors.report.display import counted, shell_line, visible
from gossip.connectors.report.formats import FORMATS, format_of
from gossip.connectors.report.places import from_here, location
from gossip.connectors.report.summary import Shown, summary_lines
from gossip.connectors.report.terminal import columns_of, use_color
from gossip.flows.process.command_line import command
from gossip.flows.process.stdio import is_pipe, is_terminal, say, tell
from gossip.flows.run.lake_names import VARIABLE, lake_words, usual_state
from gossip.flows.scan.options import ScanOptions
from gossip.flows.settings import BASELINE_NAME
from gossip.flows.settings.advice import settings_lines
from gossip.flows.settings.options import Configurable
from gossip.flows.targets.naming import is_organisation
from gossip.schemas.credentials import without_credentials
from gossip.schemas.options import options_of
from gossip.schemas.packages import is_installed
from gossip.schemas.permits import Permits
from gossip.schemas.selection import EXCLUDED, NO_PATHS
from gossip.schemas.summary import EXIT_FINDINGS, PARKED

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.report import RunReport
    from gossip.flows.scan.listing import ListReporter
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target

_RULE_FILES = (".gitleaks.toml", ".betterleaks.toml")
_IGNORE_FILES = (".gitleaksignore", ".betterleaksignore", ".secrets.baseline")


class Advice:
    """Produces lines of advice, without line ends. Each command is on an indented line of its own."""

    def __init__(self, options: ScanOptions, targets: Sequence[Target]) -> None:
        self._merged = options
        self._options = options.as_typed()
        """Suggested commands read the settings again, so they repeat only what was typed."""
        self._targets = targets

    def unused(self) -> Iterator[str]:
        """Name the unused rule and ignore files in the targets' roots, each with the command that would use it."""
        found = [(target.name, name) for target in self._targets for name in self._unused_in(target.name)]
        if found and len(self._targets) > 1:
            names = ", ".join(sorted({name for _, name in found}))
            yield f"Not used: {names}, in {counted(len(dict(found)), 'target')}; scan one target to see how to use them"
            return
        for root, name in found:
            path, baseline = (from_here(os.path.join(root, each)) for each in (name, BASELINE_NAME))
            if name == BASELINE_NAME:
                yield f"Not used: {name}. If you trust it, ignore the secrets that it lists:"
                yield self._again("--baseline", path)
            elif name in _RULE_FILES:
                yield f"Not used: {name}. If you trust it, scan with its rules:"
                yield self._again("--rules", path)
            else:
                rules = ("--rules", self._options.rules) if self._options.rules else ()
                elsewhere = (root, "-b", baseline) if baseline != BASELINE_NAME else ()
                yield f"Not used: {name}. If you trust it, convert it to a baseline:"
                yield f"  {command('baseline', 'import', path, *elsewhere, *rules)}"

    def _unused_in(self, root: str) -> list[str]:
        def there(*names: str) -> list[str]:
            return [name for name in names if os.path.isfile(os.path.join(root, name))]

        rules = [] if self._merged.rules else there(*_RULE_FILES)
        # If there is a Gossip baseline, assume that other scanners' files were imported into it.
        return rules + ([] if self._merged.baseline else there(BASELINE_NAME) or there(*_IGNORE_FILES))

    def baseline_check(self) -> str:
        """Return the command that checks this scan's baseline against its targets."""
        if not can_be_repeated(self._options):
            return command("baseline", "check")
        shared = {"baseline", "rules", "decode", "tenant_key_file", "no_settings"}
        return command("baseline", "check", *_words(self._options, shared))

    def baseline(self, known: KnownSecrets | None, summary: Summary) -> Iterator[str]:
        """Say what the baseline left out, or why the one that the settings name was not used."""
        options = self._merged
        if known is not None and not known.has_other_key:
            complete = _sees_all(options) and not known.unseen(options.targets, summary)
            yield known.said(self.baseline_check(), complete=complete).rstrip("\n")
        elif options.settings and options.baseline:
            unused = f"Not used: {visible(options.settings.files.shown(options.baseline))}, because it"
            if known is None:
                yield f"{unused} does not exist; `gossip baseline create` writes it"
            elif options.state is None:
                yield f"{unused} was made with another key; check --tenant-key-file"
            else:
                yield f"{unused} was made with another key than the state's. To use it, scan without the state:"
                yield self._again()

    def state(self) -> Iterator[str]:
        """Name the state if it came from the environment, since the command line does not show it."""
        state = self._options.state
        if state is not None and state == usual_state():
            yield f"State: {visible(state)}, from {VARIABLE}; --no-state scans without it"

    def next_step(self, summary: Summary, *, cut: bool) -> Iterator[str]:
        """Suggest the next step. `cut` means that the list did not show all secrets."""
        options = self._options
        if "interrupted" in summary.losses:
            goes_on = "it resumes where it stopped" if options.state else "with --state DIR, a stopped scan can resume"
            yield f"Next: run it again; {goes_on}"
        elif PARKED in summary.losses:
            yield "Next: fix what could not be read, and let the next scan try it again:"
            yield f"  {command('unpark', *lake_words(options.state))}"
        elif options.state is not None:
            yield "Next: review the open findings:"
            yield f"  {command('findings', *lake_words(options.state))}"
        elif summary.findings:
            yield from self._look_closer(cut=cut)
        elif summary.losses:
            yield "Next: check the content that was not scanned; it may hold secrets"
        elif self._lacks_hook():
            yield "Next: install a hook that refuses commits with secrets:"
            yield f"  {command('install-hook', self._targets[0].name)}"

    def _look_closer(self, *, cut: bool) -> Iterator[str]:
        options = self._options
        pages = [path for path in options.outputs if format_of(None, path) == "html"]
        if pages:
            yield f"Next: open {visible(pages[0])} in a browser"
        elif cut and not all(map(is_installed, FORMATS["html"].needs)):
            yield "Next: list all the secrets:"
            yield self._again("--all")
        elif cut:
            yield "Next: list all the secrets with --all, or write an HTML report:"
            yield self._again("-o", _free_name())
        elif options.fmt == "text":
            yield "Next: revoke the real secrets; removing them from the files is not enough"
        else:
            yield "Next: revoke the real secrets. To see the details of each one, run:"
            yield self._again("-v")

    def _lacks_hook(self) -> bool:
        """Return whether the only target is a plain clone with no pre-commit hook and no core.hooksPath."""
        if len(self._targets) != 1:
            return False
        folder = os.path.join(self._targets[0].name, ".git")
        if not os.path.isdir(folder) or os.path.lexists(f"{folder}/hooks/pre-commit"):
            return False
        return "hookspath" not in small_text(f"{folder}/config").lower()

    def _again(self, *more: str) -> str:
        """Return this scan's command with `more` options, and without outputs, topic, state or verification."""
        if not can_be_repeated(self._options):
            return f"  (the same command with {shell_line(*more)})"
        plain: dict[str, Any] = {"state": None, "lake": None, "to": None, "fmt": None, "outputs": (), "verify": False}
        plain |= asdict(Permits())
        again = replace(self._options, **plain, everything=False, no_state=usual_state() is not None)
        return f"  {command('scan', *_words(again), *more)}"


def _free_name() -> str:
    """Return a report file name that is not in use."""
    names = (f"report-{number}.html" if number > 1 else "report.html" for number in count(1))
    return next(name for name in names if not os.path.lexists(name))


def can_be_repeated(options: ScanOptions) -> bool:
    """Return whether a printed command can repeat the scan: pipes are consumed, and credentials are never shown."""
    urls = (target for target in options.targets if "://" in target)
    logins = any(("?" in url and not is_organisation(url)) or without_credentials(url) != url for url in urls)
    spent = any(map(is_pipe, options.targets))
    return not (logins or spent or options.storage_options or options.kafka_options)


def _words(options: ScanOptions, only: Collection[str] | None = None) -> Iterator[str]:
    """Yield the targets and the options that matter as arguments; with `only`, just the options of those fields."""
    yield from (f"./{target}" if target.startswith("-") else target for target in options.targets)
    overriding = options.typed.intersection(options_of(Configurable))
    for name, one in options_of(ScanOptions).items():
        if name != "notify" and (only is None or name in only):  # its URLs hold tokens
            yield from chain.from_iterable(one.spelled(getattr(options, name), typed=name in overriding))


def say_summary(  # noqa: PLR0913
    report: RunReport,
    config: ScanConfig,
    options: ScanOptions,
    known: KnownSecrets | None,
    listing: ListReporter | None,
    next_steps: list[str] | None = None,
    *,
    verdicts: str = "",
    still_open: str = "",
) -> None:
    """Print what was scanned, found, skipped and lost, and on a terminal the next step.

    `next_steps` replaces that step, and is printed with or without a terminal. `verdicts` is the verification summary,
    and `still_open` the line on the findings of earlier scans.
    """
    summary, rows = report.summary, listing.rows if listing is not None else []
    brief = listing is not None and not options.everything
    shown = Shown(
        levels=report.secrets,
        presence=Counter(row.presence for row in rows),
        remembered=options.state is not None,
        still_open=still_open,
        brief=brief,
        debug=options.debug,
        columns=columns_of(sys.stderr),
        color=use_color(is_terminal=is_terminal(sys.stderr)),
    )
    say("".join(f"{line}\n" for line in summary_lines(summary, shown)) + verdicts)
    advice = Advice(options, config.targets)
    revision = options.settings_from or options.since
    lines = [
        *settings_lines(options, options.targets, revision, shared=options.share is not None),
        *advice.baseline(known, summary),
        *advice.unused(),
        *advice.state(),
    ]
    if "exclude" in options.typed and not summary.skipped[EXCLUDED] and _lists_all_paths(options, summary):
        lines.append("--exclude matched no path; give it one pattern each time, relative to the target")
    if not options.exit_zero:
        lines += _passed(report)
    if next_steps is not None:
        lines += next_steps
    elif is_terminal(sys.stdout):
        lines += advice.next_step(summary, cut=listing is not None and listing.shown < len(rows))
    tell("".join(f"{line}\n" for line in lines))


def _passed(report: RunReport) -> Iterator[str]:
    """Say which findings do not fail the scan."""
    threshold = report.threshold
    if threshold.low:
        yield threshold.low_line(location)
    others = report.secrets.total() > len(threshold.low)
    if others and report.summary.exit_code() == EXIT_FINDINGS and not threshold.reached:
        yield f"Passed: all findings are below the fail-on level, which is {threshold.level}"


def _lists_all_paths(options: ScanOptions, summary: Summary) -> bool:
    return not (options.state or options.staged or options.since or summary.losses or summary.notes[NO_PATHS])


def _sees_all(options: ScanOptions) -> bool:
    """Return whether the scan covered everything, so that a secret it did not find is absent."""
    refs = options.branches or options.refs or options.excluded_refs
    chosen = options.state is not None or options.staged or options.since is not None or not options.history
    return not (chosen or refs or options.without_filters() or options.settings_from or options.no_git)
