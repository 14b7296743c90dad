"""`gossip scan`. `flow` is the same scan for `python -m bytewax.run "gossip.flows.scan:flow('PATH')"`."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from gossip.flows.scan.hosts import flow

__all__ = ["flow"]


def __getattr__(name: str) -> Any:
    """Import the dataflow on first use: loading Bytewax takes longer than all of `gossip scan --help`."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from gossip.schemas.packages import require

    require("`flow`", "bytewax")
    from gossip.flows.scan.hosts import flow

    return flow
