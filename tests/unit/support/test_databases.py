"""The cache of Vectorscan databases that the tests keep between runs."""

from __future__ import annotations

import os
from pathlib import Path

import hyperscan
import pytest

from gossip.engine.rules.probes import Expression
from gossip.engine.rules.program import Probe
from tests.support import databases


def test_each_list_is_compiled_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A refusal is kept too. An entry that is cut short, or made by another Vectorscan, is compiled again."""
    calls = []

    def real(expressions: dict[int, Expression]) -> bytes | None:
        calls.append(text := expressions[0].text)
        return None if text == b"refused" else text.upper()

    def compiled(text: bytes) -> bytes | None:
        return databases.cached(real, tmp_path)({0: Expression(text, Probe(0, 1, 1), 1)})

    assert [compiled(text) for text in (b"one", b"refused", b"") * 2] == [b"ONE", None, b""] * 2
    assert calls == [b"one", b"refused", b""]
    for path in tmp_path.iterdir():
        os.truncate(path, path.stat().st_size - 1)
    assert (compiled(b"one"), compiled(b"one"), calls.count(b"one")) == (b"ONE", b"ONE", 2)
    monkeypatch.setattr(hyperscan, "__version__", "another")
    assert (compiled(b"one"), calls.count(b"one")) == (b"ONE", 3)


def test_the_least_recently_used_entries_are_pruned(tmp_path: Path) -> None:
    """The newest entries stay, as many as fit."""
    for age, name in enumerate("cab"):
        (tmp_path / name).write_bytes(bytes(10_000))
        os.utime(tmp_path / name, (100 - age, 100 - age))
    databases.prune(tmp_path, 25_000)
    assert sorted(os.listdir(tmp_path)) == ["a", "c"]
