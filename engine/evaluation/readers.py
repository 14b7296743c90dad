"""Parsers for the findings of scanners and the labels of corpora. They return locations, never secrets."""

from __future__ import annotations

import csv
import json
from collections.abc import Callable, Iterable, Iterator
from io import StringIO
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote

from gossip.engine.evaluation.matching import LEVELS, Hit, Label, LabelKind
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Mapping

_WORDS = {**LEVELS, "weak": 2, "moderate": 5, "strong": 8, "none": 2, "note": 2, "warning": 5, "error": 8}
_MIDDLE = 5.0
"""The confidence of a finding whose scanner gives none."""


def read_hits(text: str, where: str) -> list[Hit]:
    """The findings in a scanner's output: ours (JSON Lines, JSON), SARIF, kingfisher, betterleaks, gitleaks,
    detect-secrets or credsweeper, told apart by their shape.

    Raises MisuseError where it is none of them, or where a finding has no place.
    """
    text = text.removeprefix("\ufeff").strip()
    try:
        documents = [json.loads(text)] if text else []
    except ValueError:
        try:
            documents = [json.loads(line) for line in text.splitlines() if line.strip()]
        except ValueError:
            raise MisuseError(f"{where}: neither JSON nor JSON Lines") from None
    hits: list[Hit] = []
    for document in documents:
        try:
            hits += _document(document)
        except (AttributeError, IndexError, KeyError, TypeError, ValueError):
            raise MisuseError(
                f"{where}: not the output of a known scanner; give gossip's, kingfisher's, betterleaks', gitleaks', "
                "detect-secrets' or credsweeper's JSON, or SARIF"
            ) from None
    return hits


def _document(document: Any) -> Iterator[Hit]:
    if isinstance(document, list):
        for record in document:
            yield from _document(record)
        return
    for key, reader in _CONTAINERS.items():
        if key in document:
            yield from reader(document[key])
            return
    for tells, record_reader in _RECORDS:
        if tells(document):
            yield from record_reader(document)
            return
    if document.get("type") not in _OTHER_LINES and not _OTHER_LINES & document.keys():
        raise ValueError("no finding")


def _each(records: Iterable[Any] | int) -> Iterator[Hit]:
    # In the last line of Kingfisher's output, `findings` is a count.
    for record in () if isinstance(records, int) else records:
        yield from _document(record)


def _sarif(runs: list[Any]) -> Iterator[Hit]:
    for run in runs:
        for result in run.get("results") or ():
            place = result["locations"][0]["physicalLocation"]
            region = place.get("region") or {}
            first = int(region.get("startLine", 1))
            confidence = (result.get("properties") or {}).get("confidence", result.get("level"))
            path = unquote(place["artifactLocation"]["uri"])
            yield Hit(path, first, int(region.get("endLine", first)), str(result["ruleId"]), _confidence(confidence))


def _detect_secrets(results: dict[str, Any]) -> Iterator[Hit]:
    for path, found in results.items():
        for record in found:
            line = int(record["line_number"])
            yield Hit(path, line, line, str(record["type"]), _MIDDLE)


def _gossip(record: dict[str, Any]) -> Iterator[Hit]:
    first, last = int(record["line"]), int(record["end_line"])
    yield Hit(record["path"], first, last, record["rule_id"], float(record["confidence"]))


def _gitleaks(record: dict[str, Any]) -> Iterator[Hit]:
    first = int(record["StartLine"])
    yield Hit(record["File"], first, int(record.get("EndLine") or first), record["RuleID"], _MIDDLE)


def _betterleaks(record: dict[str, Any]) -> Iterator[Hit]:
    found = record["finding"]
    place = found["location"]
    first = int(place.get("start_line") or 1)  # a finding by path has no line
    last = int(place.get("end_line") or first)
    yield Hit(place["path"], first, last, found["rule_id"], _confidence(found.get("confidence")))


def _kingfisher(record: dict[str, Any]) -> Iterator[Hit]:
    found, line = record["finding"], int(record["finding"]["line"])
    yield Hit(found["path"], line, line, record["rule"]["id"], _confidence(found.get("confidence")))


def _credsweeper(record: dict[str, Any]) -> Iterator[Hit]:
    lines = record["line_data_list"]
    numbers = [int(line["line_num"]) for line in lines]
    probability = record.get("ml_probability")
    confidence = probability * 10.0 if isinstance(probability, float) else _confidence(record.get("confidence"))
    yield Hit(lines[0]["path"], min(numbers), max(numbers), record["rule"], confidence)


