"""Every way in which a few scans of one target can go on side by side, end, and follow each other.

A state is the lake and, of each execution that is alive, the answers that it had. Between two questions of an execution
nothing happens that outlives it, so an end after any of its writes stands for an end at any instruction.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gossip.schemas.errors import GossipError
from tests.models.observer import first_broken
from tests.models.scans import Answers, Executions, Scan, places
from tests.models.search import Reached, explore
from tests.models.tables import Commits, Lake, Question

if TYPE_CHECKING:
    from collections.abc import Iterator


_TOGETHER = 32
"""Lakes that are looked at in one go while the search is under way."""


class World(NamedTuple):
    """A state of the model."""

    lake: Lake = Lake()
    alive: tuple[tuple[int, Answers], ...] = ()
    """Number and answers of each execution."""
    begun: int = 0


class Model:
    """Scans that begin in this order, whenever they like, of which so many may be alive at once. `overlap`: whether one
    may write while another one loads or commits.
    """

    def __init__(self, scans: tuple[Scan, ...], together: int = 1, *, overlap: bool = True) -> None:
        self.scans = scans
        self.together = together
        self.overlap = overlap
        self.executions = Executions(Commits())
        self.ends: set[str] = set()
        """How executions ended."""

    def check(self) -> int:
        """How many states there are. Raises CounterexampleError if a lake is wrong at any instant; or if, when all
        executions end there, one more scan does not make it whole, or the scan after that finds something to write.
        """
        reached = Reached(World())
        first: dict[Lake, World] = {}
        waiting: list[Lake] = []

        def look(world: World) -> None:
            if first.setdefault(world.lake, world) is world:
                waiting.append(world.lake)
            if len(waiting) == _TOGETHER:
                self._judge(reached, first, waiting, waiting, None)
                waiting.clear()

        explore(reached, self.steps, look)
        self._judge(reached, first, waiting, waiting, None)
        lakes = list(first)
        last = self.scans[-1]
        healed = []
        for lake, world in first.items():
            try:
                healed.append(self.executions.alone(last, lake))
                again = self.executions.alone(last, healed[-1])
            except GossipError as err:
                raise reached.counterexample(world, f"one more scan ends with {type(err).__name__}") from err
            if again != healed[-1]:
                raise reached.counterexample(world, "two more scans both write something")
        # What was found in content before it was damaged stays; whether anything was depends on who came first.
        expected = {} if any(scan.damaged for scan in self.scans) else dict.fromkeys(range(len(healed)), places(last))
        self._judge(reached, first, lakes, healed, expected)
        return len(reached)

    def _judge(
        self,
        reached: Reached[World],
        first: dict[Lake, World],
        lakes: list[Lake],
        seen: list[Lake],
        expected: dict[int, list[str]] | None,
    ) -> None:
        """`seen`: what is looked at, for each of the lakes that were reached."""
        wrong = first_broken(self.executions.commits, seen, expected)
        if wrong is not None:
            number, check = wrong
            when = "" if expected is None else " once another scan has ended"
            raise reached.counterexample(first[lakes[number]], check + when)

    def steps(self, world: World) -> Iterator[tuple[str, World]]:
        """The possible next steps."""
        undisturbed = world.lake if self.together == 1 or not self.overlap else None
        asked, had = {}, {}
        for number, answers in world.alive:
            asked[number], had[number] = self.executions.next(self.scans[number], answers, undisturbed)
        busy = [number for number, question in asked.items() if isinstance(question, Question) and question.committing]
        if busy and not self.overlap:
            asked = {busy[0]: asked[busy[0]]}
        elif world.begun < len(self.scans) and len(world.alive) < self.together:
            alive = (*world.alive, (world.begun, ()))
            yield f"scan {world.begun + 1} begins", World(world.lake, alive, world.begun + 1)
        for number, question in asked.items():
            name = f"scan {number + 1}"
            answers = had[number]
            rest = tuple(one for one in world.alive if one[0] != number)
            if isinstance(question, str):
                self.ends.add(question)
                yield f"{name} ends: {question}", world._replace(alive=rest)
                continue
            if question.verb == "choose":
                options = [(world.lake, False), (world.lake, True)]
            else:
                options = [self.executions.commits.perform(world.lake, question)]
            for lake, answer in options:
                alive = tuple(sorted((*rest, (number, (*answers, answer)))))
                label = f"{name}: {question.verb} {question.table or answer}"
                yield label + (" is refused" if answer is None else ""), World(lake, alive, world.begun)
                if question.verb == "append":
                    yield f"{label}, and is killed", World(lake, rest, world.begun)
