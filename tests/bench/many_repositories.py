"""Scans a large organisation behind a mock GitHub: `python -m tests.bench.many_repositories [REPOSITORIES]`.

The listing has 20 pages and meets both rate limits, the fetches meet one too, and the App's token expires several times.
One scan has no state. Another has one, is killed in the middle, and is run again.
"""

import glob
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path
from random import Random

from tests.support import tokens
from tests.support.cli import Ran, command, environment, gossip
from tests.support.github import GitHub, said


class Limits:
    """Refuses two pages of the listing once, and all fetches for a second."""

    def __init__(self, fetches):
        self._pages, self._fetches, self._until = {"3", "7"}, fetches, 0

    def __call__(self, path, query):
        """The response to a request that is refused."""
        if (page := query.get("page")) in self._pages:
            self._pages.remove(page)
            primary = {"x-ratelimit-remaining": "0", "x-ratelimit-reset": str(int(time.time()))}
            return said(403, "API rate limit exceeded", primary if page == "3" else {"retry-after": "1"})
        self._fetches -= path.endswith("/git-upload-pack")
        if not self._fetches and not self._until:
            self._until = time.monotonic() + 1
        return (429, {"Retry-After": "1"}, b"") if ".git/" in path and time.monotonic() < self._until else None


def _scan(server, folder, *options, kill_after=None):
    """Run a scan, or kill it once it has reported so many findings. Return its output and its costs."""
    out, err, temporary = folder / "out", folder / "err", folder / "temporary"
    temporary.mkdir(exist_ok=True)
    variables = environment() | server.app_variables(folder / "app.pem") | {"TMPDIR": str(temporary)}
    line, mirrors, began = command("scan", server.name(), "-f", "jsonl", *options), 0, time.monotonic()
    with out.open("wb") as stdout, err.open("wb") as stderr:
        process = subprocess.Popen(line, stdout=stdout, stderr=stderr, env=variables, start_new_session=True)
    try:
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
            assert time.monotonic() < began + 120 + len(server.repositories), err.read_text()
            mirrors = max(mirrors, len(glob.glob(f"{temporary}/gossip-mirrors-*/*.git")))
            if kill_after and out.read_bytes().count(b"\n") >= kill_after:
                os.killpg(process.pid, signal.SIGKILL)
            time.sleep(0.05)
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
    ran = Ran(os.waitstatus_to_exitcode(ended[1]), out.read_bytes().rpartition(b"\n")[0], err.read_bytes())
    costs = {"CPU s": round(sum(ended[2][:2]), 1), "wall s": round(time.monotonic() - began)}
    return ran, costs | {"MiB": ended[2].ru_maxrss >> 10, "temporary mirrors": mirrors}


def trial(folder, count):
    """Check the scans of `count` repositories, and yield the figures of each."""
    rng, names = Random(1), [f"acme/app-{number}" for number in range(count)]
    with GitHub(folder / "served") as server:
        for name in names:
            server.add(name, {b"deploy.sh": b"TOKEN=%s\n" % tokens.github(rng)})
        server.page_size, server.token_uses, server.odd = count // 20, max(count // 2, 40), Limits(count // 4)
        urls = Counter(map(server.url, names))
        ran, costs = _scan(server, folder)
        assert (ran.code, Counter(one["target"] for one in ran.findings)) == (1, urls), ran.summary["losses_named"]
        assert server.packs == Counter(names)
        assert b"GitHub's rate limit is reached" in ran.err
        assert b"the rate limit for fetches is reached" in ran.err
        yield "without a state", costs | {"tokens": server.tokens_made}

        server.requests.clear()
        # The last quarter gets no answer, so that the scan cannot end before it is killed.
        server.silent, server.odd = tuple(f"GET /{name}.git" for name in names[-count // 4 :]), Limits(count // 4)
        state = ("--state", str(folder / "state"))
        killed, costs = _scan(server, folder, *state, kill_after=count // 2)
        assert killed.code == -signal.SIGKILL, killed.err
        yield "killed", costs | {"reported": len(killed.findings)}

        server.silent = ()
        ran, costs = _scan(server, folder, *state)
        assert ran.code == 1, ran.summary["losses_named"]
        assert {one["target"] for one in killed.findings + ran.findings} == set(urls)
        stored = gossip("query", "SELECT target FROM occurrences", *state, "-f", "jsonl").records
        assert Counter(one["target"] for one in stored) == urls
        assert ran.summary["documents"] <= count - len(killed.findings)
        yield "resumed", costs | {"scanned": ran.summary["documents"], "fetched twice": server.packs.total() - count}


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        for run, figures in trial(Path(scratch), int(sys.argv[1]) if sys.argv[1:] else 2000):
            print(f"{run}: {figures}", flush=True)