def _confidence(value: object) -> float:
    """A scanner's confidence, given as a word or a number, on our scale."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        return float(value)
    return float(_WORDS.get(str(value).lower(), _MIDDLE))


_CONTAINERS: dict[str, Callable[[Any], Iterator[Hit]]] = {"runs": _sarif, "results": _detect_secrets, "findings": _each}
_RECORDS: tuple[tuple[Callable[[dict[str, Any]], bool], Callable[[dict[str, Any]], Iterator[Hit]]], ...] = (
    (lambda r: r.get("type") == "finding", _gossip),
    (lambda r: "RuleID" in r, _gitleaks),
    (lambda r: "line_data_list" in r, _credsweeper),
    (lambda r: "finding" in r and "rule" in r, _kingfisher),
    (lambda r: "finding" in r, _betterleaks),
)
_OTHER_LINES = frozenset({"audit", "scan", "summary"})
"""Marks of JSON Lines records that are not findings: their `type`, or their only key."""


_OWN_COLUMNS = {
    "path": "path",
    "first": "line_start",
    "last": "line_end",
    "truth": "ground_truth",
    "category": "category",
}
_CREDDATA_COLUMNS = {
    "path": "FilePath",
    "first": "LineStart",
    "last": "LineEnd",
    "truth": "GroundTruth",
    "category": "Category",
}
_TRUTHS: Mapping[str, LabelKind] = {"T": "T", "F": "F", "X": "X"}
_MANIFEST: Mapping[str, LabelKind] = {"positive": "T", "negative": "F", "placeholder": "X"}


def read_creddata(text: str, where: str) -> list[Label]:
    """The labels of a CSV with our header or that of CredData's `meta` files. Rows without lines (-1) are skipped.

    Raises MisuseError, which names `where` and the line.
    """
    rows = csv.DictReader(StringIO(text.removeprefix("\ufeff")))
    fields = rows.fieldnames or ()
    names = next((form for form in (_OWN_COLUMNS, _CREDDATA_COLUMNS) if set(form.values()) <= set(fields)), None)
    if names is None:
        wanted = " or ".join(",".join(form.values()) for form in (_OWN_COLUMNS, _CREDDATA_COLUMNS))
        raise MisuseError(f"{where}: no corpus of this kind; its first line must name the columns {wanted}")
    labels = []
    for row in rows:
        try:
            first, last = int(row[names["first"]]), int(row[names["last"]])
            truth = _TRUTHS[row[names["truth"]]]
        except (KeyError, TypeError, ValueError):
            raise MisuseError(f"{where}:{rows.line_num}: needs two line numbers and one of T, F, X") from None
        if first > 0:
            labels.append(Label(row[names["path"]], first, max(first, last), truth, row[names["category"]] or ""))
    return labels


def read_manifest(text: str, where: str) -> list[Label]:
    """The labels of a JSON array of objects. Raises MisuseError for the first malformed object.

    The keys are path, line_start, line_end, label (positive, negative or placeholder), and rule or category.
    """
    try:
        rows = json.loads(text)
    except ValueError as err:
        raise MisuseError(f"{where}: no JSON: {err}") from None
    if not isinstance(rows, list):
        raise MisuseError(f"{where}: must be an array of objects")
    labels = []
    for number, row in enumerate(rows, 1):
        try:
            first, last = int(row["line_start"]), int(row["line_end"])
            label = Label(str(row["path"]), first, last, _MANIFEST[row["label"]], "")
            name = str(row.get("category") or row["rule"])
        except (AttributeError, KeyError, TypeError, ValueError):
            keys = "path, line_start, line_end, label (positive, negative or placeholder), rule or category"
            raise MisuseError(f"{where}: entry {number}: needs {keys}") from None
        if not 0 < first <= last:
            raise MisuseError(f"{where}: entry {number}: lines {first} to {last} are no range")
        labels.append(label._replace(category=name))
    return labels


def read_counts(text: str, where: str) -> dict[str, int]:
    """The expected number of secrets by path, from lines of `path,risk,informative`. The two counts are added.

    `#` starts a comment, and a path may contain commas. Raises MisuseError for a malformed line or a repeated path.
    """
    expected: dict[str, int] = {}
    for number, line in enumerate(text.removeprefix("\ufeff").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        try:
            path, risk, informative = line.rsplit(",", 2)
            count = int(risk) + int(informative)
        except ValueError:
            raise MisuseError(f"{where}:{number}: needs a path and two counts") from None
        if path in expected:
            raise MisuseError(f"{where}:{number}: {path} comes twice")
        expected[path] = count
    return expected
