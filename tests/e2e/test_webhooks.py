"""`gossip watch` with webhooks."""

from __future__ import annotations

import os
import signal
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path

from gossip.flows.process.sockets import TABLE, ends, listed
from tests.support.gitserver import GitServer
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token
from tests.support.watching import Watching
from tests.support.webhooks import push, signed

MAIN, ENVIRONMENT = "refs/heads/main", {"GOSSIP_WEBHOOK_SECRET": "new\nold"}


def commit(origin: RepoWriter, number: int) -> str:
    """Replace the branch by a commit with a secret in a file that is named by the number."""
    return str(origin.commit({b"%d" % number: body(plain_token(number))}, ref=MAIN))


def connect(watch: Watching) -> closing[HTTPConnection]:
    """A connection to the address that the watch has logged."""
    watch.until(lambda w: w.heard("webhooks at http://127.0.0.1:"))
    (line,) = [line for line in watch.said if "webhooks at" in line]
    return closing(HTTPConnection(line.split("/")[2], timeout=60))


def post(watch: Watching, event: bytes, word: str = "old") -> int:
    """Send a webhook, and return the status."""
    with connect(watch) as client:
        client.request("POST", "/hook", event, signed(event, word))
        with client.getresponse() as response:
            return response.status


def kill_receiver(watch: Watching) -> None:
    """Kill the child of the watch that accepts connections."""

    def killed(_: Watching) -> bool:
        sockets = {f"socket:[{end.inode}]" for end in ends(TABLE) if end.there == listed(*client.sock.getsockname())}
        for child in Path(f"/proc/{watch.process.pid}/task/{watch.process.pid}/children").read_text().split():
            with suppress(OSError):
                if sockets.intersection(map(os.readlink, Path(f"/proc/{child}/fd").iterdir())):
                    os.kill(int(child), signal.SIGKILL)
                    return True
        return False

    with connect(watch) as client:
        client.connect()
        watch.until(killed)


def test_pushes_are_scanned_through_failures_and_restarts(rules: str, tmp_path: Path) -> None:
    """No poll is due in the whole test."""
    origin, config = RepoWriter.create(tmp_path / "served/app", bare=True), tmp_path / "watch.yaml"
    commit(origin, 1)
    with GitServer(tmp_path / "served") as server:
        url = server.url("app")
        config.write_text(f"interval: 1h\nlisten: 0\nrules: {rules}\ntargets: [{url}]\n")
        with Watching(tmp_path / "w", config, "-j1", **ENVIRONMENT) as watch:
            watch.until(lambda w: w.paths == ["1"])
            assert (post(watch, push(url), "wrong"), watch.heard("a request was refused (1 so far)")) == (401, True)
            kill_receiver(watch)
            assert post(watch, push(url, commit(origin, 2))) == 202
            watch.until(lambda w: w.paths == ["1", "2"] and w.heard("ended with status -9; starting it again"))
            with config.open("a") as file:
                file.write("min_confidence: 4\n")
            watch.until(lambda w: w.heard("settings have changed"))
            assert post(watch, push(url, commit(origin, 3))) == 202
            watch.until(lambda w: w.paths == ["1", "2", "3"])
            assert watch.stop() == 0
        commit(origin, 4)
        with Watching(tmp_path / "w", config, "-j1", **ENVIRONMENT) as watch:
            watch.until(lambda w: w.paths == ["4"])


def test_any_machine_of_a_share_takes_an_event(rules: str, tmp_path: Path) -> None:
    """Only one of the two holds the target."""
    origin, config = RepoWriter.create(tmp_path / "served/app", bare=True), tmp_path / "watch.yaml"
    commit(origin, 1)
    with GitServer(tmp_path / "served") as server:
        config.write_text(f"interval: 1h\nshare: s\nlake: lake\nrules: {rules}\ntargets: [{server.url('app')}]\n")
        with Watching(tmp_path / "a", config, "-j1", "--listen=:0", **ENVIRONMENT) as first:
            first.until(lambda w: w.paths == ["1"])
            with Watching(tmp_path / "b", config, "-j1", "--listen=0", **ENVIRONMENT) as second:
                assert post(second, push(server.url("app"), commit(origin, 2))) == 202
                first.until(lambda w: w.paths + second.paths == ["1", "2"])
