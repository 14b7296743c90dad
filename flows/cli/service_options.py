"""What commands that run until they are stopped have in common: metrics to ask for, and lines for machines."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from collections.abc import Callable


def service_options(command: Callable[..., Any]) -> Callable[..., Any]:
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
    """The exit code of a run. With JSON logs an error becomes a JSON line and a code; otherwise it is raised."""
    from gossip.flows.service.log import log, log_as_json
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
