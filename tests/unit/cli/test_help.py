"""The help and the manual page: groups, examples and width."""

from __future__ import annotations

import re
import shlex

import click
import pytest

from gossip.flows.cli.examples import EXAMPLES
from gossip.flows.cli.group import COMMANDS, cli
from gossip.flows.cli.headings import HEADINGS, TASKS, UNGROUPED, sections
from gossip.flows.cli.manual import escaped, page, walk

CONTEXTS: dict[str, click.Context] = {}
walk(cli, "", click.Context(cli), lambda name, context: CONTEXTS.update({name.strip(): context}))


def test_the_tables_match_the_commands() -> None:
    """Every command has one task and its examples, and the headings name only options that exist."""
    names = " ".join(TASKS.values()).split()
    assert (names[0], sorted(names), sorted(EXAMPLES)) == ("scan", list(COMMANDS), sorted(CONTEXTS))
    flags = {flag for context in CONTEXTS.values() for one in context.command.params for flag in one.opts}
    assert {flag for rows in HEADINGS.values() for _, words in rows for flag in words.split()} <= flags


@pytest.mark.parametrize("name", CONTEXTS)
def test_every_example_parses(name: str) -> None:
    """Each command has two or three."""
    assert len(EXAMPLES[name]) in {2, 3}
    for _, line in EXAMPLES[name]:
        command, words = cli, shlex.split(re.split(r" [|<>]| --help", line)[0])
        while words and isinstance(command, click.Group) and not words[0].startswith("-"):
            command = command.get_command(click.Context(command), words.pop(0))
        command.make_context(command.name, words)


@pytest.mark.parametrize("name", CONTEXTS)
def test_help(name: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """It fits 80 columns and cites no page. A command with more than five options has each under a heading."""
    monkeypatch.setenv("COLUMNS", "200")
    cli.main([*name.split(), "--help"], "gossip", standalone_mode=False)
    text, groups = capsys.readouterr().out, sections(name, CONTEXTS[name])
    assert [
        line for line in text.splitlines() if len(line) > 80 or re.search(r"docs/|See below|\bgates?\b", line)
    ] == []
    assert UNGROUPED not in groups or (len(groups) == 1 and len(CONTEXTS[name].command.params) <= 5)
    assert all(f"\n{heading}:\n" in text for heading in groups)
    assert all(f"  # {comment}\n  gossip {line}\n" in text for comment, line in EXAMPLES[name])


def test_the_manual_has_the_groups_and_examples() -> None:
    """They come from the same tables as the help."""
    text = page()
    wanted = (*TASKS, *(first for rows in (*HEADINGS.values(), *EXAMPLES.values()) for first, _ in rows))
    assert [one for one in wanted if escaped(one) not in text] == []
