"""Implementation of `gossip findings history` and `gossip findings undo`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from gossip.connectors.lake.history import Decision, decided_again, decisions, undo
from gossip.connectors.report.base import Output
from gossip.connectors.report.display import counted, json_utf8, utf8, visible
from gossip.connectors.report.live import time_told
from gossip.connectors.report.terminal import wrapped
from gossip.flows.findings.deciding import author_of, confirmed
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.findings.query import plain
from gossip.flows.findings.text import status_words
from gossip.flows.process.stdio import tell
from gossip.flows.run.lake_names import lake_named
from gossip.flows.run.tables import update_tables
from gossip.schemas.errors import MisuseError
from gossip.schemas.triage import COPY_MARK

_TEXT_ROWS = 20


@interruptible_queries()
def list_decisions(values: Mapping[str, Any]) -> None:
    """Write the decisions to stdout, the latest first. Raises MisuseError and lake errors."""
    every = decisions(lake_named(values["state"], values["uri"], values["options"]))
    limit = _TEXT_ROWS if values["limit"] is None and values["fmt"] == "text" else values["limit"]
    shown, out = every[: limit or None], Output(None)
    if values["fmt"] == "json":
        out.write(json_utf8({"decisions": [plain(one._asdict()) for one in shown]}) + b"\n")
    else:
        lines = [line for one in shown for line in _lines(one)] or ["No decisions have been made."]
        out.write(utf8("".join(f"{wrapped(line, out.columns, 2)}\n" for line in lines)))
    out.commit()
    if len(shown) < len(every):
        tell(f"gossip: {len(every) - len(shown)} more; --limit 0 shows all {len(every)}\n")


def _lines(one: Decision) -> list[str]:
    until = f" until {time_told(one.until.isoformat())}" if one.until else ""
    what = f"{one.author} marked {counted(one.findings, 'finding')} as {status_words(one.status)}{until}"
    lines = [f"Decision {one.number}, {time_told(one.decided_at.isoformat())}: {what}"]
    if one.reason:
        lines.append(f"  Reason: {one.reason}")
    if one.undone_at:
        lines.append(f"  Undone by {one.undone_by}, {time_told(one.undone_at.isoformat())}")
    return list(map(visible, lines))


@interruptible_queries()
def undo_decision(values: Mapping[str, Any]) -> None:
    """Show a decision, and undo it once that is confirmed. Raises MisuseError and lake errors."""
    author = author_of(values)
    place = lake_named(values["state"], values["uri"], values["options"])
    every = decisions(place)
    chosen = _chosen(every, values["number"])
    copies = [one for one in every if one.undone_by is None and COPY_MARK.format(number=chosen.number) in one.author]
    later = sum(decided_again(place, one.number) for one in (*copies, chosen) if one != _chosen(every, None))
    later = min(later, chosen.findings)
    kept = f", and keeps the later decisions on {later:,}" if later else ""
    effect = f"Undoing it restores the earlier status of {counted(chosen.findings - later, 'finding')}{kept}."
    tell("".join(f"{line}\n" for line in (*_lines(chosen), effect)))
    if confirmed(f"Undo decision {chosen.number}?", values):
        for one in (*copies, chosen):  # in this order, a killed undo can be repeated
            undo(place, one.number, author)
        tell(f"gossip: undid decision {chosen.number}\n")
        update_tables(place)


def _chosen(every: Sequence[Decision], number: int | None) -> Decision:
    """Return the decision with a number, by default the latest that is in force. Raises MisuseError."""
    for one in every:
        if one.undone_by is None and number in {None, one.number}:
            return one
        if one.number == number:
            raise MisuseError(f"decision {number}: {one.undone_by} has undone it already")
    if number is None:
        raise MisuseError("there is no decision to undo")
    raise MisuseError(f"decision {number}: not in the lake; `gossip findings history` lists the decisions")
