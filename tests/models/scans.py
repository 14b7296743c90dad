"""One incremental scan of one target, as its shard and commit step see it, over tables that are values.

What runs is the program's own: the planner that drops what the ledger has, the records that open and close a policy,
the commit step, its shard, and what the lake says to all of them. Made up are only the content and what rules find in
it. When the commit step commits is asked of the search, so every way to cut the results into batches is tried.
"""

from __future__ import annotations

import tempfile
from collections import Counter
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.lake.memory import LakeMemory
from gossip.engine.incremental.plan import incremental_plan
from gossip.engine.incremental.policies import Running, sheet_of
from gossip.engine.incremental.records import Records
from gossip.engine.rules.loader import load_file
from gossip.operators import commit, history
from gossip.schemas.ledger import ShardContext
from gossip.schemas.observer import UNOBSERVED
from gossip.schemas.results import Mark, Result, UnitResult, plan_results
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import PlanReport, ScanUnit
from tests.models.tables import START, Asked, Commits, Lake, Library, Question
from tests.support.lake import digest, finding

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.finding import Finding

ITEM = bytes.fromhex(digest("repo"))

FOUND = {"a": {"x": (1,), "y": (2,)}, "b": {"x": (1, 3)}, "c": {}, "d": {"x": (4,)}}
"""By unit and rule: the places of secrets. Place 1 is in two units, as after a repository was repacked."""


_UNANSWERED = object()
Answers = tuple[Any, ...]


class Scan(NamedTuple):
    """The input of one execution: its units, one letter each, and its rules.

    A capital is a unit that cannot be read to its end: it gives what it has found so far, and is lost.
    """

    units: str
    rules: str = "x"
    damaged: bool = False
    """Those in capitals cannot be read at all, now and for ever."""
    history: bool = False
    """The units are of a repository: once all are done, their tip is covered, and nobody plans them again."""
    long: bool = False
    """Its plan takes longer than its units."""


