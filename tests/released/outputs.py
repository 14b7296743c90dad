"""What the commands of a version write for programs to read: names, types, order and exit codes, one fact a line.

`python tests/released/outputs.py CHECKOUT` prints it. With `offers.py` it is what later versions have to go on offering.
"""

from __future__ import annotations

import base64
import gzip
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from xml.etree import ElementTree as ET

_RULES = """
[[rules]]
id = "card"
regex = "[0-9]{16}"
validator = "luhn"

[[rules]]
id = "token"
description = "Token of the tests."
regex = "GSPTOKEN[0-9]{6}Q"
tags = ["test"]

[[rules.components]]
id = "card"
"""
"""For findings with facts, parts and tags."""
_TEXT = f"card = {'4539578' + '763621486'}, key = {'GSPTOKEN' + '000001Q'}".encode()
_CONTENT = {
    "plain.txt": _TEXT,
    "wrapped.gz": gzip.compress(base64.b64encode(_TEXT)),
    "damaged.gz": gzip.compress(bytes(1000))[:-20],
    "left-out.bin": bytes(10),
}
_WORD = re.compile(r"[a-z]+(?:-[a-z]+)*")
_WATCH = "{interval: 1s, rules: rules.toml, targets: [app, none]}"
_OUTPUTS = "-o scan.sarif -o scan.csv -o scan.xml -o scan.parquet"
_COMMANDS = {
    "scan": f"scan app --rules rules.toml --state state -q -f json {_OUTPUTS}",
    "findings": "findings --state state -f jsonl",
    "findings.csv": "findings --state state -f csv",
    "findings show": "findings show ID --state state -f json",
    "status": "status --state state -f json",
    "rules list": "rules list --rules rules.toml --json",
}


def outputs(root: Path) -> list[str]:
    """The facts of a checkout, sorted; its commands are run by this Python."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "app").mkdir()
        (folder / "rules.toml").write_text(_RULES)
        (folder / "watch.yaml").write_text(_WATCH)
        for file, content in _CONTENT.items():
            (folder / "app" / file).write_bytes(content)
        return sorted({f"output of {fact}" for part in (_answers(root, folder), _files(folder)) for fact in part})


def _answers(root: Path, folder: Path) -> Iterator[str]:
    """What commands say on stdout, and a watch on stderr."""
    found = ""
    for name, words in _COMMANDS.items():
        with _started(root, folder, words.replace("ID", found)) as process:
            out = process.communicate()[0]
        found = found or out.partition('"finding_id":"')[2][:64]
        yield f"{name}: exit code {process.returncode}"
        if name.endswith(".csv"):
            yield from _header(name, out)
        else:
            for text in [out] if name == "scan" else out.splitlines():
                yield from _shape(name, json.loads(text))
    words = "watch watch.yaml --state watched --log-format json -f jsonl -j 1"
    with _started(root, folder, words) as process:
        assert process.stderr is not None
        for line in process.stderr:
            yield from _shape("watch", json.loads(line))
            if '"documents"' in line:  # the first look at the one target that is there has ended
                process.terminate()
        yield f"watch: exit code {process.wait()}"


def _started(root: Path, folder: Path, words: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "gossip", *words.split()],
        cwd=folder,
        env={**os.environ, "PYTHONPATH": str(root)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def _files(folder: Path) -> Iterator[str]:
    """What a scan wrote into files."""
    from pyarrow.parquet import read_schema

    yield from _shape("sarif", json.loads((folder / "scan.sarif").read_text()))
    yield from _header("csv", (folder / "scan.csv").read_text())
    for node in ET.parse(folder / "scan.xml").iter():
        yield from (f"junit: {node.tag} {attribute}" for attribute in node.attrib)
    yield from (f"parquet: {field.name} {field.type}" for field in read_schema(folder / "scan.parquet"))


def _shape(name: str, value: Any, place: str = "") -> Iterator[str]:
    """Each name in a JSON value by the way to it, the type of what it has, and words: programs compare them."""
    yield f"{name}: {place}{'' if value is None else f' {type(value).__name__}'}"
    if isinstance(value, str) and _WORD.fullmatch(value):
        yield f"{name}: {place} = {value}"
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else (("*", each) for each in value):
            yield from _shape(name, inner, f"{place}.{key}".lstrip("."))


def _header(name: str, text: str) -> Iterator[str]:
    """The columns of CSV, counted: not every reader asks for them by name."""
    for number, column in enumerate(text.partition("\n")[0].split(","), start=1):
        yield f"{name}: column {number} {column.strip()}"


if __name__ == "__main__":
    sys.stdout.write("".join(f"{fact}\n" for fact in outputs(Path(sys.argv[1]).resolve())))
