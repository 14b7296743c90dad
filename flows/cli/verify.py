"""`gossip verify`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import declared, state_option
from gossip.flows.verify.options import VerifyOptions
from gossip.schemas.options import options_of


@click.command(cls=Command)
@state_option
@declared(options_of(VerifyOptions))
def verify(**values: object) -> None:
    """Check with the providers which secrets of a state still work. This sends the secrets to them.

    Each secret is read again from where it was found and verified once for all its occurrences, then not again until
    the result expires. Providers and owners may see the request. Start with --dry-run, which sends nothing.

    Exit codes: 0 none works; 1 some are live or limited; 2 bad usage; 3 some could not be verified.
    """
    from gossip.flows.verify.command import run_verify

    sys.exit(run_verify(VerifyOptions(**values)))  # type: ignore[arg-type]
