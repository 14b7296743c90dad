"""The options of `gossip scan`, with their flags and help texts."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gossip.flows.run.lake_names import STORAGE_HELP, VARIABLE
from gossip.flows.settings.options import Configurable
from gossip.schemas.options import KAFKA_HELP, KEY_HELP, LAKE_HELP, NOTIFY_HELP, option
from gossip.schemas.permits import Permits
from gossip.schemas.roles import ROLES

if TYPE_CHECKING:
    from gossip.flows.targets.labels import Listed
    from gossip.flows.targets.organisations import Expansion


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
        metavar="FORMAT",
    )
    everything: bool = option(False, "--all", "List all secrets, not only as many as fit a screen, even into a pipe.")
    outputs: tuple[str, ...] = option(
        (), "-o --output", "Write to FILE, in the format of its extension.", metavar="FILE"
    )
    to: str | None = option(
        None, "--to", "Send findings to this topic, kafka://host/topic, instead of to stdout.", metavar="URL"
    )
    kafka_options: tuple[str, ...] = option((), "--kafka-option", KAFKA_HELP, metavar="KEY=VALUE")
    notify: tuple[str, ...] = option((), "--notify", NOTIFY_HELP, metavar="URL")
    staged: bool = option(False, "--staged", "Scan only the staged changes.")
    since: str | None = option(
        None, "--since", "Scan only what HEAD adds to this commit, branch or tag. REV is not a date.", metavar="REV"
    )
    all_refs: bool = option(False, "--all-refs", "With --since: scan all refs, not only HEAD.")
    whole_files: bool = option(
        False, "--whole-files", "With --staged or --since: also report existing secrets in changed files."
    )
    branches: tuple[str, ...] = option((), "--branch", "Scan only branches that match this glob.", metavar="PATTERN")
    refs: tuple[str, ...] = option((), "--ref", "Scan only these refs, e.g. v1.* or refs/pull/*.", metavar="PATTERN")
    excluded_refs: tuple[str, ...] = option((), "--exclude-ref", "Scan all refs but these.", metavar="PATTERN")
    history: bool = option(True, "--history/--no-history", "Scan every commit, or only tracked files on disk.")
    no_git: bool = option(False, "--no-git", "Scan a repository as a plain folder: all files, no history.")
    ignored: bool = option(False, "--ignored", "In a worktree, also scan the files that Git ignores.")
    verify_packs: bool = option(
        False, "--verify-packs", "Detect damage by the checksums of Git's pack files. This is unrelated to --verify."
    )
    gitignore: bool = option(False, "--gitignore", "In a plain folder, skip what .gitignore files exclude.")
    tenant_key_file: str | None = option(None, "--tenant-key-file", KEY_HELP, metavar="FILE")
    settings_from: str | None = option(
        None, "--settings-from", "Read .gossip.toml from REV; default: the REV of --since.", metavar="REV"
    )
    state: str | None = option(
        None,
        "--state",
        f"Save findings and progress in DIR, and scan and report only what is new. Default: ${VARIABLE}.",
        metavar="DIR",
    )
    no_state: bool = option(False, "--no-state", f"Scan everything and keep no state, even if ${VARIABLE} is set.")
    mirrors_max: str | None = option(
        None, "--mirrors-max", "With --state: keep at most this much of fetched repositories.", metavar="SIZE"
    )
    lake: str | None = option(None, "--lake", f"{LAKE_HELP} Needs --state or --share.", metavar="URI")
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
    roles: tuple[str, ...] = option(
        (),
        "--role",
        f"Report only findings in files with this role: {', '.join(ROLES)}. Repeatable.",
        metavar="ROLE",
        choices=ROLES,
    )
    pass_low: bool = option(False, "--pass-low", "Let low findings pass as hooks do, unless a fail-on level is set.")
    exit_zero: bool = option(False, "--exit-zero", "Exit with 0, not 1, when there are findings.")
    quiet: bool = option(False, "-q --quiet", "No progress bar and no summary.")
    no_progress: bool = option(False, "--no-progress", "No progress bar.")
    profile: bool = option(False, "--profile", "Show where the time went, by phase and process.")
    debug: bool = option(
        False, "--debug", "Count the matches that each filter rejected, and show tracebacks of errors."
    )
    verify: bool = option(False, "--verify", "Send the secrets to their providers to check if they work.")
    lists: tuple[str, ...] = ()
    """The files of `--targets`, whose lines are in `targets`."""
    listed: tuple[Listed, ...] = ()
    """The lines of those files, with their labels."""
    expansion: Expansion | None = None
    """The members of the organisations among the targets, once they have been listed."""

    @property
    def names(self) -> tuple[str, ...]:
        """The targets, with members in the place of organisations."""
        return self.targets if self.expansion is None else self.expansion.names
