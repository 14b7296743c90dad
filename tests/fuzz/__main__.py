"""Fuzzing: `python -m tests.fuzz [TARGET...] --seconds N`; without a target, all of them. Needs the extra `fuzz`.

What a run learnt is kept in `--keep DIR` and used by the next one. An input that shows a bug is made small and written
to `--found DIR`. Put it into `tests/fuzz/corpus/TARGET` once the bug is mended: the test suite replays what lies there.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import re
import sys
import tempfile
import traceback
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules

import atheris

from tests.fuzz import harness

_HANGS_SECONDS = 300
"""Of wall time, which says little where others are at work: what is slow is told by the harness."""
_LATE = (
    "gossip.engine.decode.archives",
    "gossip.engine.decode.documents",
    "gossip.engine.validators",
    "gossip.engine.rules.formats",
)
"""Packages of which modules are imported when they are needed."""


def main() -> int:
    """1 if something was found."""
    with atheris.instrument_imports(include=["gossip"]):
        targets = harness.load()
        for package in _LATE:  # a run follows only what is imported here
            for module in iter_modules(import_module(package).__path__, f"{package}."):
                import_module(module.name)
    parser = argparse.ArgumentParser(prog="python -m tests.fuzz", description=__doc__)
    parser.add_argument("target", nargs="*", help=f"one of {', '.join(targets)}")
    parser.add_argument("--seconds", type=float, default=60, help="for all targets together")
    parser.add_argument("--seed", type=int, default=0, help="of the random numbers; 0: another each time")
    parser.add_argument("--keep", type=Path, help="folder for inputs that reached new code")
    parser.add_argument("--found", type=Path, help="folder for inputs that show a bug")
    options = parser.parse_args()
    names = options.target or list(targets)
    if unknown := sorted(set(names) - set(targets)):
        parser.error(f"no such target: {', '.join(unknown)}")
    with tempfile.TemporaryDirectory() as scratch:
        os.environ["TMPDIR"] = tempfile.tempdir = scratch  # what a target leaves goes with it
        options.keep = options.keep or Path(scratch, "keep")
        options.found = options.found or Path(tempfile.mkdtemp(prefix="gossip-fuzz-", dir=Path(scratch).parent))
        results = [_run(targets[name], options, options.seconds / len(names)) for name in names]
    return int(any(results))


def _run(target: harness.Target, options: argparse.Namespace, seconds: float) -> bool:
    """Whether something was found. The fuzzer ends the process that it runs in, so it gets one of its own."""
    learnt, found = options.keep / target.name, options.found / target.name
    for folder in (learnt, found):
        folder.mkdir(parents=True, exist_ok=True)
    before = set(found.iterdir())
    arguments = [
        sys.argv[0],
        f"-max_total_time={max(1, round(seconds))}",
        f"-max_len={target.bytes_max}",
        f"-timeout={_HANGS_SECONDS}",
        f"-report_slow_units={_HANGS_SECONDS}",
        f"-artifact_prefix={found}/",
        f"-seed={options.seed}",
        "-rss_limit_mb=4096",
        "-print_final_stats=1",
        str(learnt),
        str(target.corpus),
    ]
    with tempfile.TemporaryFile() as log:
        child = os.fork()
        if not child:
            os.dup2(log.fileno(), 2)
            _fuzz(target, found, arguments)
        _, status = os.waitpid(child, 0)
        log.seek(0)
        said = log.read().decode("utf-8", "replace")
    runs = re.search(r"number_of_executed_units: (\d+)", said)
    new = len(set(found.iterdir()) - before)
    print(f"{target.name}: {runs[1] if runs else 'no'} inputs, {new} findings", flush=True)
    if status or not runs:
        print(said[-4000:], flush=True)
    return bool(new or status or not runs)


def _fuzz(target: harness.Target, found: Path, arguments: list[str]) -> None:
    """Does not return. Each complaint is reported once, with the smallest input for it, and the run goes on."""
    known: set[str] = set()

    def one(data: bytes) -> None:
        said = harness.complaint(target, data)
        if not said or said in known:
            return
        known.add(said)
        small = harness.shrunk(target, data, said)
        path = found / hashlib.sha1(small, usedforsecurity=False).hexdigest()[:8]
        path.write_bytes(small)
        print(f"{target.name}: {said}: {path}: {small[:200]!r}", flush=True)
        try:
            target.check(small)
        except Exception:
            traceback.print_exc(file=sys.stdout)
            sys.stdout.flush()

    atheris.Setup(arguments, one)
    atheris.Fuzz()


if __name__ == "__main__":
    sys.exit(main())
