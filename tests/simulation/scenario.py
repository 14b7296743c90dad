"""The story of a simulated world: a list of plain steps, drawn from a seed, that can be read, cut down and kept."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, fields, replace
from random import Random
from typing import Any

from tests.simulation.bucket import KEYS
from tests.simulation.recovery import RESUMES
from tests.simulation.repository import WAYS
from tests.simulation.rules import SETS, WORDS

WORKERS_MAX = 3
STEPS_MAX = 14
PAUSES = 110
"""About as long as a scan takes."""
COMMITS = 5
TARGETS = ("b", "b", "bb", "r", "br", "bt", "rt")
EPOCHS = (0, 1, 3, 3, 10, 30)


@dataclass(frozen=True)
class Put:
    """An object gets new content: words by number; none: it is removed."""

    target: int = 0
    key: int = 0
    words: tuple[int, ...] = ()
    way: str = "main"
    """The kind of change to a repository: one of its WAYS."""
    at: int = 0
    """In the middle of the scan that follows, after so many pauses; 0: before it."""


@dataclass(frozen=True)
class Scan:
    """An execution. Rates are in parts of a million."""

    seed: int = 0
    """The seed of all that the system decides: who goes on, how much comes at once, who owns what."""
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
    epoch: int = 0
    """The mean number of a worker's pauses between its snapshots; with 0, it takes none."""
    resume: str = "latest"
    """The snapshots that it starts from: one of RESUMES."""


@dataclass(frozen=True)
class Restore:
    """The lake is replaced by a copy from before an earlier execution, while the snapshots stay as they are."""

    back: int = 1
    """The number of executions that are undone. If there were no more than that, the lake is empty."""


Step = Put | Scan | Restore


@dataclass(frozen=True)
class Scenario:
    """A world's story. It always ends well: whatever is broken is fixed, and a last scan comes to its end."""

    targets: str
    """A letter for each: `b` for a bucket, `r` for a repository, `t` for the first one under another name."""
    shards: int
    events: bool
    """Whether findings are sent to a topic."""
    steps: tuple[Step, ...]
    watched: bool = False
    """Whether a watch has to complete the work in the end, instead of a scan."""
    resume: str = "latest"
    """The snapshots that it starts from."""

    def text(self) -> str:
        """As JSON, a step a line, without what is as usual."""
        lines = ",\n  ".join(json.dumps(_plain(step)) for step in self.steps)
        world = {"targets": self.targets, "shards": self.shards, "events": int(self.events)}
        world |= {"watched": int(self.watched), "resume": self.resume}
        return f'{json.dumps(world)[:-1]}, "steps": [\n  {lines}\n]}}\n'


def _plain(step: Step) -> dict[str, Any]:
    usual = {field.name: field.default for field in fields(step)}
    return {"do": type(step).__name__.lower(), **{k: v for k, v in asdict(step).items() if v != usual[k]}}


def read(text: str) -> Scenario:
    """The inverse of `Scenario.text`."""
    found = json.loads(text)
    steps: list[Step] = []
    for step in found["steps"]:
        kind = {"put": Put, "scan": Scan, "restore": Restore}[step.pop("do")]
        steps.append(kind(**{k: tuple(v) if isinstance(v, list) else v for k, v in step.items()}))
    ending = bool(found.get("watched")), found.get("resume", "latest")
    return Scenario(found["targets"], found["shards"], bool(found["events"]), tuple(steps), *ending)


@dataclass(frozen=True)
class Level:
    """How bad it gets: in a hundred scans, so many are killed, cut off, or have storage that fails."""

    killed: int
    cut_off: int
    failing: int
    stale: int
    """So many draw their snapshots from all of RESUMES. The others resume from the latest."""
    restored: int
    """After so many, the lake is replaced by an earlier copy."""


LEVELS = {"sunny": Level(0, 0, 0, 0, 0), "stormy": Level(60, 10, 15, 50, 15), "radioactive": Level(90, 20, 30, 90, 30)}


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
    return _with_recovery(Scenario(targets, 1 + draw.randrange(2), events, tuple(steps)), level, draw)


def _with_recovery(scenario: Scenario, level: Level, draw: Random) -> Scenario:
    """The scenario with snapshots and restored lakes. In some, half of the executions become watches."""
    watched = draw.random() < 0.3
    restores = not scenario.events and draw.random() < 0.5  # a topic would get the events of the lost commits again

    def resume() -> str:
        return draw.choice(RESUMES) if draw.random() * 100 < level.stale else "latest"

    steps: list[Step] = []
    for step in scenario.steps:
        if not isinstance(step, Scan):
            steps.append(step)
            continue
        watch = step.watch or (draw.randrange(PAUSES // 3, PAUSES) if watched and draw.random() < 0.5 else 0)
        if "r" in scenario.targets and not isinstance(steps[-1], Scan) and draw.random() * 100 < level.killed:
            # Few other kills come while matches wait for their commits, which is when snapshots hold anything.
            seed, workers = draw.randrange(1 << 30), 1 + draw.randrange(WORKERS_MAX)
            kill, epoch = workers * draw.randint(4, 12), draw.randint(1, 3)
            steps.append(Scan(seed, workers, step.rules, watch=watch, kill=kill, epoch=epoch, resume=resume()))
        steps.append(replace(step, watch=watch, epoch=draw.choice(EPOCHS), resume=resume()))
        if restores and draw.random() * 100 < level.restored:
            steps.append(Restore(draw.choice((1, 1, 2, 3, STEPS_MAX))))
    return replace(scenario, steps=tuple(steps), watched=watched, resume=resume())


def _put(draw: Random, targets: str, at: int) -> Put:
    words = tuple(draw.randrange(len(WORDS)) for _ in range(draw.randrange(4)))
    target, key = draw.randrange(len(targets)), draw.randrange(len(KEYS))
    return Put(target, key, words, draw.choice(WAYS) if targets[target] == "r" else "main", at)
