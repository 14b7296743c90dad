"""The manual page: the commands' help texts, formatted as roff."""

from __future__ import annotations

import re
from collections.abc import Callable
from inspect import cleandoc

import click

import gossip
from gossip.flows.cli.command import name_of
from gossip.flows.cli.examples import example_lines
from gossip.flows.cli.group import COMMANDS, cli
from gossip.flows.cli.headings import TASKS, sections

EXIT_CODES = (
    ("0", "Complete and clean, or standard output was closed by its reader."),
    ("1", "Complete, with findings."),
    ("2", "Bad usage or configuration."),
    ("3", "Incomplete: something could not be scanned, and the summary names it."),
    ("4", "Internal failure, or an output that failed."),
)
ENVIRONMENT = (
    ("GOSSIP_CACHE_DIR", "Where compiled rules are kept; default: gossip in the user's cache folder."),
    ("GOSSIP_GIT_TOKEN, GOSSIP_GIT_USER, GOSSIP_GIT_SSH_KEY", "Credentials for remote repositories."),
    ("GOSSIP_GITHUB_APP_ID, GOSSIP_GITHUB_APP_KEY_FILE", "The GitHub App to log in as."),
    ("GOSSIP_NATIVE", "0: use the Python versions of the C extensions; slower, with equal results."),
    ("GOSSIP_STATE", "The default state folder."),
    ("GOSSIP_STORE_PATIENCE", "Seconds to keep retrying a store that does not respond; default: 180."),
    ("NO_COLOR", "If set, nothing is coloured."),
)


def page() -> str:
    """Return the whole manual page."""
    lines = [
        f'.TH GOSSIP 1 "" "gossip {escaped(gossip.__version__)}" "User Commands"',
        ".SH NAME",
        "gossip \\- find leaked secrets in Git history, files and streams",
        ".SH SYNOPSIS",
        ".B gossip",
        "[\\fIOPTION\\fR]... \\fICOMMAND\\fR [\\fIARGUMENT\\fR]...",
        ".SH DESCRIPTION",
        *_prose(cli.help or ""),
    ]
    for task, names in TASKS.items():
        lines += _section(task, _table([(name, COMMANDS[name][1]) for name in names.split()]))
    lines += [*_examples(""), ".SH COMMANDS"]

    def visit(name: str, context: click.Context) -> None:
        lines.extend(_command(name, context))

    root = click.Context(cli, info_name="gossip")
    for inner in " ".join(TASKS.values()).split():
        found = cli.get_command(root, inner)
        if found is not None:
            walk(found, f"gossip {inner}", root, visit)
    lines += [".SH EXIT STATUS", *_table(EXIT_CODES), ".SH ENVIRONMENT", *_table(ENVIRONMENT)]
    return "\n".join(lines) + "\n"


def _command(name: str, context: click.Context) -> list[str]:
    command = context.command
    lines = [f'.SS "{escaped(name)}"', f".B {escaped(name)}", escaped(" ".join(command.collect_usage_pieces(context)))]
    lines += _prose(command.help or "")
    lines += _examples(name_of(context))
    for heading, rows in sections(name_of(context), context).items():
        if own := [row for row in rows if not row[0].endswith("--help")]:
            lines += _section(heading, _table(own))
    return lines


def _examples(name: str) -> list[str]:
    # Roff would print a plain apostrophe or tilde as a character that a shell does not understand.
    lines = (escaped(line).replace("'", "\\(aq").replace("~", "\\(ti") for line in example_lines(name))
    return _section("Examples", [".nf", *lines, ".fi"])


def _section(heading: str, lines: list[str]) -> list[str]:
    return [".PP", f"\\fI{escaped(heading)}\\fR", ".RS 2", *lines, ".RE"]


def _prose(text: str) -> list[str]:
    r"""Format help text as roff paragraphs. Those marked with click's `\b` keep their line breaks."""
    lines: list[str] = []
    for paragraph in re.split(r"\n\s*\n", cleandoc(text)):
        lines.append(".PP")
        if paragraph.startswith("\b"):
            lines += [".nf", *map(escaped, paragraph.lstrip("\b\n").splitlines()), ".fi"]
        else:
            lines.append(escaped(" ".join(paragraph.split())))
    return lines


def _table(rows: list[tuple[str, str]] | tuple[tuple[str, str], ...]) -> list[str]:
    return [
        line for term, text in rows for line in (".TP", f"\\fB{escaped(term)}\\fR", escaped(" ".join(text.split())))
    ]


def escaped(text: str) -> str:
    r"""Escape `text` so that roff shows it literally.

    >>> escaped("-o a\\b"), escaped(".gitignore")
    ('\\-o a\\eb', '\\&.gitignore')
    """
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text.startswith((".", "'")) else text


def walk(
    command: click.Command, name: str, context: click.Context, visit: Callable[[str, click.Context], None]
) -> None:
    """Call `visit` with the full name and a context of a command and of every command below it, in order."""
    here = click.Context(
        command, context if context.command is not command else None, info_name=name.rsplit(" ", maxsplit=1)[-1]
    )
    visit(name, here)
    if isinstance(command, click.Group):
        for inner in command.list_commands(here):
            found = command.get_command(here, inner)
            if found is not None and not found.hidden:
                walk(found, f"{name} {inner}", here, visit)
