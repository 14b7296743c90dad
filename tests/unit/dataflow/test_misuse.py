"""Wrong arguments and wrong wiring raise an error whose message says what to do."""

from __future__ import annotations

import os
import socket
from argparse import Namespace
from collections.abc import Callable
from contextlib import closing
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow, Stream
from bytewax.recovery import init_db_dir
from bytewax.testing import TestingSink, TestingSource

from gossip.connectors.state.folder import held
from gossip.dataflow import LakeSink, ParquetSink, Scan, Scanner, ScanOut, TargetSource, TopicSink, detect, scan
from gossip.flows.process import launcher
from gossip.flows.process.errors import root_cause
from gossip.operators.compare import _CompareLogic
from gossip.schemas.errors import MisuseError
from tests.support.cli import TOKEN_RULES, gossip
from tests.unit.dataflow.flows import FILES, FOLDER, HISTORY, RULES, TARGETS, OwnFlow, execute

EMPTY = "must be a path or a URL, not an empty text (is a variable unset?)"
TOO_SHORT = "must be a duration of at least 0.1 seconds"
NO_SOURCE = "scan takes the stream of a TargetSource, with no step in between; `detect` scans documents"
ONLY_LAKE = "out.results goes straight to a LakeSink of the same Scan; other steps take out.findings"
CREATE = "`mkdir -p recovery && python -m bytewax.recovery recovery 1`"


def message_of(call: Callable[[], object]) -> str:
    """The message of the MisuseError that a call raises, also from within Bytewax."""
    with pytest.raises((MisuseError, RuntimeError)) as raised:
        call()
    cause = root_cause(raised.value)
    assert isinstance(cause, MisuseError), cause
    return str(cause)


def a_scan(targets: Any = FOLDER, **keywords: Any) -> Scan:
    """A Scan with the rules of the tests."""
    return Scan(targets, rules=RULES, **keywords)


def planned(run: Scan) -> Stream[Any]:
    """The stream of a TargetSource in a new flow."""
    return op.input("targets", Dataflow("own"), TargetSource(run))


def launched(monkeypatch: pytest.MonkeyPatch, **options: Any) -> None:
    """Pretend that `bytewax.run` has started this process with these options."""
    arguments = Namespace(**{"recovery_directory": None, "addresses": None, "process_id": None, **options})
    monkeypatch.setattr(launcher, "_arguments", lambda: arguments)


@pytest.mark.parametrize(
    ("keywords", "message"),
    [
        ({"jobs": 2, "format": "jsonl"}, "Scan: no such keyword: format, jobs"),
        ({"targets": 3}, "targets: must be a path or a URL, not a int"),
        ({"targets": [FOLDER, None]}, "targets: must be a path or a URL, not a NoneType"),
        ({"targets": [""]}, f"targets: {EMPTY}"),
        ({"targets": []}, "nothing to scan: name a path, a repository or - for standard input"),
        ({"targets": "absent"}, "absent: no such file or folder"),
        ({"targets": "-"}, "standard input is no target of a dataflow; pass its content to `detect`"),
        ({"state": ""}, f"state: {EMPTY}"),
        ({"state": True}, "state: must be a path or a URL, not a bool"),
        ({"state": "state", "lake": ""}, f"lake: {EMPTY}"),
        ({"lake": "lake"}, "lake: belongs to a state; give state= too"),
        ({"interval": 0}, f"interval=0: {TOO_SHORT}"),
        ({"interval": True}, f"interval=True: {TOO_SHORT}"),
        ({"interval": [5]}, f"interval=[5]: {TOO_SHORT}"),
        ({"interval": float("inf")}, f"interval=inf: {TOO_SHORT}"),
        ({"interval": float("nan")}, f"interval=nan: {TOO_SHORT}"),
        ({"interval": timedelta(0)}, f"interval=datetime.timedelta(0): {TOO_SHORT}"),
        ({"interval": "soon"}, "interval soon: not a duration; write 500ms, 30s, 5m, 2h or 1d"),
        ({"kafka_options": {"a": "b"}}, "kafka_options: no target is a topic; TopicSink takes options of its own"),
        ({"kafka_options": ["a=b"]}, "kafka_options: must be a dict, not a list"),
        ({"storage_options": ["a=b"]}, "storage_options: must be a dict, not a list"),
    ],
)
def test_wrong_keywords_of_a_scan(keywords: dict[str, Any], message: str) -> None:
    """They are refused before any flow is built."""
    assert message_of(lambda: a_scan(**keywords)) == message


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: TargetSource([FOLDER]), "TargetSource takes a Scan, not a list: TargetSource(Scan([...]))"),
        (lambda: LakeSink("lake"), "LakeSink takes a Scan, not a str: LakeSink(Scan([...]))"),
        (lambda: LakeSink(a_scan()), 'LakeSink takes a Scan that has a state folder: Scan([...], state="state")'),
        (lambda: ParquetSink(""), f"ParquetSink: {EMPTY}"),
        (lambda: ParquetSink(None), "ParquetSink: must be a path or a URL, not a NoneType"),
        (lambda: ParquetSink("found", "a=b"), "storage_options: must be a dict, not a str"),
        (lambda: TopicSink(["leaks"]), "TopicSink: must be a path or a URL, not a list"),
        (
            lambda: TopicSink("leaks"),
            "leaks: not the address of a topic; write kafka://host[:port][,host[:port]]/topic",
        ),
        (lambda: TopicSink("kafka://127.0.0.1:1/leaks", ["a=b"]), "options: must be a dict, not a list"),
        (
            lambda: detect("detect", planned(run := a_scan()), run),
            "detect takes a Scanner, not a Scan: detect(step_id, stream, Scanner())",
        ),
        (lambda: scan("scan", op.input("in", Dataflow("own"), TestingSource([])), a_scan()), NO_SOURCE),
        (lambda: scan("scan", op.map("same", planned(run := a_scan()), lambda item: item), run), NO_SOURCE),
        (lambda: scan("scan", planned(a_scan()), a_scan()), "scan and its TargetSource need the same Scan object"),
        (
            lambda: (scan("one", up := planned(run := a_scan()), run), scan("two", up, run)),
            "a TargetSource is read by one scan step; several steps may read that step's findings",
        ),
    ],
)
def test_wrong_arguments_of_a_part(call: Callable[[], object], message: str) -> None:
    """They are refused while the flow is built."""
    assert message_of(call) == message


