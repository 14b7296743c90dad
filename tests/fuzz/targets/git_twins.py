"""The C of the Git source: it gives what Python gives. Nothing is asked where it was not built."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from tests.fuzz.harness import target
from tests.native.git_cases import BUILT, CASES, SHORTCUTS, compare

BYTES_MAX = 4096


def twin_seeds() -> Iterator[tuple[str, bytes]]:
    """Sound input of each twin, behind the byte that chooses it."""
    for number, (name, case) in enumerate(CASES.items()):
        made = (case.sound(Random(seed)) for seed in range(99))
        yield name, bytes([number]) + next(data for data in made if 40 < len(data) < BYTES_MAX // 8)


@target("git-twins", twin_seeds, BYTES_MAX)
def check_twins(data: bytes) -> None:
    """The first byte says which two are compared."""
    if BUILT is not None and data:
        compare(list(CASES)[data[0] % len(CASES)], data[1:])


def shortcut_seeds() -> Iterator[tuple[str, bytes]]:
    """A pack and some trees, each behind the byte that chooses it."""
    for number, (name, (make, _)) in enumerate(SHORTCUTS.items()):
        yield name, bytes([number]) + make(Random(0))


@target("git-shortcut", shortcut_seeds, BYTES_MAX)
def check_shortcut(data: bytes) -> None:
    """The first byte says what it is asked."""
    if BUILT is not None and data:
        _, answers = list(SHORTCUTS.values())[data[0] % len(SHORTCUTS)]
        with TemporaryDirectory() as folder:
            answers(Path(folder), data[1:])
