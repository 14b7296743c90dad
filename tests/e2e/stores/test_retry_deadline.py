"""How long a store is waited for, what is said meanwhile, and what ends a wait."""

from __future__ import annotations

import json
import re
import shlex
import signal
import threading
import time
from email.utils import formatdate
from typing import TYPE_CHECKING

import pytest

from tests.support.cli import environment, gossip
from tests.support.repos import plain_token
from tests.support.s3 import free_port
from tests.support.stores.scans import RETRY_DEADLINE, Outcome, Scans, outcome
from tests.support.stores.service import Reply, Request
from tests.support.terminal import on_terminal
from tests.support.warm import PARENT
from tests.support.watching import Watching

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

KIND = "s3"
WAITING = f"HTTP 503, SlowDown; waiting for it, 180 s at most ({RETRY_DEADLINE})"


@pytest.fixture
def patient(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> Scans:
    """With the retry deadline that users get."""
    monkeypatch.delenv(RETRY_DEADLINE)
    return scans


def outage(reply: Reply, seconds: float, of: Callable[[Request], object] = bool) -> Callable[..., Reply | None]:
    """Odd answers for so long from the first request of some kind on."""
    began: list[float] = []

    def odd(request: Request, _usual: Reply) -> Reply | None:
        if of(request):
            began.append(time.monotonic())
        return reply if began and time.monotonic() < began[0] + seconds else None

    return odd


def test_three_seconds_of_slow_down(patient: Scans) -> None:
    """All is scanned; one line says what is waited for, however many requests and processes wait."""
    content = {f"{number:03}.txt": plain_token(number) for number in range(150)}
    store, down = patient.service, outage(patient.service.busy, 3, lambda request: request.key)
    store.put(content)
    # However slow the machine is, one request fails often enough to be waited for.
    store.odd = lambda request, usual: (
        down(request, usual) or (store.busy if request.key == "000.txt" and store.read.count("000.txt") < 5 else None)
    )
    ran = gossip(*patient.line("", "--jobs=2"))
    assert outcome(ran)._replace(err=b"") == Outcome(1, sorted(content))
    (line,) = (line for line in ran.error_lines if "503" in line)
    assert re.fullmatch(rf"gossip: s3://bucket/\d+\.txt: {re.escape(WAITING)}", line)


@pytest.mark.parametrize("kind", ["web"])
@pytest.mark.parametrize("form", ["seconds", "date"])
def test_retry_after(patient: Scans, form: str) -> None:
    """No request comes earlier. A date is held against the server's clock, which is an hour behind here."""
    web, then = patient.service, time.time() - 3600
    web.put({"a.txt": plain_token(1)})
    after = "1" if form == "seconds" else formatdate(then + 1, usegmt=True)
    web.odd = outage(Reply(503, {"Retry-After": after, "Date": formatdate(then, usegmt=True)}), 1)
    assert (patient("a.txt"), len(web.requests)) == (Outcome(1, ["a.txt"]), 3)


def test_a_store_that_is_down_for_good(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> None:
    """The retry deadline is waited for once, and then most objects are not even asked for. The next scan has them."""
    monkeypatch.setenv(RETRY_DEADLINE, "1")
    store, content = scans.service, {f"{number:03}.txt": plain_token(number) for number in range(120)}
    store.put(content)
    store.odd = lambda request, _usual: store.busy if request.key else None
    ran = gossip(*scans.line("", "-q", scans.state))
    details = {loss["detail"] for loss in ran.summary["losses_named"]}
    assert (ran.code, ran.summary["losses"], details) == (3, {"unreadable": 120}, {"HTTP 503, SlowDown; try again"})
    assert len(set(store.read)) < 100
    store.odd = lambda _request, _usual: None
    assert scans.remembered() == Outcome(1, sorted(content))


@pytest.mark.parametrize("kind", ["gcs", "azure", "web"])
def test_a_closed_port_is_not_waited_for(patient: Scans) -> None:
    """Else the command would not end before its timeout."""
    store, closed = patient.service, f"http://127.0.0.1:{free_port()}"
    store.options = tuple(one.replace(store.address, closed) for one in store.options)
    url = store.url("a.txt").replace(store.address, closed)
    assert patient(url) == Outcome(
        3, [], [("unreadable", url, "the server cannot be reached (ECONNREFUSED); is it up?")]
    )


@pytest.mark.parametrize(
    ("number", "jobs", "reading"), [(signal.SIGINT, 1, True), (signal.SIGTERM, 1, False), (signal.SIGTERM, 2, True)]
)
def test_a_signal_ends_a_wait(patient: Scans, number: signal.Signals, jobs: int, reading: bool) -> None:
    """Of the listing, and of the threads that read. The wait would be longer than the test gives."""
    store, asked = patient.service, threading.Event()
    store.put({"a.txt": plain_token(1), "b.txt": plain_token(2)})

    def odd(request: Request, _usual: Reply) -> Reply | None:
        if reading and not request.key:
            return None
        asked.set()
        return Reply(503, {"Retry-After": "170"})

    store.odd = odd
    process = PARENT.start("gossip", patient.line("", "-q", f"--jobs={jobs}"), environment(), None)
    try:
        assert asked.wait(60)
        process.send_signal(number)
        out, err = process.communicate(b"", 60)
    finally:
        process.kill()
    assert (process.wait(), err, b"unreadable" in out) == (128 + number, b"", False)


def test_the_line_on_a_terminal(patient: Scans, tmp_path: Path) -> None:
    """It stands alone, and nothing of the progress bar is left."""
    patient.service.put({"a.txt": b"nothing"})
    patient.service.odd = outage(Reply(503, {"Retry-After": "1"}, patient.service.busy.body), 1)
    screen = on_terminal(f"gossip {shlex.join(patient.line('', '--jobs=2'))} > /dev/null", tmp_path, 120)
    seen = re.sub(r"\x1b\[\d?K", "", "\n".join(screen.lines))
    assert (screen.code, seen) == (0, f"gossip: s3://bucket/: {WAITING}\nFound no secrets")


def test_the_line_in_a_watch(patient: Scans, tmp_path: Path) -> None:
    """It is one of the log, and a wait for a look does not hold the end up."""
    patient.service.odd = lambda _request, _usual: patient.service.busy
    config = tmp_path / "watch.yaml"
    config.write_text(f"rules: {patient.rules}\ntargets: ['s3://bucket']\n")
    with Watching(tmp_path, config, "-j", "1", "--log-format", "json") as watch:
        watch.until(lambda seen: seen.heard("waiting"))
        assert (watch.stop(), watch.heard("in time")) == (0, False)
    lines = map(json.loads, (tmp_path / "err0").read_text().splitlines())
    assert [line["message"] for line in lines if line["level"] != "info"] == [f"s3://bucket: {WAITING}"]


def test_a_retry_deadline_that_is_no_number(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> None:
    """Refused before anything is asked."""
    monkeypatch.setenv(RETRY_DEADLINE, "-1")
    ran = gossip(*scans.line(""))
    said = f"gossip: {RETRY_DEADLINE}: not a number of seconds, such as 600 or 0"
    assert (ran.code, ran.error_lines, scans.service.requests) == (2, [said], [])
