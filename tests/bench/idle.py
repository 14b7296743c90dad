"""The processor time that an idle watch takes for each poll, in all of its processes.

    python -m tests.bench.idle [--repositories 300] [--interval 60] [--seconds 180] [GOSSIP ...]

Several commands, such as two versions, are measured at the same time. Each has a Git server that asks for a token.
"""

import argparse
import os
import subprocess
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

import psutil

from tests.support.forge import Forge


def processes(pid):
    """A process and its descendants."""
    return [psutil.Process(pid), *psutil.Process(pid).children(recursive=True)]


def cpu_seconds(pid):
    """The processor time of a process and its descendants, those that have ended included."""
    total = 0.0
    for process in processes(pid):
        with suppress(psutil.Error):
            total += sum(process.cpu_times()[:4])
    return total


def _start(stack, command, folder, chosen):
    forge = stack.enter_context(Forge(folder))
    forge.token = os.urandom(8).hex()
    for number in range(chosen.repositories):
        forge.push(f"r{number}", {b"README": b"%d" % number})
    urls = [forge.url(f"r{number}") for number in range(chosen.repositories)]
    (folder / "watch.yaml").write_text(f"interval: {chosen.interval}s\ntargets: {urls}\n")
    line = [command, "watch", "watch.yaml", "--state", "state", "--metrics", ":0", "-j", chosen.jobs]
    log, variables = stack.enter_context((folder / "log").open("w")), os.environ | {"GOSSIP_GIT_TOKEN": forge.token}
    process = stack.enter_context(subprocess.Popen(line, cwd=folder, stdout=log, stderr=log, env=variables))
    stack.callback(process.terminate)
    while (folder / "log").read_text().count("1 document") < chosen.repositories:
        assert process.poll() is None, (folder / "log").read_text()
        time.sleep(1)
    return forge, process.pid


def main():
    """Run and print."""
    arguments = argparse.ArgumentParser()
    arguments.add_argument("commands", nargs="*", default=["gossip"])
    arguments.add_argument("--repositories", type=int, default=300)
    arguments.add_argument("--interval", type=int, default=60)
    arguments.add_argument("--seconds", type=int, default=180)
    arguments.add_argument("--settle", type=int, default=70, help="seconds between the last scan and the measurement")
    arguments.add_argument("--jobs", default="1")
    chosen = arguments.parse_args()
    with ExitStack() as stack:
        folders = [Path(stack.enter_context(tempfile.TemporaryDirectory())) for _ in chosen.commands]
        watches = [_start(stack, *pair, chosen) for pair in zip(chosen.commands, folders, strict=True)]
        time.sleep(chosen.settle)
        before = [(len(forge.requests), cpu_seconds(pid)) for forge, pid in watches]
        time.sleep(chosen.seconds)
        for command, (forge, pid), (requests, seconds) in zip(chosen.commands, watches, before, strict=True):
            polls, used = len(forge.requests) - requests, cpu_seconds(pid) - seconds
            print(f"{command}: {polls} polls, {1000 * used / polls:.1f} ms each, {used / chosen.seconds:.1%} of a core")


if __name__ == "__main__":
    main()
