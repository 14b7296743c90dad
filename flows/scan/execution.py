"""Running the dataflow of a scan, in this process or on a cluster of forked ones."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from gossip.flows.process.cluster import run_cluster, run_single, supported
from gossip.flows.process.stdio import say
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.scan.dataflow import build_flow
from gossip.flows.scan.processes import processes_for
from gossip.flows.scan.profile import Profiles
from gossip.operators.worker import Worker
from gossip.schemas.observer import OUTPUT
from gossip.schemas.protocols import ResultWriter

if TYPE_CHECKING:
    from bytewax.dataflow import Dataflow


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

    def make_flow(writer: Callable[[], ResultWriter], number: int) -> Dataflow:
        if profiles is not None:
            profiles.own.restart()
        worker.in_cluster(number)
        return build_flow(worker, writer)

    if profiles is not None:
        profiles.started()
    processes = jobs or processes_for(worker.config)
    if processes > 1 and supported() and not any(target.kind == "stdin" for target in worker.config.targets):
        worker.for_cluster(processes)
        write = worker.observer.timed(OUTPUT, report.write)
        run_cluster(processes, make_flow, write, started, farewell=profiles.farewell() if profiles else None)
    else:
        started()
        run_single(build_flow(worker, lambda: DirectWriter(report, worker.observer, owner=False)))
    if profiles is not None:
        say(profiles.table())
