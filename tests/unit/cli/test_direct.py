"""Command lines that run without click mean the same as with it."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import click
import pytest

from gossip.flows.cli.direct import direct_command, parsed
from gossip.flows.cli.habits import translated
from gossip.flows.cli.hook import hook
from gossip.flows.cli.options import typed_options
from gossip.flows.cli.scan import scan
from gossip.flows.cli.scanning import SCAN_OPTIONS
from gossip.flows.hooks.options import HOOK_OPTIONS

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gossip.schemas.options import Option

VALUES = ("0", "1", "007", "17", "300", "-1", "\N{SUPERSCRIPT TWO}", "off", "high", "a=b", "a b", "", "-", "--", "-r")


@pytest.fixture(autouse=True)
def _heap_as_it_is(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("gossip.flows.cli.direct.settle_heap", lambda: None)


def random_words(draw: Random, command: click.Command) -> list[str]:
    """Up to three options of a command or arguments, in valid and invalid spellings."""
    flags = [flag for one in command.params if isinstance(one, click.Option) for flag in one.opts + one.secondary_opts]
    words: list[str] = []
    for flag in draw.choices(draw.sample(flags, 2), k=draw.randint(1, 3)):
        value = draw.choice(VALUES)
        words += draw.choice(([flag], [flag, value], [flag, value], [f"{flag}={value}"], [flag + value], [value]))
    return words


@pytest.mark.parametrize(
    ("command", "options", "first"), [(scan, SCAN_OPTIONS, "."), (hook, HOOK_OPTIONS, "pre-commit")]
)
def test_what_is_accepted_is_parsed_as_by_click(
    command: click.Command, options: Mapping[str, Option], first: str
) -> None:
    """No accepted line is a usage error or another scanner's line, and all values are equal."""
    draw, accepted = Random(1), 0
    for _ in range(600):
        args = [first, *random_words(draw, command)]
        if (found := parsed(args, options)) is not None:
            words, values = found
            positional = {"targets": words} if command is scan else {"kind": words[0], "arguments": words[1:]}
            defaults = {name: one.default for name, one in options.items()}
            with command.make_context("", list(args)) as context:
                assert (context.params, typed_options()) == (defaults | values | positional, set(values)), args
            assert translated([str(command.name), *args]) == [command.name, *args]
            accepted += 1
    assert accepted > 100


@pytest.mark.parametrize(
    "line",
    [
        *("", "rules list", "scan --help", "scan . --share a", "scan . --no-banner", "scan . -j 0"),
        *("hook", "hook post-commit", "hook pre-commit -h", "hook pre-commit --report-only"),
    ],
)
def test_lines_that_are_left_to_click(line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Other commands, help, usage errors, and an option of a hook that is also the name of a file."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "--report-only").touch()
    assert direct_command(line.split()) is None
