"""The parts that every run needs: configuration, detector, state, baseline and report."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from gossip.flows.run.config import scan_config

__all__ = ["scan_config"]


def __getattr__(name: str) -> Any:
    """Import `scan_config`, which defines the options of `flow`, on first use, because `--help` does not need it."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from gossip.flows.run.config import scan_config

    return scan_config
