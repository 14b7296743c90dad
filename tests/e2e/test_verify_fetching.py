"""`gossip verify` fetches what a mirror lacks before it gives up on a secret."""

from __future__ import annotations

import shutil
import socketserver
import subprocess
import threading
from pathlib import Path

from tests.support.gitserver import GitServer
from tests.support.provider import Desk, Provider, desk, lines_of, provider, tokens, verdicts
from tests.support.realgit import git
from tests.support.repo_base import RepoWriter

__all__ = ["desk", "provider"]  # fixtures


def _files(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_stale_and_missing_mirrors(desk: Desk, provider: Provider) -> None:
    """The secrets are in a branch, in a pull request, and in a commit that the server no longer offers."""
    origin, mirrors = RepoWriter.create(desk.root / "served" / "app", bare=True), desk.state / "mirrors"
    root = origin.commit({b"a": b"one"}, ref="refs/heads/main")
    with GitServer(desk.root / "served") as server:
        scan = ("scan", "-q", "--ref", "refs/*", server.url("app"), "--state", desk.state)
        desk.run(*scan)
        stale = shutil.copytree(mirrors, desk.root / "stale")
        for number, ref in enumerate(("heads/main", "pull/1/head", "heads/gone")):
            origin.commit({b"%d" % number: lines_of([tokens(3)[number]]).encode()}, (root,), ref=f"refs/{ref}")
        desk.run(*scan)
        git(origin.git_dir, "update-ref", "-d", "refs/heads/gone")
        shutil.rmtree(mirrors)
        before = _files(stale.rename(mirrors))

        server.requests.clear()
        assert (desk.verify("--dry-run", *provider.all).code, server.requests) == (0, [])
        hidden = origin.git_dir.rename(desk.root / "hidden")
        ran = desk.verify(*provider.all)
        assert (ran.code, verdicts(ran)) == (3, ["unclear: not read"] * 3)
        assert desk.rows("SELECT DISTINCT live_reason FROM findings") == [(None,)]

        hidden.rename(origin.git_dir)
        assert verdicts(desk.verify(*provider.all)) == ["live", "live", "unclear: unreadable"]
        assert _files(mirrors) == before
        shutil.rmtree(mirrors)
        assert verdicts(desk.verify("--again", *provider.all)) == ["live", "live", "unclear: unreadable"]


def test_a_commit_that_was_forced_away(desk: Desk, provider: Provider) -> None:
    """It is fetched by its id until the server has removed it."""
    origin = RepoWriter.create(desk.root / "app", bare=True)
    root = origin.commit({b"a": b"one"})
    origin.commit({b"a": lines_of(tokens(1)).encode()}, (root,), ref="refs/heads/main")
    git(origin.git_dir, "config", "uploadpack.allowAnySHA1InWant", "true")

    class Daemon(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            line = ["git", "daemon", "--inetd", "--export-all", "--log-destination=none", f"--base-path={desk.root}"]
            subprocess.run(line, stdin=self.request, stdout=self.request, check=False)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Daemon) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            desk.run("scan", f"git://127.0.0.1:{server.server_address[1]}/app", "--state", desk.state)
            shutil.rmtree(desk.state / "mirrors")
            git(origin.git_dir, "update-ref", "refs/heads/main", root)
            assert verdicts(desk.verify(*provider.all)) == ["live"]
            git(origin.git_dir, "gc", "-q", "--prune=now")
            assert verdicts(desk.verify("--again", *provider.all)) == ["live: unreadable"]
        finally:
            server.shutdown()
