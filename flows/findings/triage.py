"""Implementation of `gossip findings` and `gossip findings show`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gossip.connectors.report.display import counted, utf8
from gossip.connectors.report.folding import fold
from gossip.connectors.report.listing import ROWS_MAX, Style, listed
from gossip.flows.findings.deciding import record_decision
from gossip.flows.findings.filters import moment, wanted_of
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.findings.query import default_format, write_answer
from gossip.flows.findings.rows import list_rows, with_source_lines
from gossip.flows.findings.text import finding_lines, verify_command
from gossip.flows.process.command_line import command
from gossip.flows.process.stdio import say
from gossip.flows.run.lake_names import lake_named, lake_words
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import LIVE_STATUSES, Liveness
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS

if TYPE_CHECKING:
    from gossip.connectors.lake.filters import Wanted
    from gossip.connectors.lake.found import Findings
    from gossip.connectors.lake.location import Location

__all__ = ["TABLE_ROWS", "list_findings", "moment", "record_decision", "show_finding", "wanted_of"]

TABLE_ROWS = 100
"""Default row limit of a table written to a file or a pipe."""
_SCREEN_SECRETS = 200
"""Most secrets that are read for one screen. It has fewer rows, but many secrets may be folded into each."""
_CSV_COLUMNS = (
    "finding_id", "rule_id", "description", "level", "confidence", "status", "reason", "until", "decided_by",
    "decided_at", "state", "introduced", "first_seen", "last_seen", "removed_commit", "target", "preview",
    "validation", "unreachable", "places", "authors", "occurrences", *Liveness._fields, "role", "finding_ids",
    "rule_ids", "reopened", "removed_date", "labels", "owners", "locations",
)  # fmt: skip


@interruptible_queries()
def list_findings(values: Mapping[str, Any]) -> int:
    """List findings and return the exit code. Raises MisuseError and lake errors."""
    from gossip.connectors.lake.found import Findings
    from gossip.connectors.report.base import Output

    place = lake_named(values["state"], values["uri"], values["options"])
    chosen = values["fmt"] or default_format(values["output"])
    if chosen == "parquet":
        raise MisuseError("findings are written as table, jsonl or csv; `gossip query` writes Parquet")
    wanted = wanted_of(values)
    if values.get("group_by"):
        return _list_groups(place, wanted, chosen, values)
    limit = values["limit"]
    out = Output(values["output"])
    on_terminal = chosen == "table" and out.is_terminal
    brief = limit is None and chosen == "table" and not values["everything"]
    if brief:
        limit = _SCREEN_SECRETS if on_terminal else TABLE_ROWS
    try:
        with Findings(place, wanted, limit or None, urgent_first=chosen == "table") as found:
            total, shown = found.total, found.shown
            if chosen == "table":
                one_screen = brief and on_terminal
                rows = fold(list_rows(found.summaries()))[: ROWS_MAX if one_screen else None]
                style = Style.of(out, headings=True, ids=True)
                text, shown = listed(with_source_lines(rows, found, values), style, brief=one_screen)
                out.write(utf8(text))
            else:
                for piece in (_csv if chosen == "csv" else _jsonl)(found):
                    out.write(piece)
            footer = _footer(found, shown, values) if on_terminal else ""
        out.commit()
    except BaseException:
        out.abort()
        raise
    if on_terminal:
        say(footer)
    elif shown < total:
        say(f"gossip: {total - shown} more; --limit 0 shows all {total}\n")
    return EXIT_FINDINGS if total and not values["exit_zero"] else EXIT_CLEAN


def _list_groups(place: Location, wanted: Wanted, fmt: str, values: Mapping[str, Any]) -> int:
    from gossip.connectors.lake.groups import grouped

    limit = values["limit"]
    if limit is None and fmt == "table" and not values["everything"]:
        limit = TABLE_ROWS
    answer, total = grouped(place, wanted, values["group_by"], limit)
    write_answer(answer, fmt, values["output"])
    if limit and limit < total:
        say(f"gossip: {total - limit} more; --limit 0 shows all {total}\n")
    return EXIT_FINDINGS if total and not values["exit_zero"] else EXIT_CLEAN


def _footer(found: Findings, shown: int, values: Mapping[str, Any]) -> str:
    """Return the text that follows the list on a terminal: the counts and the next step."""
    if not found.total and (values["live"] or values["liveness"]):
        return (
            f"No secrets to list. Only verified secrets have a verdict; to verify, run:\n  {verify_command(values)}\n"
        )
    if not found.total:
        return "No secrets to list; --status all includes those that were triaged\n"
    levels, first = found.tally()
    more = f"\nand {found.total - shown:,} more; --all shows them\n" if shown < found.total else ""
    counts = ", ".join(f"{levels[level]:,} {level}" for level in LEVELS if level in levels)
    verdicts = found.verdicts()
    if verdicts:
        said = [f"{verdicts[name]:,} {name}" for name in LIVE_STATUSES if name in verdicts]
        unasked = found.total - sum(verdicts.values())
        counts += f"\nProviders say: {', '.join(said)}" + (f"; {unasked:,} not asked" if unasked else "")
    step = "if it is revoked for good, close it" if verdicts.get("revoked") == found.total else "how to revoke it"
    return (
        f"{more}\n{counted(found.total, 'secret')}: {counts}\n"
        f"Next: look at the first, and {step}:\n  {_finding_command('show', first, values)}\n"
    )


def _finding_command(verb: str, finding_id: str, values: Mapping[str, Any]) -> str:
    """Return the command line `gossip findings VERB ID` for this lake."""
    return command("findings", verb, finding_id[:12], *lake_words(values["state"], values["uri"]))


@interruptible_queries()
def show_finding(name: str, values: Mapping[str, Any]) -> None:
    """Write the details of the secret of a finding to stdout. Raises MisuseError and lake errors."""
    from gossip.connectors.lake.filters import Wanted
    from gossip.connectors.lake.found import Findings, resolve
    from gossip.connectors.report.base import Output
    from gossip.connectors.report.display import json_utf8
    from gossip.engine.rules.loader import advice

    place = lake_named(values["state"], values["uri"], values["options"])
    ((tenant, finding),) = resolve(place, [name])
    with Findings(place, Wanted(ids=(finding,))) as found:
        row = next(iter(found.rows()))
        row["also"] = found.also(row["finding_id"], finding)
        rows = with_source_lines(list_rows(found.summaries() if values["fmt"] != "json" else []), found, values)
        last_check = found.verification(tenant, row["secret_hash"]) if row["live"] else None
        branch = found.branch(tenant, row["target_id"], row["secret_hash"]) if row["state"] == "open" else None
    references, checks = advice(Path(values["rules_file"]) if values["rules_file"] else None)
    row["references"] = list(references.get(row["rule_id"], ()))
    # The rule whose check got an answer identifies the provider, even if this finding comes from a generic rule.
    answered = last_check["rule_id"] if last_check and row["live"] != "unclear" else ""
    revoking = checks.get(answered) or checks.get(row["rule_id"])
    row |= {"live_check": last_check, "revoke": revoking._asdict() if revoking else None, "branch": branch}
    out = Output(None)
    if values["fmt"] == "json":
        out.write(json_utf8(row) + b"\n")
    else:
        has_check = any(rule in checks for rule in row["rule_ids"])
        verify = verify_command(values, "--finding", finding[:12]) if has_check else ""
        lines = finding_lines(row, rows[0], out.columns, _finding_command("fix", finding, values), verify)
        out.write("".join(f"{line}\n" for line in lines).encode())
    out.commit()


def _jsonl(found: Findings) -> Iterator[bytes]:
    from gossip.connectors.report.display import safe_json

    for text in found.json():
        yield safe_json(text) + b"\n"


def _csv(found: Findings) -> Iterator[bytes]:
    from gossip.connectors.report.csv_ import csv_row

    yield csv_row(_CSV_COLUMNS)
    for row in found.rows():
        row["authors"] = list(dict.fromkeys(o["email"] or o["author"] for o in row["occurrences"] if o["author"]))
        row["locations"] = list(map(_location, row["occurrences"]))
        row["occurrences"] = [f"{o['path']}:{o['line']}" for o in row["occurrences"]]
        yield csv_row("" if row[name] is None else row[name] for name in _CSV_COLUMNS)


def _location(place: Mapping[str, Any]) -> str:
    """Return a text such as `sha256:...!app/.env:1 (layer 2 of app:1)`."""
    name = "!".join((place["path"] or "", *(place["container_path"] or ())))
    return f"{name}:{place['line']}" + (f" ({place['location']})" if place["location"] else "")
