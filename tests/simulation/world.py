"""Plays a scenario: first everything goes wrong, then the world is fixed and must come to what it would be anyway."""

from __future__ import annotations

import itertools
import os
import shutil
from collections import Counter
from copy import copy
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.state.folder import State
from gossip.operators.polls import RETRY
from gossip.operators.worker import Worker
from gossip.schemas.errors import FencedError, GossipError, RetryableError
from gossip.schemas.ledger import Status
from gossip.schemas.tables import KIND_ABSENT, KIND_FOUND, KIND_PRESENT, KIND_RESTORED, KIND_RETRACTED, OCCURRENCES
from gossip.schemas.units import Target
from tests.simulation import rules
from tests.simulation.broker import Broker
from tests.simulation.bucket import KEYS, Bucket
from tests.simulation.execution import Execution
from tests.simulation.lake import Commit, MemoryLake, Trouble, rows_of
from tests.simulation.observer import Observer, Violation
from tests.simulation.processes import Clock
from tests.simulation.recovery import RecoveryStore
from tests.simulation.repository import Forge
from tests.simulation.scenario import Put, Restore, Scan, Scenario

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.schemas.protocols import Source

KEY = bytes(range(32))
LINGER = 40
"""Pauses of the processes that are left when one was killed, until their supervisor has ended them."""
PAUSES_MAX = 3_000
UNTIL_CAUGHT_UP = -1
"""The `Scan.watch` of a watch that is stopped once it has dealt with every target."""
_numbers = itertools.count()


class Backup(NamedTuple):
    """The state of a lake at some moment, and the occurrences that had been reported by then."""

    tables: tuple[str, ...] = ()
    commits: int = 0
    reported: frozenset[str] = frozenset()


