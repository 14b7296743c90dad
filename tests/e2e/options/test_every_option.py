"""Every option of every command has an effect or is refused. `cases.txt` holds the cases and explains their form."""

from __future__ import annotations

import re
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

import click
import pytest

from gossip.flows.cli.group import cli
from gossip.flows.cli.manual import walk
from tests.e2e.options.running import Runner
from tests.support.hooks import needs_git

if TYPE_CHECKING:
    from collections.abc import Iterator


def read_cases() -> dict[str, list[tuple[str, ...]]]:
    """Return the option, sign and pattern of each case, by the command line to which the option is added."""
    cases = defaultdict(list)
    for block in Path(__file__).with_name("cases.txt").read_text("utf-8").split("\n\n"):
        rows = [row for row in block.splitlines() if not row.startswith("#")]
        own = [re.fullmatch(r"(.+?)  +([-+~!=?]) (.+)", row).groups() for row in rows if not row.startswith("$ ")]
        for line in (row[2:] for row in rows if row.startswith("$ ")):
            cases[line if "@" in line else f"{line} @"] += own
    return cases


CASES = read_cases()


def pairs_by_sign() -> dict[tuple[str, str], set[str]]:
    """Return the signs of the cases that each option of each command has."""
    contexts: dict[str, click.Context] = {}
    walk(cli, "gossip", click.Context(cli), contexts.__setitem__)
    params = {name: [p for p in one.command.params if isinstance(p, click.Option)] for name, one in contexts.items()}
    signs = {(name, one.opts[-1]): set() for name in params for one in params[name]}
    for line, cases in CASES.items():
        (step,) = (step for step in line.split(" ; ") if "@" in step)
        words = " ".join(("gossip", *(word for word in step.split() if "=" not in word)))
        name = max((name for name in params if words.startswith(f"{name} ")), key=len)
        for option, sign, _ in cases:
            (one,) = (one for one in params[name] if option.split()[0] in (*one.opts, *one.secondary_opts))
            signs[name, one.opts[-1]].add(sign)
    return signs


def test_every_option_has_a_case() -> None:
    """A new option needs a case. Only a hidden one for tuning goes without an effect."""
    signs = pairs_by_sign()
    assert [pair for pair in signs if not signs[pair] - {"?"}] == []
    assert {pair for pair in signs if signs[pair].isdisjoint("+-~!")} == {("gossip scan", "--segment-bytes")}


@pytest.fixture(scope="module")
def runner(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Runner]:
    """Make the samples, and stop the servers at the end."""
    with ExitStack() as held:
        yield Runner(tmp_path_factory.mktemp("options"), held, request)


def holds(option: str, sign: str, pattern: str, without: str, given: str) -> bool:
    """Whether the observations without and with an option differ as a case says."""
    before, after = (re.findall(pattern, seen) for seen in (without, given))
    codes_before, codes = (re.findall(r"\[exit (.+)\]", seen) for seen in (without, given))
    notes = re.findall(r"(\S+) has no effect: ", given)
    if sign == "?":
        return bool(after) and notes == option.split()[:1] and codes == codes_before
    if sign == "!":
        return bool(after) and not before and "2" in codes and "2" not in codes_before
    # A pattern must not vanish only because the command failed.
    if notes or not (set(codes) <= {"0", "1", "3"} or pattern == "Traceback"):
        return False
    if sign in "+-":
        return (bool(before), bool(after)) == (sign == "-", sign == "+")
    return bool(before and after) and (sorted(before) == sorted(after)) == (sign == "=")


@needs_git
@pytest.mark.parametrize("line", [pytest.param(line, id=re.sub(r"\W+", "-", line)) for line in CASES])
def test_options(line: str, runner: Runner) -> None:
    """The command runs once without any of the options, and once with each."""
    without = runner.observe(line.replace("@", ""))
    seen = {case: runner.observe(line.replace("@", case[0])) for case in CASES[line]}
    wrong = [f"=== {' '.join(case)}\n{given}" for case, given in seen.items() if not holds(*case, without, given)]
    if wrong:
        pytest.fail("\n".join((*wrong, f"=== without the option\n{without}")), pytrace=False)
