"""The scan as a flow for `python -m bytewax.run`: in one process, or as one cluster over several hosts.

The processes that `python -m bytewax.run -a` joins: which of them this one is, and whether they do the same.
"""

from __future__ import annotations

import atexit
import sys
from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from bytewax import operators as op
from bytewax.inputs import DynamicSource, StatelessSourcePartition

from gossip.connectors.report import STDOUT, open_reporter
from gossip.engine.identity import scan_policy, tenant_key_id
from gossip.flows.process.errors import describe
from gossip.flows.process.stdio import say
from gossip.flows.run.config import scan_config
from gossip.flows.run.keys import KEY_VARIABLE, given_key, tenant_key_of
from gossip.flows.run.report import DirectWriter, RunReport
from gossip.flows.run.scan import Scan
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.settings import open_session, use_stores
from gossip.flows.targets.mirrors import is_waiting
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
    """The flow for `python -m bytewax.run`: targets as on the command line, findings to stdout or `output`.

    The named keywords are the options of `gossip scan` of these names; `options` are those of
    `gossip.flows.run.scan_config`. `state` is held until the process ends. Raises MisuseError.
    """
    if options.get("tenant_key") is None:
        options["tenant_key"] = tenant_key_of(tenant_key_file)
    elif state is not None or tenant_key_file is not None:
        raise MisuseError(f"tenant_key= goes without state= and tenant_key_file=; give a file, or set {KEY_VARIABLE}")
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
        _refuse_what_would_split(typed)
    with ExitStack() as held:
        session = held.enter_context(open_session(typed, config))
        made = _plain(config, typed) if session is None else _incremental(config, typed, session)
        atexit.register(held.pop_all().close)
    return made


def _refuse_what_would_split(typed: ScanOptions) -> None:
    """Raises MisuseError where several processes could not come to one result."""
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
    return scan.report([open_reporter(typed.fmt, next(iter(typed.outputs), None))])


def _plain(config: ScanConfig, typed: ScanOptions) -> Dataflow:
    scan = Scan(config)
    return scan.flow(lambda: DirectWriter(_report(scan, typed), owner=True))


def _incremental(named: ScanConfig, typed: ScanOptions, session: Session) -> Dataflow:
    config, cluster = replace(named, tenant_key=session.state.tenant_key), peers()
    scan = Scan(config, session)
    settings: Settings = {
        "their targets": config.targets,
        "their tenant key": tenant_key_id(config.tenant_key),
        "their rules or options": session.context.policy_hash,
        "their lake": (session.state.lake.uri, session.state.shards),
    }
    if cluster.processes > 1:
        session.context = session.memory.context = replace(session.context, run_id=_run_id(session, settings))
        # Pending matches are stored on the host that found them and dropped on the one that commits, so they pile up.
        session.pending.clear()
    # Bytewax gives the one partition of the results to its first worker.
    writer: ResultWriter = _RunWriter(_report(scan, typed), session) if cluster.me == 0 else _NoWriter()
    made = scan.flow(lambda: writer)
    compare(made, settings)
    return made


def _run_id(session: Session, settings: Settings) -> str:
    """An id that all processes come to by themselves: none can end the run, and add its row, before all have asked.

    A run that was killed has left no row, so the one that completes it has its id.
    """
    from gossip.connectors.lake.storage import LakeMissingError

    try:
        runs = session.state.lake.table(RUNS).delta.version()
    except LakeMissingError:
        runs = None
    return scan_policy(bytes.fromhex(session.context.policy_hash), ascii((runs, settings)).encode())[:16].hex()


class _RunWriter(DirectWriter):
    """Writes the report, and ends the run in the lake once every target has ended.

    The runtime also closes its writer when it is interrupted or a step fails. Shards may be open elsewhere then.
    """

    def __init__(self, report: RunReport, session: Session) -> None:
        super().__init__(report, owner=False)
        self._session = session
        self._unfinished = len(report.summary.targets)

    def write(self, result: Result) -> None:
        """Add one result. Raises what the output raises."""
        with reported(say_failure):
            super().write(result)
        self._unfinished -= isinstance(result, TargetEnd)

    def failed(self, err: BaseException) -> None:
        """A commit of this process failed."""
        say_failure(err)

    def close(self) -> None:
        """End report and run. Raises errors of output and storage, but not while the runtime unwinds."""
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
        """A commit of this process failed."""
        say_failure(err)

    def close(self) -> None:
        """Nothing is open."""
