"""Gossip finds leaked secrets in Git history, files and streams.

`Scanner` is the library's entry point. It returns `Scanned`, with each `Finding` and `Loss`, and raises `GossipError`.
"""

import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from gossip.flows.library import Scanned, Scanner
    from gossip.schemas.errors import GossipError
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Loss

__version__ = "0.1.0"
__all__ = ["Finding", "GossipError", "Loss", "Scanned", "Scanner", "__version__"]

WINDOWS = "Gossip does not run on Windows itself; install it in WSL: https://learn.microsoft.com/windows/wsl/install"
_MODULES = {
    "Finding": "gossip.schemas.finding",
    "GossipError": "gossip.schemas.errors",
    "Loss": "gossip.schemas.summary",
    "Scanned": "gossip.flows.library",
    "Scanner": "gossip.flows.library",
}


def __getattr__(name: str) -> Any:
    """Import a public name on first use, so that the command line does not wait for the library to load."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    if sys.platform == "win32":
        raise ImportError(WINDOWS)
    from importlib import import_module

    return getattr(import_module(_MODULES[name]), name)
