"""Recognises the names of container images, and makes one target of the tags of a repository."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace

from gossip.connectors.images.names import parse_name
from gossip.flows.targets.sources import has_connector

_ORACLE = re.compile(r"oci://[\w.-]*@[\w-]+(?:/|\Z)", re.IGNORECASE)
_BARE = re.compile(
    r"(?:(?P<host>[\w-]+(?:\.[\w-]+)+(?::\d+)?|[\w-]+:\d+|localhost)/)?"
    r"(?:[a-z0-9_-]+/)*[a-z0-9_-]{2,}(?=[:@])(?::\w[\w.-]*)?(?:@sha256:[0-9a-f]{64})?"
)


def has_other_meaning(text: str) -> bool:
    """Whether an `oci://` name is a path, a bucket of Oracle's cloud (`oci://BUCKET@NAMESPACE`), or for a plugin."""
    return bool(_ORACLE.match(text)) or os.path.lexists(text) or has_connector(text.partition("://")[0].lower())


def group_of(text: str) -> str:
    """Return a key that is equal for the names that differ only in their tags. Raises MisuseError."""
    return str(replace(parse_name(text), tags=()))


def joined_names(names: Iterable[str]) -> dict[str, str]:
    """Map each name to one that has the tags of its whole group, so that shared layers are read once.

    >>> set(joined_names(["oci://example.org/app:1", "oci://example.org/app:2"]).values())
    {'oci://example.org/app?tags=1,2'}
    """
    groups, joined = defaultdict[str, list[str]](list), dict[str, str]()
    for text in names:
        groups[group_of(text)].append(text)
    for texts in groups.values():
        first = parse_name(texts[0])
        whole = replace(first, tags=tuple(sorted({tag for text in texts for tag in parse_name(text).tags})))
        joined |= dict.fromkeys(texts, texts[0] if whole == first else str(whole))
    return joined


def image_advice(text: str) -> str:
    """Return the end of a message about a name that Docker would take for an image, else an empty string.

    >>> image_advice("alpine:3"), image_advice("src/app.py:3")
    ('; for a container image, write oci://docker.io/alpine:3', '')
    """
    found = _BARE.fullmatch(text)
    return f"; for a container image, write oci://{'' if found['host'] else 'docker.io/'}{text}" if found else ""
