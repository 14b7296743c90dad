"""Matching the findings of any scanner against the labels of a corpus.

Findings are counted by place (path, first line), so several rules there count once. Credentials are counted by distinct
(path, lines). A place that overlaps a credential is true. One that overlaps only categories that the view sets aside is
not counted. Any other is false, whether it is labelled so or not labelled at all.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

Verdict = Literal["true", "aside", "false", "placeholder", "unlabelled"]
LabelKind = Literal["T", "F", "X"]
"""A credential (T), not a credential (F), or a placeholder or test value (X), which does not count as one."""

View = Literal["core", "all"]

SET_ASIDE = frozenset(
    {
        "AWS Multi",
        "AWS S3 Bucket",
        "Firebase Domain",
        "Google Multi",
        "Nonce",
        "Salt",
        "Tencent WeChat API App ID",
        "UUID",
    }
)
"""Categories that the core view leaves out: values that are public or not secret, and rows that group other rows."""

LEVELS = {"low": 2, "medium": 5, "high": 8}
"""The confidence assumed for a scanner that reports only levels: the middle of each of our levels."""


class Label(NamedTuple):
    """One row of a corpus. Lines are 1-based and inclusive."""

    path: str
    first: int
    last: int
    truth: LabelKind
    category: str


class Hit(NamedTuple):
    """One finding of any scanner, by location and without its text. Lines are 1-based and inclusive."""

    path: str
    first: int
    last: int
    rule: str
    confidence: float
    """0 to 10, whatever the scanner's own scale."""


def repository_of(path: str) -> str:
    """The stratum of a path: its first component, or the one below a leading `data`."""
    parts = path.split("/")
    return parts[1] if parts[0] == "data" and len(parts) > 2 else parts[0]


class Truth(NamedTuple):
    """A credential of the corpus, and the confidence with which it was found."""

    path: str
    first: int
    last: int
    category: str
    confidence: float | None
    """The highest confidence of the places that overlap it; None if it was missed."""


class Spot(NamedTuple):
    """A place that a scanner reported."""

    path: str
    first: int
    last: int
    rules: tuple[str, ...]
    """Sorted by descending confidence, then by name."""
    confidence: float
    verdict: Verdict
    category: str
    """The category of the label that decided the verdict; empty if there is none."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """Every credential and every place, in the order of paths and lines."""

    truths: tuple[Truth, ...]
    spots: tuple[Spot, ...]


def compare(labels: Iterable[Label], hits: Iterable[Hit], view: View = "core") -> Comparison:
    """Match findings against labels. Paths must be relative to the same folder on both sides."""
    by_path: dict[str, list[Label]] = {}
    for label in labels:
        by_path.setdefault(label.path, []).append(label)
    found: dict[str, list[Spot]] = {}
    for place in _places(hits):
        decided = _decided(place, by_path.get(place.path, ()), view)
        found.setdefault(place.path, []).append(decided)
    truths: list[Truth] = []
    for path, rows in sorted(by_path.items()):
        truths += _truths(rows, found.get(path, ()), view)
    return Comparison(tuple(truths), tuple(spot for _, spots in sorted(found.items()) for spot in spots))


def _places(hits: Iterable[Hit]) -> list[Spot]:
    grouped: dict[tuple[str, int], list[Hit]] = {}
    for hit in hits:
        grouped.setdefault((hit.path, hit.first), []).append(hit)
    places = []
    for (path, first), members in sorted(grouped.items()):
        surest = sorted(members, key=lambda hit: (-hit.confidence, hit.rule))
        rules = tuple(dict.fromkeys(hit.rule for hit in surest))
        last = max(hit.last for hit in members)
        places.append(Spot(path, first, last, rules, surest[0].confidence, "unlabelled", ""))
    return places


def _decided(place: Spot, labels: Iterable[Label], view: View) -> Spot:
    """The place with the verdict of the strongest label that it overlaps. On a tie, the first label wins."""
    best: tuple[int, Verdict, str] = (5, "unlabelled", "")
    for label in labels:
        if label.first <= place.last and place.first <= label.last:
            rank, verdict = _rank(label, view)
            if rank < best[0]:
                best = (rank, verdict, label.category)
    return place._replace(verdict=best[1], category=best[2])


def _rank(label: Label, view: View) -> tuple[int, Verdict]:
    if label.truth == "T":
        return (1, "true") if _counts(label, view) else (2, "aside")
    return (3, "false") if label.truth == "F" else (4, "placeholder")


def _counts(label: Label, view: View) -> bool:
    return view == "all" or label.category not in SET_ASIDE


def _truths(labels: Iterable[Label], spots: Iterable[Spot], view: View) -> list[Truth]:
    """Distinct lines of credentials in one file, each with the first category that counts."""
    wanted: dict[tuple[int, int], Label] = {}
    for label in labels:
        if label.truth == "T" and _counts(label, view):
            wanted.setdefault((label.first, label.last), label)
    truths = []
    for (first, last), label in sorted(wanted.items()):
        touching = [spot.confidence for spot in spots if spot.first <= last and first <= spot.last]
        truths.append(Truth(label.path, first, last, label.category, max(touching, default=None)))
    return truths
