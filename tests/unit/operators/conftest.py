"""Fixtures of the tests that abort and resume flows."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.modes import history
from gossip.operators import units
from gossip.operators.content import scan_unit
from gossip.operators.git_messages import scan_messages
from gossip.schemas.git_messages import MESSAGES
from tests.support.cli import TOKEN_RULES

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.operators.worker import Tools
    from gossip.schemas.results import UnitResult
    from gossip.schemas.units import ScanUnit


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    """A rule file that finds the tokens of the tests and nothing else."""
    file = tmp_path / "rules.toml"
    file.write_text(TOKEN_RULES)
    return file


@pytest.fixture
def scans(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The ids of the units whose content is scanned. Each unit of a history has one loose object, or its messages."""
    ids: list[str] = []

    def counted(tools: Tools, unit: ScanUnit) -> UnitResult:
        ids.append(unit.id)
        return (scan_messages if unit.kind == MESSAGES else scan_unit)(tools, unit)

    monkeypatch.setattr(units, "scan_unit", counted)
    monkeypatch.setattr(units, "_scan_messages", counted)
    monkeypatch.setattr(history, "OBJECTS_PER_UNIT", 1)
    return ids
