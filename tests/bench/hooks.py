"""How long short runs take: the first scan of a file, a commit of one file, and a push of many commits to a server.

    python -m tests.bench.hooks [--commits 100] [--history 2000] [--files 50] [-n 5] [--betterleaks PROGRAM]

Needs the `git` program. Prints medians and extremes of wall time and CPU seconds of `gossip hook` alone, as Git runs
it, and of `gossip scan --staged`, with the built-in rules. The first scan has an empty home and cache each time. Where
Betterleaks is installed, it does the same work in turns with them, and each line ends with the ratio to its median.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import statistics
import string
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from random import Random

ROOT = Path(__file__).resolve().parents[2]
GOSSIP = (sys.executable, "-P", "-m", "gossip")
PEER = "betterleaks"
SOURCE = ROOT / "engine" / "identity.py"
"""An ordinary file: it speaks of keys and secrets, and has none."""


def main() -> None:
    """Build, push into a quarantine that is kept, and measure the hook there."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--commits", type=int, default=100)
    parser.add_argument("--history", type=int, default=2000)
    parser.add_argument("--files", type=int, default=50, help="files of the tree; each commit changes one")
    parser.add_argument("-n", type=int, default=5)
    parser.add_argument("--betterleaks", default=shutil.which("betterleaks"), metavar="PROGRAM")
    arguments = parser.parse_args()
    staged = {"hook pre-commit": (*GOSSIP, "hook", "pre-commit"), "scan --staged": (*GOSSIP, "scan", "--staged")}
    first = {"scan FILE": (*GOSSIP, "scan", "source.py")}
    if arguments.betterleaks:
        staged[PEER] = (arguments.betterleaks, "git", "--staged")
        first[PEER] = (arguments.betterleaks, "filesystem", "source.py")
    with tempfile.TemporaryDirectory() as folder:
        local, server, old = build(Path(folder), arguments)
        with (local / "dir0" / "file0.txt").open("a") as file:
            file.write("one more line\n")
        git(local, "add", ".")
        report("a line without a hit", measured(staged, local, arguments.n))
        for title, more in (("a file with hits", ""), ("a file with a secret", f'TOKEN = "{secret()}"\n')):
            (local / "source.py").write_text(SOURCE.read_text("utf-8") + more, "utf-8")
            git(local, "add", ".")
            report(title, measured(staged, local, arguments.n, code=int(bool(more))))
        report("with an empty cache", measured(first, local, arguments.n, code=1, cold=True))
        new = git(local, "rev-parse", "main")
        apart = quarantine(local, server, old, new)
        lines = f"{old} {new} refs/heads/main\n".encode()
        taken = measured({"hook pre-receive": (*GOSSIP, "hook", "pre-receive")}, server, arguments.n, lines, apart)
        report(f"{arguments.commits} commits on {arguments.history}", taken)


def secret() -> str:
    """A made-up token that both scanners report."""
    return "glpat-" + "".join(Random(1).sample(string.ascii_letters + string.digits, 20))


def build(root: Path, arguments: argparse.Namespace) -> tuple[Path, Path, str]:
    """(clone, server, what the server has): both made by one fast-import."""
    server, local = root / "server.git", root / "local"
    git(root, "init", "-q", "--bare", str(server))
    git(root, "init", "-q", str(local))
    stream = bytearray()
    for number in range(arguments.history + arguments.commits):
        stream += b"commit refs/heads/main\ncommitter A <a@example.com> %d +0000\ndata 1\nx\n" % (
            1_700_000_000 + number
        )
        names = range(arguments.files) if number == 0 else [number % arguments.files]
        for name in names:
            data = b"".join(b"line %d of %d in %d\n" % (line, name, number) for line in range(200))
            stream += b"M 644 inline dir%d/file%d.txt\ndata %d\n%s\n" % (name % 7, name, len(data), data)
    git(local, "fast-import", "--quiet", stdin=bytes(stream))
    git(local, "checkout", "-q", "-f", "main")
    old = git(local, "rev-parse", f"main~{arguments.commits}")
    git(local, "push", "-q", str(server), f"{old}:refs/heads/main")
    return local, server, old


