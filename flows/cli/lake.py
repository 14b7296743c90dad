"""`gossip lake`: update, rebuild, compact, vacuum and verify."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from gossip.flows.cli.command import Group
from gossip.flows.cli.options import lake_argument, storage_option
from gossip.flows.run.lake_names import find_lake
from gossip.schemas.detection import Detection
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS

if TYPE_CHECKING:
    from collections.abc import Callable


@click.group(cls=Group)
def lake() -> None:
    """Maintain the lake, which is the set of Delta tables in which scans save their findings.

    Each command takes a state folder or the URI of the tables; default: $GOSSIP_STATE.
    """


@lake.command()
@lake_argument
@storage_option
def update(place: str, options: tuple[str, ...]) -> None:
    """Bring the tables findings, secrets and targets up to date.

    Scans, watches, decisions and verifications do this themselves. Run it if none of them has run since an acceptance
    expired, or since you upgraded Gossip.
    """
    _update(place, options, from_scratch=False)


@lake.command()
@lake_argument
@storage_option
def rebuild(place: str, options: tuple[str, ...]) -> None:
    """Compute the tables findings, secrets and targets again from all events.

    Scans and queries may run meanwhile.
    """
    _update(place, options, from_scratch=True)


def _update(place: str, options: tuple[str, ...], *, from_scratch: bool) -> None:
    from gossip.connectors.lake.derived import updating
    from gossip.connectors.lake.maintain import derived_tables, tables
    from gossip.connectors.report.display import counted

    found = find_lake(place, options)
    tables(found)  # raises if there is no lake
    updating.update(found, rebuild=from_scratch)
    for table in derived_tables(found):
        click.echo(f"{table.name}: {counted(sum(file.rows or 0 for file in table.data_files()), 'row')}")


@lake.command()
@lake_argument
@click.option("--if-needed", is_flag=True, help="Skip tables that have few files.")
@storage_option
def compact(place: str, *, if_needed: bool, options: tuple[str, ...]) -> None:
    """Merge small files into larger ones. Scans and queries may run meanwhile."""
    from gossip.connectors.lake.maintain import compact as run

    for done in run(find_lake(place, options), only_if_needed=if_needed):
        click.echo(f"{done.table}: {done.files_before} files, now {done.files_after}")


@lake.command()
@lake_argument
@click.option(
    "--retention-hours",
    type=click.IntRange(0),
    metavar="N",
    default=168,
    show_default=True,
    help="Keep files for this many hours.",
)
@click.option("--dry-run", is_flag=True, help="Count the files; remove nothing.")
@click.option("--force", is_flag=True, help="Allow less than 168 hours. No scan or query may be running.")
@storage_option
def vacuum(place: str, *, retention_hours: int, dry_run: bool, force: bool, options: tuple[str, ...]) -> None:
    """Remove files that no table references any more."""
    from gossip.connectors.lake.maintain import vacuum as run

    removed = run(find_lake(place, options), retention_hours=retention_hours, dry_run=dry_run, force=force)
    for table, files in removed.items():
        click.echo(f"{table}: {files} files {'to remove' if dry_run else 'removed'}")


@lake.command()
@lake_argument
@click.option("--rules", metavar="FILE", help="Rules used to look for secrets in the tables; default: built in.")
@storage_option
def verify(place: str, rules: str | None, options: tuple[str, ...]) -> None:
    """Check that the tables are consistent and contain no secret.

    No provider is contacted. To learn whether secrets still work, use `gossip verify`.

    Exit codes: 0 all checks pass; 1 some fail, and are printed with the ids of the affected rows.
    """
    from gossip.connectors.lake.consistency import verify as run

    report = run(find_lake(place, options), _secret_test(rules))
    for violation in report.violations:
        click.echo(f"{violation.check}: {violation.rows} rows: {violation.meaning}")
        for row in violation.ids:
            click.echo(f"  {row}")
        if violation.rows > len(violation.ids):
            click.echo(f"  and {violation.rows - len(violation.ids)} more")
    click.echo(
        f"{report.occurrences} occurrences, {report.units} units, {report.checks} checks, "
        f"{len(report.violations)} violated",
        err=True,
    )
    sys.exit(EXIT_FINDINGS if report.violations else EXIT_CLEAN)


def _secret_test(rules: str | None) -> Callable[[str], bool]:
    from gossip.flows.run.config import config_of
    from gossip.flows.run.detector import build_detector

    detector = build_detector(config_of(Detection(rules=rules)))

    def holds_secret(text: str) -> bool:
        return bool(detector.scan([text.encode("utf-8", "replace")]).matches)

    return holds_secret
