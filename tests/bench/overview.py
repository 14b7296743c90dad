"""One table for many inputs: a row for each, and for each group the geometric mean of its ratios and the worst."""

from __future__ import annotations

import statistics
from typing import NamedTuple

from tests.bench.sameness import verdict
from tests.bench.scanners import MIB, Result, ratio


class Row(NamedTuple):
    """What was measured on one input."""

    group: str
    name: str
    results: dict[str, Result]
    """By scanner. A peer that could not scan the input is not there."""
    differing: list[str] | None = None
    """Of `sameness.differing`; None where that was not asked."""

    def wall_ratio(self, peer: str) -> float:
        """Gossip's median by the peer's."""
        return self.results["gossip"].median("wall_seconds") / self.results[peer].median("wall_seconds")


def overview(rows: list[Row]) -> str:
    """A Markdown table; groups stand in the order of their first rows."""
    peers = list(dict.fromkeys(name for row in rows for name in row.results if name != "gossip"))
    checked = any(row.differing is not None for row in rows)
    head = ["group", "input", "gossip s", "CPU s", "PSS MiB"]
    head += [title for peer in peers for title in (f"{peer} s", "CPU s", "PSS MiB", "wall ratio", "CPU ratio")]
    lines = [head + ["findings"] * checked, ["---"] * 2 + ["---:"] * (len(head) - 2) + ["---"] * checked]
    for group in dict.fromkeys(row.group for row in rows):
        members = [row for row in rows if row.group == group]
        for row in members:
            said = "" if row.differing is None else verdict(row.differing)
            cells = [cell for peer in peers for cell in _beside(row, peer)]
            lines.append([group, row.name, *_medians(row.results["gossip"]), *cells] + [said] * checked)
        if peers and len(members) > 1:
            for number, title in enumerate(("**geometric mean**", "**worst**")):
                cells = [cell for peer in peers for cell in ("", "", "", _of_group(members, peer)[number], "")]
                lines.append([group, title, "", "", "", *cells] + [""] * checked)
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def _medians(result: Result) -> list[str]:
    """Wall time, CPU time and memory."""
    wall, cpu = result.median("wall_seconds"), result.median("cpu_seconds")
    return [f"{wall:.2f}", f"{cpu:.2f}", "" if result.first is None else f"{result.peak('pss_bytes_max') / MIB:.0f}"]


def _beside(row: Row, peer: str) -> list[str]:
    if peer not in row.results:
        return [""] * 5
    cpu = ratio(row.results["gossip"].median("cpu_seconds"), row.results[peer].median("cpu_seconds"))
    return [*_medians(row.results[peer]), f"{row.wall_ratio(peer):.2f}", cpu]


def _of_group(rows: list[Row], peer: str) -> tuple[str, str]:
    ratios = {row.name: row.wall_ratio(peer) for row in rows if peer in row.results}
    if not ratios:
        return "", ""
    worst = max(ratios, key=ratios.__getitem__)
    return f"**{statistics.geometric_mean(ratios.values()):.2f}**", f"**{ratios[worst]:.2f}** {worst}"
