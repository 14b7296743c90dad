"""Compares the rows that the examples of docs/use/analytics.md give in DuckDB, Polars and Spark.

    python -m tests.bench.analytics --spark PYTHON [--delta-scan PYTHON] [--lake URI]

Spark downloads Delta's jars from Maven, unless `--jars` names a folder that has them. The exit code is 1 if rows differ.
"""

from __future__ import annotations

import argparse
import os
import shlex
import shutil
import sys
import tempfile
from pathlib import Path

from tests.support.analytics import DELTA_SCAN, DUCKDB, POLARS, SPARK, Answers, answers
from tests.support.analytics_lake import make_lake

DELTA_PACKAGE = "io.delta:delta-spark_2.13:4.0.0"


def spark_variables(jars: Path | None) -> dict[str, str]:
    """Return the environment of a small Spark on loopback."""
    options = ["--driver-class-path", str(jars.absolute() / "*")] if jars else ["--packages", DELTA_PACKAGE]
    for setting in ("ui.enabled=false", "sql.shuffle.partitions=2", "databricks.delta.snapshotPartitions=2"):
        options += ["--conf", f"spark.{setting}"]
    return {"PYSPARK_SUBMIT_ARGS": shlex.join([*options, "pyspark-shell"]), "SPARK_LOCAL_IP": "127.0.0.1"}


def compare(results: dict[str, Answers]) -> bool:
    """Print a line for each question, and the rows if they differ. Returns whether all engines agree."""
    print("Engines:", ", ".join(results))
    for title, rows in results[DUCKDB].items():
        if all(result.get(title) == rows for result in results.values()):
            print(f"{title}: {len(rows) - 1} rows, identical")
        else:
            print(f"{title}: DIFFERENT", *(f"  {name}: {one.get(title)}" for name, one in results.items()), sep="\n")
    return all(result == results[DUCKDB] for result in results.values())


def _program(name: str) -> str:
    if (path := shutil.which(name)) is None:
        raise argparse.ArgumentTypeError(f"{name} is not a program")
    return os.path.abspath(path)


def _lake(name: str) -> str:
    return name if "://" in name else os.path.abspath(name)


def main() -> int:
    """Run the comparison, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--spark", type=_program, metavar="PYTHON", help="a Python with PySpark 4.0")
    parser.add_argument("--jars", type=Path, metavar="DIR", help="a folder with delta-spark and delta-storage")
    parser.add_argument("--delta-scan", type=_program, metavar="PYTHON", help="a Python with DuckDB's extension delta")
    parser.add_argument("--lake", type=_lake, metavar="URI", help="default: the small lake of the tests")
    given = parser.parse_args()
    pythons = {DUCKDB: sys.executable, POLARS: sys.executable, DELTA_SCAN: given.delta_scan, SPARK: given.spark}
    with tempfile.TemporaryDirectory() as folder:
        lake, variables = given.lake or str(make_lake(Path(folder))), spark_variables(given.jars)
        results = {engine: answers(engine, lake, python, variables) for engine, python in pythons.items() if python}
    return 0 if compare(results) else 1


if __name__ == "__main__":
    sys.exit(main())
