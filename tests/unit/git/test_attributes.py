"""What attributes a path has, against what the `git` program says."""

from __future__ import annotations

import os
import random
import time
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.checkout.cleaning import Attributes
from tests.support.hooks import git, needs_git
from tests.support.realgit import git as fed

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

NAMES = ("a", "b.txt", "c d", "é.bin", "x", "[z]", "B.TXT", "s")
PATTERNS = (
    "*.txt",
    "/a",
    "a/*",
    "a/**",
    "**/x",
    "*",
    '"c d"',
    '"\\303\\251.bin"',
    "[az]*",
    "\\[z]",
    "[",
    "s/",
    "a/x",
    "?",
    "#a",
)
WORDS = (
    "filter",
    "-filter",
    "!filter",
    "filter=one",
    "filter=two",
    "mine",
    "-mine",
    "ident",
    "text=auto",
    "yours",
    "!ident",
)


def lines(draw: random.Random) -> str:
    """Some rules."""
    rules = (f"{draw.choice(PATTERNS)} {' '.join(draw.choices(WORDS, k=2))}" for _ in range(draw.randrange(5)))
    return "\n".join(rules) + "\n"


@pytest.mark.parametrize("seed", range(25))
def test_attributes_are_those_of_git(seed: int, tmp_path: Path) -> None:
    """Of the user, of folders on the way, and of the repository alone, with macros."""
    draw = random.Random(seed)
    git(tmp_path, "init", "-q", "repo")
    repo, own = tmp_path / "repo", tmp_path / "own"
    own.write_text("[attr]mine filter=mine -text\n" + lines(draw))
    git(repo, "config", "core.attributesFile", str(own))
    (repo / ".gitattributes").write_text("[attr]yours -filter ident\n" + lines(draw))
    (repo / ".git" / "info" / "attributes").write_text(lines(draw))
    for folder in ("a", "a/x", "s"):
        (repo / folder).mkdir()
        (repo / folder / ".gitattributes").write_text(lines(draw))
    paths = {"/".join(draw.choices(NAMES, k=draw.randint(1, 4))) for _ in range(60)}
    data = "".join(f"{path}\0" for path in sorted(paths)).encode()
    told = fed(repo, "check-attr", "-z", "--stdin", "filter", "ident", data=data).split(b"\0")
    found = Attributes(os.fsencode(repo), [os.fsencode(own)], os.fsencode(repo / ".git" / "info" / "attributes"))
    values = {True: b"set", False: b"unset", None: b"unspecified"}
    for path, name, value in zip(told[::3], told[1::3], told[2::3], strict=False):
        said = found.of(path).get(name)
        assert (path, name, said if isinstance(said, bytes) else values[said]) == (path, name, value)


def test_nothing_holds_up_a_scan(tmp_path: Path) -> None:
    """A pattern that takes an engine that goes back and forth for ever, and files that never end."""
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / ".gitattributes").write_text("*a" * 14 + "*b filter=x\n")
    started = time.process_time()
    assert Attributes(os.fsencode(tmp_path), [b"/dev/zero"], os.fsencode(tmp_path / "pipe")).of(b"a" * 200) == {}
    assert time.process_time() - started < 1
