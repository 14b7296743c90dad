"""What commands that run until they are stopped have in common: metrics to ask for, and lines for machines."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.flows.service.endpoint import Board


def lasting_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--metrics` and `--log-format`."""
    for option in (
        click.option(
            "--log-format", type=click.Choice(["text", "json"]), default="text", help="Of the lines on stderr."
        ),
        click.option(
            "--metrics", metavar="HOST:PORT", help="Serve /metrics, /healthz, /readyz; no HOST: this machine alone."
        ),
    ):
        command = option(command)
    return command


def logged(run: Callable[[], int], log_format: str, *, debug: bool) -> int:
    """The exit code of a run. With lines for machines, what it raises is one too. Raises what it raises, else."""
    from gossip.flows.service.journal import log, log_as_json
    from gossip.schemas.errors import GossipError, MisuseError
    from gossip.schemas.summary import EXIT_INTERNAL, EXIT_MISUSE

    if log_format != "json":
        return run()
    log_as_json()
    try:
        return run()
    except GossipError as err:
        if debug:
            raise
        log(str(err), "error")
        return EXIT_MISUSE if isinstance(err, MisuseError) else EXIT_INTERNAL


@contextmanager
def served(place: str | None, *, quiet: bool) -> Iterator[Board | None]:
    """A board that is served at `HOST:PORT`; None for no place. Raises MisuseError.

    To be made before a state is held: a process that shares the lock would keep it for a moment after this one is
    killed.
    """
    from gossip.flows.service.endpoint import Board, Endpoint
    from gossip.flows.service.journal import log

    if place is None:
        yield None
        return
    board = Board()
    endpoint = Endpoint(place, board)
    try:
        if not quiet:
            log(f"metrics at {endpoint.url}/metrics")
        yield board
    finally:
        endpoint.close()
