"""The table of output formats, and the selection of a reporter by format name or file extension."""

from __future__ import annotations

import importlib
import sys
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from gossip.connectors.report.base import STDOUT, Options, Output
from gossip.connectors.report.display import visible
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gossip.connectors.report.today import Today
    from gossip.schemas.excerpts import SourceLines
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.protocols import Reporter
    from gossip.schemas.summary import Summary


class Format(NamedTuple):
    """One output format. Its module is imported only when the format is used."""

    reporter: str
    """`module:class`; the class takes an Output and Options."""
    extensions: tuple[str, ...] = ()
    """File extensions in lower case, with the dot; no two formats share one."""
    name: str = ""
    """A file name with this lower-case ending selects the format, whatever its extension."""
    streamed: bool = False
    """A file of this format is written in place as findings arrive, instead of being replaced as a whole."""
    needs: tuple[str, ...] = ()
    """The modules that it needs and that an installation may lack."""


FORMATS: Final[Mapping[str, Format]] = MappingProxyType(
    {
        "csv": Format("gossip.connectors.report.csv_:CsvReporter", (".csv",)),
        "github": Format("gossip.connectors.report.github:GithubReporter", (".annotations",)),
        "gitlab": Format("gossip.connectors.report.gitlab:GitlabReporter", name="gl-secret-detection-report.json"),
        "html": Format(
            "gossip.connectors.report.html_:HtmlReporter", (".html", ".htm"), needs=("duckdb", "jinja2", "pyarrow")
        ),
        "json": Format("gossip.connectors.report.json_:JsonReporter", (".json",)),
        "jsonl": Format("gossip.connectors.report.json_:JsonlReporter", (".jsonl", ".ndjson"), streamed=True),
        "junit": Format("gossip.connectors.report.junit:JunitReporter", (".xml",)),
        "markdown": Format("gossip.connectors.report.markdown:MarkdownReporter", (".md",)),
        "parquet": Format("gossip.connectors.report.parquet:ParquetReporter", (".parquet",), needs=("pyarrow",)),
        "sarif": Format("gossip.connectors.report.sarif:SarifReporter", (".sarif",)),
        "text": Format("gossip.connectors.report.text:TextReporter", (".txt",)),
    }
)
"""Formats by name, sorted; a test checks the order."""


def format_of(fmt: str | None, path: str | None) -> str:
    """Return the format to use: `fmt` if given, else the one that the file name implies.

    Standard output gets text on a terminal and jsonl otherwise. Raises a MisuseError that lists the valid choices,
    and MissingPackageError.

    >>> format_of(None, "leaks.sarif"), format_of("csv", "leaks.sarif")
    ('sarif', 'csv')
    """
    name = _chosen(fmt, path)
    if needs := FORMATS[name].needs:
        from gossip.schemas.packages import require

        require(f"the format {name}", *needs)
    return name


def _chosen(fmt: str | None, path: str | None) -> str:
    if fmt is not None:
        if fmt not in FORMATS:
            raise MisuseError(f"unknown output format '{visible(fmt)}'; choose one of {', '.join(FORMATS)}")
        return fmt
    if path is None or path == STDOUT:
        return "text" if sys.stdout is not None and sys.stdout.isatty() else "jsonl"
    from pathlib import PurePath

    file = PurePath(path.lower())
    for name, row in FORMATS.items():
        if row.name and file.name.endswith(row.name):
            return name
    for name, row in FORMATS.items():
        if file.suffix in row.extensions:
            return name
    known = ", ".join(extension for row in FORMATS.values() for extension in row.extensions)
    raise MisuseError(
        f"cannot tell the output format of '{visible(path)}' from its extension '{visible(file.suffix)}'; "
        f"use one of {known}"
    )


def open_reporter(  # noqa: PLR0913 - one keyword for each of `Options`
    fmt: str | None,
    path: str | None,
    *,
    color: bool | None = None,
    debug: bool = False,
    rules: str | None = None,
    changes: bool = False,
    verified: bool = False,
    today: Callable[[Sequence[Finding], Summary], Mapping[SecretKey, Today]] | None = None,
    lines: Callable[[Sequence[Finding], Summary], SourceLines] | None = None,
) -> Reporter:
    """Open the output and return the reporter that writes to it; no path, or `-`, is standard output. See `Options`.

    The format is checked before the output is opened, and the output before the scan starts. So an unknown format
    overwrites no file, and a bad path wastes no scan.
    """
    row = FORMATS[format_of(fmt, path)]
    module, _, attribute = row.reporter.partition(":")
    factory = cast("Callable[[Output, Options], Reporter]", getattr(importlib.import_module(module), attribute))
    options = Options(
        color=color, debug=debug, rules=rules, changes=changes, verified=verified, today=today, lines=lines
    )
    return factory(Output(path, streamed=row.streamed), options)
