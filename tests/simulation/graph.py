"""A Bytewax dataflow on simulated workers: the flow's own operators and partitions, without Bytewax's runtime.

Of its core steps those are known that flows here are made of. Whatever Bytewax leaves open, a seed decides: which
worker owns a partition, what is read first, how much comes at once. What it promises holds: items of one sender that took
one way keep their order, one worker has a key, and a step ends when nothing can come to it any more.

As in Bytewax, the end of an epoch stores every partition and the keys that were woken, and a resumed execution builds
the logic of every stored key before it reads anything.
"""

from __future__ import annotations

import pickle
from collections import defaultdict, deque
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.operators.emit import LocalSink
from gossip.operators.pace import PacedLogic
from gossip.operators.planners import Planner
from gossip.operators.spread import route_hash
from tests.simulation.processes import pause

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from random import Random

    from bytewax.dataflow import Dataflow

    from tests.simulation.processes import Clock
    from tests.simulation.recovery import Recovery

_hashes: dict[str, int] = {}


class Node(NamedTuple):
    """A core step."""

    kind: str
    step: Any
    number: int
    down: str


class Graph:
    """The core steps of a dataflow, by the streams that they read."""

    def __init__(self, flow: Dataflow) -> None:
        self.readers: dict[str, list[tuple[Node, int]]] = defaultdict(list)
        self.source: Node
        self.ends: list[Node] = []
        """Steps to which items travel, each after those that it waits for."""
        origins: dict[str, frozenset[int]] = {}
        self.waits: dict[int, frozenset[int]] = {}
        """By step that items travel to: such steps before it; the source is -1."""
        for number, step in enumerate(_core(flow.substeps)):
            kind = type(step).__name__
            node = Node(kind, step, number, step.down.stream_id if kind != "output" else "")
            if kind == "input":
                self.source = node
                origins[node.down] = frozenset((-1,))
                continue
            ups = list(step.ups.stream_ids.values()) if kind == "merge" else [step.up.stream_id]
            for port, stream in enumerate(ups):
                self.readers[stream].append((node, port))
            before = frozenset().union(*(origins[stream] for stream in ups))
            if kind in ("flat_map_batch", "merge"):
                origins[node.down] = before
                continue
            assert kind in ("stateful_batch", "redistribute", "output"), f"no simulation of {kind}"
            self.ends.append(node)
            self.waits[number] = before
            origins[node.down] = frozenset((number,))


def _core(steps: list[Any]) -> Iterator[Any]:
    for step in steps:
        if getattr(step, "core", False):
            yield step
        else:
            yield from _core(step.substeps)


class Wires:
    """The items that the workers of one execution send each other, and the recovery that they share."""

    def __init__(self, workers: int, draw: Random, recovery: Recovery) -> None:
        self.workers = workers
        self.recovery = recovery
        self.inboxes: list[dict[int, dict[Any, deque[Any]]]] = [{} for _ in range(workers)]
        """By worker, step, and the way that items took: in order."""
        self.closed: list[set[int]] = [set() for _ in range(workers)]
        """By worker: steps that will send nothing more."""
        self.parts = draw.randrange(workers)
        """Who has the first partition."""

    def owner(self, key: str) -> int:
        """The worker that has a key."""
        if key not in _hashes:
            _hashes[key] = route_hash(key)
        return _hashes[key] % self.workers

    def over(self, steps: frozenset[int]) -> bool:
        """Whether none of the steps sends anything more, on any worker."""
        return all(steps <= closed for closed in self.closed)


