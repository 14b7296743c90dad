"""The limits of Gossip on this operating system."""

from __future__ import annotations

import sys

from gossip.schemas.errors import MisuseError


def can_fork() -> bool:
    """Whether a forked child can go on without a new program. On macOS, system libraries may crash in one."""
    return sys.platform == "linux"


def require_fork(what: str) -> None:
    """Raise MisuseError where forking is unsafe. `what` is the subject of the message."""
    if not can_fork():
        raise MisuseError(
            f"{what} needs Linux, because it forks processes. Use the container image (deploy/docker/Dockerfile)"
        )
