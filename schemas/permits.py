"""Settings that limit live verification, shared by `verify`, `scan --verify` and watches."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Level
from gossip.schemas.options import option, options_of


@dataclass(frozen=True, kw_only=True, repr=False, eq=False)
class Permits:
    """The verification options as the user gave them; `engine.live.routes` validates them."""

    level: Level = option(
        "high",
        "--level",
        "Send only secrets of this level and above to their providers.",
        choices=("low", "medium", "high"),
    )
    hosts: tuple[str, ...] = option(
        (), "--host", "Also contact these hosts if scanned content or a rule file names them.", metavar="GLOB"
    )
    effects: tuple[str, ...] = option(
        (),
        "--effect",
        "Also send requests with this side effect: `prolongs` may renew the secret, and `counts` may count as a use "
        "or a failed login. Repeatable.",
        metavar="EFFECT",
    )
    endpoints: tuple[str, ...] = option(
        (),
        "--endpoint",
        "Ask this server instead of the provider NAME. The name * means all providers.",
        metavar="NAME=URL",
    )
    ca: str | None = option(None, "--ca", "Also trust these certificate authorities.", metavar="FILE")
    rate: str | None = option(None, "--rate", "Requests a second to each host; default: 1.", metavar="NUMBER")


def refuse_idle_permits(permits: Permits, *, verify: bool, typed: frozenset[str] = frozenset()) -> None:
    """Raise MisuseError if a verification option is given without `--verify`."""
    for name, one in options_of(Permits).items():
        if not verify and (name in typed or getattr(permits, name) != one.default):
            instead = (
                f", or --fail-on {permits.level} to set the exit code" if name == "level" and name in typed else ""
            )
            raise MisuseError(f"{one.flags} is for verification: give --verify too{instead}")
