"""Many generated repositories, for runs over several machines: bare, of very different sizes, half of them leaking."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

import pygit2

from tests.support.repos import plain_token

if TYPE_CHECKING:
    from collections.abc import Callable

_AUTHOR = pygit2.Signature("Test", "test@example.org", 1_700_000_000, 0)
_WORDS = "self return value index result name count items error config request handler buffer options".split()
_FILES = 6
_LINE_BYTES = 40


def add_commit(path: Path, files: dict[str, bytes]) -> None:
    """Put files on top of `main`."""
    repository = pygit2.Repository(str(path))
    parents = [] if repository.head_is_unborn else [repository.head.target]
    tree = repository.TreeBuilder(*(repository[parent].tree for parent in parents))
    for name, content in files.items():
        tree.insert(name, repository.create_blob(content), pygit2.enums.FileMode.BLOB)
    repository.create_commit("refs/heads/main", _AUTHOR, _AUTHOR, "change", tree.write(), parents)


def make_fleet(
    folder: Path, count: int, median_bytes: int = 2000, secret: Callable[[int], bytes] = plain_token
) -> list[str]:
    """Make repositories in a folder, and return their names. Sizes are log-normal. Each second one has two secrets, of
    which one is only in its history.
    """
    draw = Random(count)
    lines = [f"{' '.join(draw.choices(_WORDS, k=5))} = {draw.randrange(10**6)}\n".encode() for _ in range(20_000)]
    for number in range(count):
        path = folder / f"r{number:04d}.git"
        repository = pygit2.init_repository(str(path), bare=True, initial_head="main")
        each = max(1, int(draw.lognormvariate(0, 1) * median_bytes) // (_FILES * _LINE_BYTES))
        files = {f"f{file}.py": b"".join(draw.choices(lines, k=each)) for file in range(_FILES)}
        add_commit(path, files)
        for step in range(2):
            value = secret(2 * number + step) if number % 2 else b"none%d" % step
            add_commit(path, {"f0.py": files["f0.py"] + b'token = "' + value + b'"\n'})
        repository.pack()
        for name in os.listdir(path / "objects"):
            if len(name) == 2:
                shutil.rmtree(path / "objects" / name)
    return [f"r{number:04d}.git" for number in range(count)]