class World:
    """Buckets, a lake, a clock, and whoever still runs."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        self._draw = Random(len(scenario.steps))
        self.clock = Clock()
        self.observer = Observer()
        self.lake = MemoryLake(self._draw, told=self._committed)
        self._folder = f"/dev/shm/gossip-{os.getpid()}-{next(_numbers)}"
        self.broker = Broker(self._draw) if scenario.events else None
        places = {"b": lambda n: Bucket(self._draw, n), "r": lambda n: Forge(f"{self._folder}-git", n)}
        self._places: list[Any] = []
        for number, kind in enumerate(scenario.targets):
            self._places.append(Clone(self._places[0], number) if kind == "t" else places[kind](number))
        self._targets = tuple(place.target for place in self._places)
        self._unparked: dict[str, int] = {}
        self._zombies: list[Execution] = []
        self._stores = {"scan": RecoveryStore(), "watch": RecoveryStore()}
        self._history: list[tuple[str, Commit]] = []
        """All commits of the lake in order, each with its table."""
        self._backups: list[Backup] = []
        """One from before each execution."""
        self._commits = 0
        """Since the last scan began."""
        self.crashes = 0
        self.scans = 0

    def play(self) -> None:
        """All of it. Raises Violation."""
        try:
            puts: list[Put] = []
            for step in self._scenario.steps:
                if isinstance(step, Scan):
                    puts.sort(key=lambda put: put.at)
                    self._scan(step, puts)
                    while puts:
                        self._put(puts.pop())
                elif isinstance(step, Restore):
                    self._restore(step.back)
                elif step.at:
                    puts.append(step)
                else:
                    self._put(step)
            for put in puts:
                self._put(put)
            self._heal()
        finally:
            self._end_zombies()
            for folder in (self._folder, f"{self._folder}-git"):
                shutil.rmtree(folder, ignore_errors=True)

    def _committed(self, table: str, commit: Commit) -> None:
        self._commits += 1
        self._history.append((table, commit))
        self.observer.committed(table, commit)

    def _end_zombies(self) -> None:
        while self._zombies:
            self._zombies.pop().end(complete=False)

    def _restore(self, back: int) -> None:
        """Put the lake back by some executions. The observer goes back too, because what was lost is found again."""
        self._end_zombies()
        backup = self._backups[-min(back, len(self._backups))] if self._backups else Backup()
        del self._backups[-back:]
        kept, self._history = self._history[: backup.commits], []
        self.observer, self.lake.logs = Observer(), {table: [] for table in backup.tables}
        self.observer.reported = set(backup.reported)
        for table, commit in kept:
            self.lake.logs[table].append(commit)
            self._committed(table, commit)

    def _put(self, put: Put) -> None:
        data = b"\n".join(rules.WORDS[word] for word in put.words) if put.words else None
        self._places[put.target].put(KEYS[put.key], data, put.way)

    def _open(self, *, watch: int = 0) -> Callable[[Target], Source]:
        """The sources of an execution, as they are now; of a watch, whenever it opens them."""
        if watch:
            return lambda target: self._places[target.index].opened()()
        opened = [place.opened() for place in self._places]
        return lambda target: opened[target.index]()

    def _start(self, scan: Scan) -> Execution:
        topic = None if self.broker is None else self.broker.topic
        state = State(self._folder, self.lake, self._scenario.shards, KEY, self._unparked)  # type: ignore[arg-type]
        sources = self._open(watch=scan.watch)
        told, store = self.observer.told, self._stores["watch" if scan.watch else "scan"]
        return Execution(state, self._targets, sources, self.clock, scan, told=told, store=store, topic=topic)

    def _trouble(self, scan: Scan) -> None:
        """Set the failure rates for a scan."""
        self._draw.seed(scan.seed)
        self._commits = 0
        self.lake.trouble = Trouble(scan.refused, scan.unheard)
        if self.broker is not None:
            self.broker.failing = scan.unheard
        for place in self._places:
            if isinstance(place, Bucket):
                place.failing, place.stale = scan.unread, scan.stale

    def _scan(self, scan: Scan, puts: list[Put]) -> bool:
        """One execution, whatever becomes of it. Returns whether it came to its end."""
        self.scans += 1
        self._backups.append(Backup(tuple(self.lake.logs), len(self._history), frozenset(self.observer.reported)))
        self._trouble(scan)
        try:
            execution = self._start(scan)
        except RetryableError:
            if not scan.unheard:
                raise
            return False  # it could not send what an earlier one had left
        rivals = bool(self._zombies)
        end = 0
        """When the supervisor has ended what is left of an execution that lost a process."""
        for pauses in itertools.count(1):
            while puts and puts[0].at <= pauses:
                self._put(puts.pop(0))
            if pauses == scan.watch or (scan.watch == UNTIL_CAUGHT_UP and execution.caught_up):
                assert execution.rounds is not None
                execution.rounds.stop()
            if not end and (pauses == scan.kill or 0 < scan.commits <= self._commits):
                self.crashes += 1
                if scan.zombie:
                    self._zombies.append(execution)
                    return False
                end = pauses + LINGER if scan.one else pauses
                if scan.one and execution.living:
                    self._draw.choice(execution.living).kill()
            if not end and execution.error is not None:
                self._explained(execution.error, scan, rivals=rivals)
                self.crashes += 1
                end = pauses + LINGER
            if not execution.living or pauses == end:
                break
            if pauses > PAUSES_MAX:
                raise Violation("hang", f"a scan does not end within {PAUSES_MAX} pauses")
            self._go(execution)
        self.lake.trouble = Trouble()
        execution.end(complete=not end)
        return not end

    def _go(self, execution: Execution) -> None:
        """Somebody goes on for a moment: this execution, or one that should have ended."""
        self.clock.advance(1.0 if execution.idle else 0.02)
        if self._zombies and execution.draw.random() < 0.3:
            zombie = self._zombies[0]
            if zombie.living and zombie.error is None:
                zombie.step()
                return
            if isinstance(zombie.error, Violation):
                raise zombie.error
            self._zombies.pop(0)
            zombie.end(complete=False)
        execution.step()

    def _explained(self, err: BaseException, scan: Scan, *, rivals: bool) -> None:
        """See that an error has a cause in this world, and is one that tells its reader what to do."""
        if isinstance(err, Violation) or not isinstance(err, GossipError):
            raise err
        fenced = isinstance(err, FencedError)
        cause = rivals if fenced else scan.refused or scan.unheard
        if not cause:
            raise Violation("error", f"without a cause: {err}") from err

    def _heal(self) -> None:
        """No fault any more: one scan completes everything, and the next one has nothing to do. With the first rules of
        the story, and then with the last ones.
        """
        self._end_zombies()
        self._unparked = {
            of[2]: attempts
            for of, (attempts, status) in self.observer.units.items()
            if status is Status.FAILED_RETRYABLE
        }
        numbers = [step.rules for step in self._scenario.steps if isinstance(step, Scan)] or [0]
        for number in dict.fromkeys((numbers[0], numbers[-1])):
            self._complete(number)
        if self.broker is not None:
            self.observer.sent(self.broker.events)

    def _complete(self, number: int) -> None:
        last = Scan(seed=1, workers=2, rules=number, resume=self._scenario.resume)
        if self._scenario.watched:  # a scan would make up for whatever a watch leaves out because of its snapshots
            self.clock.advance(2 * RETRY.cap)
            assert self._scan(replace(last, watch=UNTIL_CAUGHT_UP), [])
            self._compare(number)
        else:
            assert self._scan(last, [])
        self.observer.settled()
        before = {name: len(log) for name, log in self.lake.logs.items() if name != "runs"}
        told = len(self.observer.reported)
        assert self._scan(last, [])
        after = {name: len(log) for name, log in self.lake.logs.items() if name != "runs"}
        if after != before or len(self.observer.reported) != told:
            raise Violation("restless", f"a second scan of the same wrote {after} after {before}")
        self._compare(number)

    def _compare(self, number: int) -> None:
        """The lake shows what the engine alone finds in the world as it is now, and says of the rest that it is gone."""
        config = replace(rules.config(number), targets=self._targets)
        tools = Worker(config, self._open(), lambda: rules.detector(number)).tools
        found = holding(self.lake)
        marks = {rule.fingerprint.hex() for rule in rules.detector(number).rule_set.rules}
        if left := {mark for held in found.values() for mark in held.marks} - marks:
            raise Violation("rules", f"{len(left)} rules do not run, and what they found holds")
        for place in self._places:
            if isinstance(place, Clone):
                continue  # whichever name came first has what was found
            mine = {
                name: held for name, held in found.items() if held.target.removesuffix("-clone") == place.target.name
            }
            if any(held.rows > 1 for held in mine.values()):
                raise Violation("owners", f"{place.target.name}: an occurrence holds in more than one row")
            expected = place.there(tools)
            if missing := expected - mine.keys():
                raise Violation("truth", f"{place.target.name}: {len(missing)} of {len(expected)} are missing")
            wrong = [
                name
                for name, held in mine.items()
                if held.present
                != (name in expected if isinstance(place, Bucket) else place.at_head(held.path, held.object_id))
            ]
            if wrong:
                raise Violation("head", f"{place.target.name}: of {len(wrong)} it is not known whether they are there")


class Clone:
    """The same place once more, under another name: as clones of one repository are."""

    def __init__(self, place: Bucket | Forge, number: int) -> None:
        self._place = place
        self.put = place.put
        self.target = replace(place.target, index=number, name=f"{place.target.name}-clone")

    def opened(self) -> Callable[[], Source]:
        """Its source for each process of an execution."""
        other = copy(self._place)
        vars(other).update(target=self.target, _source=None)
        return other.opened()


class Held(NamedTuple):
    """An occurrence that no event took back."""

    target: str
    path: str
    """If nothing else gave it away; else empty."""
    object_id: str
    rows: int
    """The number of its rows under one policy; where rules went back and forth it may hold under several, and is shown once."""
    marks: frozenset[str]
    """Fingerprints of the rules by which it holds."""
    present: bool | None
    """Its presence according to the last event."""


def holding(lake: MemoryLake) -> dict[str, Held]:
    """Occurrences by id."""
    rows = rows_of(lake.logs.get(OCCURRENCES, []), OCCURRENCES)
    gone: dict[Any, tuple[Any, bool]] = {}
    there: dict[str, tuple[Any, bool]] = {}
    for row in rows:
        moment = row["seq"], row["ordinal"]
        if row["kind"] in (KIND_RETRACTED, KIND_RESTORED):
            of = row["target_id"], row["policy_hash"], row["rule_fingerprint"]
            gone[of] = max(gone.get(of, (moment, False)), (moment, row["kind"] == KIND_RETRACTED))
        elif row["kind"] in (KIND_PRESENT, KIND_ABSENT):
            name = row["occurrence_id"]
            there[name] = max(there.get(name, (moment, False)), (moment, row["kind"] == KIND_PRESENT))
    count: Counter[tuple[str, str]] = Counter()
    found: dict[str, Held] = {}
    for row in rows:
        of, moment = (row["target_id"], row["policy_hash"], row["rule_fingerprint"]), (row["seq"], row["ordinal"])
        if row["kind"] == KIND_FOUND and not (of in gone and gone[of][1] and gone[of][0] > moment):
            name = row["occurrence_id"]
            count[name, row["policy_hash"]] += 1
            most = max(count[name, row["policy_hash"]], found[name].rows if name in found else 0)
            marks = (found[name].marks if name in found else frozenset()) | {row["rule_fingerprint"]}
            path = "" if row["end"] else row["path"]
            found[name] = Held(row["target"], path, row["object_id"], most, marks, there.get(name, (0, None))[1])
    return found
