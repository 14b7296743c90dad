"""A watch of many small repositories on Git's own HTTP server, under a hard limit of 1,024 open files.

    python -m tests.bench.soak [--repositories 5000] [--minutes 30]

Secrets are pushed all the time, each with a webhook, and every tenth is forced away before its webhook is sent. The
list changes throughout. One server falls silent and the token of another expires, both for a while. The kills fall into
the first third, so that the rest shows whether files and memory grow.
"""

import argparse
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter, defaultdict
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from statistics import median, quantiles

import psutil

from tests.bench.idle import cpu_seconds, processes
from tests.support import tokens
from tests.support.cli import environment
from tests.support.forge import Forge, Loopback, free_port

OLD_SECRET_EVERY, ROWS, CATCH_UP_SECONDS = 25, 15, 300


class Receiver(Loopback):
    """Keeps notifications: those of secrets by path, with their times, and the others by type."""

    def __init__(self):
        super().__init__()
        self.secrets, self.others = defaultdict(list), defaultdict(dict)

    def answer(self, _request, body):
        """Accept a message."""
        message = json.loads(body)
        if message["type"] == "secret":
            self.secrets[message["path"]].append(time.monotonic())
        else:
            self.others[message["type"]][message["id"]] = message
        return 200, {}, b""


class Soak:
    """One run. `seconds` is its length, and `interval` that of the polls."""

    def __init__(self, stack, folder, repositories, seconds, interval):
        self.folder, self.seconds, self.draw = folder, seconds, random.Random(0)
        self.good, self.silent, self.locked = (stack.enter_context(Forge(folder / name)) for name in "abc")
        self.receiver, self.port, self.key = stack.enter_context(Receiver()), free_port(), os.urandom(16).hex()
        self.token = self.locked.token = os.urandom(8).hex()
        self.listed, self.made, self.old, self.touched = {}, 0, set(), set()
        self.pushes, self.timed = {}, set()
        self.kills, self.samples, self.scanned, self.backfill_seconds = [], [], set(), None
        for _ in range(repositories):
            self._create()
        self._write_list()
        settings = {"interval": f"{interval}s", "targets": [{"file": "list"}], "listen": f":{self.port}"}
        settings |= {"notify": f"http://127.0.0.1:{self.receiver.server_port}/"}
        settings |= {"notify_unreadable_after": f"{seconds / 30}s"}
        (folder / "watch.yaml").write_text(json.dumps(settings))
        self._start()
        stack.callback(self._kill)
        self.log = stack.enter_context((folder / "log").open())

    def _create(self):
        name, forge = f"r{self.made}", {1: self.silent, 2: self.locked}.get(self.made % 20, self.good)
        files = {b"file%d.txt" % number: f"Part {number} of {name}\n".encode() * 20 for number in range(3)}
        if self.made % OLD_SECRET_EVERY == 0:
            self.old.add(f"old-{name}.ini")
            self.touched.add(name)
            files[f"old-{name}.ini".encode()] = self._secret()
        forge.push(name, files)
        self.listed[name], self.made = forge, self.made + 1

    def _secret(self):
        return b"token = " + tokens.github(self.draw) + b"\n"

    def _write_list(self):
        urls = (forge.url(name, self.token if forge is self.locked else "") for name, forge in self.listed.items())
        (self.folder / "list").write_text("\n".join(urls))

    def _start(self):
        line = 'ulimit -n 1024 && exec "$0" -m gossip watch watch.yaml --state state --metrics :0 --log-format json'
        variables = environment() | {"GOSSIP_WEBHOOK_SECRET": self.key}
        with (self.folder / "log").open("a") as log, (self.folder / "out").open("a") as out:
            arguments = {"cwd": self.folder, "env": variables, "stdout": out, "stderr": log, "start_new_session": True}
            self.process = subprocess.Popen(["/bin/sh", "-c", line, sys.executable], **arguments)

    def _kill(self):
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def _restart(self):
        self.kills.append(time.monotonic())
        self._kill()
        time.sleep(0.5)  # for the children, which hold the lock of the state
        self._start()

    def _change_list(self):
        for name in [name for name in self.listed if name not in self.touched][-2:]:
            del self.listed[name]
        for _ in range(2):
            self._create()
        self._write_list()

    def _renew_token(self):
        self.token = self.locked.token
        self._write_list()

    def _scanned_names(self):
        for line in self.log:
            with suppress(ValueError):
                if "documents" in (said := json.loads(line)):
                    self.scanned.add(said["target"].rpartition("/")[2].removesuffix(".git"))
        if self.backfill_seconds is None and len(self.scanned) >= 0.95 * len(self.listed):
            self.backfill_seconds = time.monotonic() - self.began
        return sorted(self.scanned & self.listed.keys())

    def _push(self):
        """Push to a repository that has had its first scan: before that, the secret would be part of the backfill."""
        while not (names := self._scanned_names()):
            assert time.monotonic() < self.began + CATCH_UP_SECONDS, "nothing is scanned"
            time.sleep(0.2)
        name, path = self.draw.choice(names), f"new{len(self.pushes)}.ini"
        forge = self.listed[name]
        tips = forge.push(name, {path.encode(): self._secret()})
        if len(self.pushes) % 10 == 5:
            forge.force(name, tips[0])
        self.touched.add(name)
        self.pushes[path] = time.monotonic()
        if not forge.silent and forge.token in ("", self.token):
            self.timed.add(path)
        threading.Thread(target=self._deliver, args=(forge, name, tips), daemon=True).start()

    def _deliver(self, forge, name, tips):
        """Send a webhook until it is taken, as an operator who redelivers the failed ones."""
        while not forge.closed.is_set():
            with suppress(OSError):
                forge.announce(name, tips, self.port, self.key)
                return
            time.sleep(1)

    def _sample(self):
        with suppress(psutil.Error):
            every = processes(self.process.pid)
            files, memory = [one.num_fds() for one in every], sum(one.memory_full_info().pss for one in every) / 1e6
            row = int((time.monotonic() - self.began) / self.seconds * ROWS)
            self.samples.append((row, sum(files), max(files), memory, cpu_seconds(self.process.pid)))

    def run(self, pushes):
        """Play all events at their shares of the time, then wait for the secrets that are still missing."""
        events = [(number / pushes, self._push) for number in range(pushes)]
        events += [(number / pushes, self._sample) for number in range(0, pushes, 3)]
        events += [(number / 20, self._change_list) for number in range(1, 19)]
        events += [(share, self._restart) for share in (0.07, 0.27)]
        events += [
            (0.4, partial(setattr, self.silent, "silent", ("",))),
            (0.6, partial(setattr, self.silent, "silent", ())),
        ]
        events += [(0.5, partial(setattr, self.locked, "token", os.urandom(8).hex())), (0.7, self._renew_token)]
        self.began = time.monotonic()
        for share, event in sorted(events, key=lambda pair: pair[0]):
            time.sleep(max(0.0, self.began + share * self.seconds - time.monotonic()))
            assert self.process.poll() is None, (self.folder / "log").read_text()[-2000:]
            event()
        deadline = time.monotonic() + CATCH_UP_SECONDS
        while time.monotonic() < deadline and (self.missed() or self.in_digests() < len(self.old)):
            time.sleep(0.2)

    def missed(self):
        """The pushed secrets that were not announced."""
        return sorted(self.pushes.keys() - self.receiver.secrets.keys())

    def in_digests(self):
        """The number of secrets in all digests."""
        return sum(digest["count"] for digest in list(self.receiver.others["digest"].values()))

    def faults(self):
        """Whatever breaks the promise that each secret is stored, and is announced once unless a kill came between."""
        line = [sys.executable, "-m", "gossip", "query", "--state", "state", "-f", "csv", "SELECT path FROM found"]
        stored = Counter(subprocess.check_output(line, cwd=self.folder, env=environment(), text=True).split()[1:])
        planted = Counter([*self.pushes, *self.old])
        repeated = [
            path
            for path, times in self.receiver.secrets.items()
            if len(times) > (path in self.pushes) + any(abs(kill - times[0]) < 2 for kill in self.kills)
        ]
        found = {"not stored": planted - stored, "stored too often": stored - planted, "not announced": self.missed()}
        found |= {"announced too often": repeated, "missing from digests": len(self.old) - self.in_digests()}
        return {name: value for name, value in found.items() if value}

    def print_figures(self):
        """Print the resources over time, the messages and their delays."""
        print("minute  open files (median; most in one process)  MB (median)  CPU seconds")
        for row in sorted({sample[0] for sample in self.samples}):
            _, files, most, memory, cpu = zip(*(sample for sample in self.samples if sample[0] == row), strict=True)
            minute = (row + 1) * self.seconds / ROWS / 60
            print(f"{minute:6.1f} {median(files):6.0f} {max(most):6} {median(memory):6.0f} {cpu[-1]:6.0f}")
        arrived = self.receiver.secrets
        print(f"95 % of the first scans were done after {self.backfill_seconds or 0:.0f} s")
        print(f"{len(self.pushes)} pushed secrets, by number of messages: {dict(Counter(map(len, arrived.values())))}")
        print(f"{len(self.old)} old secrets; other messages:", {k: len(v) for k, v in self.receiver.others.items()})
        late = {path for path in self.timed if self.pushes[path] > self.began + self.seconds / 3}
        for what, paths in (
            ("all pushes", self.pushes),
            ("to servers that work", self.timed),
            ("of these, after the first third", late),
        ):
            delays = [arrived[path][0] - self.pushes[path] for path in paths if path in arrived]
            share, p95 = sum(delay <= 3 for delay in delays) / len(paths), quantiles(delays, n=20)[-1]
            print(f"{what}: {share:.1%} of {len(paths)} within 3 s; median {median(delays):.2f} s, p95 {p95:.2f} s")


def main():
    """Run and print."""
    arguments = argparse.ArgumentParser()
    arguments.add_argument("--repositories", type=int, default=5000)
    arguments.add_argument("--minutes", type=float, default=30)
    arguments.add_argument("--interval", type=int, default=180, help="seconds between two polls of a repository")
    arguments.add_argument("--folder", help="a new folder in which to leave the state and the log")
    chosen = arguments.parse_args()
    with ExitStack() as stack:
        folder = Path(chosen.folder or stack.enter_context(tempfile.TemporaryDirectory())).resolve()
        soak = Soak(stack, folder, chosen.repositories, 60 * chosen.minutes, chosen.interval)
        soak.run(pushes=int(30 * chosen.minutes))
        soak.print_figures()
        faults = soak.faults()
        print("faults:", faults or "none")
    sys.exit(bool(faults))


if __name__ == "__main__":
    main()
