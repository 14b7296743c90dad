"""Documents that show a terminal are as it is: every command, with the output that stands after it."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from pathlib import Path

import pytest

from tests.support.cli import ROOT
from tests.support.console import SHOWN_FOLDER, run_document, steady
from tests.support.terminal import on_terminal

WRITE = bool(os.environ.get("GOSSIP_TEST_WRITE"))


@pytest.mark.parametrize("name", ["use/baseline.md", "start/tour.md"])
def test_what_commands_say(name: str) -> None:
    """In a fresh folder, in order. With GOSSIP_TEST_WRITE set the document gets what the commands say now."""
    document = ROOT / "docs" / name
    written = document.read_text()
    folder = Path(tempfile.mkdtemp(prefix="", dir="/tmp"))
    try:
        assert len(str(folder)) == len(SHOWN_FOLDER)
        ran = run_document(written, folder)
    finally:
        shutil.rmtree(folder)
    if WRITE:
        document.write_text(ran)
    assert steady(ran) == steady(written)


def test_the_scan_of_the_readme(tmp_path: Path) -> None:
    """What follows the installation ends well, also when it is run again."""
    (line,) = re.findall(r"pip install \.\n(.*)", (ROOT / "README.md").read_text())
    (tmp_path / "docs").symlink_to(ROOT / "docs")
    for _ in range(2):
        seen = on_terminal(line.replace(".venv/bin/", ""), tmp_path)
        assert (seen.code, seen.lines[-4]) == (0, "Found 3 secrets: 3 high")
