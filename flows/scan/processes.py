"""How many processes a scan is worth: one, until its plan shows work for two.

What is planned to find that out is not planned again: the planners go on from there.
"""

from __future__ import annotations

import os
from importlib import import_module
from itertools import chain
from typing import TYPE_CHECKING

from gossip.flows.process.errors import ClusterError
from gossip.flows.process.tuning import usable_cpus
from gossip.flows.targets.naming import STDIN
from gossip.flows.targets.urls import is_elsewhere
from gossip.operators.plans import known, planned
from gossip.schemas.errors import GossipError
from gossip.schemas.observer import ENUMERATE
from gossip.schemas.units import HistoryUnit, ScanUnit

if TYPE_CHECKING:
    from gossip.operators.plans import Planned
    from gossip.operators.worker import Worker
    from gossip.schemas.memory import LedgerState
    from gossip.schemas.units import Target

ONE_PROCESS_BYTES_MAX = 8 * 1024 * 1024
"""Where a dataflow runs anyway: smaller inputs are done before a second process has made up for its start."""
DATAFLOW_BYTES = 12 * 1024 * 1024
"""Content that one process scans while Bytewax would be loaded and workers started."""
RECALLED_TARGETS_MAX = 16
"""To ask the ledger about more, one after the other, is work for several processes."""
_PACK_INFLATION = 6
"""Content bytes in a byte of pack, at least; to tell small repositories from others."""
_FILE_BYTES, _COMMITS_BYTES = 2048, 512 * 1024
"""Content that takes as long as it does to open a file, and to walk a run of commits."""


def processes_for(worker: Worker) -> int:
    """One a processor, and one in all for what is done before a second one is of use."""
    cpus, targets = usable_cpus(), worker.config.targets
    if cpus == 1 or any(target.location == STDIN for target in targets):
        return 1
    if any(map(is_elsewhere, targets)) or (worker.memory is not None and len(targets) > RECALLED_TARGETS_MAX):
        return cpus
    with worker.observer.phase(ENUMERATE):
        if worker.memory is not None and not _recall(worker):
            return 1
        # Of all work, N processes save N - 1 parts in N.
        left = ONE_PROCESS_BYTES_MAX if needs_flow(worker) else DATAFLOW_BYTES * cpus // (cpus - 1)
        for target in targets:
            left -= _work_up_to(worker, target, left)
            if left <= 0:
                return cpus
    return 1


def needs_flow(worker: Worker) -> bool:
    """Whether there is something to place or to commit. Another small scan is done before Bytewax has loaded."""
    return worker.memory is not None or any(target.option("mode") == "history" for target in worker.config.targets)


def _recall(worker: Worker) -> bool:
    """Ask the ledger about all targets, in a child: who has used the Delta library cannot fork workers that do.

    False where the child fails, as it does if this process has used the library already.
    """
    from gossip.flows.process.child import run_in_child

    def answer(target: int) -> LedgerState | GossipError | OSError:
        try:
            return known(worker, target)
        except (GossipError, OSError) as err:
            return err  # for the planner: a store that is away is not waited for twice

    targets = [target.index for target in worker.config.targets]
    try:
        worker.recalled = run_in_child(lambda: {target: answer(target) for target in targets}, _load_libraries)
    except ClusterError:
        return False
    return True


def _load_libraries() -> None:
    """What every incremental run needs later; to load is not to use."""
    for name in ("gossip.flows.process.cluster", "gossip.flows.scan.dataflow", "deltalake", "pyarrow"):
        import_module(name)


def _work_up_to(worker: Worker, target: Target, enough: int) -> int:
    """What there is to do of a target, in bytes of content, counted only until there are `enough`."""
    if target.option("mode") == "history" and not getattr(worker.recalled.get(target.index), "covered", None):
        # The plan of whole packs holds much, which no process but its planner should inherit.
        return _size_up_to(target.location, enough) * _PACK_INFLATION
    rest, items, total = planned(worker, target.index), [], 0
    for item in rest:
        items.append(item)
        total += _work_of(item)
        if total >= enough:
            break
    worker.begun[target.index] = chain(items, rest)
    return total


def _work_of(item: Planned) -> int:
    if isinstance(item, ScanUnit):
        files = item.payload if item.kind == "files" and isinstance(item.payload, tuple) else ()
        return item.bytes + _FILE_BYTES * len(files)
    return _COMMITS_BYTES if isinstance(item, HistoryUnit) else 0


def _size_up_to(path: str, enough: int) -> int:
    """Bytes of the files in a folder, counted only until there are `enough`."""
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            try:
                total += os.lstat(os.path.join(folder, name)).st_size
            except OSError:
                continue
        if total >= enough:
            break
    return total