def test_a_source_without_a_scan_step() -> None:
    """The flow would print plans, and find nothing."""
    up = planned(a_scan())
    op.output("out", up, TestingSink([]))
    assert message_of(lambda: execute(up.flow())) == (
        'a TargetSource finds nothing by itself: pass its stream to scan("scan", stream, run)'
    )


@pytest.mark.parametrize(
    ("sinks", "message"),
    [
        (lambda _out, _run: None, 'no step reads out.findings; add one, such as op.output("out", out.findings, sink)'),
        (lambda out, _run: op.output("out", out.results, ParquetSink("found")), ONLY_LAKE),
        (lambda out, run: op.output("out", op.filter("all", out.results, bool), LakeSink(run)), ONLY_LAKE),
        (lambda out, _run: op.output("out", out.results, LakeSink(a_scan(state="other"))), ONLY_LAKE),
        (
            lambda out, _run: op.output("out", op.map_value("text", out.findings, repr), ParquetSink("found")),
            "ParquetSink takes (key, Finding) pairs, as in out.findings, but got a str",
        ),
        (
            lambda out, run: op.output("out", op.map_value("list", out.findings, list), LakeSink(run)),
            "LakeSink takes (key, Finding) pairs, as in out.findings, but got a list",
        ),
        (
            lambda out, _run: op.output("out", out.findings, LakeSink(a_scan(HISTORY, state="other"))),
            "LakeSink takes the findings of its Scan's targets, not those of uploads",
        ),
    ],
)
def test_wrong_sinks(sinks: Callable[[ScanOut, Scan], object], message: str) -> None:
    """They are refused when the flow starts, or when the first item reaches them."""
    own = OwnFlow([FOLDER], sinks, watch_findings=False, state="state")
    assert message_of(lambda: own.run(recovery=False)) == message


@pytest.mark.parametrize(
    ("item", "message"),
    [
        (b"GSPTOKEN000001Q", "takes (name, content) pairs, but got a bytes"),
        (("a", "b", "c"), "takes (name, content) pairs, but got a tuple"),
        ((7, b""), "a document's name must be text, not a int"),
        (("a", {"key": "GSPTOKEN000001Q"}), "a document's content must be bytes or text, not a dict"),
    ],
)
def test_wrong_documents(item: object, message: str) -> None:
    """The message names only types, because the item may hold a secret."""
    flow = Dataflow("own")
    found = detect("detect", op.input("in", flow, TestingSource([item])), Scanner(rules=RULES))
    op.output("out", found, TestingSink([]))
    assert message_of(lambda: execute(flow, recovery=False)) == f"step own.detect: {message}"


def test_a_state_that_another_run_uses() -> None:
    """The sink refuses it, and takes it once it is free."""
    own = OwnFlow([FOLDER], lambda out, run: op.output("lake", out.findings, LakeSink(run)), state="state")
    with held("state"):
        assert message_of(own.run) == (
            f"{Path.cwd()}/state: in use by process {os.getpid()} on {socket.gethostname()}; wait for it to end, or stop it"
        )
    assert len(own.run().found) == len(FILES)


