"""The log that a watch or a stream writes to stderr, as text or as JSON."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Literal

from gossip.connectors.report.display import json_utf8, visible
from gossip.flows.process.errors import describe
from gossip.flows.process.stdio import say
from gossip.schemas.credentials import without_credentials

if TYPE_CHECKING:
    from collections.abc import Callable


Level = Literal["info", "warning", "error"]


@dataclass(slots=True)
class _Form:
    json: bool = False


_FORM = _Form()


def log_as_json() -> None:
    """Log JSON objects from now on, in this process and those that it forks."""
    _FORM.json = True


def log(text: str, level: Level = "info", **fields: str | float) -> None:
    """Write one line with a timestamp to stderr. `fields` repeat its facts as keys of the JSON form."""
    text = without_credentials(text, message=True)
    now = datetime.now(UTC)
    if _FORM.json:
        record = {"time": f"{now:%Y-%m-%dT%H:%M:%S}.{now.microsecond // 1000:03d}Z", "level": level, "message": text}
        say(json_utf8(record | fields).decode() + "\n")
    else:
        say(f"{now:%Y-%m-%dT%H:%M:%SZ} gossip: {visible(text)}\n")


def log_failure(what: str) -> Callable[[BaseException], None]:
    """A failure handler for a child process, which logs that it could not do `what`."""
    return lambda err: log(f"could not {what}: {describe(err)}", "error")
