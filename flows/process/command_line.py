"""Commands that Gossip prints for people to paste."""

from __future__ import annotations

import os
import shutil
import sys
from dataclasses import fields
from typing import TYPE_CHECKING

from gossip.connectors.report.display import shell_line
from gossip.flows.process.stdio import is_pipe
from gossip.schemas.credentials import without_credentials

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    import click

    from gossip.flows.scan.options import ScanOptions


def command(*words: str) -> str:
    """A command line of this very Gossip, which need not be on the PATH. Logins in URLs are left out."""
    return shell_line(*_program(), *map(without_credentials, words))


def _program() -> tuple[str, ...]:
    started, on_path = sys.argv[0], shutil.which("gossip")
    if started.endswith(".py"):
        return ("gossip",) if on_path else (sys.executable, "-m", "gossip")
    return ("gossip",) if on_path and os.path.realpath(on_path) == os.path.realpath(started) else (started,)


def can_be_repeated(options: ScanOptions) -> bool:
    """Whether a printed command can do a scan again: standard input is gone, and what may be a login is never shown."""
    urls = (target for target in options.targets if "://" in target)
    logins = any("?" in url or without_credentials(url) != url for url in urls)
    spent = any(map(is_pipe, options.targets))
    return not (logins or spent or options.storage_options or options.kafka_options)


def words_of(options: ScanOptions, params: Iterable[click.Parameter]) -> Iterator[str]:
    """The targets, and those options that are not as by default, as a command with these parameters takes them."""
    yield from (f"./{target}" if target.startswith("-") else target for target in options.targets)
    defaults = {field.name: field.default for field in fields(options) if field.name != "targets"}
    for param in params:
        value = getattr(options, param.name or "", None)
        if param.name not in defaults or value == defaults[param.name]:
            continue
        if isinstance(value, bool):
            yield param.opts[0] if value else param.secondary_opts[0]
        else:
            for each in value if isinstance(value, tuple) else (value,):
                yield from (param.opts[0], str(each))
