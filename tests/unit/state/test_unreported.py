"""The files of findings that no output has got yet."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.state.unreported import FOLDER, Unreported
from gossip.schemas.finding import Part
from tests.support.lake import finding

if TYPE_CHECKING:
    from pathlib import Path


def test_findings_come_back_without_their_secrets(tmp_path: Path) -> None:
    """All other fields are kept, and a line that a killed run has cut short is skipped."""
    parts = (Part("id", "ab", "abc...(9)", 1, 2, 3, 4),)
    kept = finding(1, parts=parts, facts=(("location", "page 3"),), container_path=("caf\udce9",))
    run = Unreported(str(tmp_path))
    run.add("target", [kept._replace(secret="the-secret")])
    (file,) = (tmp_path / FOLDER).iterdir()
    file.write_bytes(file.read_bytes() + b'{"target_id":"tar')
    run.add("other", [finding(2)])
    assert b"the-secret" not in file.read_bytes()
    assert list(run.earlier()) == []
    assert list(run.own()) == list(Unreported(str(tmp_path)).earlier()) == [("target", kept), ("other", finding(2))]
    run.keep_only([])
    assert list(tmp_path.iterdir()) == []
