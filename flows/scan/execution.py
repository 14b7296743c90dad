"""Running a scan: as a dataflow, in this process or on a cluster of forked ones; a small one without a dataflow."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from gossip.flows.process.errors import interruptible
from gossip.flows.process.stdio import say
from gossip.flows.process.tuning import settle_heap
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.scan.processes import needs_flow, processes_for
from gossip.operators.content import scan_unit
from gossip.operators.plans import planned
from gossip.operators.worker import Worker
from gossip.schemas.observer import OUTPUT
from gossip.schemas.protocols import ResultWriter
from gossip.schemas.results import PlanResult
from gossip.schemas.units import PlanReport, ScanUnit

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow

    from gossip.flows.scan.profile import Profiles


def execute(
    worker: Worker,
    report: RunReport,
    jobs: int | None,
    started: Callable[[], None] = lambda: None,
    profiles: Profiles | None = None,
) -> None:
    """Scan all targets into the report. `started` is called once no process is forked any more: it may start threads.

    Raises Interrupted, ClusterError, and what the outputs raise.
    """
    if profiles is not None:
        profiles.started()
    with interruptible():
        processes = jobs or processes_for(worker)
        if processes == 1 and jobs is None and profiles is None and not needs_flow(worker):
            started()
            _run_directly(worker, report)
            return
    _run_flow(worker, report, processes, started, profiles)


def _run_directly(worker: Worker, report: RunReport) -> None:
    settle_heap()
    for item in (item for target in worker.config.targets for item in planned(worker, target.index)):
        if isinstance(item, ScanUnit):
            report.write(scan_unit(worker.tools, item))
        elif isinstance(item, PlanReport):
            report.write(PlanResult.of(item))


def _run_flow(
    worker: Worker, report: RunReport, processes: int, started: Callable[[], None], profiles: Profiles | None
) -> None:
    from gossip.flows.process.cluster import run_cluster, run_single, supported
    from gossip.flows.scan.dataflow import build_flow, cluster_flow

    def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
        if profiles is not None:
            profiles.own.restart()
        return cluster_flow(worker, writer, number)

    if processes > 1 and supported() and not any(target.kind == "stdin" for target in worker.config.targets):
        worker.for_cluster(processes)
        write = worker.observer.timed(OUTPUT, report.write)
        run_cluster(processes, make_flow, write, started, exit_report=profiles.exit_report() if profiles else None)
    else:
        started()
        run_single(build_flow(worker, lambda: DirectWriter(report, worker.observer, owner=False)))
    if profiles is not None:
        say(profiles.table())
