"""What a version of Gossip offers to people and programs, one fact a line, made from its own code.

`python tests/released/offers.py CHECKOUT` prints it: of a release, what later versions have to go on offering. So a fact
is true of every version that offers more: what an option takes is said value by value, a call parameter by parameter.
"""

from __future__ import annotations

import inspect
import re
import sys
import tomllib
from collections.abc import Iterator, Mapping
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, get_args
from unittest.mock import patch

import yaml

_IMPORT = re.compile(r"^(?:>>> )?from (gossip[\w.]*) import ([\w, ]+)$", re.MULTILINE)
_VARIABLE = re.compile(r"(?<![A-Z_])GOSSIP_[A-Z_]+[A-Z]")
_REASON = re.compile(
    r'(?:\b(?:Loss|Skip|Left|Gap|Fault|lose|skip|stop)\(|loss_kind = |skipped\[|suppressed\[)\s*"([a-z-]+)"'
)
_ROUTE = re.compile(r'"(/[a-z]*)"')
_VIEWS = frozenset(
    f"{name}{rows}"
    for name in ("secret", "finding", "occurrence", "ledger", "run", "triage")
    for rows in ("s", "", "_rows")
)
_TRIED = ("0", "10", "0.5", "word")
"""Values that options are tried with: numbers within the usual bounds, and texts."""
_DEPLOYED = {
    "pyproject.toml": ("project.name", "project.classifiers", "project.optional-dependencies", "project.scripts"),
    ".pre-commit-hooks.yaml": ("*.id",),
    "deploy/docker/compose.yml": ("services", "services.watch.ports", "services.watch.volumes", "volumes"),
    "deploy/github-action/action.yml": ("inputs", "inputs.*.default", "outputs"),
    "deploy/gitlab/gossip.gitlab-ci.yml": ("gossip.artifacts.paths", "gossip.artifacts.reports", "variables"),
    "deploy/prometheus/alerts.yml": ("groups.*.rules.*.alert",),
}
"""Places whose keys or items other people's files name."""
_IMAGE = re.compile(r"^(?:ARG \w+|(?:USER|WORKDIR|VOLUME|EXPOSE|ENTRYPOINT|CMD) .*)", re.MULTILINE)
_TABLES = """
[extend]
useDefault = true

[[rules]]
id = "every-table"
regex = "EVERY[0-9]{6}"
charClass = {maxLowerPct = 95}
entropyGate = {minLength = 1}
context = {lookbehind = 20}

[[rules.components]]
id = "github-pat"

[[rules.allowlists]]
paths = ["^tests/"]
"""
"""A rule file with every kind of table that one may hold."""


def offers(root: Path) -> list[str]:
    """The facts of the checkout that is imported, sorted; `root` is its folder."""
    parts = (_commands(), _records(), _lake(), _rules(), _files(), _imports(root), _texts(root), _deployed(root))
    return sorted({fact for part in parts for fact in part})


def _commands() -> Iterator[str]:
    """Commands with their options, what these take and what they are by default; exit codes."""
    import click

    from gossip.flows.cli.main import COMMANDS, LazyGroup
    from gossip.schemas import summary

    def walk(command: click.Command, name: str) -> Iterator[str]:
        yield f"command {name}"
        needed = {param.name for param in command.params if param.required}
        for param in command.params:
            yield from (f"command {name} {word}" for word in param.secondary_opts)
            for word in param.opts if isinstance(param, click.Option) else ("argument",):
                yield from (f"command {name} {word}{fact}" for fact in _option(param))
                if needed <= {param.name}:
                    yield f"command {name} {word} is enough"
        if isinstance(command, click.Group):
            for each, inner in command.commands.items():
                yield from walk(inner, f"{name} {each}")

    group = LazyGroup()
    for name in COMMANDS:
        command = group.get_command(click.Context(group), name)
        assert command is not None, name
        yield from walk(command, name)
    yield from (f"exit code {name} {value}" for name, value in vars(summary).items() if name.startswith("EXIT_"))


def _option(param: Any) -> Iterator[str]:
    """What can be relied on of an option or an argument, as ends of lines."""
    import click

    yield ""
    if param.multiple if isinstance(param, click.Option) else param.nargs == -1:
        yield " may be repeated"
    if isinstance(param.default, str | int) and param.default is not False and param.default != "":
        yield f" is {param.default} by default"
    if isinstance(param, click.Option) and param.is_flag:
        return
    for value in param.type.choices if isinstance(param.type, click.Choice) else _TRIED:
        try:
            param.type.convert(value, param, None)
        except click.BadParameter:
            continue
        yield f" takes {value}"


