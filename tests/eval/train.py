"""Fits the scorer's weights: `python -m tests.eval.train WORK WEIGHTS`; needs the extra `eval`.

WORK holds what `tests.eval.candidates` wrote. Figures are those of models that were fitted without the repository or
form that they judge, and without any value that occurs there: from all sources, and without each of them.
Then the model is fitted to all, and written.
"""

from __future__ import annotations

import json
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple
from zlib import crc32

import numpy as np
from sklearn.feature_extraction.text import CountVectorizer
from sklearn.linear_model import LogisticRegression

from gossip.engine.scorer.features import facts_of
from gossip.engine.scorer.model import ruled_out
from gossip.engine.scorer.words import Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name
from gossip.schemas.roles import SAMPLE_ROLES
from tests.eval.figures import Found, figures, write_hits
from tests.eval.lexicon import lexicon
from tests.eval.sources import SOURCES, Known

_TOKEN = re.compile(rb"(?=(?:.*?[0-9][A-Za-z]){2})[\w+/=-]{16,}")
FOLDS = 5
GROUPS_MIN = 3
"""Facts of fewer repositories or forms are left out: they would not hold elsewhere, and would copy text into the weights."""
REGULARISATION = 0.4
WEIGHT_MIN = 0.04
SHARES = {"corpus": 2.4, "wild": 1.0, "wild-2": 1.0, "forms": 0.5}
"""What an entry of each source counts."""
SECRET_SHARES = {"corpus": 0.9, "wild": 4.0, "wild-2": 4.0, "forms": 1.5}
"""A secret counts so many times more. The wild ones are few, and the only real ones that nobody has rewritten."""
SAMPLE_SHARE = 0.3
"""What a false alarm in a test or the like counts. Its role lowers it, and elsewhere the same string is a password."""
FLOOR_LOSS = 0.001
"""So much of what would be reported may fall after the first stage."""
STEPS = ((4.0, 7), (1.5, 6), (0.6, 5), (0.0, 4))
"""Log odds from which an entry has a confidence, the highest first."""


class Row(NamedTuple):
    """An entry that the model has to weigh."""

    source: str
    group: str
    path: str
    line: int
    entry: Entry
    truth: int
    """1, 0, or -1 where the labels do not say."""
    sample: bool


def rows_of(source: str, file: dict[str, Any]) -> Iterator[Row]:
    """The entries of a file that nothing rules out. Of several on the line of a secret, only the labelled one is one."""
    entries = [(line, key, Entry(*(part.encode("latin-1") for part in parts))) for line, key, parts in file["entries"]]
    on_line = Counter(line for line, _ in {(line, key) for line, key, _ in entries})
    on_line.update(first for first, *_ in file["found"])
    labelled = {label[0] for label in file["labels"]}
    secrets = [Known(*label) for label in file["labels"] if label[2] != "F"]
    for line, key, entry in entries:
        if not ruled_out(entry):
            here = [label for label in secrets if label.first <= line <= label.last]
            alone = on_line[line] == 1 and source.startswith("wild")
            secret = any(label.truth and (alone or key in label.digests) for label in here)
            # Nobody looked at the line, and it may well hold a secret: that must not teach that it holds none.
            unsure = line not in labelled and read_name(entry.name).telling and _TOKEN.fullmatch(entry.value)
            truth = 1 if secret else -1 if here or unsure else 0
            sample = source.startswith("wild") and file["role"] in SAMPLE_ROLES
            yield Row(source, file["group"], file["path"], line, entry, truth, sample)


