"""Commands that Gossip prints for people to paste."""

from __future__ import annotations

import os
import shutil
import sys

from gossip.connectors.report.display import shell_line
from gossip.schemas.credentials import without_credentials


def command(*words: str) -> str:
    """A command line of this very Gossip, which need not be on the PATH. Logins in URLs are left out."""
    return shell_line(*_program(), *map(without_credentials, words))


def _program() -> tuple[str, ...]:
    started, on_path = sys.argv[0], shutil.which("gossip")
    if started.endswith(".py"):
        return ("gossip",) if on_path else (sys.executable, "-m", "gossip")
    return ("gossip",) if on_path and os.path.realpath(on_path) == os.path.realpath(started) else (started,)