@cache
def rule_set(names: str) -> RuleSet:
    """Rules by their letters, read as any rules are."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "rules.toml")
        path.write_text("".join(f"[[rules]]\nid = '{name}'\nregex = 'secret-{name}'\n" for name in names))
        return load_file(path)


@cache
def _finding(place: int, rule: str) -> Finding:
    return finding(place, rule_id=rule, rule_fingerprint=rule_set(rule).rules[0].fingerprint.hex())


def places(scan: Scan) -> list[str]:
    """Ids of the places of secrets that a scan of content without losses leaves as open."""
    found = {(place, rule) for unit in scan.units.lower() for rule in scan.rules for place in FOUND[unit].get(rule, ())}
    return [_finding(*one).occurrence_id for one in found]


class _Source:
    """A `IncrementalSource` and its `Head`: content that lies there as a scan says."""

    commit = author = email = date = ""

    def __init__(self, scan: Scan) -> None:
        self._scan = scan
        self.reach = "refs" if scan.history else ""

    def head(self) -> _Source:
        return self

    def holds(self, seen: Any) -> bool:
        names = {_finding(n, r).occurrence_id for u in self._scan.units for r, p in FOUND[u.lower()].items() for n in p}
        return seen.occurrence_id in names

    def content_key(self, unit: ScanUnit) -> bytes:
        return str(unit.payload).lower().encode()

    def fresh(self) -> _Source:
        return self

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | PlanReport]:
        tip = self._scan.units.lower()
        units = "" if tip in covered else self._scan.units
        kind = "pack" if self._scan.history else "files"
        yield from (ScanUnit(0, kind, letter) for letter in units)
        yield PlanReport(0, len(units), 0, 0, reached=(tip,) if units and self._scan.history else (), reach=self.reach)


class _Tools:
    """`Tools` with their detector and settings: what of them the planner and the placing step need."""

    reachable_only = True
    path_rules = ()

    def __init__(self, scan: Scan) -> None:
        self.detector = self.config = self
        self.suppressed: Counter[str] = Counter()
        self._source = _Source(scan)

    def source(self, target: int) -> _Source:
        return self._source

    def records(self, target: int) -> Records:
        return Records("repo", ITEM)


def _scanned(scan: Scan, tools: _Tools, unit: ScanUnit) -> UnitResult:
    letter, rules = str(unit.payload), scan.rules
    looking = rules if unit.again is None else [rules[number] for number in sorted(unit.again)]
    found = [_finding(place, rule) for rule in looking for place in FOUND[letter.lower()].get(rule, ())]
    result = UnitResult(0, found, totals=Totals(units=1))
    if letter.isupper():
        result.findings = [] if scan.damaged else found[:1]
        result.losses = [Loss("damaged" if scan.damaged else "unreadable", letter)]
    result.record = tools.records(0).unit(unit, result, START)
    return result


def run(scan: Scan, library: Library) -> None:
    """The whole scan. Raises `Asked`, and what a shard raises where it is fenced."""
    rules = rule_set(scan.rules)
    running = Running(rules, sheet_of(rules, frozenset()), "options")
    context = ShardContext("default", digest("policy", scan.rules), digest(scan.rules), "run")
    memory = LakeMemory(library.place, context, 1, running=running)
    tools = _Tools(scan)
    plan = list(incremental_plan(tools.source(0), tools.records(0), memory.known(ITEM.hex(), 0)))  # type: ignore[arg-type]
    worker = SimpleNamespace(memory=memory, rounds=None, head=tools.source, steady=lambda: START, observer=UNOBSERVED)
    logic = commit.CommitLogic(worker)  # type: ignore[arg-type]
    for results in _results(scan, tools, plan):
        logic.on_batch(results)
        if library.ask(Question("choose")):
            logic.on_notify()
    logic.on_eof()
    memory.recover()


def _results(scan: Scan, tools: _Tools, plan: list[Any]) -> Iterator[list[Result | Mark]]:
    """The batches that reach the commit step: the plan's results, which wait for no unit, and one for each unit."""
    if not scan.long:
        yield plan_results(plan[-1], ends=not scan.history)
    collector = history.Collector()
    for unit in plan[:-1]:
        result = _scanned(scan, tools, unit)
        collector.add(result)
        yield [result]
    if scan.long:
        yield plan_results(plan[-1], ends=not scan.history)
    if scan.history:
        collector.add(plan[-1])
        if collector.full:
            yield history.resolve_units(tools, collector.gathered()[0], [])  # type: ignore[arg-type]


class Executions:
    """Goes on with executions from the answers that they had. Remembers what each one asks next."""

    def __init__(self, commits: Commits) -> None:
        self.commits = commits
        self._next: dict[Any, tuple[Question | str, Answers]] = {}
        self._healed: dict[tuple[Scan, Lake], Lake] = {}

    def __len__(self) -> int:
        return len(self._next)

    def next(self, scan: Scan, answers: Answers, undisturbed: Lake | None = None) -> tuple[Question | str, Answers]:
        """The question after these answers, and the answers until then; or how the execution ended: `done`, or the name
        of an error. `undisturbed`: a lake to which nobody else writes, so that it need not ask what is there.
        """
        key = (scan, answers, undisturbed)
        if key not in self._next:
            given = iter(answers)
            had = []

            def ask(question: Question) -> Any:
                answer = next(given, _UNANSWERED)
                if answer is _UNANSWERED:
                    if undisturbed is None or question.verb not in {"read", "look"}:
                        raise Asked(question)
                    answer = self.commits.perform(undisturbed, question)[1]
                had.append(answer)
                return answer

            self._next[key] = _outcome(lambda: run(scan, Library(self.commits, ask))), tuple(had)
        return self._next[key]

    def alone(self, scan: Scan, lake: Lake) -> Lake:
        """The lake after an execution that nothing disturbs."""
        if (scan, lake) not in self._healed:
            now = lake

            def ask(question: Question) -> Any:
                nonlocal now
                if question.verb == "choose":
                    return False
                now, answer = self.commits.perform(now, question)
                return answer

            run(scan, Library(self.commits, ask))
            self._healed[scan, lake] = now
        return self._healed[scan, lake]


def _outcome(call: Callable[[], None]) -> Question | str:
    try:
        call()
    except Asked as waiting:
        return waiting.question
    except Exception as err:
        return type(err).__name__
    return "done"
