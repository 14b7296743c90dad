"""Scans of many repositories: open files, mirrors on disk, and servers that do not answer."""

from __future__ import annotations

import json
import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pygit2
import pytest

from gossip.flows.targets.mirrors import FETCHES_AT_ONCE
from tests.support.cli import TIMEOUT_SECONDS, Ran, command, environment, gossip, scan
from tests.support.gitserver import GitServer
from tests.support.provider import Desk, Provider, desk, lines_of, provider, tokens
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token

__all__ = ["desk", "provider"]  # fixtures

MAIN = "refs/heads/main"


def repository(path: Path, number: int, ref: str = MAIN) -> RepoWriter:
    """A repository with a secret that stays, one that is removed and one that is added."""
    writer = RepoWriter.create(path, bare=True)
    stays, goes, comes = (body(plain_token(3 * number + offset)) for offset in range(3))
    first = writer.commit({b"stays": stays, b"goes": goes}, ref=ref)
    writer.commit({b"moved": stays, b"comes": comes}, (first,), ref=ref)
    return writer


@pytest.fixture
def urls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """More repositories on one server than are fetched at once."""
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    names = [f"r{number:02}" for number in range(FETCHES_AT_ONCE + 2)]
    for number, name in enumerate(names):
        repository(tmp_path / "served" / name, number)
    with GitServer(tmp_path / "served") as server:
        yield [server.url(name) for name in names]


@pytest.mark.parametrize("jobs", ["1", "2"])
def test_a_silent_server_delays_only_its_own(urls: list[str], tmp_path: Path, rules: str, jobs: str) -> None:
    """The others are reported meanwhile, their mirrors are deleted, and a signal leaves nothing behind."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        stuck = [f"http://127.0.0.1:{silent.getsockname()[1]}/s{number}" for number in range(len(urls))]
        line = command("scan", "-q", "--json", "--rules", rules, "-j", jobs, *stuck, *urls)
        with subprocess.Popen(line, env=environment(), stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            try:
                found = [json.loads(process.stdout.readline())["target"] for _ in range(3 * len(urls))]
                mirrors = list(tmp_path.glob("tmp/*/*-r[0-9]*.git"))
            finally:
                process.send_signal(signal.SIGTERM)
            assert process.wait(TIMEOUT_SECONDS) == 128 + signal.SIGTERM
    assert sorted(found) == sorted(urls * 3)
    assert len(mirrors) <= FETCHES_AT_ONCE
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.parametrize("options", [(), ("--since", "HEAD~1"), ("--branch", "main")])
def test_text_is_that_of_single_scans(urls: list[str], rules: str, options: tuple[str, ...]) -> None:
    """A single target keeps its mirror to the end, and those of a list do not."""
    line = ("scan", "-q", "-v", "--rules", rules, *options)
    alone = b"".join(gossip(*line, url).out for url in urls[:2])
    assert b"comes" in alone
    assert gossip(*line, *urls[:2]) == Ran(1, alone, b"")


def test_a_size_limit_changes_no_result(urls: list[str], tmp_path: Path, rules: str) -> None:
    """The limit is below the size of one mirror. The next scan fetches them again, and finds nothing new."""
    (tmp_path / "key").write_text("ab" * 32)
    line = ("scan", "-q", "-v", "--rules", rules, "--tenant-key-file", str(tmp_path / "key"), *urls, "--state")
    limited = (*line, str(tmp_path / "small"), "--mirrors-max", "1KB")
    whole = gossip(*line, str(tmp_path / "whole"))
    assert (whole.code, gossip(*limited), gossip(*limited)) == (1, whole, Ran(0, b"", b""))
    assert [len(list(tmp_path.glob(f"{state}/mirrors/*.git"))) for state in ("whole", "small")] == [len(urls), 0]


@pytest.mark.parametrize("state", [False, True])
def test_a_missing_ref_is_a_loss_in_a_list(urls: list[str], tmp_path: Path, rules: str, *, state: bool) -> None:
    """It is still a wrong use for a single target."""
    repository(tmp_path / "served" / "old", 50, "refs/heads/master")
    lacking = [str(tmp_path / "served" / "old"), urls[0].replace("r00", "old")]
    line = ("--rules", rules, "--branch", "main", *(("--state", str(tmp_path / "state")) if state else ()))
    ran = scan(*line, *lacking, urls[0])
    assert (ran.code, [one["target"] for one in ran.findings]) == (3, [urls[0]] * 3)
    losses = sorted((one["where"], one["detail"].split(";")[0]) for one in ran.summary["losses_named"])
    assert losses == [(name, f"has no ref {MAIN}") for name in lacking]
    assert [scan(*line, name).code for name in lacking] == [2, 2]


@pytest.mark.parametrize("jobs", ["1", "2"])
def test_more_packs_and_repositories_than_open_files(tmp_path: Path, rules: str, jobs: str) -> None:
    """One repository has 100 packs, and 100 repositories have one each."""
    writer = repository(tmp_path / "r", 0)
    writer.repo.pack()
    for number in range(100):
        shutil.copytree(tmp_path / "r", tmp_path / f"r{number}")
    for number in range(99):
        builder = pygit2.PackBuilder(writer.repo)
        builder.add(writer.repo.create_blob(b"%d" % number))
        builder.write(str(tmp_path / "r" / "objects" / "pack"))
    outputs = ("--json", "-o", str(tmp_path / "out.txt"))
    names = [str(path) for path in tmp_path.iterdir() if path.is_dir()]
    line = ["sh", "-c", 'ulimit -n 64; exec "$@"', "sh", *command("scan", "-q", "--rules", rules, "-j", jobs, *outputs)]
    done = subprocess.run([*line, *names], env=environment(), capture_output=True, check=False, timeout=TIMEOUT_SECONDS)
    assert (done.returncode, done.stderr, len(Ran(1, done.stdout, b"").findings)) == (1, b"", 303)


def test_deleted_mirrors_are_read_again(desk: Desk, provider: Provider) -> None:
    """Secrets are verified, and today's line is shown although no rule reports the value there."""
    urls = []
    for number, token in enumerate(tokens(2)):
        writer = RepoWriter.create(desk.root / f"r{number}", bare=True)
        first = writer.commit({b"old": lines_of([token]).encode()}, ref=MAIN)
        writer.commit({b"new": f"today = {token} # gossip:allow\n".encode()}, (first,), ref=MAIN)
        urls.append((desk.root / f"r{number}").as_uri())
    text = desk.run("scan", "-q", "-v", *urls).out
    assert (text.count(b"today = "), text) == (2, b"".join(desk.run("scan", "-q", "-v", url).out for url in urls))
    assert [one["live"] for one in desk.run("scan", "-q", "--verify", *provider.all, *urls).findings] == ["live"] * 2
