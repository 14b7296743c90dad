"""Libraries that do not bear every order."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.support.packages import needs


@pytest.mark.parametrize("module", ["rules.compiler", "rules.program", "rules.cache", "detect.prefilter"])
@needs("pyarrow")
def test_arrow_can_be_loaded_after_the_engine(module: str) -> None:
    """Whichever module of it came first: a lake is opened when the rules are compiled."""
    command = [sys.executable, "-c", f"import gossip.engine.{module}, pyarrow"]
    ran = subprocess.run(command, check=False, capture_output=True)
    assert (ran.returncode, ran.stderr) == (0, b"")
