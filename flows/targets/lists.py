"""Reads a list of targets: one a line, each followed by its labels, if it has any."""

from __future__ import annotations

import os
import re

from gossip.connectors.git.remote.urls import is_remote, parse_remote
from gossip.engine.usertext import read_text
from gossip.flows.targets.labels import NAME, Listed, checked_labels
from gossip.flows.targets.naming import hides_login
from gossip.schemas.errors import MisuseError

LIST_BYTES_MAX = 64 << 20
_TARGET = re.compile(rf'"([^"]+)"(?=\s|$)|.*?(?=\s{NAME}=|$)')
_LABEL = re.compile(rf'\s+({NAME})=(?:"([^"]*)"|((?:(?![,;]{NAME}=)[^\s"])*))')


def read_list(path: str, base: str = "") -> list[Listed]:
    """Return the targets in a file, skipping `#` comments. Its paths are relative to `base`. Raises MisuseError."""
    found, listed_in = [], os.path.basename(path)
    for number, line in enumerate(map(str.strip, read_text(path, most=LIST_BYTES_MAX, names=True).split("\n")), 1):
        if not line or line.startswith("#"):
            continue
        try:
            name, labels = (line, {}) if os.path.lexists(os.path.join(base, os.path.expanduser(line))) else _split(line)
            # A URL with a login is checked later, with a message that is sure not to show the login.
            if is_remote(name) and not hides_login(name):
                parse_remote(name)
        except MisuseError as err:
            raise MisuseError(f"{path}, line {number}: {err}") from err
        found.append(Listed(name, labels, listed_in))
    return found


def _split(line: str) -> tuple[str, dict[str, str]]:
    target = _TARGET.match(line)
    assert target is not None
    pairs, end = [], target.end()
    while label := _LABEL.match(line, end):
        pairs.append((label[1], label[2] or label[3] or ""))
        end = label.end()
    if end < len(line):
        raise MisuseError('write labels after the target, as team=payments tier=1 or team="Card payments"')
    return target[1] or target[0].rstrip(), checked_labels(pairs)
