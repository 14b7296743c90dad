"""The sources of labels, in one form: files, and for each what is known of its lines."""

from __future__ import annotations

import csv
import json
import sys
import tarfile
from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from hashlib import sha256
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import Any, NamedTuple

from gossip.engine.evaluation.matching import SET_ASIDE, repository_of
from tests.eval import made


class Known(NamedTuple):
    """A label."""

    first: int
    last: int
    truth: str
    """T and U: a secret; F: none; empty: set aside."""
    digests: tuple[str, ...]
    """Of the ways to read its value."""


class Labelled(NamedTuple):
    """A file. What no label names in it is no secret."""

    group: str
    """Its repository or form: all of a group is left out together."""
    root: Path
    path: str
    labels: list[Known]


def digest(value: bytes) -> str:
    """As the wild labels name a value."""
    return sha256(value).hexdigest()[:8]


def corpus(shared: Path, work: Path) -> Iterator[Labelled]:
    """The labelled corpus."""
    root = work / "labelled"
    if not root.exists():
        with tarfile.open(shared / "corpus/labelled.tar.xz") as archive:
            archive.extractall(work, filter="data")
    rows = defaultdict(list)
    for row in csv.DictReader((root / "labels.csv").read_text("utf-8").splitlines()):
        rows[row["path"]].append(row)
    for path in _files(root, "data/**/*"):
        lines, labels = (root / path).read_bytes().split(b"\n"), []
        for row in rows[path]:
            first, start, end = (int(row[key] or -1) for key in ("line_start", "value_start", "value_end"))
            truth = "F" if row["ground_truth"] != "T" else "" if row["category"] in SET_ASIDE else "T"
            value = b"".join(lines[first - 1 : first])[start:end]
            labels.append(Known(first, int(row["line_end"]), truth, (digest(value),)))
        yield Labelled(repository_of(path), root, path, labels)


def wild(shared: Path, work: Path, file: str = "labels.jsonl") -> Iterator[Labelled]:
    """The recent repositories, checked out from `work/mirrors`."""
    labels, commits = defaultdict(list), {}
    for row in map(json.loads, (shared / "corpus/wild" / file).read_text("utf-8").splitlines()[1:]):
        name = row["repo"].replace("/", "+")
        commits[name] = row["commit"]
        labels[name, row["path"]].append(Known(row["line"], row["line"], row["label"], (row["value_sha256_8"],)))
    for name, commit in commits.items():
        root = work / "wild" / name
        if not root.exists():
            root.mkdir(parents=True)
            _module(shared / "corpus/wild/score.py").checkout(work / "mirrors" / name / "repo", commit, root)
        yield from (Labelled(name, root, path, labels[name, path]) for path in _files(root, "**/*"))


def forms(shared: Path, work: Path) -> Iterator[Labelled]:
    """Made files."""
    if not (work / "made").exists():
        made.make(_module(shared / "forms/forms.py"), work / "made")
    for root in sorted((work / "made").iterdir()):
        labels = defaultdict(list)
        for row in map(json.loads, (root / "want.jsonl").read_text("utf-8").splitlines()):
            digests = tuple(digest(value.encode()) for value in (row["value"], *row.get("also", ())))
            labels[row["path"]].append(Known(row["line"], row["line"], "T" if row["secret"] else "F", digests))
        yield from (Labelled(path.split("/")[1], root, path, known) for path, known in labels.items())


SOURCES = {"corpus": corpus, "wild": wild, "wild-2": partial(wild, file="labels-2.jsonl"), "forms": forms}


def _files(root: Path, pattern: str) -> list[str]:
    paths = (path for path in root.glob(pattern) if path.is_file() and not path.is_symlink())
    return sorted(path.relative_to(root).as_posix() for path in paths)


def _module(path: Path) -> Any:
    spec = spec_from_file_location(path.stem, path)
    module = sys.modules[path.stem] = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
