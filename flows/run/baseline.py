"""Baselines on disk, and what a scan does with one."""

from __future__ import annotations

import os
from collections import defaultdict
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.report.display import counted
from gossip.engine.baseline.book import Baseline, Entry, Known, entry, parse, place_key, render
from gossip.engine.identity import tenant_key_id
from gossip.engine.usertext import read_text
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class KnownSecrets:
    """A baseline that a scan asks about each finding, and what the scan met of it."""

    def __init__(self, where: str, baseline: Baseline) -> None:
        self._where = where
        self.baseline = baseline
        self._known: defaultdict[str, list[Known]] = defaultdict(list)
        """By hash of the secret."""
        for known in baseline.entries:
            self._known[known.secret_hash].append(known)
        self._met: set[Known] = set()
        self.suppressed = 0
        """Findings that were known: one secret may have many."""

    def check_key(self, tenant_key: bytes, state: str | None = None) -> None:
        """Raises MisuseError where the scan's hashes cannot be compared with the baseline's: it would hide nothing."""
        if self.baseline.key_id != tenant_key_id(tenant_key).hex():
            instead = f"; this scan has the state {state}, and --no-state in its place scans without" if state else ""
            raise MisuseError(
                f"{self._where}: was made with another tenant key than this scan uses; give that one, or make the "
                f"baseline anew with this one (--tenant-key-file; the key of a state is DIR/tenant.key){instead}"
            )

    def covers(self, finding: Finding) -> bool:
        """Whether the baseline has the secret of a finding."""
        # A baseline may have been made of files with the line ends of Windows, or have a key as it is spelled here.
        known = self._known.get(finding.unix_hash, []) + self._known.get(finding.secret_hash, [])
        if not known:
            return False
        self._met.update(known)
        self.suppressed += 1
        return True

    def unmet(self) -> Iterator[Entry]:
        """Entries that matched nothing so far, in the order of the file."""
        return (one for one in self.baseline if one.known not in self._met)

    def unseen(self, targets: Sequence[str], summary: Summary) -> str:
        """Where a secret may be that a scan did not meet, in words; empty if the scan saw everything."""
        if summary.losses:
            return "what could not be scanned"
        places = [os.path.realpath(target) for target in targets or (".",)]
        # A baseline in a folder of a repository may be that folder's own; one further up is that of more.
        own = any(os.path.realpath(self._where).startswith(os.path.join(place, "")) for place in places)
        if any(map(os.path.isfile, places)) or (summary.notes["folder"] and not own):
            return "what is not in these targets"
        return "history that this shallow clone lacks" if summary.notes["shallow"] else ""

    def said(self, check: str, *, complete: bool) -> str:
        """A line for people. `complete`: what was not met is not there; the command `check` names that."""
        text = f"Baseline: left out {counted(len(self._met), 'known secret')} in {counted(self.suppressed, 'place')}"
        left = len(self.baseline) - len(self._met)
        if complete and left:
            text += f"; {left} of {len(self.baseline)} entries match nothing (`{check}` names them)"
        return f"{text}\n"


class Collected:
    """A `Reporter` that keeps the findings of a scan."""

    def __init__(self) -> None:
        self.findings: list[Finding] = []

    def finding(self, finding: Finding, /) -> None:
        """Take one."""
        self.findings.append(finding)

    def close(self, summary: Summary) -> None:
        """Nothing is left to do."""

    def abort(self) -> None:
        """Nothing was opened."""


def open_baseline(path: str) -> Baseline:
    """The baseline in a file. Raises MisuseError for a file that cannot be read or is none."""
    if not os.path.lexists(path):
        raise MisuseError(f"{path}: No such file; {_instead(path)}")
    return parse(read_text(path), path)


def _instead(path: str) -> str:
    """What to do about a baseline that is not there. In a subfolder, that of the project may be meant."""
    for folder in Path.cwd().parents if os.path.basename(path) == path else ():
        if (folder / path).is_file():
            return f"is {os.path.relpath(folder / path)} meant?"
    return "`gossip baseline create` makes one"


def known_secrets(path: str) -> KnownSecrets:
    """What a scan asks of the baseline in a file. Raises MisuseError."""
    return KnownSecrets(path, open_baseline(path))


def write_baseline(path: str, baseline: Baseline) -> None:
    """Put a baseline in its place, whole or not at all. Raises the errors of outputs."""
    from gossip.connectors.report.base import Output

    out = Output(path)
    try:
        out.write(render(baseline).encode())
        out.commit()
    except BaseException:
        out.abort()
        raise


def entries_of(findings: Iterable[Finding], reason: str) -> list[Entry]:
    """One entry a secret and rule, with the place where it was first."""
    first: dict[Known, Finding] = {}
    for finding in findings:
        known = entry(finding.unix_hash or finding.secret_hash, finding.rule_id).known
        if known not in first or _age(finding) < _age(first[known]):
            first[known] = finding
    return [entry(*known, one.path, reason) for known, one in first.items()]


def _age(finding: Finding) -> tuple[bool, float, str]:
    try:
        date = datetime.fromisoformat(finding.date).timestamp()
    except (ValueError, OverflowError):
        return place_key(None, finding.path)
    return place_key(date, finding.path)