def _records() -> Iterator[str]:
    """Formats of output (`outputs.py` has what they hold), events of topics, and metrics."""
    from gossip.connectors.report.formats import FORMATS
    from gossip.flows.service.endpoint import MetricsPage, _metrics
    from gossip.flows.service.health import TargetHealth
    from gossip.flows.service.metrics import CommitClock, Metrics
    from gossip.operators.rounds import Polled, Rounds
    from gossip.operators.target_list import TargetList
    from gossip.schemas.stream import EVENT_HEADERS, EVENT_SCHEMA
    from gossip.schemas.units import Target

    for name, row in FORMATS.items():
        yield f"format {name}"
        yield from (f"format {name} {extension}" for extension in row.extensions)
    yield from (f"event header {name} {value.decode()}" for name, value in EVENT_HEADERS)
    for name in EVENT_SCHEMA["required"]:
        yield f"event {name} {EVENT_SCHEMA['properties'][name].get('type', 'string')}"
    metrics, board = Metrics(partitions={0: (1, 0.5)}), MetricsPage()
    metrics.begin(Rounds(1), CommitClock(1), rules=1)
    with TemporaryDirectory() as folder:
        metrics.health = TargetHealth(folder)
        metrics.health.begin(TargetList([Target("files", "one", "one")]), Polled(Rounds(1), lambda _target: b""))
    metrics.gauges.put(parked=0, files=0, size=0)
    for counted in (metrics.findings, metrics.losses, metrics.totals.skipped):
        counted["some"] = 1
    board.put(metrics.text(), ready=True)
    for line in _metrics(board)[1].decode().splitlines():
        if line.startswith("# TYPE"):
            yield f"metric {line.removeprefix('# TYPE ')}"
        elif "{" in line:
            yield f"metric {line.partition('=')[0]}}}"


def _lake() -> Iterator[str]:
    """Columns of the tables and views that `docs/run/lake.md` names."""
    from gossip.connectors.lake.connection import connect_rows

    connection = connect_rows({})
    names = "SELECT table_name, column_name, data_type FROM information_schema.columns"
    for table, column, kind in connection.execute(names).fetchall():
        if table in _VIEWS:
            yield f"column {table}.{column} {kind}"
    connection.close()


def _rules() -> Iterator[str]:
    """Keys of each table of a rule file; the built-in rules by what people name in allowlists and options; validators."""
    from gossip.engine.rules.loader import load_file
    from gossip.engine.rules.table import Reader
    from gossip.engine.validators import validator_names

    facts, read = [f"validator {name}" for name in validator_names()], Reader.__init__

    def note(self: Reader, where: str, data: dict[str, Any], known: set[str], *more: Any) -> None:
        table = "file" if where.endswith(".toml") else where.rpartition(": ")[2].split()[0].strip("[]")
        facts.extend(f"key of a rule file {table}.{key}" for key in known)
        read(self, where, data, known, *more)

    with patch.object(Reader, "__init__", note), TemporaryDirectory() as folder:
        file = Path(folder, "rules.toml")
        file.write_text(_TABLES)
        for rule in load_file(file).rules:
            facts += [f"rule {name}" for name in (rule.id, *getattr(rule, "formerly", ()))]
            facts += [f"rule tag:{tag}" for tag in rule.tags]
            facts += [f"rule file:{Path(rule.source).stem}"]
    yield from facts


def _files() -> Iterator[str]:
    """Keys of the file of a watch, what they take, and what they are by default; keys of its `kafka`."""
    from gossip.connectors.kafka.security import OPTIONS
    from gossip.flows.watch.settings import WatchFile

    found = {"WatchFile": WatchFile.model_json_schema(), **WatchFile.model_json_schema().get("$defs", {})}
    for name, schema in found.items():
        for key, value in schema.get("properties", {}).items():
            yield f"key of a watch {name}.{key}"
            yield from (f"key of a watch {name}.{key} takes {kind}" for kind in _kinds(value))
            if value.get("default"):
                yield f"key of a watch {name}.{key} is {value['default']} by default"
    yield from (f"kafka option {name}" for name in OPTIONS)


def _kinds(value: Mapping[str, Any]) -> Iterator[str]:
    """The types, or the words, that a JSON Schema lets through."""
    for each in value.get("anyOf", (value,)):
        yield from each.get("enum", (each.get("type", "object"),))


def _imports(root: Path) -> Iterator[str]:
    """What the package names, and README and docs show being imported; the options of a flow."""
    import gossip
    from gossip.flows.run import scan_config

    pages = "\n".join(page.read_text("utf-8") for page in (root / "README.md", *sorted((root / "docs").rglob("*.md"))))
    shown = {(module, name.strip()) for module, names in _IMPORT.findall(pages) for name in names.split(",")}
    for module, name in sorted(shown | {("gossip", name) for name in gossip.__all__} | {("gossip.flows.scan", "flow")}):
        yield from _members(getattr(import_module(module), name), f"import {module}.{name}")
    yield from (fact for fact in _calls(scan_config, "flow") if "=" in fact)


