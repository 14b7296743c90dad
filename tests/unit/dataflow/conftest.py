"""Fixtures of the tests of `gossip.dataflow`."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

import pytest

from gossip.operators import units
from tests.chaos.making import KEY
from tests.support.cli import TOKEN_RULES


@pytest.fixture(autouse=True)
def _targets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a folder with the targets and the rules. A planner emits one item in each epoch, and never pauses."""
    # These need Bytewax, and pytest cannot skip a conftest.py.
    from gossip.operators import planners, polling
    from tests.unit.dataflow.flows import KEY_FILE, RULES, make_targets

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(planners, "BATCH_UNITS", 1)
    monkeypatch.setattr(polling, "BATCH_UNITS", 1)
    monkeypatch.setattr(planners, "_WAITING_SECONDS", 0.0)
    for pause in ("_IDLE_SECONDS", "_NAP_SECONDS_MIN"):
        monkeypatch.setattr(polling, pause, 0.0)
    Path(KEY_FILE).write_text(KEY)
    Path(RULES).write_text(TOKEN_RULES)
    make_targets()


@pytest.fixture
def read_units(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The ids of the units whose content this process reads."""
    read = []

    def noted(scan: Any, tools: Any, unit: Any) -> Any:
        read.append(unit.id)
        return scan(tools, unit)

    for name in ("scan_unit", "_scan_messages"):
        monkeypatch.setattr(units, name, partial(noted, getattr(units, name)))
    return read
