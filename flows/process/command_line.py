"""Commands that Gossip prints for people to paste."""

from __future__ import annotations

import os
import sys

from gossip.connectors.report.display import shell_line
from gossip.schemas.credentials import without_credentials


def command(*words: str) -> str:
    """A shell line that runs this installation of Gossip, even if it is not on the PATH. Logins in URLs are removed."""
    return shell_line(*_program(), *map(_shown, words))


def _shown(word: str) -> str:
    return word if os.path.lexists(word) else without_credentials(word, message=True)


def _program() -> tuple[str, ...]:
    import shutil

    started, on_path = sys.argv[0], shutil.which("gossip")
    if started.endswith(".py"):
        return ("gossip",) if on_path else (sys.executable, "-m", "gossip")
    return ("gossip",) if on_path and os.path.realpath(on_path) == os.path.realpath(started) else (started,)