def quarantine(local: Path, server: Path, old: str, new: str) -> dict[str, str]:
    """A pack of what a push brings, in a folder of its own, and the variables that Git names it by."""
    folder = server / "objects" / "incoming-bench"
    (folder / "pack").mkdir(parents=True)
    pack = subprocess.run(
        ["git", "pack-objects", "--revs", "--thin", "--stdout", "-q"],
        input=f"{new}\n^{old}\n".encode(),
        cwd=local,
        capture_output=True,
        check=True,
    ).stdout
    named = {
        "GIT_DIR": ".",
        "GIT_QUARANTINE_PATH": str(folder),
        "GIT_OBJECT_DIRECTORY": str(folder),
        "GIT_ALTERNATE_OBJECT_DIRECTORIES": str(server / "objects"),
    }
    subprocess.run(
        ["git", "index-pack", "--stdin", "--fix-thin"],
        input=pack,
        cwd=server,
        env={**os.environ, **named},
        capture_output=True,
        check=True,
    )
    return named


def measured(  # noqa: PLR0913 - the last two are keywords
    commands: dict[str, tuple[str, ...]],
    folder: Path,
    repeats: int,
    lines: bytes = b"",
    variables: dict[str, str] | None = None,
    *,
    code: int = 0,
    cold: bool = False,
) -> dict[str, list[tuple[float, float]]]:
    """Wall time and CPU seconds of each run of each command, in turns, after one that warms up. All end with `code`.

    With `cold`, each run has a new, empty home.
    """
    environment = {**os.environ, **(variables or {}), "PYTHONPATH": str(ROOT)}
    taken: dict[str, list[tuple[float, float]]] = {name: [] for name in commands}
    for _ in range(repeats + 1):
        for name, command in commands.items():
            if cold:
                home = tempfile.mkdtemp(dir=folder.parent)
                environment |= {"HOME": home, "XDG_CACHE_HOME": home, "GOSSIP_CACHE_DIR": home, "TMPDIR": home}
            used, start = cpu_seconds(), time.perf_counter()
            done = subprocess.run(command, input=lines, cwd=folder, env=environment, capture_output=True, check=False)
            taken[name].append((time.perf_counter() - start, cpu_seconds() - used))
            if done.returncode != code:
                sys.exit(f"{name}: exit code {done.returncode}, not {code}: {done.stderr.decode(errors='replace')}")
            # Betterleaks also exits with 1 if it refuses its arguments, which takes it no time.
            if code and not any(sign in done.stdout + done.stderr for sign in (b"gitlab-pat", b"leaks found: 1")):
                sys.exit(f"{name}: the secret is not reported: {done.stderr.decode(errors='replace')}")
    return {name: runs[1:] for name, runs in taken.items()}


def cpu_seconds() -> float:
    """Of all children that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def report(title: str, taken: dict[str, list[tuple[float, float]]]) -> None:
    """Print what each command took."""
    for name, runs in taken.items():
        wall, cpu = (sorted(column) for column in zip(*runs, strict=True))
        ratio = ""
        if PEER in taken and name != PEER:
            ratio = f", {statistics.median(wall) / statistics.median(run[0] for run in taken[PEER]):.2f} of Betterleaks"
        print(
            f"{name}, {title}: {statistics.median(wall):.3f} s ({wall[0]:.3f} to {wall[-1]:.3f}), "
            f"CPU {statistics.median(cpu):.3f} s ({cpu[0]:.3f} to {cpu[-1]:.3f}){ratio}"
        )


def git(folder: Path, *arguments: str, stdin: bytes = b"") -> str:
    """Run git; returns what it printed."""
    done = subprocess.run(["git", *arguments], cwd=folder, input=stdin, stdout=subprocess.PIPE, check=True)
    return done.stdout.decode().strip()


if __name__ == "__main__":
    main()
