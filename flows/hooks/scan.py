"""One target scanned in this process, without a dataflow: a hook is done before a second process has started."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from gossip.flows.run.detector import build_detector
from gossip.flows.run.report import RunReport
from gossip.flows.targets.sources import open_source
from gossip.operators.content import scan_unit
from gossip.operators.novelty import new_secrets
from gossip.operators.worker import Worker
from gossip.schemas.results import Result
from gossip.schemas.units import ScanUnit

if TYPE_CHECKING:
    from gossip.engine.rules.cache import Compiling
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import KnownSecrets, Reporter
    from gossip.schemas.summary import Summary


def scan_target(config: ScanConfig, reporter: Reporter, known: KnownSecrets | None, compiling: Compiling) -> Summary:
    """Scan a run's one target, and return the totals."""
    detector = build_detector(config, compiling)
    worker = Worker(config, open_source, lambda: detector)
    report = RunReport(config, [reporter], detector.rule_set, None, known, partial(new_secrets, worker))
    for item in worker.tools.source(0).plan():
        if isinstance(item, ScanUnit):
            report.write(scan_unit(worker.tools, item))
        else:
            report.write(Result(0, losses=list(getattr(item, "losses", ()))))
    report.close()
    return report.summary
