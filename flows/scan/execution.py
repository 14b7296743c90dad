"""How `gossip scan` runs its scan: in this process, or on forked ones if its plan shows enough work for two."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import cache, partial
from importlib import import_module
from itertools import chain
from typing import TYPE_CHECKING

from gossip.flows.process.errors import ClusterError, RecoveryError, interruptible, keeping_misuse, signal_behind
from gossip.flows.process.stdio import say
from gossip.flows.process.tuning import settle_heap, usable_cpus
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.targets.naming import STDIN
from gossip.flows.targets.sources import IMAGE
from gossip.flows.targets.urls import is_elsewhere
from gossip.operators.units import has_history, ledger_answer
from gossip.schemas.observer import ENUMERATE, OUTPUT
from gossip.schemas.results import PlanResult, Result
from gossip.schemas.units import HistoryUnit, ScanUnit

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow

    from gossip.flows.process.recovery import Recovery
    from gossip.flows.run.scan import Scan
    from gossip.flows.scan.backfill import Backfill
    from gossip.flows.scan.profile import Profiles
    from gossip.operators.units import Planned
    from gossip.schemas.protocols import ResultWriter
    from gossip.schemas.units import Target

ONE_PROCESS_BYTES_MAX = 8 * 1024 * 1024
"""The largest history or incremental scan that one process finishes before a second one would pay for its start."""
DATAFLOW_BYTES = 4 * 1024 * 1024
"""Text that one process scans in the time that it takes to load Bytewax and start workers."""
LEDGER_TARGETS_MAX = 16
"""With more targets, querying the ledger for each is enough work for several processes."""
_PACK_INFLATION = 6
"""A lower estimate of the content bytes in one byte of a pack."""
_COMMITS_BYTES = 512 * 1024
"""Text that takes as long to scan as it takes to walk one history unit."""


def execute(
    scan: Scan,
    report: RunReport,
    jobs: int | None,
    started: Callable[[], None] = lambda: None,
    profiles: Profiles | None = None,
    backfill: Backfill | None = None,
) -> None:
    """Scan all targets into the report. `started` is called after the last fork, so it may start threads.

    Raises Interrupted, ClusterError, and the errors of the outputs.
    """
    if backfill is not None or sum(target.kind == "git" for target in scan.config.targets) > 1:
        from gossip.flows.scan.target_ends import TargetEnds

        then = partial(backfill.ended, scan, report) if backfill else lambda _target: None
        ends = TargetEnds(scan.config.targets, then, incremental=scan.session is not None)
        scan.worker.ended, report.on_result = ends.ended, ends.note

    @cache  # a scan whose recovery store fails is run again
    def start() -> None:
        started()
        if backfill is not None:
            backfill.start()

    with ExitStack() as held:
        if backfill is not None:
            backfill.attach(scan, report)
            held.callback(backfill.fetches.stop)
        _execute(scan, report, jobs, start, profiles)


def _execute(
    scan: Scan, report: RunReport, jobs: int | None, started: Callable[[], None], profiles: Profiles | None
) -> None:
    if profiles is not None:
        profiles.started()
    with interruptible():
        processes = jobs or processes_for(scan)
        if scan.session is None and ((processes == 1 and jobs is None and profiles is None) or not has_bytewax()):
            started()
            settle_heap()
            write = scan.worker.observer.timed(OUTPUT, report.write)
            for result in scan.results():
                write(result)
            if profiles is not None:
                say(profiles.table())
            return
    if scan.session is None:
        _run_flow(scan, report, processes, started, profiles, None)
        return
    from gossip.flows.process.recovery import Recovery

    recovery = Recovery(scan.session.state.folder, "scan")
    # A scan that was left to one process because it is small ends before its first snapshot.
    small = processes == 1 and jobs is None and usable_cpus() > 1
    try:
        _run_flow(scan, report, processes, started, profiles, None if small else recovery.ready())
    except RecoveryError:
        if not report.empty:  # the totals would count some units twice
            raise
        _run_flow(scan, report, 1, started, profiles, None)  # `started` may have started threads: no fork
    recovery.folder.discard()


def has_bytewax() -> bool:
    """Whether Bytewax can be imported. Without it, a scan of any size runs in the calling process."""
    try:
        import_module("bytewax")
    except ImportError as err:
        if signal_behind(err) is not None:
            raise
        return False
    return True


def _run_flow(
    scan: Scan,
    report: RunReport,
    processes: int,
    started: Callable[[], None],
    profiles: Profiles | None,
    recovery: Recovery | None,
) -> None:
    from gossip.flows.process.cluster import run_cluster, run_single, supported

    def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
        if profiles is not None:
            profiles.own.restart()
        return flows(writer, number)

    observer = scan.worker.observer
    if processes > 1 and supported() and not any(target.kind == "stdin" for target in scan.config.targets):
        flows = scan.cluster(processes)
        write: Callable[[Result], None] = observer.timed(OUTPUT, report.write)
        exit_report = profiles.exit_report() if profiles else None
        if profiles is None and scan.session is None and not any(map(has_history, scan.config.targets)):
            write = _until_complete(write, len(scan.config.targets))
        with suppress(_Complete), keeping_misuse():
            run_cluster(processes, make_flow, write, started, exit_report=exit_report, recovery=recovery)
    else:
        started()
        run_single(scan.flow(lambda: DirectWriter(report, observer, owner=False)), recovery)
    if profiles is not None:
        say(profiles.table())


class _Complete(Exception):
    """Ends a cluster whose results have all arrived."""


def _until_complete(write: Callable[[Result], None], targets: int) -> Callable[[Result], None]:
    """Return `write` for a flow that has only one result for each plan and each unit. After the last one it raises
    _Complete: the workers have nothing to save, and would take some 20 ms to agree that their flow has ended.
    """
    units = 0

    def counted(result: Result) -> None:
        nonlocal targets, units
        write(result)
        units -= result.totals.units
        if isinstance(result, PlanResult):
            targets, units = targets - 1, units + result.planned_units
        if targets == units == 0:
            raise _Complete

    return counted


def processes_for(scan: Scan) -> int:
    """One process for each processor, or one in all for a small scan. Planning done here is kept in `scan.once`."""
    cpus, targets, incremental = usable_cpus(), scan.config.targets, scan.session is not None
    if cpus == 1 or any(target.location == STDIN for target in targets):
        return 1
    if len(targets) == 1 and targets[0].kind == IMAGE and "*" not in targets[0].location:
        return 1  # each process would need the memory for a layer, and one layer is often most of an image
    if scan.once.arrivals or any(map(is_elsewhere, targets)) or (incremental and len(targets) > LEDGER_TARGETS_MAX):
        return cpus
    with scan.worker.observer.phase(ENUMERATE):
        if incremental and not _query_ledger(scan):
            return 1
        # N processes save N - 1 parts in N of the work.
        break_even = DATAFLOW_BYTES * cpus // (cpus - 1)
        left = ONE_PROCESS_BYTES_MAX if incremental or any(map(has_history, targets)) else break_even
        for target in targets:
            left -= _work_up_to(scan, target, left)
            if left <= 0:
                return cpus
    return 1


def _query_ledger(scan: Scan) -> bool:
    """Query the ledger for all targets in a child, because a process that has used the Delta library cannot fork.

    Returns False if the child fails, as it does if this process has used the library already.
    """
    from gossip.flows.process.child import run_in_child

    targets = [target.index for target in scan.config.targets]
    try:
        scan.once.answers = run_in_child(
            lambda: {target: ledger_answer(scan.worker, target) for target in targets}, _load_libraries
        )
    except ClusterError:
        return False
    return True


def _load_libraries() -> None:
    """Import the libraries that an incremental scan needs later. Importing them starts no threads."""
    for name in ("gossip.flows.process.cluster", "gossip.flows.run.dataflow", "deltalake", "pyarrow.dataset"):
        import_module(name)


def _work_up_to(scan: Scan, target: Target, enough: int) -> int:
    """The work that is left in a target, in bytes of content. Counting stops at `enough`."""
    if has_history(target) and not getattr(scan.once.answers.get(target.index), "covered", None):
        # The plan of whole packs is large, and no process but its planner should inherit it.
        return _size_up_to(target.location, enough) * _PACK_INFLATION
    rest, items, total = scan.once.plan(scan.worker, target.index), [], 0
    for item in rest:
        items.append(item)
        total += _work_of(item)
        if total >= enough:
            break
    scan.once.begun[target.index] = chain(items, rest)
    return total


def _work_of(item: Planned) -> int:
    if isinstance(item, ScanUnit):
        # Only one worker can scan a unit, so a single large file is no reason to start others.
        return min(item.work, DATAFLOW_BYTES) or item.bytes
    return _COMMITS_BYTES if isinstance(item, HistoryUnit) else 0


def _size_up_to(path: str, enough: int) -> int:
    """The total size of the files in a folder. Counting stops at `enough`."""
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
