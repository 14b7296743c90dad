"""Works out whether and where the secrets of a scan are in the current files of their targets."""

from __future__ import annotations

from collections import defaultdict
from contextlib import closing
from functools import cache, partial
from typing import TYPE_CHECKING, NamedTuple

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

    from gossip.connectors.git.source import GitSource
    from gossip.connectors.lake.location import Location
    from gossip.engine.detect.detector import Detector
    from gossip.operators.presence import ValuePlace
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target


class Searched(NamedTuple):
    """The places of some secrets in the current files of a repository."""

    matched: dict[SecretKey, list[Finding]]
    """The findings that are in these files."""
    by_value: dict[SecretKey, list[Finding]]
    """For secrets without such findings, the places of their values. One that may be there has an empty list."""


def search_files(
    config: ScanConfig,
    target: Target,
    detector: Callable[[], Detector],
    secrets: Mapping[SecretKey, list[Finding]],
    sought: Callable[[SecretKey], bool] = lambda _secret: True,
) -> Searched:
    """Find secrets in a repository's current files, the `sought` ones also by value. Raises GossipError, OSError."""
    from gossip.connectors.git.source import GitSource

    with closing(GitSource(target)) as source:
        repository = _Repository(config, target.name, source, detector)
        matched = {secret: repository.in_files(found) for secret, found in secrets.items()}
        rest = [secret for secret in secrets if not matched[secret] and sought(secret)] if _sees_head(target) else []
        return Searched(matched, repository.by_value({secret: secrets[secret] for secret in rest}))


def today_of(
    config: ScanConfig,
    lake: Location | None,
    findings: Sequence[Finding],
    summary: Summary,
    searched: Mapping[str, Searched] | None = None,
) -> dict[SecretKey, Today]:
    """Return the state of each secret. `lake` is that of an incremental scan. Raises lake errors.

    `searched` holds, by name, the targets that were searched before their mirrors were deleted.
    """
    by_target: defaultdict[str, dict[SecretKey, list[Finding]]] = defaultdict(dict)
    for secret, found in by_secret(findings).items():
        by_target[found[0].target][secret] = found
    states = {finding.secret_key: Today("", ()) for finding in findings}
    detector, in_lake = cache(partial(build_detector, config)), cache(partial(_presences, lake))
    complete = "interrupted" not in summary.losses

    def sought(secret: SecretKey) -> bool:
        return complete and (lake is None or in_lake().get(secret, False) is not False)

    for target in (target for target in config.targets if target.name in by_target):
        secrets = current = by_target[target.name]
        known: dict[SecretKey, bool | None] = {}
        if target.kind == "git" and target.option("mode") not in {"staged", "checkout"}:
            try:
                files = (searched or {}).get(target.name) or search_files(config, target, detector, secrets, sought)
            except (GossipError, OSError):  # the scan has already reported an unreadable HEAD
                continue
            current = {secret: files.matched.get(secret, []) for secret in secrets}
            if _sees_head(target) and complete:
                # An incremental scan sees only new occurrences, but its lake knows which secrets are in the files.
                known = {secret: in_lake().get(secret, False) for secret in secrets if not current[secret]}
                for secret in filter(sought, known.keys() & files.by_value.keys()):
                    current[secret], known[secret] = files.by_value[secret], known[secret] or None
        for secret, found in secrets.items():
            places = sorted(current[secret], key=lambda place: (bool(place.commit), place.path, place.line))
            if target.name in (searched or ()):  # the secret may have been verified since
                places = [one._replace(liveness=found[0].liveness, reopened=found[0].reopened) for one in places]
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

    def __init__(self, config: ScanConfig, name: str, source: GitSource, detector: Callable[[], Detector]) -> None:
        self._config, self._name, self._source, self._detector = config, name, source, detector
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
