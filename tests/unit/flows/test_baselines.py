"""What a baseline knows of a secret of several lines, whose file has other line ends on another machine."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip.engine.baseline.book import Baseline
from gossip.flows.run.baseline import KnownSecrets, entries_of
from tests.support.changes import collected

LINES = """
[[rules]]
id = "lines"
description = "Some lines."
regex = '''BEGIN(?:\\s+\\w+)+?\\s+END'''
"""
UNIX, WINDOWS = b"BEGIN\nabc1\nEND\n", b"BEGIN\r\nabc1\r\nEND\r\n"


@pytest.mark.parametrize(("made", "met"), [(UNIX, UNIX), (UNIX, WINDOWS), (WINDOWS, UNIX), (WINDOWS, WINDOWS)])
def test_either_line_end_is_known(made: bytes, met: bytes, tmp_path: Path) -> None:
    """A baseline of one checkout holds in the other."""
    rules = tmp_path / "rules.toml"
    rules.write_text(LINES)
    found = []
    for name, content in (("made", made), ("met", met), ("new", met.replace(b"abc1", b"abc2"))):
        (tmp_path / name).write_bytes(content)
        found += collected(rules, "files", tmp_path / name)
    baseline = Baseline("0" * 64)
    for entry in entries_of(found[:1], "known"):
        baseline.add(entry)
    known = KnownSecrets("b", baseline)
    assert [known.covers(finding) for finding in found] == [True, True, False]


def test_what_an_earlier_version_made_on_windows(tmp_path: Path) -> None:
    """It had hashed the secret as it stood there, and is known there still."""
    rules = tmp_path / "rules.toml"
    rules.write_text(LINES)
    (tmp_path / "a").write_bytes(WINDOWS)
    (finding,) = collected(rules, "files", tmp_path / "a")
    baseline = Baseline("0" * 64)
    for entry in entries_of([finding._replace(unix_hash="")], "known"):
        baseline.add(entry)
    assert KnownSecrets("b", baseline).covers(finding)
