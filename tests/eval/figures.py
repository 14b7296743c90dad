"""What a model would find in the sources of labels, in the measure of each."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any

from gossip.schemas.roles import SAMPLE_ROLES

Found = dict[str, list[tuple[int, int, int]]]
"""By path: first line, last line, confidence."""
File = dict[str, Any]
"""As `tests.eval.candidates` writes it."""


def tally(files: list[File], found: Found, least: int, *, roles: bool = False) -> Counter[str]:
    """Labels (`T`), those that were found (`found T`), and places by their strongest label (`on T`, `on nothing`).

    With `roles`, what the role of its file makes `low` is left out.
    """
    counts: Counter[str] = Counter()
    for file in files:
        hits = sorted(_hits(file, found, lowering=roles and file["role"] in SAMPLE_ROLES))
        places = {first: last for first, last, confidence in hits if confidence >= least}
        labels = {tuple(label[:3]) for label in file["labels"]}
        counts["bytes"] += file["bytes"]
        for first, last, truth in labels:
            counts[truth] += 1
            counts[f"found {truth}"] += any(start <= last and first <= end for start, end in places.items())
        for start, end in places.items():
            touched = {truth for first, last, truth in labels if start <= last and first <= end}
            counts["on " + next((truth for truth in ("T", "U", "", "F") if truth in touched), "nothing")] += 1
    return counts


def _hits(file: File, found: Found, *, lowering: bool = False) -> list[tuple[int, int, int]]:
    fixed = [(first, last, confidence) for first, last, confidence, guess in file["found"] if not (guess and lowering)]
    return fixed if lowering else [*fixed, *found.get(file["path"], ())]


def wild_figures(wild: Counter[str]) -> str:
    """False alarms and recall, of a tally of the recent repositories."""
    return (
        f"{wild['on F'] / wild['bytes'] * 1e7:.1f} false in 10 MB, {wild['on nothing']} without a label, "
        f"T {wild['found T'] / wild['T']:.1%}, T and U {(wild['found T'] + wild['found U']) / (wild['T'] + wild['U']):.1%}"
    )


def figures(files: dict[str, list[File]], found: Found, least: int = 0) -> str:
    """One line for each source."""
    corpus, forms = (tally(files[name], found, least) for name in ("corpus", "forms"))
    wild = "".join(
        f"\n  {name}, {levels}: {wild_figures(tally(files[name], found, least, roles=levels != 'all levels'))}"
        for name in ("wild", "wild-2")
        for levels in ("medium and high", "all levels")
    )
    precision = corpus["on T"] / (corpus["on T"] + corpus["on F"] + corpus["on nothing"])
    labelled = corpus["on T"] / (corpus["on T"] + corpus["on F"])
    recall = corpus["found T"] / corpus["T"]
    return (
        f"\n  corpus: precision {precision:.3f} ({labelled:.3f} on lines with a label), recall {recall:.3f}, "
        f"F1 {2 / (1 / precision + 1 / recall):.3f}"
        f"{wild}\n  forms: {forms['found T'] / forms['T']:.1%} found, {forms['found F'] / forms['F']:.1%} of look-alikes"
    )


def write_hits(files: list[File], found: Found, root: Path, out: Path) -> None:
    """In the form of our own findings, for `gossip eval --findings`."""
    with out.open("w") as lines:
        for file in files:
            path = Path(file["path"]).relative_to(root).as_posix()
            for first, last, confidence in _hits(file, found):
                record = {"path": path, "line": first, "end_line": last, "rule_id": "any", "confidence": confidence}
                lines.write(json.dumps({"type": "finding", **record}) + "\n")
