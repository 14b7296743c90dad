"""What every run is made of: settings, detector, state, baseline, report."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from gossip.flows.run.config import scan_config

__all__ = ["scan_config"]


def __getattr__(name: str) -> Any:
    """Import `scan_config`, which names the options of `flow`, only when it is asked for: `--help` needs none of it."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from gossip.flows.run.config import scan_config

    return scan_config
