"""Which state folder a command means: that of `--state`, else that of the variable GOSSIP_STATE.

None is ever looked for in or above a scanned folder: a state says what need not be scanned, and a repository could
bring one along.
"""

from __future__ import annotations

import os

import click

VARIABLE = "GOSSIP_STATE"
STATE_HELP = f"State folder; default: ${VARIABLE}."


def usual_state() -> str | None:
    """The folder that the environment names, None for none. Files of CI systems and `.env` leave a `~` as it is."""
    return os.path.expanduser(os.environ.get(VARIABLE, "")) or None


def _expanded(_context: click.Context, _parameter: click.Parameter, given: str | None) -> str | None:
    return usual_state() if given and given == os.environ.get(VARIABLE) else given


state_option = click.option(
    "--state", metavar="DIR", required=True, envvar=VARIABLE, callback=_expanded, help=STATE_HELP
)
"""For commands that cannot do without a state."""
lake_argument = click.argument("place", metavar="DIR|URI", envvar=VARIABLE, callback=_expanded)


def lake_words(state: str | None, uri: str | None = None) -> tuple[str, ...]:
    """The options that name a lake in a command to paste; none where the environment does."""
    if uri is not None:
        return ("--lake", uri)
    return () if state is None or state == usual_state() else ("--state", state)
