"""Reads the source lines of findings from their targets again, because no finding and no lake holds a line."""

from __future__ import annotations

from contextlib import suppress
from functools import cached_property
from itertools import product
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.engine.excerpts import DocumentLines, Hashes
from gossip.engine.identity import TenantKey
from gossip.flows.run.config import config_of
from gossip.flows.run.detector import build_detector
from gossip.flows.targets.urls import is_elsewhere
from gossip.flows.verify.reading import Targets, contents_of, file_names
from gossip.schemas.detection import Detection
from gossip.schemas.errors import GossipError
from gossip.schemas.rows import secret_bytes

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.connectors.lake.location import Location
    from gossip.engine.detect.detector import Detector
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.excerpts import Excerpt, SourceLines
    from gossip.schemas.finding import Finding
    from gossip.schemas.live import SecretPlace
    from gossip.schemas.protocols import RereadSource
    from gossip.schemas.summary import Summary


def lines_of_scan(
    config: ScanConfig, lake: Location | None, findings: Sequence[Finding], summary: Summary
) -> SourceLines:
    """Return the lines of a scan that has ended. Earlier scans into `lake` have found secrets to mask, too."""
    secrets = summary.withheld | {(finding.secret_hash, finding.preview) for finding in findings}
    secrets.update((part.secret_hash, part.preview) for finding in findings for part in finding.parts)
    if lake is not None:
        from gossip.connectors.lake.found import secrets_in

        try:
            secrets.update(secrets_in(lake, {finding.target for finding in findings}))
        except GossipError:  # the findings are still reported
            return lambda _place: None
    # A user who has pressed Ctrl-C does not wait for downloads.
    stopped = "interrupted" in summary.losses
    targets = (target for target in config.targets if not (stopped and is_elsewhere(target)))
    return LineReader(config, Targets.of_run(targets), secrets, findings)


class LineReader:
    """The `SourceLines` of some targets."""

    def __init__(
        self, config: ScanConfig, targets: Targets, secrets: Iterable[tuple[str, str]], findings: Iterable[Finding] = ()
    ) -> None:
        """`secrets` are hashes and previews. These secrets are also masked where no rule matches them."""
        self._config, self._targets = config, targets
        self._hashes = Hashes(TenantKey(config.tenant_key))
        for secret_hash, preview in secrets:
            self._hashes.add(secret_hash, secret_bytes(preview) or 0)
        self._members: dict[str, set[str]] = {}
        """By path, the members that have `findings`. Those of an image's layer are all read in one download."""
        for finding in (one for one in findings if one.container_path):
            self._members.setdefault(finding.path, set()).add(finding.container_path[0])
        self._document: tuple[str, ...] = ()
        self._readings: dict[int, DocumentLines | None] = {}
        """The last document, in each way in which it has been opened."""

    def __call__(self, place: SecretPlace) -> Excerpt | None:
        """Return the masked line of an occurrence."""
        if not (place.preview and place.line):  # the rule has matched the file's name, or only the file is known
            return None
        document = place.target, place.target_id, place.path, place.object_id
        if document != self._document:
            self._document, self._readings = document, {}
        ways = product(file_names(place), self._targets.sources(place), raw_paths(place.path))
        for way, (name, source, path) in enumerate(ways):
            if way not in self._readings:
                self._readings[way] = self._read(source, path, place, name)
            if (lines := self._readings[way]) and (excerpt := lines.line(place)):
                return excerpt
        return None

    def _read(self, source: RereadSource, path: bytes, place: SecretPlace, name: str) -> DocumentLines | None:
        with suppress(GossipError, OSError):
            texts = contents_of(source.reopen(path, place.object_id), name, self._members.get(place.path, ()))
            return DocumentLines(texts, self._detectors, self._hashes)
        return None

    @cached_property
    def _detectors(self) -> list[Detector]:
        """The scan's rules, and the built-in ones if the scan may have passed over what those find."""
        config = self._config
        narrower = config.rules or config.enabled_rules or config.disabled_rules or config.decode_depth
        others = [config_of(Detection())] if narrower or config.decode == "off" else []
        return [build_detector(one) for one in (config, *others)]
