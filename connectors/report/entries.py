"""The content of the formats `github` and `markdown`: one entry for each secret and file, and the totals."""

from __future__ import annotations

from collections import Counter
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from gossip.connectors.report.display import counted, visible
from gossip.connectors.report.kinds import kind_of
from gossip.connectors.report.live import verdict_told
from gossip.connectors.report.merging import merged, shown_at
from gossip.connectors.report.notes import losses_told
from gossip.connectors.report.places import Layout
from gossip.connectors.report.rows import Row, row_at, urgency
from gossip.connectors.report.today import PRESENCE, Presence, Today, by_file, by_secret
from gossip.schemas.finding import LEVELS
from gossip.schemas.git_messages import is_message

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.report.base import Options
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

REMARKS_MAX: Final = 10
_TEXT_CHARS_MAX: Final = 300
_LINK_CHARS_MAX: Final = 2000


class Entry(NamedTuple):
    """One secret in one file."""

    finding: Finding
    """Its occurrence in the current file if there is one, and otherwise `first`, under the secret's rule and level."""
    first: Finding
    """The occurrence that added it to the file."""
    path: str
    """Relative to the root of the repository."""
    current: bool
    """Whether `finding` is known to be in the current file."""
    state: str

    @property
    def row(self) -> Row:
        """The entry as a row, by which it is sorted and folded."""
        presence: Presence = "files" if self.current else "no ref" if self.state == PRESENCE["no ref"] else "history"
        return row_at(self.finding, self.first, presence)._replace(status=self.state)

    @property
    def kind(self) -> str:
        """The kind of the secret in words."""
        return kind_of(self.finding.rule_id, self.finding.description)

    @property
    def place(self) -> str:
        """The path with its archive members, and the line or the location in a document."""
        finding = self.finding
        file = "!".join((self.path, *finding.container_path))
        if finding.location:
            return f"{file} ({finding.location})"
        return f"{file}:{finding.line}" if finding.end > finding.start else file

    @property
    def verdict(self) -> str:
        """The provider's verdict, or an empty string."""
        said = self.finding.liveness
        return verdict_told(said.live, said.live_reason) if said else ""

    @property
    def link(self) -> str:
        """The link to the host, unless it is so long that it would leave no room for other entries."""
        return self.finding.link if len(self.finding.link) <= _LINK_CHARS_MAX else ""


def entries_of(findings: list[Finding], summary: Summary, options: Options) -> list[Entry]:
    """Return the entries, with the most urgent first."""
    layout = Layout({*summary.targets, *(finding.target for finding in findings)})
    states = options.states(findings, summary)
    secrets = by_secret(findings)
    entries = (one for key, found in secrets.items() for one in _by_file(found, states[key], layout))
    return sorted(entries, key=lambda entry: urgency(entry.row))


def _by_file(occurrences: list[Finding], today: Today, layout: Layout) -> Iterator[Entry]:
    """Yield the entries of one secret."""
    secret = merged(occurrences)
    for place, first in by_file(occurrences, today.places or list(filter(_is_uncommitted, occurrences))):
        if place is not None:
            state = PRESENCE["files"] if today.presence else ""
        else:
            state = "in another file today" if today.presence == "files" else PRESENCE[today.presence]
        shown = shown_at(secret, place or first)
        yield Entry(shown, first, layout.path(shown), current=place is not None, state=state)


def _is_uncommitted(finding: Finding) -> bool:
    return not (finding.commit or finding.unreachable or is_message(finding.path))


def headline(entries: list[Entry], summary: Summary, options: Options) -> str:
    """Return a sentence, without its full stop, that counts the secrets by level."""
    if not entries:
        new = "new " if options.changes or summary.suppressed["baseline"] else ""
        return f"Gossip found no {new}secrets{', but the scan is incomplete' if summary.losses else ''}"
    levels = Counter({entry.finding.secret_key: entry.finding.level for entry in entries}.values())
    counts = ", ".join(f"{levels[level]:,} {level}" for level in LEVELS if levels[level])
    return f"Gossip found {counted(levels.total(), 'secret')}: {counts}"


def gaps(summary: Summary) -> list[str]:
    """Return a few lines of untrusted text on what could not be scanned or verified."""
    losses = (sentence for _, sentence in losses_told(summary))
    lines = list(islice(losses, REMARKS_MAX))
    if next(losses, None):
        lines.append(f"not scanned: {counted(summary.losses.total(), 'item')} in all")
    if summary.unverified:
        lines.append(f"not verified: {counted(summary.unverified, 'secret')}")
    return lines


def brief(text: str) -> str:
    """Return untrusted text as one safe line of limited length. Its end is kept, as a path has the name there."""
    text, half = visible(text), _TEXT_CHARS_MAX // 2
    return text if len(text) <= _TEXT_CHARS_MAX else f"{text[:half]}...{text[-half:]}"
