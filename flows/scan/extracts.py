"""Keeps what the outputs and `--verify` need from a mirror that is deleted before the scan ends.

Which secrets are in today's files is worked out at once. Source lines have to wait, because they mask the secrets of
all targets. So the objects with findings are kept, in a small repository that takes the mirror's place.
"""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.extract import extract
from gossip.connectors.report.today import by_secret
from gossip.flows.run.detector import build_detector
from gossip.flows.scan.today import Searched, search_files
from gossip.flows.targets.copies import has_copy
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import Finding

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.schemas.config import ScanConfig
    from gossip.schemas.units import Target


class Extracts:
    """Gives each mirror a place in `folder`, which is a link to the mirror until `keep` puts an extract there."""

    def __init__(self, config: ScanConfig, mirrors: Mapping[int, str], folder: str) -> None:
        self._mirrors, self._folder = mirrors, folder
        self._detector = cache(partial(build_detector, config))
        self._findings: dict[str, list[Finding]] = {config.targets[index].name: [] for index in mirrors}
        self.config = replace(config, targets=tuple(map(self._linked, config.targets)))
        """The settings with these places as the locations of the targets."""
        self.searched: dict[str, Searched] = {}
        """By the target's name: the places of its secrets in today's files."""

    def _linked(self, target: Target) -> Target:
        if target.index not in self._mirrors or has_copy(target):
            return target
        place = os.path.join(self._folder, str(target.index))
        os.symlink(os.path.abspath(self._mirrors[target.index]), place)
        options = dict(target.options, mode="history")  # an extract lacks the revision of `--since`
        return replace(target, location=place, options=tuple(options.items()))

    def add(self, findings: list[Finding]) -> None:
        """Note findings that the outputs get."""
        for finding in findings:
            if finding.target in self._findings:
                self._findings[finding.target].append(finding)

    def keep(self, index: int) -> bool:
        """Keep what is needed of a target that has ended, and return whether its mirror can be deleted."""
        target = self.config.targets[index]
        findings, made = sorted(self._findings.pop(target.name), key=Finding.sort_key), Path(f"{target.location}.new")
        if not findings or has_copy(target):
            return not findings
        with suppress(GossipError, OSError):
            files = self.searched[target.name] = search_files(self.config, target, self._detector, by_secret(findings))
            objects = {one.object_id for one in chain(findings, *files.by_value.values()) if one.object_id}
            if extract(self._mirrors[index], objects, made):
                os.unlink(target.location)
                made.rename(target.location)
                return True
        shutil.rmtree(made, ignore_errors=True)
        return False
