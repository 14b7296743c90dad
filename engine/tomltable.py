"""Typed, strict reading of one TOML table. Every error names the location, the key and the valid values."""

from __future__ import annotations

import re
from typing import Any

from gossip.schemas.errors import MisuseError

_SHOWN_MAX = 60
_NUMBER = re.compile(r"[0-9]{1,9}(?:\.[0-9]{1,9})?")


def plain_keys(data: dict[str, Any], known: frozenset[str] | set[str]) -> dict[str, Any]:
    """The table with known keys in our spelling, since gitleaks ignores their case. YAML keys may be numbers."""
    if data.keys() <= known:
        return data
    ours = {key.lower(): key for key in known - data.keys()}
    return {key if key in known else ours.get(str(key).lower(), str(key)): value for key, value in data.items()}


def _unquoted(value: object) -> object:
    """A numeric string converted to a number, as gitleaks does; any other value unchanged."""
    if isinstance(value, str) and _NUMBER.fullmatch(value):
        return float(value) if "." in value else int(value)
    return value


class Table:
    """One table of a file. `where` starts every message."""

    def __init__(self, where: str, data: dict[str, Any], known: frozenset[str] | set[str]) -> None:
        """Raises MisuseError for a key that is not known."""
        self.where = where
        self.data = plain_keys(data, known)
        for key in sorted(self.data.keys() - known):
            self._unknown(key, known)

    def _unknown(self, key: str, known: frozenset[str] | set[str]) -> None:
        raise self.error(key, f"unknown key; known are {', '.join(sorted(known))}")

    def error(self, key: str, what: str) -> MisuseError:
        """The error for one key of this table."""
        return MisuseError(f"{self.where}: key {key}: {what}")

    def unfit(self, key: str, what: str) -> MisuseError:
        """The error for an invalid value of one key. It quotes the value, or its type if the value is long."""
        said = repr(self.data.get(key))
        return self.error(key, f"{what}, not {said if len(said) <= _SHOWN_MAX else type(self.data[key]).__name__}")

    def text(self, key: str) -> str:
        """A string, empty if absent."""
        value = self.data.get(key, "")
        if not isinstance(value, str):
            raise self.error(key, f"must be a string, not {type(value).__name__}")
        return value

    def texts(self, key: str, *, allow_empty: bool = True) -> tuple[str, ...]:
        """A list of strings, empty if absent."""
        value = self.data.get(key, [])
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise self.unfit(key, "must be a list of strings")
        if not allow_empty and not all(value):
            raise self.error(key, "holds an empty string, which would hold everywhere")
        return tuple(value)

    def flag(self, key: str) -> bool:
        """A boolean, false if absent."""
        value = self.data.get(key, False)
        if not isinstance(value, bool):
            raise self.unfit(key, "must be true or false")
        return value

    def whole(self, key: str, least: int, most: int, *, default: int = 0) -> int:
        """A whole number within bounds."""
        value = _unquoted(self.data.get(key, default))
        if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= most:
            raise self.unfit(key, f"must be a whole number from {least} to {most}")
        return value

    def number(self, key: str, least: float, most: float) -> float | None:
        """A number within bounds, None if absent or switched off."""
        value = _unquoted(self.data.get(key))
        if value is None or value is False:
            return None
        if isinstance(value, bool) or not isinstance(value, int | float) or not least <= value <= most:
            raise self.unfit(key, f"must be a number from {least} to {most}")
        return float(value)

    def choice(self, key: str, choices: tuple[str, ...], default: str) -> str:
        """One of some strings."""
        value = self.data.get(key, default)
        if value not in choices:
            raise self.unfit(key, f"must be one of {', '.join(choices)}")
        return str(value)

    def table(self, key: str) -> dict[str, Any]:
        """A sub-table."""
        value = self.data[key]
        if not isinstance(value, dict):
            raise self.error(key, "must be a table")
        return value

    def tables(self, key: str) -> list[dict[str, Any]]:
        """A list of sub-tables, empty if absent. `[key]` is one of them, or none if it is empty, as in gitleaks."""
        value = self.data.get(key, [])
        if isinstance(value, dict) and not (value and all(isinstance(item, dict) for item in value.values())):
            return [value] if value else []
        if not isinstance(value, list) or not all(isinstance(item, dict) for item in value):
            named = ", each with its id" if key == "rules" and isinstance(value, dict) else ""
            raise self.error(key, f"must be tables: [[{key}]]{named}")
        return value
