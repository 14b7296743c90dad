"""Converts the filter options of `gossip findings` to a filter of the lake."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from typing import TYPE_CHECKING, Any

from gossip.flows.run.lake_names import lake_named
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import WORKING
from gossip.schemas.triage import KNOWN_STATES, LISTED_STATUSES

if TYPE_CHECKING:
    from gossip.connectors.lake.filters import Wanted

_ALL_STATES = (*KNOWN_STATES, "retracted")


def wanted_of(values: Mapping[str, Any], until_flag: str = "--until") -> Wanted:
    """Return the filters that the options select. Raises MisuseError for an invalid date or an unknown secret."""
    from gossip.connectors.lake.filters import Wanted

    given = set(values["statuses"])
    statuses = tuple(status for status in LISTED_STATUSES if status in given)
    # The views call an unknown head state `open`. The command line says `unknown`, as `open` is a triage status.
    states = tuple(state for state in _ALL_STATES if ("unknown" if state == "open" else state) in given)
    if not given:
        statuses = ("open",)
    if "all" in given:
        statuses = states = ()
    elif not states:
        states = KNOWN_STATES
    return Wanted(
        rules=values["rules"],
        levels=values["levels"],
        targets=values["targets"],
        paths=values["paths"],
        authors=values["authors"],
        roles=values["roles"],
        since=None if values["since"] is None else moment(values["since"], "--since"),
        until=None if values["until"] is None else moment(values["until"], until_flag, end=True),
        statuses=statuses,
        states=states,
        liveness=(*values.get("liveness", ()), *(sorted(WORKING) if values.get("live") else ())),
        labels=values.get("labels", ()),
        owners=values.get("owners", ()),
        ids=_ids_of_secrets(values) if values.get("secrets") else (),
    )


def _ids_of_secrets(values: Mapping[str, Any]) -> tuple[str, ...]:
    from gossip.connectors.lake.liveness import findings_of_secrets

    return findings_of_secrets(lake_named(values["state"], values["uri"], values["options"]), values["secrets"])


def moment(text: str, option: str, *, end: bool = False) -> datetime:
    """Parse an ISO 8601 date or time, UTC by default. With `end`, a date means its end. Raises MisuseError."""
    try:
        day = date.fromisoformat(text)
    except ValueError:
        pass
    else:
        return datetime.combine(day + timedelta(days=end and day < date.max), time(), UTC)
    try:
        found = datetime.fromisoformat(text)
    except ValueError as err:
        raise MisuseError(f"{option} {text!r}: give a date such as 2026-12-31, or a time in ISO 8601") from err
    return found if found.tzinfo is not None else found.replace(tzinfo=UTC)
