"""The findings of secrets that were marked as fixed, and that a verification has found to work."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.lake.liveness import reopened_secrets
from gossip.schemas.live import WORKING
from gossip.schemas.rows import FINDING_ROW, stored_finding
from gossip.schemas.tables import KIND_FOUND, OCCURRENCES
from gossip.schemas.triage import STILL_ACCEPTED

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.lake.location import Location
    from gossip.connectors.state.unreported import Kept
    from gossip.flows.verify.run import Run
    from gossip.schemas.finding import Finding


def reopened_by(run: Run, lake: Location, to: EventTopic | None) -> list[Kept]:
    """Return one finding for each secret and target that a run has opened again, and send it to the topic `to`.

    Raises lake and Kafka errors.
    """
    working = (one.candidate for one in run.outcomes.values() if one.asked and one.said.status in WORKING)
    places = {(one.target_id, one.secret_hash): one for each in working for one in each.places}
    # The lake decides, because somebody may have made a decision since the run selected its candidates.
    reopened = reopened_secrets(lake, run.run_id) if places else set()
    places = {key: place for key, place in places.items() if key in reopened}
    if not places:
        return []
    ids = [place.finding_id for place in places.values()]
    rows = lake.table(OCCURRENCES).rows(("target_id", *FINDING_ROW), None, {"kind": KIND_FOUND, "finding_id": ids})
    stored = [(target_id, stored_finding(row)) for target_id, *row in rows]
    best = {}
    for target_id, one in sorted(stored, key=lambda kept: (-kept[1].confidence, kept[1].date, kept[1].sort_key())):
        if (key := (target_id, one.secret_hash)) not in best:
            named = one._replace(target=places[key].target, liveness=run.outcomes[one.secret_hash].liveness)
            best[key] = target_id, named.open_again(STILL_ACCEPTED)
    if to is not None:
        from gossip.connectors.kafka.events import EventReporter

        sender = EventReporter(to)
        try:
            for _, finding in best.values():
                sender.finding(finding)
            sender.flush()
        finally:
            sender.abort()
    return list(best.values())


def reopened_line(finding: Finding) -> str:
    """Return the sentence that says why a finding is open again."""
    return f"Finding {finding.finding_id[:12]} was marked as fixed and is open again: {finding.reopened}."
