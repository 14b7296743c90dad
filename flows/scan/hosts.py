"""The scan as a flow for `python -m bytewax.run`: in one process, or as one cluster over several hosts.

Each process of such a cluster is started separately, so an incremental scan checks that all have the same settings.
"""

from __future__ import annotations

import atexit
from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from gossip.connectors.report import STDOUT, open_reporter
from gossip.engine.identity import scan_policy, tenant_key_id
from gossip.flows.process.launcher import check_recovery, explain_errors, peers, say_failure
from gossip.flows.run.config import scan_config
from gossip.flows.run.keys import KEY_VARIABLE, given_key, tenant_key_of
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.run.scan import Scan
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.settings import open_session, use_stores
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import is_organisation
from gossip.operators.compare import Settings, compare
from gossip.operators.failures import reported
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.results import Result, TargetEnd
from gossip.schemas.tables import RUNS

if TYPE_CHECKING:
    from collections.abc import Mapping

    from bytewax.dataflow import Dataflow

    from gossip.flows.run.session import Session
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import ResultWriter


def flow(
    *paths: str,
    format: str | None = None,  # noqa: A002
    output: str | None = None,
    state: str | None = None,
    lake: str | None = None,
    storage_options: Mapping[str, str] | None = None,
    tenant_key_file: str | None = None,
    **options: Any,
) -> Dataflow:
    """The flow for `python -m bytewax.run`. Targets are as on the command line; findings go to stdout or `output`.

    The named keywords match the options of `gossip scan`; `options` are those of `gossip.flows.run.scan_config`. The
    `state` folder stays locked until the process ends. Raises MisuseError.
    """
    explain_errors()
    check_recovery()
    if options.get("tenant_key") is None:
        options["tenant_key"] = tenant_key_of(tenant_key_file)
    elif state is not None or tenant_key_file is not None:
        raise MisuseError(f"tenant_key= goes without state= and tenant_key_file=; give a file, or set {KEY_VARIABLE}")
    if any(is_organisation(str(path)) for path in paths):
        raise MisuseError("this flow takes no org:// name; use `gossip scan`, with --share on several machines")
    config = scan_config(paths, **options)
    for target in config.targets:
        if is_waiting(target):
            raise MisuseError(f"{target.name}: a remote repository is fetched by `gossip scan` alone; clone it first")
    typed = ScanOptions(
        targets=paths,
        fmt=format,
        outputs=() if output in (None, STDOUT) else (str(output),),
        staged=options.get("mode") == "staged",
        since=options.get("since"),
        tenant_key_file=tenant_key_file,
        state=state,
        lake=lake,
        storage_options=tuple(f"{key}={value}" for key, value in (storage_options or {}).items()),
        quiet=True,
    )
    use_stores(config, typed)
    if state is not None and peers().processes > 1:
        _check_cluster_options(typed)
    with ExitStack() as held:
        session = held.enter_context(open_session(typed, config))
        dataflow = _plain(config, typed) if session is None else _incremental(config, typed, session)
        atexit.register(held.pop_all().close)
    return dataflow


def _check_cluster_options(typed: ScanOptions) -> None:
    """Raise MisuseError unless the options give several processes one lake, one tenant key and an output file."""
    if typed.lake is None:
        raise MisuseError("several processes need lake=, the same for all: each state folder would have its own")
    if typed.tenant_key_file is None and given_key(None) is None:
        raise MisuseError(
            f"several processes need tenant_key_file= or {KEY_VARIABLE}, the same for all: each state folder would "
            "make a key of its own"
        )
    if not typed.outputs:
        raise MisuseError("several processes need output=: Bytewax writes to stdout while it connects them")


def _report(scan: Scan, typed: ScanOptions) -> RunReport:
    report = scan.report([open_reporter(typed.fmt, next(iter(typed.outputs), None))])
    report.health = scan.health()
    return report


def _plain(config: ScanConfig, typed: ScanOptions) -> Dataflow:
    scan = Scan(config)
    return scan.flow(lambda: DirectWriter(_report(scan, typed), owner=True))


def _incremental(named: ScanConfig, typed: ScanOptions, session: Session) -> Dataflow:
    from gossip.flows.run.catalog import catalogued

    config, cluster = replace(named, tenant_key=session.state.tenant_key), peers()
    config = catalogued(config, session.state, forks=False).config
    scan = Scan(config, session)
    settings: Settings = {
        "their targets": config.targets,
        "their tenant key": tenant_key_id(config.tenant_key),
        "their rules or options": session.context.policy_hash,
        "their lake": (session.state.lake.uri, session.state.shards),
    }
    if cluster.processes > 1:
        session.context = session.memory.context = replace(session.context, run_id=_run_id(session, settings))
    # Bytewax gives the one partition of the results to its first worker.
    writer: ResultWriter = _RunWriter(_report(scan, typed), session) if cluster.me == 0 else _NoWriter()
    dataflow = scan.flow(lambda: writer)
    compare("compare", dataflow, settings, say_failure)
    return dataflow


def _run_id(session: Session, settings: Settings) -> str:
    """A run id that every process derives by itself, from the settings and the version of the runs table.

    All get the same one, because no process can end the run and add its row before all have read that version. A killed
    run leaves no row, so the run that completes it has the same id.
    """
    table = session.state.lake.optional_table(RUNS)
    runs = None if table is None else table.delta.version()
    return scan_policy(bytes.fromhex(session.context.policy_hash), ascii((runs, settings)).encode())[:16].hex()


class _RunWriter(DirectWriter):
    """Writes the report, and ends the run in the lake once every target has ended.

    Bytewax also closes its writer after an interrupt or a failed step, when other processes may still have open shards.
    """

    def __init__(self, report: RunReport, session: Session) -> None:
        super().__init__(report, owner=False)
        self._session = session
        self._unfinished = len(report.summary.targets)

    def write(self, result: Result) -> None:
        """Add one result. Raises the errors of the output."""
        with reported(say_failure):
            super().write(result)
        self._unfinished -= isinstance(result, TargetEnd)

    def failed(self, err: BaseException) -> None:
        """Print the error of a failed commit in this process."""
        say_failure(err)

    def close(self) -> None:
        """Close the report and end the run. Raises output and storage errors, except while Bytewax is unwinding."""
        if self._unfinished:
            self._report.interrupted("the cluster ended before its work")
            with suppress(GossipError, OSError):
                self._report.close()
            return
        with reported(say_failure):
            try:
                self._report.close()
            finally:
                self._session.end(self._report.summary)


class _NoWriter:
    """The `ResultWriter` of the processes that get no results."""

    def write(self, result: Result) -> None:
        """Never called."""
        raise AssertionError("results go to the first process")

    def failed(self, err: BaseException) -> None:
        """Print the error of a failed commit in this process."""
        say_failure(err)

    def close(self) -> None:
        """Do nothing: no output is open."""
