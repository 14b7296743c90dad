"""`gossip rules`: list, show, test and check rules."""

from __future__ import annotations

import os
import sys
from functools import partial
from typing import TYPE_CHECKING

import click

from gossip.flows.cli.command import Group

if TYPE_CHECKING:
    from gossip.engine.rules.model import Rule, RuleSet

_FILE = click.option("--rules", "path", metavar="FILE", help="A rule file; default: built in.")


@click.group(cls=Group)
def rules() -> None:
    """List, show, test and check rules."""


@rules.command("list")
@_FILE
@click.option("--tag", "tags", multiple=True, metavar="NAME", help="Only rules with this tag; if repeated, with all.")
@click.option("--level", type=click.Choice(["low", "medium", "high"]), help="Only rules of this level.")
@click.option("--json", "as_json", is_flag=True, help="Print one JSON object per line.")
def list_rules(path: str | None, tags: tuple[str, ...], level: str | None, as_json: bool) -> None:  # noqa: FBT001
    """List the rules, one per line: id, confidence, description."""
    from gossip.connectors.report.display import json_utf8, visible
    from gossip.connectors.report.terminal import columns_of, wrapped

    columns = columns_of(sys.stdout)
    for rule in _rule_set(path).rules:
        if not set(tags) <= set(rule.tags) or (level is not None and _level(rule) != level):
            continue
        if as_json:
            record: dict[str, object] = {"id": rule.id, "description": rule.description, "confidence": rule.confidence}
            record |= {"level": _level(rule), "severity": rule.severity, "tags": rule.tags}
            click.echo(json_utf8(record))
        else:
            confidence = "-" if rule.confidence is None else rule.confidence
            line = f"{visible(rule.id)}\t{confidence}\t{visible(rule.description)}"
            click.echo(line if columns is None else wrapped(line.replace("\t", "  "), columns, 4))


@rules.command()
@click.argument("rule_id")
@_FILE
def show(rule_id: str, path: str | None) -> None:
    """Print the full definition of one rule as JSON."""
    import json
    from dataclasses import asdict

    from gossip.connectors.report.display import safe_json
    from gossip.schemas.errors import MisuseError

    for rule in _rule_set(path).rules:
        if rule.id == rule_id:
            counts = {"examples": len(rule.examples), "counterexamples": len(rule.counterexamples)}
            record = {**asdict(rule), "level": _level(rule), "counts": counts, "fingerprint": rule.fingerprint.hex()}
            record["live"] = json.loads(rule.live) if rule.live else None
            for line in json.dumps(record, indent=2, ensure_ascii=False).split("\n"):
                click.echo(safe_json(line))
            return
    raise MisuseError(f"no rule {rule_id!r}; `gossip rules list` names them all")


@rules.command()
@click.argument("file", metavar="[FILE|-]", default="-")
@_FILE
def test(file: str, path: str | None) -> None:
    """Try the rules on a text. Prints line, rule, confidence, and `found` or the filter that rejected the match."""
    from pathlib import Path

    from gossip.connectors.report.display import visible
    from gossip.engine.detect.trial import try_rules
    from gossip.flows.run.config import scan_config
    from gossip.flows.run.detector import build_detector
    from gossip.schemas.errors import MisuseError

    try:
        data = sys.stdin.buffer.read() if file == "-" else Path(file).read_bytes()
    except OSError as err:
        raise MisuseError(f"{file}: {err.strerror or err}") from err
    detector = build_detector(scan_config([os.curdir], rules=path))
    trials = try_rules(detector, data, b"" if file == "-" else file.encode("utf-8", "surrogateescape"))
    for trial in trials:
        confidence = "-" if trial.confidence is None else trial.confidence
        click.echo(f"{trial.line}\t{visible(trial.rule)}\t{confidence}\t{trial.verdict}")
    if not trials:
        click.echo("no rule matches", err=True)


@rules.command()
@click.argument("path", metavar="[FILE]", required=False)
def check(path: str | None) -> None:
    """Load and compile every rule, run its examples, and list all problems."""
    from pathlib import Path

    from gossip.connectors.report.display import visible
    from gossip.engine.detect.check import check_examples, check_problems, without_broken
    from gossip.engine.rules.compiler import compile_rules
    from gossip.engine.rules.loader import load_builtin, load_file
    from gossip.engine.rules.loading import Loading

    problems: list[str] = []
    loading = Loading(problems=problems)
    found = load_builtin() if path is None else load_file(Path(path), loading)
    whole, broken = without_broken(found)
    left_out = len(problems) + len(broken)
    problems += broken + check_examples(whole, compile_rules(whole, "off"), rivals=path is None)
    problems += check_problems(whole, strict=path is None)
    for note in loading.warnings + loading.notes:
        click.echo(f"note: {visible(note)}", err=True)
    for problem in problems:
        click.echo(visible(problem), err=True)
    if left_out:
        click.echo(f"{left_out} problems keep rules from being loaded; a scan refuses the file", err=True)
    click.echo(f"{len(whole.rules)} rules, {len(problems)} problems")
    sys.exit(2 if problems else 0)


def _level(rule: Rule) -> str | None:
    from gossip.schemas.finding import level_of

    return None if rule.confidence is None else level_of(rule.confidence)


def _rule_set(path: str | None) -> RuleSet:
    from pathlib import Path

    from gossip.engine.rules.cache import cached_builtin
    from gossip.engine.rules.loader import load_file
    from gossip.engine.rules.loading import Loading

    builtin = partial(cached_builtin, None)
    return builtin() if path is None else load_file(Path(path), Loading(builtin=builtin))
