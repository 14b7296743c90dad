"""Reads and writes baseline files, and matches a scan's findings against them."""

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
from gossip.flows.targets.urls import is_image
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class KnownSecrets:
    """Matches findings against a baseline, and tracks which entries were matched."""

    def __init__(self, where: str, baseline: Baseline) -> None:
        self._where = where
        self.baseline = baseline
        self._known: defaultdict[str, list[Known]] = defaultdict(list)
        """Entries by secret hash."""
        for known in baseline.entries:
            self._known[known.secret_hash].append(known)
        self._matched: set[Known] = set()
        self.suppressed = 0
        """Number of findings that the baseline covered; one secret may have many."""
        self.has_other_key = False

    def note_key(self, tenant_key: bytes) -> None:
        """Note whether the baseline was made with another tenant key. If so, it covers no finding."""
        self.has_other_key = self.baseline.key_id != tenant_key_id(tenant_key).hex()

    def check_key(self, tenant_key: bytes, state: str | None = None) -> None:
        """Raise MisuseError if the baseline was made with another tenant key: no hash would match."""
        self.note_key(tenant_key)
        if self.has_other_key:
            instead = f"; this scan uses the state {state}; to scan without it, use --no-state instead" if state else ""
            raise MisuseError(
                f"{self._where}: was made with another tenant key (the key that secrets are hashed with); give that "
                "key with --tenant-key-file, or recreate the baseline with the key of this scan (a state keeps its "
                f"key in DIR/tenant.key){instead}"
            )

    def covers(self, finding: Finding) -> bool:
        """Return whether the baseline has the finding's secret, and count the match."""
        # The baseline may hold the hash of the secret with Unix line ends, as it is written here, or cut short.
        hashes = finding.unix_hash, finding.secret_hash, finding.cut_hash
        known = [one for secret_hash in hashes for one in self._known.get(secret_hash, ())]
        if not known:
            return False
        self._matched.update(known)
        self.suppressed += 1
        return True

    def unmet(self) -> Iterator[Entry]:
        """Yield the entries that have matched nothing so far, in file order."""
        return (one for one in self.baseline if one.known not in self._matched)

    def unseen(self, targets: Sequence[str], summary: Summary) -> str:
        """Describe what the scan did not see, where unmatched secrets may still be; empty if it saw everything."""
        if summary.losses:
            return "files that could not be scanned"
        if any(one.filtered or one.anonymous for one in summary.organisations):
            return "repositories that are filtered out or need a login"
        if any(is_image(name) and "platform=" in name for name in targets):
            return "the images of other platforms"
        places = [os.path.realpath(target) for target in targets or (".",)]
        # A baseline inside the scanned folder may cover just that folder; one further up covers more.
        own = any(os.path.realpath(self._where).startswith(os.path.join(place, "")) for place in places)
        if any(map(os.path.isfile, places)) or (summary.notes["folder"] and not own):
            return "files outside these targets"
        return "history that this shallow clone lacks" if summary.notes["shallow"] else ""

    def said(self, check: str, *, complete: bool) -> str:
        """Return the summary line. If the scan was `complete`, it refers to the command `check` for stale entries."""
        secrets = counted(secrets_among(self._matched), "known secret")
        text = f"Baseline: left out {secrets} in {counted(self.suppressed, 'place')}"
        left = len(self.baseline) - len(self._matched)
        if complete and left:
            text += f"; {left} of {len(self.baseline)} entries match nothing (`{check}` names them)"
        return f"{text}\n"


class Collected:
    """A `Reporter` that keeps the findings of a scan."""

    def __init__(self) -> None:
        self.findings: list[Finding] = []

    def finding(self, finding: Finding, /) -> None:
        """Keep the finding."""
        self.findings.append(finding)

    def close(self, summary: Summary) -> None:
        """Do nothing."""

    def abort(self) -> None:
        """Do nothing."""


def secrets_among(entries: Iterable[Known | Entry]) -> int:
    """Return the number of secrets. A baseline has an entry for each rule that has matched a secret."""
    return len({(one.known if isinstance(one, Entry) else one).secret_hash for one in entries})


def open_baseline(path: str) -> Baseline:
    """Read the baseline at `path`. Raises MisuseError if the file is unreadable or not a baseline."""
    if not os.path.lexists(path):
        raise MisuseError(f"{path}: No such file; {_advice(path)}")
    return parse(read_text(path), path)


def _advice(path: str) -> str:
    """Return advice for a missing baseline. In a subfolder, the user may mean the project's."""
    for folder in Path.cwd().parents if os.path.basename(path) == path else ():
        if (folder / path).is_file():
            return f"did you mean {os.path.relpath(folder / path)}?"
    return "`gossip baseline create` makes one"


def known_secrets(path: str) -> KnownSecrets:
    """Return a matcher for the baseline at `path`. Raises MisuseError."""
    return KnownSecrets(path, open_baseline(path))


def write_baseline(path: str, baseline: Baseline) -> None:
    """Write a baseline atomically. Raises output errors."""
    from gossip.connectors.report.base import Output

    out = Output(path)
    try:
        out.write(render(baseline).encode())
        out.commit()
    except BaseException:
        out.abort()
        raise


def entries_of(findings: Iterable[Finding], reason: str) -> list[Entry]:
    """Return one entry per secret and rule, with the path of its earliest occurrence."""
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
