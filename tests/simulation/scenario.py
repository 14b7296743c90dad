"""What happens in a simulated world: a list of plain steps, drawn from a seed, that can be read, cut down and kept."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, fields
from random import Random
from typing import Any

from tests.simulation.bucket import KEYS
from tests.simulation.repository import WAYS
from tests.simulation.rules import SETS, WORDS

WORKERS_MAX = 3
STEPS_MAX = 14
PAUSES = 110
"""About as long as a scan takes."""
COMMITS = 5
TARGETS = ("b", "b", "bb", "r", "br", "bt", "rt")


@dataclass(frozen=True)
class Put:
    """An object gets new content: words by number; none: it is removed."""

    target: int = 0
    key: int = 0
    words: tuple[int, ...] = ()
    way: str = "main"
    """Of a repository: one of its WAYS."""
    at: int = 0
    """In the middle of the scan that follows, after so many pauses; 0: before it."""


@dataclass(frozen=True)
class Scan:
    """An execution. Rates are in parts of a million."""

    seed: int = 0
    """Of all that the system decides: who goes on, how much comes at once, who owns what."""
    workers: int = 1
    rules: int = 0
    slow: bool = False
    """As with large units: they are planned one by one, and it is always time to commit what has come."""
    watch: int = 0
    """It is a watch, which is told to end after so many pauses; 0: it is a scan."""
    kill: int = 0
    """After so many pauses; 0: never."""
    commits: int = 0
    """Killed right after so many commits to tables; 0: never. Each commit of a shard is one to either table."""
    one: bool = False
    """Only one process is killed, and the others go on for a while."""
    zombie: bool = False
    """Nobody is killed: the execution is cut off, and goes on beside those that come after it."""
    refused: int = 0
    unheard: int = 0
    stale: int = 0
    unread: int = 0


Step = Put | Scan


@dataclass(frozen=True)
class Scenario:
    """A world's story. It always ends well: whatever is broken is mended, and a last scan comes to its end."""

    targets: str
    """A letter for each: `b` for a bucket, `r` for a repository, `t` for the first one under another name."""
    shards: int
    events: bool
    """Whether findings are sent to a topic."""
    steps: tuple[Step, ...]

    def text(self) -> str:
        """As JSON, a step a line, without what is as usual."""
        lines = ",\n  ".join(json.dumps(_plain(step)) for step in self.steps)
        return f'{{"targets": "{self.targets}", "shards": {self.shards}, "events": {int(self.events)}, "steps": [\n  {lines}\n]}}\n'


def _plain(step: Step) -> dict[str, Any]:
    usual = {field.name: field.default for field in fields(step)}
    return {"do": type(step).__name__.lower(), **{k: v for k, v in asdict(step).items() if v != usual[k]}}


def read(text: str) -> Scenario:
    """The inverse of `Scenario.text`."""
    found = json.loads(text)
    steps: list[Step] = []
    for step in found["steps"]:
        kind = {"put": Put, "scan": Scan}[step.pop("do")]
        steps.append(kind(**{k: tuple(v) if isinstance(v, list) else v for k, v in step.items()}))
    return Scenario(found["targets"], found["shards"], bool(found["events"]), tuple(steps))


@dataclass(frozen=True)
class Level:
    """How bad it gets: in a hundred scans, so many are killed, cut off, or have storage that fails."""

    killed: int
    cut_off: int
    failing: int


LEVELS = {"sunny": Level(0, 0, 0), "stormy": Level(60, 10, 15), "radioactive": Level(90, 20, 30)}


def drawn(seed: int, name: str) -> Scenario:
    """The scenario of a seed. Some dangers are off in some of them: others are then seen alone."""
    level, draw = LEVELS[name], Random(f"{name} {seed}")
    off = {danger for danger in ("killed", "cut_off", "failing", "edits", "rules") if draw.random() < 0.3}
    targets, events = draw.choice(TARGETS), draw.random() < 0.2
    if events:
        off.add("cut_off")  # a state folder has one execution: its lock sees to that, and events hang on it
    steps: list[Step] = [_put(draw, targets, 0) for _ in range(1 + draw.randrange(8))]
    sets = draw.sample(range(len(SETS)), 2 + draw.randrange(2))  # few, so that earlier ones come back
    rules = sets[0]
    for _ in range(2 + draw.randrange(STEPS_MAX - 1)):
        if "edits" not in off and draw.random() < 0.4:
            steps += [
                _put(draw, targets, draw.randrange(PAUSES) if draw.random() < 0.5 else 0)
                for _ in range(1 + draw.randrange(3))
            ]
        if "rules" not in off and draw.random() < 0.4:
            rules = draw.choice(sets)

        def happens(danger: str) -> bool:
            return danger not in off and draw.random() * 100 < getattr(level, danger)

        killed, cut_off, failing = happens("killed"), happens("cut_off"), happens("failing")
        between = killed and not cut_off and draw.random() < 0.5
        rate = {name: draw.choice((0, 20_000, 200_000)) for name in ("refused", "unheard", "stale", "unread")}
        steps.append(
            Scan(
                draw.randrange(1 << 30),
                1 + draw.randrange(WORKERS_MAX),
                rules,
                draw.random() < 0.3,
                draw.randrange(PAUSES, 3 * PAUSES) if draw.random() < 0.1 else 0,
                1 + draw.randrange(PAUSES) if (killed and not between) or cut_off else 0,
                1 + draw.randrange(COMMITS) if between else 0,
                killed and not cut_off and draw.random() < 0.3,
                cut_off,
                **(rate if failing else {}),
            )
        )
    return Scenario(targets, 1 + draw.randrange(2), events, tuple(steps))


def _put(draw: Random, targets: str, at: int) -> Put:
    words = tuple(draw.randrange(len(WORDS)) for _ in range(draw.randrange(4)))
    target, key = draw.randrange(len(targets)), draw.randrange(len(KEYS))
    return Put(target, key, words, draw.choice(WAYS) if targets[target] == "r" else "main", at)
