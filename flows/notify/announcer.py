"""Turns the findings of a run into queued notices."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from gossip.connectors.notify.messages import Message, Notice, secret_message
from gossip.flows.run.baseline import KnownSecrets

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from gossip.connectors.notify.queue import Queue
    from gossip.connectors.notify.shared import SharedNotices
    from gossip.flows.run.scan import Scan
    from gossip.schemas.finding import Finding

VERDICTS_MAX = 20
"""If more secrets than this get their verdict together, as after a backfill, they go into a digest."""


@dataclass
class Announcer:
    """The `Announcer` of a run's memory. Its methods raise GossipError."""

    scan: Scan
    known: KnownSecrets | None
    queue: Queue
    shared: SharedNotices | None
    roles: Sequence[str] = ()
    is_on: Callable[[], bool] = lambda: True
    wake: Callable[[], None] = lambda: None
    _staged: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._rules = {rule.id: rule for rule in self.scan.rules.rules}
        if self.known is not None:  # the report's own one counts its matches
            self.known = KnownSecrets("", self.known.baseline)

    def notice(self, target_id: str, finding: Finding) -> Notice:
        """Return the notice of a finding."""
        again = ""
        if finding.reopened and self.scan.session is not None:
            # Each fix gives one message at most, whether a commit or a verdict disproves it first.
            fixed = self.scan.session.memory.verdicts.fixed(target_id).get(finding.secret_hash)
            again = str(round(fixed.timestamp() * 1e6)) if fixed else finding.occurrence_id
        return Notice(self._message(target_id, finding._asdict(), again), finding.backfill)

    def _message(self, target_id: str, found: dict[str, Any], again: str) -> Message:
        """Return the message of a secret. A file may be named after it, and then the link holds it too."""
        maker, paths = self.scan.worker.tools.maker, [found["path"] or "", *found.get("container_path", ())]
        safe = [maker.safe_path(path, found["secret_hash"], found["preview"] or "") for path in paths]
        if safe != paths:
            found = found | {
                "path": safe[0],
                "container_path": safe[1:],
                "link": "",
            }
        return secret_message(target_id, found, self._rules.get(found["rule_id"]), again)

    def add(self, target_id: str, findings: Sequence[Finding]) -> None:
        """Stage the new secrets among findings that are about to be committed."""
        places = _new_places([one for one in findings if self._is_wanted(one.confidence, one.role)])
        if self.is_on() and (wanted := [one for one in places if not (self.known and self.known.covers(one))]):
            new = self.queue.unknown(self.notice(target_id, one)._replace(news=one.first_occurrence) for one in wanted)
            self.store(new, "staged")
            self._staged += (notice.key for notice in new)

    def committed(self) -> None:
        """Release what was staged, now that the lake has it."""
        if self._staged:
            self.queue.release(self._staged)
            self._staged = []
            self.wake()

    def store(self, notices: Sequence[Notice], state: str = "ready") -> None:
        """Make notices durable."""
        if notices:
            if self.shared is not None:
                self.shared.add(notices)
            self.queue.add(notices, state)

    def add_verdicts(self, verdicts: Collection[str]) -> None:
        """Queue the open secrets that have one of these verdicts, and those that a verdict has reopened.

        They are read from the lake, so it does not matter who has verified them, or whether that process was killed.
        """
        from gossip.connectors.notify.verified import verified_secrets

        assert self.scan.session is not None, "only a state keeps verdicts"
        baseline = {one.secret_hash for one in self.known.baseline.entries} if self.known else set()
        new = self.queue.unknown(
            Notice(self._message(row["target_id"], row, row["again"]), news=row["news"])
            for row in verified_secrets(self.scan.session.state.lake, self.scan.config.tenant, verdicts)
            if row["secret_hash"] not in baseline and self._is_wanted(row["confidence"], row["role"])
        )
        many = sum(not notice.news for notice in new) > VERDICTS_MAX
        self.store([notice._replace(backfill=many and not notice.news) for notice in new])
        self.wake()

    def _is_wanted(self, confidence: int, role: str) -> bool:
        return confidence >= self.scan.config.min_confidence and (not self.roles or role in self.roles)


def _new_places(findings: list[Finding]) -> list[Finding]:
    """Return the first occurrence of each new secret, and one more for each other set of owners that its files have."""
    places = [one for one in findings if one.first_occurrence]
    told = {(one.secret_hash, one.owners) for one in places}
    for one in sorted((one for one in findings if one.owners and not one.known), key=lambda one: -one.confidence):
        if (one.secret_hash, one.owners) not in told:
            told.add((one.secret_hash, one.owners))
            places.append(one)
    return places
