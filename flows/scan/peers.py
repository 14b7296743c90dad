"""The processes that `python -m bytewax.run -a` joins: which of them this one is, and whether they do the same."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, NamedTuple

from bytewax import operators as op
from bytewax.inputs import DynamicSource, StatelessSourcePartition

from gossip.flows.process.errors import describe
from gossip.flows.process.stdio import say
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow

Settings = dict[str, object]
"""What has to be the same in all processes, by the words that a message has for it."""


class Peers(NamedTuple):
    """The processes of a cluster."""

    processes: int = 1
    me: int = 0


def peers() -> Peers:
    """What `bytewax.run` was told, by options or variables; one process under any other program."""
    main = sys.modules["__main__"]
    if main.__spec__ is None or main.__spec__.name != "bytewax.run":
        return Peers()
    # Bytewax tells a flow nothing of its cluster until it runs, and then only the number of workers.
    told = main._parse_args()  # noqa: SLF001
    return Peers(len(told.addresses.split(";")), told.process_id or 0) if told.addresses else Peers()


def say_failure(err: BaseException) -> None:
    """Say why the cluster is about to end: Bytewax hides what a step raises behind the panic of its own threads."""
    say(f"gossip: {describe(err)}\n")


def compare(flow: Dataflow, settings: Settings) -> None:
    """Add steps that end the cluster with a MisuseError, as soon as it runs, if its processes' settings differ."""
    said = op.key_on("to_comparison", op.input("settings", flow, _Said(settings)), lambda _settings: "all")
    op.reduce_final("compare", said, _same)


def _same(ours: Settings, theirs: Settings) -> Settings:
    if different := [name for name in ours if ours[name] != theirs.get(name)]:
        err = MisuseError(f"the processes differ in {', '.join(different)}; give all of them the same")
        say_failure(err)
        raise err
    return ours


class _Said(DynamicSource[Settings]):
    """Each worker says its settings."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def build(self, step_id: str, worker_index: int, worker_count: int) -> _Once:
        """This worker's part."""
        return _Once(self._settings)


class _Once(StatelessSourcePartition[Settings]):
    """One item, then the end."""

    def __init__(self, settings: Settings) -> None:
        self._batches = iter([[settings]])

    def next_batch(self) -> list[Settings]:
        """The settings. Raises StopIteration from then on."""
        return next(self._batches)
