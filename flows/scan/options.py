"""The options of `gossip scan`, with their flags and help texts."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.flows.run.lake_names import STORAGE_HELP, VARIABLE
from gossip.flows.settings.options import Configurable
from gossip.schemas.options import option
from gossip.schemas.permits import Permits


@dataclass(frozen=True, repr=False, eq=False)
class ScanOptions(Permits, Configurable):
    """The parsed command line of a scan."""

    targets: tuple[str, ...]
    jobs: int | None = option(None, "-j --jobs", "Processes; default: one per CPU; 1 for small input.", bounds=(1, 256))
    fmt: str | None = option(
        None,
        "-f --format",
        "Format of stdout: text, jsonl, json, sarif, github, gitlab, markdown, csv, junit, html, parquet. "
        "Default: a list on a terminal, else jsonl.",
    )
    everything: bool = option(False, "--all", "List all secrets, not only those that fit a screen, even into a pipe.")
    outputs: tuple[str, ...] = option((), "-o --output", "Write to FILE, format by extension.", metavar="FILE")
    to: str | None = option(
        None, "--to", "Send findings to this topic, kafka://host/topic, instead of to stdout.", metavar="URL"
    )
    kafka_options: tuple[str, ...] = option(
        (), "--kafka-option", "TLS, login: docs/use/stream.md.", metavar="KEY=VALUE"
    )
    staged: bool = option(False, "--staged", "Git: scan only the staged changes.")
    since: str | None = option(None, "--since", "Git: scan only what is in HEAD but not in REV.", metavar="REV")
    all_refs: bool = option(False, "--all-refs", "Git, with --since: scan all refs, not only HEAD.")
    whole_files: bool = option(
        False, "--whole-files", "Git, with --staged or --since: also report existing secrets in changed files."
    )
    branches: tuple[str, ...] = option((), "--branch", "Git: only branches that match this glob.", metavar="PATTERN")
    refs: tuple[str, ...] = option((), "--ref", "Git: only these refs, e.g. v1.* or refs/pull/*.", metavar="PATTERN")
    excluded_refs: tuple[str, ...] = option((), "--exclude-ref", "Git: all refs but these.", metavar="PATTERN")
    history: bool = option(True, "--history/--no-history", "Git: scan every commit, or only tracked files on disk.")
    no_git: bool = option(False, "--no-git", "Scan a repository as a plain folder: all files, no history.")
    ignored: bool = option(False, "--ignored", "Git: also scan ignored files in the worktree.")
    verify_packs: bool = option(False, "--verify-packs", "Git: verify the checksums of packs and their objects.")
    gitignore: bool = option(False, "--gitignore", "Files: skip what .gitignore files exclude.")
    tenant_key_file: str | None = option(
        None, "--tenant-key-file", "Key of the secret hashes: 32 bytes, or 64 hex digits.", metavar="FILE"
    )
    settings_from: str | None = option(
        None, "--settings-from", "Git: read .gossip.toml from REV; default: the REV of --since.", metavar="REV"
    )
    state: str | None = option(
        None, "--state", f"Keep state in DIR; scan and report only what is new. Default: ${VARIABLE}.", metavar="DIR"
    )
    no_state: bool = option(False, "--no-state", f"Scan everything and keep no state, even if ${VARIABLE} is set.")
    lake: str | None = option(
        None, "--lake", "With --state or --share: where findings are kept; default: DIR/lake.", metavar="URI"
    )
    storage_options: tuple[str, ...] = option((), "--storage-option", STORAGE_HELP, metavar="KEY=VALUE")
    share: str | None = option(
        None, "--share", "Divide the targets among all machines that run this command; with --lake.", metavar="NAME"
    )
    lease: str | None = option(
        None,
        "--lease",
        "With --share: time until an unresponsive machine's work is taken over; default: 60s.",
        metavar="TIME",
    )
    same_paths: bool = option(False, "--same-paths", "With --share: local paths hold the same data on all machines.")
    exit_zero: bool = option(False, "--exit-zero", "Exit with 0, not 1, when there are findings.")
    quiet: bool = option(False, "-q --quiet", "No progress bar and no summary.")
    no_progress: bool = option(False, "--no-progress", "No progress bar.")
    profile: bool = option(False, "--profile", "Show where the time went, by phase and process.")
    debug: bool = option(False, "--debug", "Show what each gate rejected, and tracebacks of errors.")
    verify: bool = option(False, "--verify", "Send the secrets to their providers to check if they work.")
