"""Detects the format of a rule file from its content: TOML, or YAML of Kingfisher, Nosey Parker or trufflehog."""

from __future__ import annotations

import re
from typing import Any

import tomli

from gossip.engine.rules.loading import Loading
from gossip.engine.usertext import odd_character
from gossip.schemas.errors import MisuseError

_YAML = re.compile(r"(?m)^(?:rules|rulesets|detectors)\s*:|^- (?:id|name|pattern)\s*:|\A\s*\{")  # JSON is YAML, too


def tables(text: str, path: str, loading: Loading) -> dict[str, Any]:
    """The tables of a rule file. Raises MisuseError for what is neither TOML nor YAML with `rules`."""
    try:
        return tomli.loads(text)
    except (ValueError, RecursionError) as err:
        if not _YAML.search(text):
            why = "lists too deep, or a number too long"
            if isinstance(err, tomli.TOMLDecodeError):
                why = f"{err}{odd_character(text, err.lineno, err.colno)}"
            raise MisuseError(f"rule file {path}: not TOML: {why}") from err
    from gossip.engine.rules.formats import kingfisher, noseyparker, trufflehog
    from gossip.engine.rules.formats.yaml import parsed_yaml

    top = parsed_yaml(text, path, loading)
    entries = top.tables("detectors") or top.tables("rules")
    if any(isinstance(entry.get("regex"), dict) for entry in entries):
        return {"rules": trufflehog.tables(entries, path, loading)}
    if any(entry.keys() & kingfisher.OWN_KEYS for entry in entries):
        return {"rules": kingfisher.tables(entries, path, loading)} | kingfisher.prefilter(top)
    return {"rules": noseyparker.tables(entries, path, loading)}
