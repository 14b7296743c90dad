"""Bytewax's recovery store in memory. It keeps every snapshot, so that an execution can resume from any of them.

Bytewax resumes all steps from the end of one epoch. Here each worker takes its snapshots at moments of its own, so they
need not be consistent with each other: no result may depend on that.
"""

from __future__ import annotations

import pickle
from collections import defaultdict
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from random import Random

RESUMES = ("latest", "old", "none", "mixed", "damaged")
"""The snapshots that an execution can resume from. With `mixed`, each key of each step has an age of its own."""

Resumed = dict[str, dict[str, Any]]
"""The states by step id and key. A state may be None, which Bytewax stores like any other."""


class RecoveryStore:
    """The snapshots of all scans of a world, or of all its watches."""

    def __init__(self) -> None:
        self._changes: list[tuple[str, str, bytes | None]] = []
        """The step id, the key and the pickled state, in order. None means that the key was discarded."""

    def put(self, step: str, key: str, state: object) -> None:
        """Store the state of a partition or a key."""
        self._changes.append((step, key, pickle.dumps(state)))

    def discard(self, step: str, key: str) -> None:
        """Record that a key has no logic any more."""
        self._changes.append((step, key, None))

    def clear(self) -> None:
        """Discard all keys, as a scan does when it has finished."""
        for step, key in dict.fromkeys(change[:2] for change in self._changes):
            self.discard(step, key)

    def resumed(self, choice: str, draw: Random) -> Resumed:
        """The states that an execution starts with. `choice` is one of RESUMES."""
        end = 0 if choice == "none" else len(self._changes)
        versions: defaultdict[tuple[str, str], list[bytes | None]] = defaultdict(list)
        for step, key, data in self._changes[: draw.randint(0, end) if choice == "old" else end]:
            versions[step, key].append(data)
        states: Resumed = {}
        for (step, key), stored in versions.items():
            data = draw.choice([None, *dict.fromkeys(stored)]) if choice == "mixed" else stored[-1]
            if data is not None:
                states.setdefault(step, {})[key] = pickle.loads(data)
        if choice == "damaged":
            return {step: _partly_damaged(keys, draw) for step, keys in states.items()}
        return states


def _partly_damaged(states: dict[str, Any], draw: Random) -> dict[str, Any]:
    """The states of one step, of which about half are damaged."""
    others = list(states.values())
    return {key: _damaged(state, others, draw) if draw.random() < 0.5 else state for key, state in states.items()}


def _damaged(state: Any, others: list[Any], draw: Random) -> Any:
    """A state that can still be unpickled. If one cannot, Gossip removes the whole store, which is the case `none`."""
    options = [None, [], "text", {}, draw.choice(others)]
    if isinstance(state, dict):
        text = state["state"]
        options += [state | {"format": 0}, state | {"state": text[: len(text) // 2]}]
        if digits := [at for at, character in enumerate(text) if character.isdigit()]:
            for at in draw.choices(digits, k=3):  # the text is usually still valid JSON
                options.append(state | {"state": f"{text[:at]}{int(text[at]) % 9 + 1}{text[at + 1 :]}"})
    return draw.choice(options)


class Recovery:
    """The recovery of one execution. On average, a worker takes snapshots every `epoch` pauses; with 0, never."""

    def __init__(self, store: RecoveryStore, resumed: Resumed, epoch: int, draw: Random) -> None:
        self.store, self.resumed, self.epoch, self._draw = store, resumed, epoch, draw

    def is_due(self) -> bool:
        """Whether the calling worker's epoch ends now."""
        return self.epoch > 0 and self._draw.random() * self.epoch < 1