class Runner:
    """One worker of an execution."""

    def __init__(self, graph: Graph, wires: Wires, me: int, draw: Random, clock: Clock, *, slow: bool = False) -> None:
        self._graph = graph
        self._wires = wires
        self._me = me
        self._draw = draw
        self._clock = clock
        self._slow = slow
        self._read_ahead: list[Any] = []
        """The items of the source's last batch that have not been handed on."""
        self._logics: dict[int, dict[str, Any]] = {node.number: {} for node in graph.ends}
        self._nodes = {node.number: node for node in graph.ends}
        self._parts: dict[str, Planner] = {}
        self._woken: dict[tuple[int, str], None] = {}
        """The steps and keys that were called in this epoch, in order."""
        self._sink: Any = None
        self.idle = False
        """Nothing can be done before something comes, or time passes."""

    def run(self, source: Any) -> None:
        """From the first item to the last."""
        self._resume(source)
        closed = self._wires.closed[self._me]
        while True:
            pause()
            if self._wires.recovery.is_due():
                self._end_epoch()
            if not self._parts:
                closed.add(-1)
            choices = [lambda name=name: self._read(name) for name in self._parts]
            choices += [lambda at=at: self._take(at) for at, ways in self._wires.inboxes[self._me].items() if ways]
            choices += self._due()
            choice = self._pick(choices)
            self.idle = choice is None and not self._close()
            if choice is not None:
                self.idle = not choice()
            if len(closed) > len(self._nodes):
                self._store_keys()
                return

    def _resume(self, source: Any) -> None:
        """Build this worker's partitions, and the logics of its stored keys."""
        wires, resumed, step = self._wires, self._wires.recovery.resumed, self._graph.source.step.step_id
        for name in source.list_parts()[(self._me - wires.parts) % wires.workers :: wires.workers]:
            part = source.build_part(step, name, resumed.get(step, {}).get(name))
            if isinstance(part, Planner):  # the others have no targets, and end at once
                self._parts[name] = part
        for node in self._graph.ends:
            for key, state in resumed.get(node.step.step_id, {}).items():
                if wires.owner(key) == self._me:
                    self._build(node, key, state)

    def _build(self, node: Node, key: str, state: Any) -> None:
        built = node.step.builder(state)
        self._logics[node.number][key] = built.logic if isinstance(built, PacedLogic) else built  # waiting is done here

    def _end_epoch(self) -> None:
        for name, part in self._parts.items():
            self._store_part(name, part)
        self._store_keys()

    def _store_part(self, name: str, part: Planner) -> None:
        if self._wires.recovery.epoch:
            self._wires.recovery.store.put(self._graph.source.step.step_id, name, part.snapshot())

    def _store_keys(self) -> None:
        recovery, woken, self._woken = self._wires.recovery, self._woken, {}
        for number, key in woken if recovery.epoch else ():
            step, logic = self._nodes[number].step.step_id, self._logics[number].get(key)
            if logic is None:
                recovery.store.discard(step, key)
            else:
                recovery.store.put(step, key, logic.snapshot())

    def _pick(self, choices: list[Callable[[], bool]]) -> Callable[[], bool] | None:
        return choices[int(self._draw.random() * len(choices))] if choices else None

    def _read(self, name: str) -> bool:
        try:
            batch = self._read_ahead or self._parts[name].batch()
        except StopIteration:
            self._store_part(name, self._parts.pop(name))
            return True
        if self._slow:
            batch, self._read_ahead = batch[:1], batch[1:]
        self._emit(self._graph.source.down, batch, ())
        return bool(batch)

    def _emit(self, stream: str, items: list[Any], way: tuple[int, ...]) -> None:
        """Hand items on; what needs no other worker is done at once."""
        if not items:
            return
        for node, port in self._graph.readers[stream]:
            if node.kind == "flat_map_batch":
                self._emit(node.down, list(node.step.mapper(items)), way)
            elif node.kind == "merge":
                self._emit(node.down, items, (*way, node.number, port))
            else:
                self._send(node, items, way)

    def _send(self, node: Node, items: list[Any], way: tuple[int, ...]) -> None:
        for item in items:
            to = self._owner(node, item)
            ways = self._wires.inboxes[to].setdefault(node.number, {})
            waiting = ways.setdefault((self._me, way), deque())
            # Other workers get a copy, as over a wire; this one the same object.
            waiting.append(item if to == self._me else pickle.dumps(item))

    def _owner(self, node: Node, item: Any) -> int:
        if node.kind == "redistribute":
            return int(self._draw.random() * self._wires.workers)
        if node.kind == "output":
            return self._me if isinstance(node.step.sink, LocalSink) else self._wires.parts
        return self._wires.owner(item[0])

    def _take(self, at: int) -> bool:
        """Some of what has come to a step, by one way."""
        ways = self._wires.inboxes[self._me][at]
        way = list(ways)[int(self._draw.random() * len(ways))]
        waiting = ways[way]
        count = 1 + int(self._draw.random() * len(waiting))
        items = [waiting.popleft() for _ in range(count)]
        if not waiting:
            del ways[way]
        if way[0] != self._me:
            items = [pickle.loads(item) for item in items]
        node = self._nodes[at]
        if node.kind == "redistribute":
            self._emit(node.down, items, ())
        elif node.kind == "output":
            if self._sink is None:
                self._sink = self._opened(node.step.sink)
            self._sink.write_batch(items if isinstance(node.step.sink, LocalSink) else [value for _, value in items])
        else:
            by_key: dict[str, list[Any]] = {}
            for key, value in items:
                by_key.setdefault(key, []).append(value)
            for key, values in by_key.items():
                logics = self._logics[at]
                if key not in logics:
                    self._build(node, key, None)
                self._said(node, key, *logics[key].on_batch(values))
        return True

    def _opened(self, sink: Any) -> Any:
        if isinstance(sink, LocalSink):
            return sink.build("write", self._me, self._wires.workers)
        return sink.build_part("write", sink.list_parts()[0], None)

    def _said(self, node: Node, key: str, values: Any, over: bool) -> None:
        self._woken[node.number, key] = None
        if over:
            del self._logics[node.number][key]
        self._emit(node.down, [(key, value) for value in values], ())

    def _due(self) -> list[Callable[[], bool]]:
        """Notifications whose time has come."""
        found = []
        for number, logics in self._logics.items():
            for key, logic in logics.items():
                at = logic.notify_at()
                if at is not None and (self._slow or at <= self._clock.now):
                    found.append(lambda n=number, k=key, x=logic: self._notify(n, k, x))
        return found

    def _notify(self, number: int, key: str, logic: Any) -> bool:
        self._said(self._nodes[number], key, *logic.on_notify())
        return True

    def _close(self) -> bool:
        """End one step to which nothing can come any more."""
        closed = self._wires.closed[self._me]
        for node in self._graph.ends:
            number = node.number
            if number in closed or not self._wires.over(self._graph.waits[number]):
                continue
            for key, logic in list(self._logics[number].items()):
                self._said(node, key, *logic.on_eof())
            if node.kind == "output" and self._sink is not None:
                self._sink.close()
            closed.add(number)
            return True
        return False
