"""Works out whether and where the secrets of a scan are in the current files of their targets."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.report.today import Today, presence_of
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.connectors.lake.location import Location
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target


def today_of(
    targets: Sequence[Target], lake: Location | None, findings: Sequence[Finding], summary: Summary
) -> dict[SecretKey, Today]:
    """Return the state of each secret. `lake` is that of an incremental scan. Raises lake errors."""
    by_target: defaultdict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        by_target[finding.target].append(finding)
    current: defaultdict[SecretKey, list[Finding]] = defaultdict(list)
    repositories, seen_whole = {target.name for target in targets if target.kind == "git"}, set()
    for target in (target for target in targets if target.name in by_target):
        with suppress(GossipError, OSError):  # the scan has already reported an unreadable HEAD
            for place in _in_files(target, by_target[target.name]):
                current[place.secret_key].append(place)
            if _sees_head(target) and "interrupted" not in summary.losses:
                seen_whole.add(target.name)
    secrets = {finding.secret_key: finding.target for finding in findings}
    reachable = {finding.secret_key for finding in findings if not finding.unreachable}
    # An incremental scan sees only new occurrences; the files may hold an older one of the same secret.
    in_lake: dict[SecretKey, bool | None] = {}
    if lake is not None and len(current) < len(secrets):
        from gossip.connectors.lake.found import presences

        in_lake = presences(lake)
    states = {}
    for secret, name in secrets.items():
        places = sorted(current[secret], key=lambda place: (bool(place.commit), place.path, place.line))
        in_files = bool(places) or (in_lake.get(secret, False) if name in seen_whole else None)
        presence = presence_of(in_files=in_files, unreachable=secret not in reachable)
        states[secret] = Today(presence if name in repositories else "", tuple(places))
    return states


def _in_files(target: Target, found: list[Finding]) -> list[Finding]:
    """Return the occurrences in a target's current files: uncommitted ones, then HEAD's under their current paths."""
    if target.kind != "git" or target.option("mode") in {"staged", "checkout"}:
        return found
    from gossip.connectors.git.source import GitSource

    head = GitSource(target).head()
    current = [place for place in found if not place.commit and not place.unreachable and place.path]
    for place in found:
        path = place.object_id and head.path_of(place.object_id, place.path, by_content=place.end > place.start)
        if path:
            current.append(place._replace(path=path))
    return current


def _sees_head(target: Target) -> bool:
    """Return whether the scan covered HEAD, so that a secret not found in HEAD is known to be absent from it."""
    from gossip.connectors.git.refs.selection import RefSelection

    return RefSelection.of(target).everything and not target.option("whole_files")
