"""A scan that no command line has started."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.support.cli import TOKEN_RULES, environment


def test_a_summary_needs_no_command_line(tmp_path: Path) -> None:
    """`run_scan` has its options, and asks click for nothing more."""
    (tmp_path / "rules.toml").write_text(TOKEN_RULES)
    code = (
        "from gossip.flows.scan import command, options\n"
        "raise SystemExit(command.run_scan(options.ScanOptions(('.',), rules='rules.toml')))"
    )
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=tmp_path, env=environment(), capture_output=True, check=False
    )
    assert (done.returncode, done.stderr.splitlines()[1:]) == (0, [b"Found no secrets"])
