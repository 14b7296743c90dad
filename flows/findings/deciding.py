"""Implementation of `gossip findings accept`, `fix`, `false` and `reopen`, by ids or by filters."""

from __future__ import annotations

import getpass
import re
import sys
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click

from gossip.connectors.report.display import counted, visible
from gossip.flows.findings.filters import moment, wanted_of
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.findings.text import status_words, verify_command
from gossip.flows.process.command_line import command
from gossip.flows.process.stdio import is_terminal, say, tell
from gossip.flows.run.lake_names import lake_named, lake_words
from gossip.flows.run.tables import update_tables
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import WORKING
from gossip.schemas.triage import LISTED_STATUSES, REASON_CHARS_MAX, UNDO_PATTERN, Verdict

if TYPE_CHECKING:
    from gossip.connectors.lake.filters import Wanted
    from gossip.connectors.lake.found import Selected
    from gossip.schemas.triage import VerdictStatus

_NAMES_MAX = 4
_TEXT_FILTERS = (("rules", "--rule"), ("targets", "--target"), ("paths", "--path"), ("authors", "--added-by"))


@interruptible_queries()
def record_decision(values: Mapping[str, Any], status: VerdictStatus) -> None:
    """Record a triage decision for the findings with some ids. Raises MisuseError and lake errors."""
    from gossip.connectors.lake.found import resolve
    from gossip.connectors.lake.liveness import working_findings
    from gossip.connectors.lake.triage import record_for_all

    verdict = _verdict(values, status)
    place = lake_named(values["state"], values["uri"], values["options"])
    named = list(dict.fromkeys(resolve(place, values["ids"])))
    what = f"{counted(len(named), 'finding')} as {status_words(status)}"
    if values.get("dry_run"):
        say(f"gossip: would mark {what}\n")
        return
    record_for_all(place, verdict, named)
    update_tables(place)
    say(f"gossip: marked {what}\n")
    for row in working_findings(place, [finding for _, finding in named]) if status == "fixed" else ():
        name = row["finding_id"][:12]
        say(
            f"gossip: warning: {name} was {row['live']} when it was last verified, on {row['live_at']:%Y-%m-%d}. "
            f"If it still works, it will be open again. Revoke it, then run:\n"
            f"  {verify_command(values, '--finding', name)}\n"
        )


@interruptible_queries()
def decide_by_filters(values: Mapping[str, Any], status: VerdictStatus) -> None:
    """Count the secrets that match, and decide on exactly these once that is confirmed. Raises GossipError."""
    from gossip.connectors.lake.found import selected
    from gossip.connectors.lake.triage import record_for_all

    verdict, wanted = _verdict(values, status), _wanted(values, status)
    place = lake_named(values["state"], values["uri"], values["options"])
    if not (secrets := selected(place, wanted)):
        among = f" with the status {' or '.join(wanted.statuses)}" if wanted.statuses else ""
        tell(f"gossip: no secret{among} matches, so nothing was changed\n")
        return
    tell("".join(f"{visible(line)}\n" for line in _summary(secrets, values, status)))
    what = f"{counted(len(secrets), 'secret')} as {status_words(status)}"
    if confirmed(f"Mark {what}?", values):
        verdict = replace(verdict, decided_at=datetime.now(UTC))
        number = record_for_all(place, verdict, [(one.tenant, one.finding_id) for one in secrets])
        undoing = command("findings", "undo", str(number), *lake_words(values["state"], values["uri"]))
        tell(f"gossip: marked {what}; to undo this, run:\n  {undoing}\n")
        update_tables(place)


def _wanted(values: Mapping[str, Any], status: VerdictStatus) -> Wanted:
    """Return the filters of a decision. Unless `--status` names earlier decisions, most of them are left alone."""
    for name, flag in _TEXT_FILTERS:
        if not all(text.strip() for text in values[name]):
            raise MisuseError(f"{flag}: needs a text, not an empty one (is a variable unset?)")
    wanted = wanted_of({**values, "until": values["added_until"]}, "--added-until")
    if {"all", *LISTED_STATUSES}.intersection(values["statuses"]):
        return wanted
    if status == "open":
        return replace(wanted, statuses=("accepted", "fixed", "false"))
    revoked_everywhere = status == "fixed" and values["secrets"]
    return replace(wanted, statuses=("open", "accepted", "retired") if revoked_everywhere else ("open",))


def _summary(secrets: Sequence[Selected], values: Mapping[str, Any], status: VerdictStatus) -> Iterable[str]:
    targets = len({one.target_id for one in secrets})
    yield f"The filters match {counted(len(secrets), 'secret')} in {counted(targets, 'target')}."
    for title, field in (("status", "status"), ("level", "level"), ("rule", "rule_id"), ("target", "target")):
        counts = sorted(Counter(getattr(one, field) for one in secrets).items(), key=lambda pair: (-pair[1], pair[0]))
        more = f", and {len(counts) - _NAMES_MAX:,} more" if len(counts) > _NAMES_MAX else ""
        yield f"  {title:8}{', '.join(f'{name} ({count:,})' for name, count in counts[:_NAMES_MAX])}{more}"
    if status != "open" and (working := sum(one.live in WORKING for one in secrets)):
        again = " A fixed secret that still works will be open again." if status == "fixed" else ""
        yield f"Warning: {working:,} of them worked when last verified.{again}"
    # In the list, these two options are filters.
    if values["author"]:
        yield "Note: --author names who decides. The filter is --added-by."
    if values.get("until"):
        yield "Note: --until ends the acceptance. The filter is --added-until."


def confirmed(question: str, values: Mapping[str, Any]) -> bool:
    """Return True with `--yes` or if the user agrees, and False with `--dry-run`. Otherwise raises MisuseError."""
    if values["dry_run"]:
        say("gossip: nothing was changed, because of --dry-run\n")
        return False
    if values["yes"]:
        return True
    if not (is_terminal(sys.stdin) and is_terminal(sys.stderr)):
        raise MisuseError("nothing was changed; without a terminal, give --yes to confirm")
    try:
        if click.confirm(question, err=True):
            return True
    except click.Abort:  # the input has ended
        say("\n")
    raise MisuseError("nothing was changed")


def _verdict(values: Mapping[str, Any], status: VerdictStatus) -> Verdict:
    """Return the decision that the options describe, without a finding. Raises MisuseError."""
    now = datetime.now(UTC)
    reason = str(values["reason"]).strip()
    if not reason and status in {"accepted", "false"}:
        raise MisuseError("--reason: needs a text, not an empty one (is a variable unset?)")
    if len(reason) > REASON_CHARS_MAX:
        raise MisuseError(f"--reason: has {len(reason)} characters; give at most {REASON_CHARS_MAX}")
    until = moment(values["until"], "--until", end=True) if values.get("until") else None
    if until is not None and until <= now:
        raise MisuseError(f"--until {values['until']}: is over already")
    return Verdict("", status, author_of(values), now, reason, until)


def author_of(values: Mapping[str, Any]) -> str:
    """Return `--author`, or else the login name. Raises MisuseError."""
    try:
        author = str(values["author"] or getpass.getuser())
    except (KeyError, OSError):
        return "unknown"
    if re.search(UNDO_PATTERN, author):
        raise MisuseError("--author: this is how the lake marks an undo; give only a name")
    return author
