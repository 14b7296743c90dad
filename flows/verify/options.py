"""The options of `gossip verify`, with their flags and help texts. `Permits` declares the rest."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.schemas.options import KAFKA_HELP, option
from gossip.schemas.permits import Permits


@dataclass(frozen=True)
class VerifyOptions(Permits):
    """The parsed command line of `gossip verify`."""

    state: str
    dry_run: bool = option(False, "--dry-run", "List the hosts that would be contacted; send nothing.")
    rule_globs: tuple[str, ...] = option((), "--rule", "Only findings of these rules.", metavar="GLOB")
    targets: tuple[str, ...] = option((), "--target", "Only findings in these targets.", metavar="GLOB")
    secrets: tuple[str, ...] = option(
        (),
        "--secret --finding",
        "Only the secret with this hash or finding id, whatever its status and level.",
        metavar="HASH",
    )
    again: bool = option(False, "--again", "Verify even if the last result has not expired.")
    rules: str | None = option(None, "--rules", "Rule file that the scan used; default: built in.", metavar="FILE")
    fmt: str | None = option(
        None, "-f --format", "Format of stdout: table (default on a terminal) or jsonl.", metavar="FORMAT"
    )
    everything: bool = option(False, "--all", "List all secrets, not only as many as fit a screen.")
    to: str | None = option(None, "--to", "Also send each result to this topic, kafka://host/topic.", metavar="URL")
    kafka_options: tuple[str, ...] = option((), "--kafka-option", KAFKA_HELP, metavar="KEY=VALUE")
    storage_options: tuple[str, ...] = option((), "--storage-option", STORAGE_HELP, metavar="KEY=VALUE")
    tenant_key_file: str | None = option(
        None, "--tenant-key-file", "The key for hashing secrets that the scan was given, if any.", metavar="FILE"
    )
    exit_zero: bool = option(False, "--exit-zero", "Exit with 0, not 1, when secrets work.")
    quiet: bool = option(False, "-q --quiet", "No progress and no summary.")
    debug: bool = option(False, "--debug", "Show tracebacks of errors.")