def test_two_sinks_on_one_state() -> None:
    """The second one would otherwise be told to wait for its own process."""
    run = a_scan(state="state")
    with closing(LakeSink(run).build_part("one", "all", None)):
        assert message_of(lambda: LakeSink(run).build_part("two", "all", None)) == (
            f"{Path.cwd()}/state: two LakeSinks write to this state; name all targets in one Scan"
        )


def test_a_recovery_folder_that_would_make_bytewax_panic(monkeypatch: pytest.MonkeyPatch) -> None:
    """It may be missing, empty or damaged. In a cluster, another process may have the databases."""
    launched(monkeypatch, recovery_directory=Path("recovery"))
    no_database = f"-r recovery: holds no recovery database; create one with {CREATE}"
    assert message_of(a_scan) == no_database
    Path("recovery").mkdir()
    assert (
        message_of(lambda: detect("in", op.input("in", Dataflow("own"), TestingSource([])), Scanner(rules=RULES)))
        == no_database
    )
    launched(monkeypatch, recovery_directory=Path("recovery"), addresses="127.0.0.1:1;127.0.0.1:2", process_id=1)
    a_scan()
    init_db_dir(Path("recovery"), 1)
    a_scan()
    Path("recovery/part-0.sqlite3").write_bytes(b"x" * 4096)
    assert message_of(a_scan) == (
        f"recovery/part-0.sqlite3: damaged (file is not a database); delete the folder and run {CREATE}. The targets "
        "are then scanned again, and no finding is lost"
    )


def test_a_remote_repository_in_a_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    """It is refused before anything is fetched."""
    launched(monkeypatch, addresses="127.0.0.1:1;127.0.0.1:2", process_id=0)
    assert message_of(lambda: a_scan("http://127.0.0.1:1/app.git")) == (
        "http://127.0.0.1:1/app.git: several processes cannot share the mirror of a remote; clone it first"
    )


@pytest.mark.parametrize(
    ("keywords", "difference"),
    [
        ({"targets": TARGETS[::-1]}, "their targets"),
        ({"interval": 5}, "their targets"),
        ({"tenant_key": bytes(32)}, "their tenant key"),
        ({"rules": "other.toml"}, "their rules or options"),
        ({"min_confidence": 9}, "their rules or options"),
        ({"baseline": "known.json"}, "their rules or options"),
        ({"state": "state"}, "their tenant key, their lake"),
    ],
)
def test_processes_with_different_settings(keywords: dict[str, Any], difference: str) -> None:
    """Items name their targets by index, and each process filters the findings that it makes."""
    Path("other.toml").write_text(TOKEN_RULES.replace("{6}", "{5}"))
    if "baseline" in keywords:
        gossip("baseline", "create", FOLDER, "-b", "known.json", "--rules", RULES)
    told: list[BaseException] = []
    logic = _CompareLogic(a_scan(TARGETS).compared(), told.append)
    logic.on_batch([a_scan(TARGETS).compared()])
    theirs = Scan(**{"targets": TARGETS, "rules": RULES, **keywords}).compared()
    message = f"the processes differ in {difference}; give all of them the same"
    assert (message_of(lambda: logic.on_batch([theirs])), list(map(str, told))) == (message, [message])


def test_unread_losses_go_to_stderr(capsys: pytest.CaptureFixture[str]) -> None:
    """Those that a step reads do not."""
    Path(FOLDER, "broken.gz").write_bytes(b"\x1f\x8b\x08\x00" + bytes(6) + b"\xff" * 40)
    [(target, kind, where)] = OwnFlow([FOLDER]).run(recovery=False).losses
    assert (target, where, capsys.readouterr().err) == (FOLDER, "broken.gz", "")
    out = scan("scan", up := planned(run := a_scan()), run)
    op.output("out", out.findings, TestingSink([]))
    execute(up.flow(), recovery=False)
    assert capsys.readouterr().err == f"gossip: uploads: not scanned: {kind} broken.gz: compressed data\n"


def test_a_warning_if_the_ledger_can_be_ahead_of_another_sink(capsys: pytest.CaptureFixture[str]) -> None:
    """It is printed once, however many workers there are."""
    own = OwnFlow([FOLDER], lambda out, run: op.output("lake", out.results, LakeSink(run)), state="state")
    assert len(own.run(workers=3, recovery=False).found) == len(FILES)
    assert capsys.readouterr().err == (
        "gossip: the ledger says what is done, so after a crash out.findings may lack the findings of the last commit; "
        "if every sink must be complete, give LakeSink out.findings instead of out.results\n"
    )
