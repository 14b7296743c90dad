"""`gossip scan`."""

from __future__ import annotations

import os
import sys
from dataclasses import replace

import click

from gossip.flows.cli.lake import STORAGE_HELP
from gossip.flows.process.stdio import is_pipe, is_terminal
from gossip.flows.run.lake_names import VARIABLE, usual_state
from gossip.flows.scan.options import ScanOptions
from gossip.schemas.errors import MisuseError


@click.command()
@click.argument("targets", nargs=-1, metavar="TARGET...")
@click.option("-j", "--jobs", type=click.IntRange(1, 256), help="Processes; default: one a CPU, one for small input.")
@click.option(
    "-f",
    "--format",
    "fmt",
    help="Format of stdout: text, jsonl, json, sarif, gitlab, csv, junit, html, parquet. Default: a list on a "
    "terminal, else jsonl.",
)
@click.option("--all", "everything", is_flag=True, help="List all secrets, not the first 20; also into a pipe.")
@click.option("-v", "--verbose", is_flag=True, help="All detail, a block for each secret of a file: -f text.")
@click.option("--json", "as_json", is_flag=True, help="One JSON object a line: -f jsonl.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE, format by name.")
@click.option("--to", metavar="URL", help="Send findings to this topic, kafka://host/topic, instead of to stdout.")
@click.option(
    "--kafka-option", "kafka_options", multiple=True, metavar="KEY=VALUE", help="TLS, users: docs/use/stream.md."
)
@click.option("--staged", is_flag=True, help="Git: what the index adds to HEAD.")
@click.option("--since", metavar="REV", help="Git: only what HEAD has and REV has not.")
@click.option("--all-refs", is_flag=True, help="Git, with --since: what any ref has, not only HEAD.")
@click.option(
    "--whole-files", is_flag=True, help="Git, with --staged or --since: old secrets in changed files are reported too."
)
@click.option("--branch", "branches", multiple=True, metavar="PATTERN", help="Git: only these branches; * as in globs.")
@click.option("--ref", "refs", multiple=True, metavar="PATTERN", help="Git: only these refs, as v1.* or refs/pull/*.")
@click.option("--exclude-ref", "excluded_refs", multiple=True, metavar="PATTERN", help="Git: all refs but these.")
@click.option("--history/--no-history", default=True, help="Git: every commit, or only the tracked files on disk.")
@click.option("--no-git", is_flag=True, help="A repository as a plain folder: all files on disk, no history.")
@click.option("--ignored", is_flag=True, help="Git: the checkout's ignored files too.")
@click.option("--reachable-only", is_flag=True, help="Git: leave out findings in objects that no ref leads to.")
@click.option(
    "--verify-packs", is_flag=True, help="Git: check the checksums of packs and of all that is read from them."
)
@click.option("--gitignore", is_flag=True, help="Files: leave out what .gitignore files name.")
@click.option("--rules", "--config", metavar="FILE", help="Rules, also other tools'; default: built in.")
@click.option("--enable-rule", "enabled_rules", multiple=True, metavar="RULE", help="Only: ID, tag:NAME or file:NAME.")
@click.option(
    "--disable-rule", "disabled_rules", multiple=True, metavar="RULE", help="Without: ID, tag:NAME, file:NAME."
)
@click.option("--allow-comments/--no-allow-comments", default=True, help="Obey comments such as gossip:allow.")
@click.option("--min-confidence", type=click.IntRange(0, 10), default=0, help="Leave out findings below, 0 to 10.")
@click.option(
    "--decode",
    type=click.Choice(["off", "anchors", "thorough"]),
    default="anchors",
    show_default=True,
    help="Encoded text: leave alone, decode where a rule's literal shows in it, or decode all.",
)
@click.option("--decode-depth", type=click.IntRange(1, 16), help="Encodings inside one another that are followed: 5.")
@click.option("--archives/--no-archives", default=True, help="Look into archives and structured documents.")
@click.option("--scan-binary", is_flag=True, help="Scan binary content of no known format too.")
@click.option("--show-secrets", is_flag=True, help="Put the secrets into the output. Nothing else ever does.")
@click.option("--tenant-key-file", metavar="FILE", help="32 bytes, or 64 hex digits, that key the secret hashes.")
@click.option("--baseline", metavar="FILE", help="Leave out the secrets that FILE knows: see gossip baseline.")
@click.option(
    "--state", metavar="DIR", help=f"Remember in DIR; scan and report only what is new. Default: ${VARIABLE}."
)
@click.option("--no-state", is_flag=True, help=f"Scan everything and remember nothing, whatever ${VARIABLE} says.")
@click.option("--lake", metavar="URI", help="With --state: where findings are kept; default: DIR/lake.")
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option("--exit-zero", is_flag=True, help="Exit with 0, not 1, when there are findings.")
@click.option("--segment-bytes", type=int, hidden=True, help="Content handed to one database scan.")
@click.option("--whole-blobs", is_flag=True, hidden=True, help="Scan every blob as if there were no other.")
@click.option("-q", "--quiet", is_flag=True, help="No progress bar and no summary.")
@click.option("--no-progress", is_flag=True, help="No progress bar.")
@click.option("--profile", is_flag=True, help="Show where the time went, by phase and process.")
@click.option("--debug", is_flag=True, help="What each gate rejected, and where errors come from.")
def scan(*, verbose: bool, as_json: bool, **values: object) -> None:
    """Scan each TARGET once: a file, a folder, a Git repository (also by URL), or - for standard input.

    A Git worktree's target is its whole history (every blob reachable from any ref) and the files that no commit
    holds yet. A folder inside a worktree is scanned for its files, less what Git ignores; with --staged, --since and
    --no-history it means its repository, as does no TARGET at all. Findings go to stdout, everything else to stderr.

    With --state a scan can be stopped in any way and goes on when it is started again. It reports what this run found;
    `gossip findings --state DIR` shows what all runs found.
    """
    from gossip.flows.scan.command import run_scan

    options = ScanOptions(**values)  # type: ignore[arg-type]
    if not options.targets:
        if not (options.staged or options.since is not None or not options.history):
            raise click.UsageError("Missing argument 'TARGET...': a path (. is here), a URL or - for standard input.")
        options = replace(options, targets=(os.curdir,))  # the repository that one stands in
    options = replace(options, fmt=_format(options, verbose=verbose, as_json=as_json))
    sys.exit(run_scan(_with_state(options)))


def _format(options: ScanOptions, *, verbose: bool, as_json: bool) -> str | None:
    """The format of standard output; None where that is left to who reads it. Raises MisuseError."""
    if as_json and options.fmt not in {None, "jsonl"}:
        raise MisuseError(f"--json and --format {options.fmt} exclude each other")
    if as_json:
        return "jsonl"
    if options.fmt is not None or "-" in options.outputs:
        return options.fmt
    # The list has no room for what these two options add.
    detailed = (options.show_secrets or options.debug) and (options.everything or is_terminal(sys.stdout))
    return "text" if verbose or detailed else None


def _with_state(options: ScanOptions) -> ScanOptions:
    """The options with the environment's state, if the scan can be remembered. Raises MisuseError."""
    if options.state is not None and options.no_state:
        raise MisuseError("--state and --no-state exclude each other")
    passing = options.staged or options.since is not None or any(map(is_pipe, options.targets))
    if options.state is not None or options.no_state or passing or usual_state() is None:
        return options
    # This state is used from many folders: its targets must not all be called `.`.
    whole = (os.path.realpath(name) if os.path.exists(name) else name for name in options.targets)
    return replace(options, state=usual_state(), targets=tuple(whole))
