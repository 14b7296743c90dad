"""Closes the report of an incremental scan so that a finding counts as reported only when an output has it."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING

from gossip.connectors.state.unreported import Unreported
from gossip.flows.process.child import run_in_child
from gossip.schemas.errors import GossipError
from gossip.schemas.results import Result

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gossip.connectors.lake.memory import LakeMemory
    from gossip.connectors.state.unreported import Kept
    from gossip.flows.run.report import RunReport
    from gossip.flows.run.scan import Scan
    from gossip.schemas.finding import Finding
    from gossip.schemas.units import Target


class Delivery:
    """Tracks which new findings of a state have reached the outputs of a scan. Create it before the scan runs."""

    def __init__(self, scan: Scan, report: RunReport) -> None:
        assert scan.session is not None, "only an incremental scan leaves out what it has found before"
        self._targets, self._report, self._memory = scan.config.targets, report, scan.session.memory
        self._memory.unreported = self._unreported = Unreported(scan.session.state.folder)
        report.track()
        self._memory.shown = self._memory.shown._replace(roles=report.roles)
        self._memory.left = left = defaultdict[str, set[str]](set)
        for item, finding in self._unreported.earlier():
            left[item].add(finding.secret_hash)
        self._others: list[Kept] | None = None
        """The findings that earlier runs have left for other targets; None until the scan is complete."""

    def add_earlier(self, target_id: Callable[[Target], bytes], *, forks_later: bool = False) -> None:
        """Report what earlier runs found in the targets of a complete scan, but did not report.

        The lake is asked about these findings, in a child if this process `forks_later`. Raises errors of the lake and
        of the outputs.
        """
        left: defaultdict[str, dict[str, Finding]] = defaultdict(dict)
        for item, finding in self._unreported.earlier():
            if not self._report.has(finding):
                left[item][finding.occurrence_id] = finding
        names = _names_by_id(self._targets, target_id) if left else {}
        ours = {item: left.pop(item) for item in names if item in left}

        def due() -> list[Finding]:
            self._memory.refresh()
            return [
                one if one.target in names[item] else one._replace(target=names[item][0])
                for item, found in ours.items()
                for one in _still_due(self._memory, item, found)
            ]

        if ours:
            self._report.add_earlier(run_in_child(due) if forks_later else due())
        self._others = [(item, finding) for item, found in left.items() for finding in found.values()]

    def add_reopened(self, reopened: Iterable[Kept]) -> None:
        """Report the fixed secrets that verification has opened again, in the same way as a scan's new findings."""
        for target_id, finding in reopened:
            index = next(target.index for target in self._targets if target.name == finding.target)
            self._unreported.add(target_id, [finding])
            self._report.write(Result(index, [finding]))

    def close(self) -> None:
        """Close the outputs, and forget the findings that they have. If one fails, its error is raised and all stay."""
        self._report.close()
        rest: Iterable[Kept] | None = self._others
        if rest is None:  # the scan was interrupted, perhaps between a commit and its report
            every = chain(self._unreported.earlier(), self._unreported.own())
            rest = (kept for kept in every if not self._report.has(kept[1]))
        self._unreported.keep_only(rest)


def _names_by_id(targets: Iterable[Target], target_id: Callable[[Target], bytes]) -> dict[str, list[str]]:
    """Return the names of a scan's targets by their ids. Clones of one repository have the same id."""
    names: defaultdict[str, list[str]] = defaultdict(list)
    for target in targets:
        with suppress(GossipError, OSError):  # the scan has reported it as a loss
            names[target_id(target).hex()].append(target.name)
    return names


def _still_due(memory: LakeMemory, target_id: str, findings: dict[str, Finding]) -> list[Finding]:
    """Return the findings that were committed, and on which nobody has decided since."""
    committed, decided = memory.occurrences(target_id), memory.verdicts.on(target_id)
    return [one for name, one in findings.items() if name in committed and one.secret_hash not in decided]
