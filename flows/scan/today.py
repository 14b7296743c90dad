"""Works out whether and where the secrets of a scan are in the current files of their targets."""

from __future__ import annotations

from collections import defaultdict
from functools import cache, partial
from typing import TYPE_CHECKING

from gossip.connectors.report.today import UNCOMMITTED, Today, by_secret, commit_time, presence_of
from gossip.engine.findings import display_path
from gossip.engine.roles import role_of
from gossip.flows.run.detector import build_detector
from gossip.operators.selection import selection_of
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import LOCATION

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import datetime

    from gossip.connectors.lake.location import Location
    from gossip.engine.detect.detector import Detector
    from gossip.operators.presence import ValuePlace
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target


def today_of(
    config: ScanConfig, lake: Location | None, findings: Sequence[Finding], summary: Summary
) -> dict[SecretKey, Today]:
    """Return the state of each secret. `lake` is that of an incremental scan. Raises lake errors."""
    by_target: defaultdict[str, dict[SecretKey, list[Finding]]] = defaultdict(dict)
    for secret, found in by_secret(findings).items():
        by_target[found[0].target][secret] = found
    states = {finding.secret_key: Today("", ()) for finding in findings}
    detector, in_lake = cache(partial(build_detector, config)), cache(partial(_presences, lake))
    for target in (target for target in config.targets if target.name in by_target):
        secrets = current = by_target[target.name]
        known: dict[SecretKey, bool | None] = {}
        if target.kind == "git" and target.option("mode") not in {"staged", "checkout"}:
            try:
                repository = _Repository(config, target, detector)
                current = {secret: repository.in_files(found) for secret, found in secrets.items()}
            except (GossipError, OSError):  # the scan has already reported an unreadable HEAD
                continue
            if _sees_head(target) and "interrupted" not in summary.losses:
                # An incremental scan sees only new occurrences, but its lake knows which secrets are in the files.
                known = {secret: in_lake().get(secret, False) for secret in secrets if not current[secret]}
                sought = {secret: secrets[secret] for secret in known if lake is None or known[secret] is not False}
                for secret, places in repository.by_value(sought).items():
                    current[secret], known[secret] = places, known[secret] or None
        for secret, found in secrets.items():
            places = sorted(current[secret], key=lambda place: (bool(place.commit), place.path, place.line))
            unreachable = all(one.unreachable for one in found)
            presence = presence_of(in_files=bool(places) or known.get(secret), unreachable=unreachable)
            states[secret] = Today(presence if target.kind == "git" else "", tuple(places))
    return states


def _presences(lake: Location | None) -> Mapping[SecretKey, bool | None]:
    if lake is None:
        return {}
    from gossip.connectors.lake.found import presences

    return presences(lake)


class _Repository:
    """The current files of a repository: those of HEAD and the uncommitted ones."""

    def __init__(self, config: ScanConfig, target: Target, detector: Callable[[], Detector]) -> None:
        from gossip.connectors.git.source import GitSource

        self._config, self._name, self._detector = config, target.name, detector
        self._source = GitSource(target)
        self._source.select(selection_of(config))
        self._head = self._source.head()
        self._path_of = cache(self._head.path_of)

    def in_files(self, found: list[Finding]) -> list[Finding]:
        """Return the occurrences in the current files: uncommitted ones, then HEAD's under their current paths."""
        current = [place for place in found if not place.commit and not place.unreachable and place.path]
        for place in found:
            path = place.object_id and self._path_of(place.object_id, place.path, by_content=place.end > place.start)
            if path:
                renamed = path != place.path
                current.append(
                    place._replace(path=path, role=role_of(path, place.container_path)) if renamed else place
                )
        return current

    def by_value(self, secrets: Mapping[SecretKey, list[Finding]]) -> dict[SecretKey, list[Finding]]:
        """Return the places of the secrets whose values are in the files. One that may be there has an empty list."""
        newest_first = {
            secret: sorted(found, key=_recency, reverse=True)
            for (_, secret), found in secrets.items()
            if found[0].end > found[0].start
        }
        if not newest_first:
            return {}
        from gossip.operators.presence import ValueFinder

        # The newest occurrence at each path is enough, and a file may have thousands of versions.
        by_path = {secret: {one.path: one for one in reversed(found)} for secret, found in newest_first.items()}
        sought = {
            secret: [one.secret_place() for one in found if by_path[secret][one.path] is one]
            for secret, found in newest_first.items()
        }
        finder = ValueFinder(self._config, self._detector, self._head, sought)
        places = {
            secret: [
                self._moved(by_path[secret].get(display_path(one.file.path), newest_first[secret][0]), one)
                for one in seen
            ]
            for secret, seen in finder.places().items()
        }
        return {(self._name, secret): places.get(secret, []) for secret in finder.unknown.union(places)}

    def _moved(self, finding: Finding, value_place: ValuePlace) -> Finding:
        """Return an occurrence at the place that its value has now. Like a renamed one, it keeps its ids and commit."""
        file, path = value_place.file, display_path(value_place.file.path)
        place = finding._replace(
            **value_place.spot._asdict(),
            path=path,
            role=role_of(path, value_place.container_path),
            object_id=file.object_id,
            start=value_place.span[0],
            end=value_place.span[1],
            decode_path=value_place.decode_path,
            container_path=value_place.container_path,
            facts=tuple(fact for fact in finding.facts if fact[0] != LOCATION),
            parts=(),
            name_hash="",
            unreachable=False,
        )
        if not file.committed:
            return place._replace(commit="", author="", email="", date="", link="")
        link = self._source.web_link(place._replace(commit=self._head.commit))
        return place._replace(commit=finding.commit or self._head.commit, link=link)


def _recency(finding: Finding) -> tuple[bool, datetime, str]:
    return not finding.unreachable, commit_time(finding.date) or UNCOMMITTED, finding.occurrence_id


def _sees_head(target: Target) -> bool:
    """Return whether the scan covered HEAD, so that a secret not found in HEAD is known to be absent from it."""
    from gossip.connectors.git.refs.selection import RefSelection

    return RefSelection.of(target).everything and not target.option("whole_files")
