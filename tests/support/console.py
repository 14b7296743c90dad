"""Documents that show a terminal: what stands after each `$` is run in one shell, and what it says put after it."""

from __future__ import annotations

import os
import pty
import re
import select
import subprocess
import sys
import time
from pathlib import Path

from gossip.flows.run.cache_folder import default_cache_folder
from tests.support.cli import ROOT, TIMEOUT_SECONDS

SHOWN_FOLDER = "/home/ada/dev"
"""How a document calls the folder that it begins in."""
_BLOCK = re.compile(r"(?<=^```console\n).*?(?=^```$)", re.MULTILINE | re.DOTALL)
_COMMAND = re.compile(r"^\$ (?P<line>.*\n(?:> .*\n)*)(?P<said>(?:(?!\$ ).*\n)*)", re.MULTILINE)
_HASH = re.compile(r"\b(?=[a-f]*\d)[0-9a-f]{8,64}\b")
_VOLATILE = re.compile(rf"{_HASH.pattern}|\d+\.\d (?:s|KiB)\b|\b\d+ rules\b|\b\d{{4}}-\d\d-\d\d[T ][\d:.+]+Z?")
_AGE = re.compile(r"  +([a-z][a-z ]+, added) \d+ \w+ ago")
_END = "\x1e"


def steady(text: str) -> str:
    """A document without what differs from run to run: hashes, seconds, sizes, times, ages, the number of rules."""
    return _VOLATILE.sub("~", _AGE.sub(r" \1 ~", text))


def run_document(text: str, folder: Path) -> str:
    """The document with what its commands say now.

    `folder` has a name as long as SHOWN_FOLDER, so that tables are as wide. A hash that a command repeats from the
    output of an earlier one stands for what that says now.
    """
    shell = _Shell(folder)
    hashes: dict[str, str] = {}

    def run(found: re.Match[str]) -> str:
        line = _HASH.sub(lambda name: hashes.get(name[0], name[0]), found["line"])
        said = shell.run(line.replace("\n> ", "\n")).replace(str(folder), SHOWN_FOLDER)
        hashes.update(zip(_HASH.findall(found["said"]), _HASH.findall(said), strict=False))
        return f"$ {line}{said}"

    try:
        return _BLOCK.sub(lambda block: _COMMAND.sub(run, block[0]), text)
    finally:
        shell.close()


class _Shell:
    """A bash whose stdout is a terminal. Its stderr is none, so that nothing draws progress there."""

    def __init__(self, folder: Path) -> None:
        commands, home = folder / ".bin", folder / ".home"
        commands.mkdir()
        home.mkdir()
        (commands / "gossip").write_text(f'#!/bin/sh\nexec "{sys.executable}" -m gossip "$@"\n')
        (commands / "gossip").chmod(0o755)
        who = {"NAME": "Ada Example", "EMAIL": "ada@example.com", "DATE": "2026-03-01T10:00:00+01:00"}
        environment = {
            "PATH": f"{commands}:{os.environ['PATH']}",
            "HOME": str(home),
            "GOSSIP_CACHE_DIR": default_cache_folder(),
            "PYTHONPATH": str(ROOT),
            "COLUMNS": "100",
            "NO_COLOR": "1",
            "LANG": "C.UTF-8",
            **{f"GIT_{role}_{name}": value for role in ("AUTHOR", "COMMITTER") for name, value in who.items()},
        }
        self._terminal, inside = pty.openpty()
        self._errors, errors = os.pipe()
        self._process = subprocess.Popen(
            ["bash", "--noprofile", "--norc"],
            stdin=subprocess.PIPE,
            stdout=inside,
            stderr=errors,
            cwd=folder,
            env=environment,
        )
        os.close(inside)
        os.close(errors)

    def run(self, line: str) -> str:
        """What a command says, first on stdout, then on stderr."""
        assert self._process.stdin is not None
        self._process.stdin.write(f"{line}\nprintf '\\036'; printf '\\036' >&2\n".encode())
        self._process.stdin.flush()
        return "".join(self._read(handle, line) for handle in (self._terminal, self._errors))

    def _read(self, handle: int, line: str) -> str:
        said, deadline = b"", time.monotonic() + TIMEOUT_SECONDS
        while not said.endswith(_END.encode()):
            ready, _, _ = select.select([handle], [], [], max(0.0, deadline - time.monotonic()))
            assert ready, f"{line}: no end after {TIMEOUT_SECONDS:.0f} s: {said.decode()}"
            said += os.read(handle, 65536)
        return said.decode().replace("\r\n", "\n").removesuffix(_END)

    def close(self) -> None:
        """End it, and what it left in the background."""
        assert self._process.stdin is not None
        self._process.stdin.write(b"kill $(jobs -p)\n")
        self._process.stdin.close()
        self._process.wait(TIMEOUT_SECONDS)
        os.close(self._terminal)
        os.close(self._errors)