def _members(thing: Any, shown: str) -> Iterator[str]:
    yield shown
    if inspect.isroutine(thing):
        yield from _calls(thing, shown)
    elif inspect.isclass(thing):
        yield from (f"{shown} is a {base.__name__}" for base in thing.__mro__[1:-1])
        yield from () if issubclass(thing, Exception) else _calls(thing, shown)
        for base in (each for each in thing.__mro__ if each.__module__.startswith("gossip")):
            yield from (f"{shown}.{name}" for name in getattr(base, "__annotations__", ()) if name[0] != "_")
            for name in (name for name in vars(base) if name[0] != "_"):
                if inspect.isroutine(getattr(thing, name)):
                    yield from _members(getattr(thing, name), f"{shown}.{name}")
                else:
                    yield f"{shown}.{name}"
    else:
        yield from (f"{shown} {choice}" for choice in get_args(thing))


def _calls(thing: Any, shown: str) -> Iterator[str]:
    """Every way to call it by position; each keyword, with what it is by default."""
    found = [param for name, param in inspect.signature(thing).parameters.items() if name != "self"]
    placed = [param for param in found if param.kind in {param.POSITIONAL_ONLY, param.POSITIONAL_OR_KEYWORD}]
    needed = [param.name for param in found if param.kind is param.KEYWORD_ONLY and param.default is param.empty]
    for count in range(sum(param.default is param.empty for param in placed), len(placed) + 1):
        yield f"{shown}({', '.join([param.name for param in placed[:count]] + needed)})"
    for param in found:
        if param.kind in {param.VAR_POSITIONAL, param.VAR_KEYWORD}:
            yield f"{shown}({str(param).partition(':')[0]})"
        elif param.default is None or isinstance(param.default, str | int | float | bytes | tuple):
            yield f"{shown}({param.name}={param.default!r})"


def _texts(root: Path) -> Iterator[str]:
    """Variables of the environment, reasons in summaries, and routes: most have no table of their own."""
    from gossip.engine.detect.gates.table import GATES

    yield from (f"reason {gate.name}" for gate in GATES)
    yield from _document_problems(root)
    folders = ("connectors", "engine", "flows", "operators")
    for file in (file for name in folders for file in (root / name).rglob("*.py")):
        text = file.read_text("utf-8")
        yield from (f"variable {name}" for name in _VARIABLE.findall(text))
        yield from (f"reason {name}" for name in _REASON.findall(text))
        if file.name in {"endpoint.py", "http.py", "server.py"}:
            yield from (f"route {name}" for name in _ROUTE.findall(text))


def _document_problems(root: Path) -> Iterator[str]:
    """The kinds of losses that are named after the cause of an extractor's problem."""
    parts = root / "engine/decode/documents/parts.py"
    causes = re.findall(r'self\._problem\("([a-z]+)"', parts.read_text("utf-8")) if parts.exists() else []
    yield from (f"reason document-{cause}" for cause in causes)


def _deployed(root: Path) -> Iterator[str]:
    """What the package, hooks, images, templates and manifests are called by those who use them."""
    for name, places in _DEPLOYED.items():
        text = (root / name).read_text("utf-8")
        whole = tomllib.loads(text) if name.endswith(".toml") else yaml.safe_load(text)
        yield from (f"{name} {place} {item}" for place in places for item in _at(whole, place))
    yield from (f"image {line}" for line in _IMAGE.findall((root / "deploy/docker/Dockerfile").read_text("utf-8")))
    for manifest in yaml.safe_load_all((root / "deploy/kubernetes/gossip.yaml").read_text("utf-8")):
        yield f"kubernetes {manifest['kind']} {manifest['metadata']['name']}"
        for place in ("spec.serviceName", "spec.selector.matchLabels", "spec.volumeClaimTemplates.*.metadata.name"):
            yield from (f"kubernetes {manifest['kind']} {place} {item}" for item in _at(manifest, place))


def _at(value: Any, place: str) -> Iterator[Any]:
    """The keys, items or text at a place such as `jobs.*.name`; nothing where there is no such place."""
    key, _, rest = place.partition(".")
    if not place:
        yield from value if isinstance(value, list | dict) else (value,)
    elif key == "*":
        for inner in value.values() if isinstance(value, dict) else value:
            yield from _at(inner, rest)
    elif key in value:
        yield from _at(value[key], rest)


if __name__ == "__main__":
    checkout = Path(sys.argv[1]).resolve()
    sys.path.insert(0, str(checkout))
    sys.stdout.write("".join(f"{fact}\n" for fact in offers(checkout)))
