"""Extracts the examples of docs/use/analytics.md, and runs them in a process that cannot import Gossip."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.support.cli import ROOT

GUIDE = ROOT / "docs" / "use" / "analytics.md"
DELTA_SCAN, DUCKDB, POLARS, SPARK = "DuckDB", "DuckDB without the extension", "Polars", "Spark"
"""The engines, named by the headings under which they open the tables."""
TIMEOUT_SECONDS = 900

Answers = dict[str, list[list[Any]]]
"""For each question, the names of the columns and then the rows. Dates are text."""

_BLOCK = re.compile(r"^```(\w+)\n(.*?)^```", re.MULTILINE | re.DOTALL)
_DUCKDB_QUERY = "answer = duckdb.sql({!r})\nrows = [answer.columns, *answer.fetchall()]"
_QUERY = {
    DELTA_SCAN: _DUCKDB_QUERY,
    DUCKDB: _DUCKDB_QUERY,
    POLARS: "{}\nanswer = answer.collect()\nrows = [answer.columns, *answer.rows()]",
    SPARK: "answer = spark.sql({!r})\nrows = [answer.columns, *answer.collect()]",
}
# Each question gets its own variables, because a reader may copy only that one.
_PROGRAM = """
import json, sys
sys.modules["gossip"] = None
lake, opening, questions = json.load(sys.stdin)
opened, answers = {"LAKE": lake}, {}
exec(opening, opened)
for title, code in questions.items():
    variables = dict(opened)
    exec(compile(code, title, "exec"), variables)
    answers[title] = variables["rows"]
with open("answers.json", "w") as file:
    json.dump(answers, file, default=str)
"""


def _examples(chapter: str, engine: str, language: str) -> dict[str, str]:
    """Return the code under each heading of a chapter. A block that begins by naming the engine is preferred."""
    text = GUIDE.read_text("utf-8").partition(f"\n## {chapter}\n")[2].partition("\n## ")[0]
    examples = {}
    for section in text.split("\n### ")[1:]:
        if blocks := [code for kind, code in _BLOCK.findall(section) if kind == language]:
            own = (code for code in blocks if code.startswith(f"-- {engine}\n"))
            examples[section.partition("\n")[0]] = next(own, blocks[0])
    return examples


def questions(engine: str) -> dict[str, str]:
    """Return an engine's code for each question."""
    return _examples("Questions", engine, "python" if engine == POLARS else "sql")


def answers(
    engine: str, lake: str, python: str = sys.executable, variables: Mapping[str, str] | None = None
) -> Answers:
    """Run an engine's examples. The local time zone is far from UTC, which must not change any row."""
    opening = _examples("Opening the tables", engine, "python")[engine]
    programs = {title: _QUERY[engine].format(code) for title, code in questions(engine).items()}
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(
            [python, "-I", "-c", _PROGRAM],
            input=json.dumps([lake, opening, programs]).encode(),
            env={**os.environ, "TZ": "Pacific/Honolulu", "PYSPARK_PYTHON": python, **(variables or {})},
            cwd=folder,
            timeout=TIMEOUT_SECONDS,
            check=True,
        )
        return json.loads(Path(folder, "answers.json").read_bytes())
