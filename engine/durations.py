"""Parses durations in options, configuration files and storage options."""

from __future__ import annotations

import re

from gossip.schemas.errors import MisuseError

_NUMBER = r"\d+(?:\.\d+)?|\.\d+"
_PART = re.compile(rf"({_NUMBER})\s*([a-z]+)\s*")
_UNITS = {
    0.001: "ms msec msecs millis",
    1.0: "s sec secs second seconds",
    60.0: "m min mins minute minutes",
    3600.0: "h hr hrs hour hours",
    86400.0: "d day days",
}
_SECONDS = {name: seconds for seconds, names in _UNITS.items() for name in names.split()}


def parse_duration(text: str) -> float:
    """Seconds in `500ms`, `5m`, `1d`, `2 hours`, a sum such as `1m 30s`, or a bare number. Raises ValueError."""
    text = text.strip()
    if re.fullmatch(_NUMBER, text):
        return float(text)
    parts = _PART.findall(text)
    if not parts or _PART.sub("", text) or any(unit not in _SECONDS for _, unit in parts):
        raise ValueError("not a duration; write 500ms, 30s, 5m, 2h or 1d")
    return sum(float(number) * _SECONDS[unit] for number, unit in parts)


def seconds_of(value: object) -> object:
    """A pydantic validator: parses a string as a duration and returns any other value unchanged."""
    return parse_duration(value) if isinstance(value, str) else value


def option_seconds(option: str, given: str) -> float:
    """Seconds in the value of a command-line option. Raises MisuseError, which names the option."""
    try:
        return parse_duration(given)
    except ValueError as err:
        raise MisuseError(f"{option} {given}: {err}") from err
