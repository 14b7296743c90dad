"""The strings in a check: templates with slots such as `{secret}`, and host names and their globs.

Braces around anything that is not a slot are kept, as GraphQL needs.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any

from gossip.engine.live.model import Unasked

NAME = re.compile(r"[A-Za-z][A-Za-z0-9_]{0,39}")
_SLOT = re.compile(r"\{([A-Za-z][A-Za-z0-9_]{0,39})(?:\|([a-z]{1,20}):([^{}]{1,20}))?\}")
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
FILTERS = frozenset({"after", "before"})
_HOST = re.compile(r"(?:[a-z0-9_][a-z0-9_-]{0,62}\.){0,20}[a-z0-9_][a-z0-9_-]{0,62}(?::([0-9]{1,5}))?")
_HOST_GLOB = re.compile(r"[a-z0-9_.:*?\[\]-]{1,253}")
_PORT_MAX = 65535


def slots(template: Any) -> Iterator[tuple[str, str]]:
    """Yield name and filter (or an empty string) of each slot in a string, or in nested tables and lists."""
    if isinstance(template, str):
        yield from ((found[1], found[2] or "") for found in _SLOT.finditer(template))
    elif isinstance(template, Mapping | list):
        for inner in template.values() if isinstance(template, Mapping) else template:
            yield from slots(inner)


def has_control(text: str) -> bool:
    """Whether a text has a control character, which could end a header, or an undecodable byte."""
    return _CONTROL.search(text) is not None


def filled(template: Any, values: Mapping[str, str], escape: Callable[[str], str] = str) -> Any:
    """Fill the slots of a string, or of nested tables and lists. Raises Unasked for a value that is unfit."""
    if isinstance(template, Mapping):
        return {key: filled(inner, values, escape) for key, inner in template.items()}
    if isinstance(template, list):
        return [filled(inner, values, escape) for inner in template]
    if not isinstance(template, str):
        return template

    def value_of(found: re.Match[str]) -> str:
        name, side, mark = found.groups()
        if name not in values:
            return found[0]
        value = values[name]
        if has_control(value):
            raise Unasked("unfit value")
        if side and mark not in value:
            raise Unasked("other kind")
        return escape(value.rpartition(mark)[2] if side == "after" else value.partition(mark)[0] if side else value)

    return _SLOT.sub(value_of, template)


def is_host(text: str) -> bool:
    """Whether a text is a host in lower case, perhaps with a port, and nothing that could make it mean another one."""
    found = _HOST.fullmatch(text)
    return found is not None and 0 < int(found[1] or 1) <= _PORT_MAX


def is_pattern(text: str) -> bool:
    """Whether a text is a host or a glob of hosts."""
    return _HOST_GLOB.fullmatch(text) is not None


def fits(host: str, patterns: Iterable[str]) -> bool:
    """Whether a host, with its port if it has one, fits one of some globs."""
    return any(fnmatchcase(host, pattern) for pattern in patterns)


def bare(host: str) -> str:
    """A host without its port."""
    return host.partition(":")[0]
