"""Counts what becomes of the repositories of each organisation in a bounded scan."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.flows.targets.naming import by_target_name
from gossip.flows.targets.organisations import Expansion
from gossip.schemas.repositories import Listing, Repository
from gossip.schemas.results import PlanResult
from gossip.schemas.summary import Organisation, Summary
from gossip.schemas.target_changes import GONE_NOTE
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from gossip.flows.run.catalog import Catalogued


class MemberCounts:
    """Adds the losses of the listings to a summary at once, and the counts at its end."""

    def __init__(
        self, expansion: Expansion, targets: Sequence[Target], summary: Summary, found: Catalogued | None = None
    ) -> None:
        self._listings, self._summary = expansion.listings, summary
        self.shared = False
        """Whether other machines have some of the targets. A repository then counts where its first one is scanned."""
        self._has_content: dict[str, bool] = {}
        """For each target that was planned, by its name."""
        self._targets = defaultdict[str, list[str]](list)
        """The names of the targets of each repository, by its URL."""
        named = [replace(one, location=one.name) for one in targets]  # the location may be that of a mirror
        for name, entry in by_target_name(named, (one for one in expansion.listed if one.member_of)).items():
            self._targets[entry.member_of].append(name)
        for loss in expansion.losses:
            if not (found and loss.where in found.retired):
                summary.add_unread(loss.where, loss)
        if found and found.gone:
            summary.notes[GONE_NOTE] = len(found.gone)

    def planned(self, result: PlanResult) -> None:
        """Note the plan of a target."""
        earlier = result.coverage is not None and result.coverage.totals.commits != 0
        self._has_content[self._summary.targets[result.target]] = bool(result.planned_units or earlier)

    def close(self) -> None:
        """Put the counts into the summary."""
        self._summary.organisations = list(map(self._counted, self._listings))

    def _counted(self, listing: Listing) -> Organisation:
        counts, filtered = Counter(map(self._outcome, listing.repositories)), len(listing.filtered)
        outcomes = counts["empty"], counts["scanned"], counts["lost"]
        return Organisation(listing.name, counts.total() + filtered, filtered, *outcomes, listing.anonymous)

    def _outcome(self, repository: Repository) -> str:
        names = self._targets[repository.url]
        if any(name in self._summary.unread for name in (repository.url, *names)):
            return "lost"
        needed = names[:1] if self.shared else names
        if (repository.unreadable and not names) or not all(name in self._has_content for name in needed):
            return "not reached"
        # Hosts update these two fields late, so every repository is fetched, and the scan has the last word.
        seems_empty = repository.empty or (repository.size == 0 and not repository.fork) or not names
        return "empty" if seems_empty and not any(map(self._has_content.get, names)) else "scanned"
