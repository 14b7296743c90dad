"""Parses the settings file. Its keys are generated from the options and spelled like them."""

from __future__ import annotations

from types import MappingProxyType
from typing import Any

import tomli

from gossip.engine.tomltable import Table
from gossip.engine.usertext import odd_character
from gossip.flows.settings import FILE_FIELDS, PATH_FIELDS
from gossip.flows.settings.options import Configurable
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of

# A repository writes this file, so an option is added here only if it cannot write, send or reveal anything.
_ALLOWED = (
    *FILE_FIELDS,
    *PATH_FIELDS,
    *("max_file_size", "enabled_rules", "disabled_rules", "min_confidence", "fail_on"),
    *("allow_comments", "decode", "decode_depth", "archives", "scan_binary", "messages"),
)
_OPTIONS = options_of(Configurable)
KEYS = MappingProxyType({name: _OPTIONS[name].flags.replace("/", " ").split()[0][2:] for name in _ALLOWED})
"""The key of each field that the file can set."""
_RULE_TABLES = frozenset({"allowlist", "allowlists", "extend"})


class _Settings(Table):
    def _unknown(self, key: str, known: frozenset[str] | set[str]) -> None:
        from difflib import get_close_matches

        if key in _RULE_TABLES:
            raise self.error(key, 'belongs in a rule file; name that file with rules = "FILE"')
        if isinstance(self.data[key], dict):
            raise self.error(key, f"this file has no sections; remove the line [{key}]")
        for near in get_close_matches(key, known, 1, 0.7):
            raise self.error(key, f"unknown key; did you mean {near}{' = false' if key == f'no-{near}' else ''}?")
        raise self.error(key, f"unknown key; this file can only set {', '.join(sorted(known))}")

    def value(self, key: str, one: Option) -> object:
        """Return the value of a key, of the type that its option has."""
        given = self.data[key]
        if isinstance(one.default, bool):
            return self.flag(key)
        if one.choices:
            return self.choice(key, one.choices, one.default)
        if one.bounds:
            return self.whole(key, one.bounds[0] or 0, one.bounds[1] or 0)
        if one.metavar == "SIZE" and type(given) is int:
            return str(given)
        repeatable = isinstance(one.default, tuple)
        if not repeatable and not isinstance(given, str):
            raise self.unfit(key, f'must be one string, as in {key} = "{one.metavar}"')
        texts = (given,) if isinstance(given, str) else self.texts(key)
        if not all(texts) or any(char < " " for text in texts for char in text):
            raise self.unfit(key, "must be text that is not empty and has no control characters (write / in paths)")
        return texts if repeatable else given


def parse_settings(text: str, where: str) -> dict[str, Any]:
    """Return the values in a settings file, by field name. Raises MisuseError."""
    try:
        written = tomli.loads(text)
    except tomli.TOMLDecodeError as err:
        raise MisuseError(f"{where}: not TOML: {err}{odd_character(text, err.lineno, err.colno)}") from err
    except (ValueError, RecursionError) as err:
        raise MisuseError(f"{where}: not TOML: a list is nested too deeply, or a number is too long") from err
    data: dict[str, Any] = {}
    for spelling, value in written.items():
        key = spelling.replace("_", "-").lower()
        if key in data:
            raise MisuseError(f"{where}: key {key}: is given twice, in two spellings; remove one")
        data[key] = value
    table = _Settings(where, data, set(KEYS.values()))
    values = {name: table.value(key, _OPTIONS[name]) for name, key in KEYS.items() if key in data}
    return {name: value for name, value in values.items() if value != ()}
