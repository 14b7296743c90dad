"""Large buckets and folders for the tests of key ranges: skewed names, and a secret in a few of the objects."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from tests.support.repos import plain_token

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from pathlib import Path


def skewed_names(count: int, seed: int = 1) -> list[str]:
    """Return sorted names: 70% logs that crowd into the last months, 20% hashes, and 10% of users of unequal size."""
    draw, names = Random(seed), set()
    while len(names) < count:
        kind, number = draw.random(), len(names)
        if kind < 0.7:
            month, day = max(1, 12 - int(draw.expovariate(0.7))), draw.randint(1, 28)
            names.add(f"logs/production/2026/{month:02d}/{day:02d}/part-{number:07d}.log")
        elif kind < 0.9:
            names.add(f"assets/{draw.getrandbits(64):016x}.txt")
        else:
            names.add(f"users/u{int(draw.paretovariate(0.8))}/note-{number}.md")
    return sorted(names)


def contents(names: Iterable[str], every: int = 500) -> dict[str, bytes]:
    """Return a line of text for each name. One in `every` has a secret, and every secret is in several objects."""
    return {
        name: b"line %d\n" % number if number % every else b"value %s\n" % plain_token(number // every % 7)
        for number, name in enumerate(names)
    }


def write_tree(root: Path, files: Mapping[str, bytes]) -> Path:
    """Write files below a folder, and return it."""
    for folder in {name.rpartition("/")[0] for name in files}:
        (root / folder).mkdir(parents=True, exist_ok=True)
    for name, data in files.items():
        (root / name).write_bytes(data)
    return root
