"""Decides which `removed` and `on_branch` events a scan writes for the secrets that are not in the current files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from gossip.schemas.git_messages import is_message
from gossip.schemas.ledger import Event
from gossip.schemas.protocols import Removal, Seen
from gossip.schemas.removals import GoneSecret
from gossip.schemas.tables import KIND_ABSENT, KIND_PRESENT


class GoneSecrets:
    """The secrets of a target that were in a blob, and that are absent after this scan's `events`."""

    def __init__(self, seen: Sequence[Seen], events: Iterable[Event]) -> None:
        now = {one.occurrence_id: one.kind == KIND_PRESENT for one in events if one.kind in (KIND_PRESENT, KIND_ABSENT)}
        # The views ignore a removal that is older than a change of presence, so it has to be written again.
        changed = {one.secret_hash for one in seen if one.occurrence_id in now}
        valid: defaultdict[str, list[Seen]] = defaultdict(list)
        for one in seen:
            if not one.retracted and not (one.object_id and is_message(one.path)):
                valid[one.secret_hash].append(one)
        self.occurrences = {
            secret: own
            for secret, own in valid.items()
            if all(now.get(one.occurrence_id, one.present) is False for one in own)
            and any(one.object_id for one in own)
        }
        self.secrets = {
            secret: GoneSecret(
                frozenset((one.object_id, "" if one.end > one.start else one.path) for one in own if one.object_id),
                frozenset(path for one in own for path in one.past_value_paths),
                None if secret in changed else own[0].removal,
            )
            for secret, own in self.occurrences.items()
        }

    def events(self, removals: Mapping[str, Removal]) -> Iterator[Event]:
        """Yield an event for each removal that the lake lacks. It names one occurrence, and holds for its secret."""
        for secret, removal in sorted(removals.items()):
            stored = self.secrets[secret].stored
            # A commit that removed a secret stays on record when its branch is deleted, as after a squash merge.
            if removal == stored or (stored is not None and stored.commit and removal == Removal()):
                continue
            named = min(self.occurrences[secret], key=lambda one: one.occurrence_id)
            yield Event(
                "on_branch" if removal.branch else "removed",
                finding_id=named.finding_id,
                occurrence_id=named.occurrence_id,
                commit=removal.commit,
                date=removal.date,
                path=removal.branch,
            )
