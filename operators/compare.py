"""Steps that check that the separately started processes of a cluster have the same settings."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from bytewax import operators as op
from bytewax.dataflow import Dataflow, operator
from bytewax.inputs import DynamicSource, StatelessSourcePartition
from bytewax.operators import StatefulBatchLogic

from gossip.operators.failures import reported
from gossip.schemas.errors import MisuseError

Settings = dict[str, object]
"""The values that must be equal in all processes, keyed by their descriptions in the error message."""


@operator
def compare(step_id: str, flow: Dataflow, settings: Settings, failed: Callable[[BaseException], None]) -> None:
    """End the cluster at its start with a MisuseError if its processes' settings differ. `failed` gets it first."""
    keyed = op.key_on("to_one", op.input("settings", flow, _SettingsSource(settings)), lambda _settings: "all")
    op.stateful_batch("same", keyed, lambda _state: _CompareLogic(settings, failed))


class _CompareLogic(StatefulBatchLogic[Settings, None, None]):
    """Compares the settings of each worker with those of its own."""

    def __init__(self, ours: Settings, failed: Callable[[BaseException], None]) -> None:
        self._ours, self._failed = ours, failed

    def on_batch(self, values: list[Settings]) -> tuple[Iterable[None], bool]:
        """Raise MisuseError if some of the settings differ."""
        with reported(self._failed):
            if different := [name for name, ours in self._ours.items() if any(v.get(name) != ours for v in values)]:
                raise MisuseError(f"the processes differ in {', '.join(different)}; give all of them the same")
        return (), StatefulBatchLogic.DISCARD

    def snapshot(self) -> None:
        """There is no state to resume from: each execution compares again."""


class _SettingsSource(DynamicSource[Settings]):
    """A source that emits the process's settings once on each worker."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def build(self, step_id: str, worker_index: int, worker_count: int) -> _SettingsPartition:
        """The partition of one worker."""
        return _SettingsPartition(self._settings)


class _SettingsPartition(StatelessSourcePartition[Settings]):
    """A partition that emits one item and then ends."""

    def __init__(self, settings: Settings) -> None:
        self._batches = iter([[settings]])

    def next_batch(self) -> list[Settings]:
        """The settings on the first call; later calls raise StopIteration."""
        return next(self._batches)
