"""False alarms and recall of Gossip and its peers on labelled repositories, in one run.

    python -m tests.bench.wild LABELS TREES

TREES has each repository's files at the labelled commit, in a folder OWNER+NAME. Places without a label are printed to
stderr with their digests, so that they can be labelled.
"""

from __future__ import annotations

import json
import sys
from collections import Counter, defaultdict
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

from gossip.engine.evaluation.readers import read_hits
from gossip.engine.limits import BINARY_SNIFF_BYTES
from tests.bench.accuracy import MEDIUM, found_by

SETTINGS = (
    ("gossip", (), {"medium and high": MEDIUM, "default (all levels)": 0}),
    ("betterleaks", (), {"medium and high": MEDIUM, "default": 0}),
    ("betterleaks", ("--confidence=low",), {"most sensitive": 0}),
    # Kingfisher would otherwise report each value at only one of its places.
    ("kingfisher", ("--no-dedup",), {"default": 0}),
    ("kingfisher", ("--no-dedup", "--confidence=low"), {"most sensitive": 0}),
)
"""Each scanner with its options, and the least confidence that counts in each row of the table."""


def digest(path, line):
    """Name a place without publishing where another project has a secret."""
    return sha256(f"{path}:{line}".encode()).hexdigest()[:10]


def read_labels(file):
    """Return the label of each place, by repository. A row has one place, or the digests of a whole repository."""
    labels = defaultdict(dict)
    for row in map(json.loads, file.read_text("utf-8").splitlines()[1:]):
        places = labels[row["repo"].replace("/", "+")]
        if "path" in row:
            places[digest(row["path"], row["line"])] = row["label"]
        places.update((place, label) for label in "TUF" for place in row.get(label, "").split())
    return labels


def text_bytes(tree):
    """Return the size of the files that are not binary."""
    files = (path.read_bytes() for path in tree.rglob("*") if path.is_file() and not path.is_symlink())
    return sum(len(data) for data in files if b"\0" not in data[:BINARY_SNIFF_BYTES])


def reported(scanner, options, tree, labels):
    """Return the highest confidence of each reported place. A key may be labelled at any of its lines."""
    with TemporaryDirectory(prefix="gossip-wild-") as scratch:
        ran = found_by(scanner, tree, Path(scratch), options)
    if ran is None:
        raise SystemExit(f"{scanner} is not installed")
    places = {}
    for hit in read_hits(ran[0], scanner):
        path = hit.path.removeprefix(f"{tree}/")
        lines = [digest(path, line) for line in range(hit.first, hit.last + 1)]
        place = next(filter(labels.get, lines), lines[0])
        if place not in labels:
            print(f"{place} {tree / path}:{hit.first}", file=sys.stderr)
        places[place] = max(hit.confidence, places.get(place, 0))
    return places


def main(file, trees):
    """Print the table."""
    labels = read_labels(file)
    known = Counter(label for places in labels.values() for label in places.values())
    size = sum(text_bytes(trees / name) for name in labels)
    print(f"{len(labels)} repositories, {size / 1e6:.0f} MB, labels {dict(known)}")
    print("| | T | U | F | F in 10 MB | without a label |\n|---|---:|---:|---:|---:|---:|")
    for scanner, options, rows in SETTINGS:
        found = [
            (places.get(place), confidence)
            for name, places in labels.items()
            for place, confidence in reported(scanner, options, trees / name, places).items()
        ]
        for title, least in rows.items():
            got = Counter(label for label, confidence in found if confidence >= least)
            cells = f"{scanner}, {title}", *(got[label] for label in "TUF"), f"{got['F'] / size * 1e7:.1f}", got[None]
            print(f"| {' | '.join(map(str, cells))} |", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]).absolute())