class Lesson:
    """All rows as a matrix of facts."""

    def __init__(self, rows: list[Row], words: Lexicon) -> None:
        self.rows = rows
        staged = list(map(cache(lambda entry: facts_of(entry, words)), (row.entry for row in rows)))
        groups = defaultdict(set)
        for row, (first, second) in zip(rows, staged, strict=True):
            for fact in (*first, *second):
                # The words of made values are drawn by chance: they say nothing.
                if row.source != "forms" or not fact.startswith(("v:", "~", "l:", "f:", "p:")):
                    groups[fact].add(row.group)
        self.names = sorted(fact for fact, having in groups.items() if len(having) >= GROUPS_MIN)
        vectors = CountVectorizer(analyzer=list, binary=True, vocabulary=self.names, dtype=np.float64)
        self.first = vectors.transform(first for first, _ in staged)
        self.facts = self.first + vectors.transform(second for _, second in staged)
        self.truth = np.array([row.truth for row in rows])
        self.folds = np.array([crc32(row.group.encode()) % FOLDS for row in rows])
        numbers: dict[bytes, int] = {}
        self.values = np.array([numbers.setdefault(row.entry.value, len(numbers)) for row in rows])
        # What a repository repeats a hundred times is not a hundred lessons.
        times = Counter((row.group, row.entry.value) for row in rows)
        self.shares = np.array([SHARES[row.source] * times[row.group, row.entry.value] ** -0.5 for row in rows])
        self.shares *= [
            SECRET_SHARES[row.source] if row.truth == 1 else SAMPLE_SHARE if row.sample else 1 for row in rows
        ]

    def fit(self, chosen: Any) -> tuple[float, Any]:
        """Bias and weights from some of the rows; weights that hardly matter are zero."""
        known = chosen & (self.truth >= 0)
        model = LogisticRegression(C=REGULARISATION, solver="liblinear", dual=True, tol=0.01, random_state=0)
        weights = model.fit(self.facts[known], self.truth[known], self.shares[known]).coef_.ravel()
        return float(model.intercept_[0]), np.where(np.abs(weights) < WEIGHT_MIN, 0, np.round(weights, 2))

    def crossed(self, sources: Collection[str]) -> tuple[Any, float]:
        """Each row's log odds by a model of these sources that has seen neither its group nor its value; and the floor."""
        taught = np.array([row.source in sources for row in self.rows])
        early, odds = np.zeros((2, len(self.rows)))
        for fold in range(FOLDS):
            left_out = self.folds == fold
            # Repositories copy from each other, and a model that has learned a value would be tested on it again.
            unseen = ~np.isin(self.values, self.values[left_out])
            bias, weights = self.fit(taught & unseen)
            early[left_out], odds[left_out] = (facts[left_out] @ weights + bias for facts in (self.first, self.facts))
        floor = float(np.quantile(early[odds >= STEPS[-1][0]], FLOOR_LOSS))
        return np.where(early < floor, -np.inf, odds), floor

    def found(self, odds: Any) -> Found:
        """What would be reported at these odds."""
        found = defaultdict(list)
        for row, odd in zip(self.rows, odds, strict=True):
            if confidence := next((confidence for least, confidence in STEPS if odd >= least), 0):
                found[row.path].append((row.line, row.line, confidence))
        return found

    def stored(self, words: dict[str, Any], floor: float) -> str:
        """The file of the model that is fitted to all."""
        bias, weights = self.fit(self.truth >= 0)
        fields = {
            "bias": round(bias * 100),
            "floor": round(floor * 100),
            "steps": [[round(least * 100), confidence] for least, confidence in STEPS],
            "lexicon": words,
            "weights": {name: round(weight * 100) for name, weight in zip(self.names, weights, strict=True) if weight},
        }
        return json.dumps(fields, separators=(",", ":")) + "\n"


def main(work: Path, weights: Path) -> None:
    """Judge, fit and write."""
    files = {name: list(map(json.loads, (work / f"{name}.jsonl").read_text().splitlines())) for name in SOURCES}
    words = lexicon([*work.glob("labelled/data/*/"), *work.glob("wild/*/")])
    lesson = Lesson([row for name in SOURCES for file in files[name] for row in rows_of(name, file)], Lexicon(**words))
    print(f"entries {dict(Counter(row.source for row in lesson.rows))}, {len(lesson.names)} facts")
    for name in SOURCES:
        print(f"without {name}: {figures(files, lesson.found(lesson.crossed(SOURCES.keys() - {name})[0]))}")
    odds, floor = lesson.crossed(SOURCES)
    found = lesson.found(odds)
    print(f"all: {figures(files, found)}\nall, high only: {figures(files, found, STEPS[0][1])}")
    write_hits(files["corpus"], found, work / "labelled", work / "unseen.jsonl")
    weights.write_text(lesson.stored(words, floor), "ascii")


if __name__ == "__main__":
    main(Path(sys.argv[1]).absolute(), Path(sys.argv[2]))
