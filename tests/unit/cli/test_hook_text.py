"""The advice of a hook that has found a secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.flows.hooks.options import HookOptions
from gossip.flows.hooks.text import HookReporter
from gossip.flows.run.threshold import Threshold
from gossip.schemas.summary import Summary
from tests.support.lake import finding

if TYPE_CHECKING:
    from pathlib import Path


def lines(reporter: HookReporter, *paths: str) -> list[str]:
    """Return what a hook prints about a secret in each of the paths."""
    for number, path in enumerate(paths):
        reporter.finding(finding(number, path=path))
    return reporter.text(Summary(), HookOptions()).splitlines()


def test_names_that_are_not_utf8(tmp_path: Path) -> None:
    """The command has their bytes. A file whose name only looks like such an escape keeps it."""
    (tmp_path / "\\xe8").touch()
    reporter = HookReporter(Threshold(), "commit", "", ":\n  update", str(tmp_path))
    assert lines(reporter, "\\xe9", "\\xe8")[-2] == "  update -- '\\xe8' $'\\351'"


def test_a_secret_in_a_message() -> None:
    """Its name is no path, and the commit has to be reworded."""
    said = lines(HookReporter(Threshold(), "push", "src"), "<commit message>")
    assert said[2].startswith("  <commit message>:")
    assert said[-3].startswith("If it is real: revoke it, and reword the commit")


def test_a_file_above_the_size_limit() -> None:
    """It is named although the hook passes."""
    summary = Summary()
    summary.skip("oversized", "dump.sql")
    said = HookReporter(Threshold(), "commit").text(summary, HookOptions())
    assert said == "gossip: dump.sql was not scanned, because it exceeds max-file-size\n"
