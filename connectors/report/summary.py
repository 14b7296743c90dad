"""The summary of a scan, for people: what was scanned, found, skipped and lost."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.report.notes import sentences
from gossip.connectors.report.terminal import styled, wrapped
from gossip.schemas import lazy
from gossip.schemas.finding import LEVELS
from gossip.schemas.selection import ALL_EXCLUDED, EXCLUDED, OVERSIZED
from gossip.schemas.summary import ANONYMOUS, LOSSES_NAMED_MAX, MEDIA, UNNAMED_COLUMNS

if TYPE_CHECKING:
    from gossip.schemas.summary import Organisation, Summary

_LOSSES_BRIEF: Final = 2
"""Losses of each kind that are named below a short list; more would push the list off the screen."""
_BLOB_ID: Final = lazy.regex(r" \([0-9a-f]{40,64}\)\Z")


@dataclass(repr=False, eq=False)
class Shown:
    """Display settings of a summary, and counts of secrets, since a `Summary` counts occurrences."""

    levels: Mapping[str, int] = field(default_factory=dict)
    """Secrets by level."""
    presence: Mapping[str, int] = field(default_factory=dict)
    """Number of secrets by `listing.Presence`."""
    remembered: bool = False
    """Whether the scan was incremental and so reported only new secrets."""
    still_open: str = ""
    """A line on the open findings of earlier scans."""
    brief: bool = False
    debug: bool = False
    """Add what each gate rejected, and why blobs were scanned whole."""
    columns: int | None = None
    color: bool = False


def summary_lines(summary: Summary, shown: Shown) -> Iterator[str]:
    """Yield the lines of the summary, without line ends."""
    rules = f", with {counted(summary.rules, 'rule')}" if summary.rules else ""
    amount = f"{counted(summary.documents, 'file')}, {size_of(summary.bytes)}"
    yield wrapped(f"Scanned {amount}, in {summary.seconds:.1f} s{rules}", shown.columns, 2)
    yield _found(summary, shown)
    yield from (_fitted(line, shown.columns, 2) for line in _remarks(summary, shown))
    yield from _losses(summary, shown)


def _fitted(line: str, columns: int | None, indent: int) -> str:
    """Wrap a line between words, and within a path that is wider than the terminal."""
    text = wrapped(line, columns, indent)
    if columns is None or (text.isascii() and max(map(len, text.split("\n"))) <= columns):
        return text
    from gossip.connectors.report.cells import ROOM_MIN, folded

    return f"\n{' ' * indent}".join(folded(line, max(columns - indent, ROOM_MIN)))


def _found(summary: Summary, shown: Shown) -> str:
    if not summary.findings:
        if "interrupted" in summary.losses:
            # Matches in a history become findings only after the walk, so "no secrets" could be wrong here.
            return "Stopped before the places of findings were known"
        return "Found no new secrets" if shown.remembered or summary.suppressed["baseline"] else "Found no secrets"
    secrets = sum(shown.levels.values())
    places = f" in {summary.findings:,} places" if secrets < summary.findings else ""
    counts = ((level, shown.levels.get(level, 0)) for level in LEVELS)
    levels = (styled(f"{count:,} {level}", level, color=shown.color) for level, count in counts if count)
    return f"Found {counted(secrets, 'secret')}{places}: {', '.join(levels)}"


def _remarks(summary: Summary, shown: Shown) -> Iterator[str]:
    if shown.still_open:
        yield shown.still_open
    yield from map(_organisation, summary.organisations)
    gone = (("only in history", shown.presence.get("history")), ("unreachable", shown.presence.get("no ref")))
    if past := "".join(f"; {words}: {count:,}" for words, count in gone if count):
        yield f"Still in the files: {shown.presence.get('files', 0):,}{past}"
    if summary.unreachable and (shown.presence.get("no ref") or not shown.brief):
        yield f"In unreachable Git objects: {counted(summary.unreachable, 'place')}; --reachable-only skips these"
    if summary.skipped:
        yield f"Skipped: {_counters(summary.skipped)}"
        yield from _left_out(summary, shown)
        yield from _oversized(summary, shown)
    filtered = summary.skipped.keys() & {EXCLUDED, OVERSIZED}
    if filtered and not (summary.documents or summary.losses or shown.remembered or ALL_EXCLUDED in summary.notes):
        yield "The path and size options left no file to scan"
    if summary.suppressed["role"]:
        yield f"Left out by --role: {counted(summary.suppressed['role'], 'place')}"
    if summary.suppressed["inline-allow"]:  # no number is shown: it counts each rule in each version of a file
        yield "Allow comments let something pass; --no-allow-comments reports it"
    if shown.debug and summary.suppressed:
        yield f"Rejected by gate: {_counters(summary.suppressed)}"
    if shown.debug and summary.whole:
        yield f"Blobs scanned whole: {_counters(summary.whole)}"
    yield from (sentence for _, sentence in sentences(summary.notes))


def _organisation(one: Organisation) -> str:
    counts = {"filtered out": one.filtered, "empty": one.empty, "scanned": one.scanned, "lost": one.lost}
    parts = (f", {count:,} {word}" for word, count in counts.items() if count or word == "scanned")
    unseen = f"; {ANONYMOUS}" if one.anonymous and one.listed else ""
    return f"Repositories of {visible(one.name)}: {one.listed:,} listed{''.join(parts)}{unseen}"


def _left_out(summary: Summary, shown: Shown) -> Iterator[str]:
    """Yield the names of the left-out files that may hold secrets. The JSON summary also names the others."""
    files = [one for reason in (UNNAMED_COLUMNS, "binary") for one in summary.named(reason) if one.detail != MEDIA]
    if shown.brief:  # the versions of a file are named once
        files = list(dict.fromkeys(one._replace(where=_BLOB_ID.sub("", one.where)) for one in files))
    named = files[: _LOSSES_BRIEF if shown.brief else LOSSES_NAMED_MAX]
    yield from (f"  {visible(one.where)}{f' ({one.detail})' if one.detail else ''}" for one in named)
    if len(files) > len(named):
        yield "  and more; -f json names them, and --scan-binary reads them"


def _oversized(summary: Summary, shown: Shown) -> Iterator[str]:
    """Yield the names of the files above the size limit."""
    named = summary.named(OVERSIZED)[: _LOSSES_BRIEF if shown.brief else LOSSES_NAMED_MAX]
    yield from (f"  {visible(one.where)}: {one.detail}, above --max-file-size" for one in named)
    if more := summary.skipped.get(OVERSIZED, 0) - len(named):
        yield f"  and {more:,} more above --max-file-size; -f json names them"


def _counters(counters: Mapping[str, int]) -> str:
    return ", ".join(f"{visible(name)} {count:,}" for name, count in sorted(counters.items()))


def _losses(summary: Summary, shown: Shown) -> Iterator[str]:
    """Yield the lines that list losses by kind, with the number of those that are not named."""
    record = summary.to_record()
    incomplete = styled("Incomplete", "high", color=shown.color)
    stopped = record["losses"].pop("interrupted", 0)
    if record["losses"]:
        yield f"{incomplete}: not scanned, though it should have been"
    for kind, total in record["losses"].items():
        yield f"  {visible(kind)} {total:,}"
        known = [loss for loss in record["losses_named"] if loss["kind"] == kind]
        named = known[:_LOSSES_BRIEF] if shown.brief else known
        for loss in named:
            detail = f": {loss['detail']}" if loss["detail"] else ""
            yield _fitted(f"    {visible(loss['where'] + detail)}", shown.columns, 6)
        if total > len(named):
            yield f"    and {total - len(named):,} more{' (--all)' if len(named) < len(known) else ''}"
    if stopped:
        yield f"{incomplete}: the scan was stopped"
