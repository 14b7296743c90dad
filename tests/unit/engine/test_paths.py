"""Patterns, regular expressions and sizes that select files."""

from __future__ import annotations

import os
import random
import re
import subprocess
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from gossip import Scanner
from gossip.flows.run.config import config_of
from gossip.operators.selection import selection_of
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from tests.support.hooks import git

FOLDERS = ("a", "b", "ab")
FILES = ("a.md", "B", "é", "#a", "!a", "a ", "[a]", "1", "a\nb", "-", "\udcff")
PARTS = (*FOLDERS * 4, *("*", "**") * 4, "a\\ ", "B ", "\udcff")
ODD_PARTS = r"*** *.md a* ? ?? é \#a \!a \[a] [a-b] [!a] a[!x]b [[:upper:][:digit:]] []a] [a-] [b-a] [\-] **b a?b"


def test_patterns_match_as_in_git(tmp_path: Path) -> None:
    """For random lists of patterns, `git check-ignore` names the same files."""
    git(tmp_path, "init", "-q")
    folders = [parts for depth in range(3) for parts in product(FOLDERS, repeat=depth)]
    paths = [os.fsencode("/".join((*parts, name))) for parts in folders for name in FILES + FOLDERS]
    chance, parts = random.Random(1), (*PARTS, *ODD_PARTS.split())
    for _ in range(300):
        patterns = tuple(
            chance.choice(("", "!" if number else ""))
            + chance.choice(("", "", "/"))
            + "/".join(chance.choices(parts, k=chance.choice((1, 1, 2, 2, 3))))
            + chance.choice(("", "", "/"))
            for number in range(chance.randint(1, 4))
        )
        (tmp_path / ".gitignore").write_bytes(os.fsencode("\n".join(patterns)))
        line = ["git", "-c", "core.ignoreCase=false", "check-ignore", "--stdin", "-z"]
        said = subprocess.run(line, cwd=tmp_path, input=b"\0".join(paths), capture_output=True, check=False).stdout
        excludes = selection_of(config_of(Detection(exclude=patterns))).excludes
        assert list(filter(excludes, paths)) == said.split(b"\0")[:-1], patterns
        assert all(excludes(path) for path in paths if excludes(path[: path.rfind(b"/") + 1])), patterns


@pytest.mark.parametrize(
    ("settings", "kept"),
    [
        ({"exclude": ("./gen",)}, "a.md src/ src/a.py src/gen/ src/gen/b.py"),
        ({"exclude": ("src/*", "!a.py", "gen/**")}, "a.md src/ src/a.py"),
        ({"include": ("/src/", "!gen/")}, "src/ src/a.py src/gen/"),
        ({"include": ("*.py",), "exclude": ("gen/",)}, "src/ src/a.py"),
        ({"exclude_paths": "skip.txt"}, "src/ src/a.py src/gen/ src/gen/b.py"),
    ],
)
def test_what_is_kept(settings: dict[str, Any], kept: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A folder is kept if a file below it may be."""
    monkeypatch.chdir(tmp_path)
    Path("skip.txt").write_bytes(" # (\r\n \r\n\\.md$\r\n^gen/\r\n/$".encode("utf-16"))
    excludes = selection_of(config_of(Detection(**settings))).excludes
    paths = ("a.md", "gen/", "gen/c.py", "src/", "src/a.py", "src/gen/", "src/gen/b.py")
    assert [path for path in paths if not excludes(path.encode())] == kept.split()


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        *(("exclude", pattern, "is empty") for pattern in ("", " ", "!", "/")),
        ("exclude", "a[", "not closed"),
        ("exclude", "a\\", "backslash"),
        ("exclude", "../a", "from the target's root"),
        ("exclude", "a\nb", "one line"),
        ("exclude", [3], "must be a text"),
        ("include", "#a", "comment"),
        ("include", "!a", "there is none"),
        ("exclude_paths", "", "needs a file"),
        *(("max_file_size", size, "must be a size") for size in ("", "-1", "1,5MB", "nan")),
        ("max_file_size", "0", "at least 1B"),
        ("max_file_size", "1048576", "write 1048576B"),
        ("max_file_size", 10, "with a unit"),
    ],
)
def test_wrong_values_are_refused(name: str, value: object, cause: str) -> None:
    """The message names the cause."""
    with pytest.raises(MisuseError, match=re.escape(cause)):
        Scanner(**{name: value})


def test_a_glob_among_regular_expressions(tmp_path: Path) -> None:
    """It is the most common mistake in such a file."""
    (tmp_path / "skip").write_text("vendor\n*.md\n")
    with pytest.raises(MisuseError, match=r"line 2: '\*\.md' is a glob"):
        Scanner(exclude_paths=tmp_path / "skip")


def test_the_policy_follows_the_meaning(tmp_path: Path) -> None:
    """The order of patterns and the content of the file count, and the spelling of a size does not."""

    def policy(regexes: str = "", **settings: Any) -> bytes:
        (tmp_path / "skip").write_text(regexes)
        return config_of(Detection(exclude_paths=str(tmp_path / "skip"), **settings)).policy_text()

    assert policy(root_patterns=("a",)) == Detection().policy_text()
    assert policy(max_file_size="1") == policy(max_file_size="1000 kb") != policy()
    assert len({policy("a"), policy("b"), policy(exclude=("a", "!a")), policy(exclude=("!a", "a"))}) == 4
