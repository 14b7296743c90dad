"""The examples of docs/use/analytics.md give the right rows without Gossip. `tests/bench/analytics.py` adds Spark."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from tests.bench.analytics import compare
from tests.support.analytics import DUCKDB, POLARS, SPARK, Answers, answers, questions
from tests.support.analytics_lake import MISSING, make_lake
from tests.support.cli import gossip
from tests.support.lake_store import BUCKET, LakeStore, options_of
from tests.support.packages import needs

pytestmark = needs("bytewax", "deltalake", "duckdb")


@pytest.fixture(scope="module")
def lake(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A lake with secrets of every status."""
    return make_lake(tmp_path_factory.mktemp("analytics"))


@pytest.fixture(scope="module")
def expected(lake: Path) -> Answers:
    """The rows, worked out by hand. Only the hashes and the day of the last scan are taken from the lake."""
    sql = "SELECT first_path, secret_hash, last_read::DATE AS day FROM secrets JOIN targets USING (target_id)"
    found = {Path(one["first_path"]).name: one for one in gossip("query", sql, "--lake", str(lake)).records}
    assert found["note"]["day"] > "2025"
    return {
        "Open secrets by team": [["team", "secrets", "in_files"], ["shop", 4, 3], ["payments", 3, 2], [None, 3, 2]],
        "Open secrets by owner": [["owner", "secrets"], [None, 6], ["@ada", 4], ["@acme/payments", 1]],
        "Open secrets over time": [
            ["month", "opened", "closed", "open_at_end"],
            ["2024-01-01", 6, 0, 6],
            ["2024-02-01", 4, 0, 10],
            ["2024-03-01", 3, 0, 13],
            ["2024-04-01", 1, 1, 13],
            ["2024-05-01", 0, 2, 11],
            ["2024-07-01", 0, 1, 10],
        ],
        "Time to fix": [
            ["team", "step", "secrets", "median_days"],
            ["payments", "fixed", 1, 100],
            ["payments", "removed", 2, (10 + 45) // 2],
            ["shop", "removed", 1, 7],
            [None, "removed", 1, 0],
        ],
        "The secrets in most repositories": [
            ["secret_hash", "rule_id", "repositories"],
            [found["everywhere"]["secret_hash"], "github-pat", 3],
            [found["twice"]["secret_hash"], "github-pat", 2],
        ],
        "Which repositories were not scanned": [
            ["target", "team", "health", "read_on", "losses"],
            [MISSING, "shop", "failing", None, 0],
            ["tools", None, "ok", "2024-04-01", 0],
            ["uploads", "shop", "ok", found["note"]["day"], 1],
        ],
    }


@pytest.mark.parametrize("engine", [DUCKDB, POLARS])
def test_examples_in_a_folder(engine: str, lake: Path, expected: Answers) -> None:
    """Every question of the guide has the expected columns and rows, in order."""
    assert answers(engine, str(lake)) == expected


@pytest.mark.parametrize("engine", [DUCKDB, POLARS])
def test_examples_in_a_bucket(engine: str, lake: Path, expected: Answers) -> None:
    """The three tables and the variables that the guide names are enough."""
    files = [file for name in ("secrets", "findings", "targets") for file in (lake / name).rglob("*") if file.is_file()]
    with LakeStore() as store:
        for file in files:
            store.answer("PUT", f"gossip/{file.relative_to(lake)}", {}, file.read_bytes(), {})
        named = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_ENDPOINT_URL", "AWS_ALLOW_HTTP")
        variables = {name: options_of(store.port)[name] for name in named}
        variables |= {"AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}
        assert answers(engine, f"s3://{BUCKET}/gossip", variables=variables) == expected


def test_gossip_gives_the_same_answers(lake: Path, expected: Answers) -> None:
    """`gossip query` takes the SQL unchanged, and `gossip findings` lists the secrets that the guide calls open."""
    results = {title: gossip("query", sql, "--lake", str(lake)).records for title, sql in questions(DUCKDB).items()}
    assert {title: [[*rows[0]], *([*row.values()] for row in rows)] for title, rows in results.items()} == expected
    listed = gossip("findings", "-f", "jsonl", "--lake", str(lake)).records
    assert Counter(one["target"] for one in listed) == {"api": 3, "web": 3, "uploads": 1, "tools": 3}


def test_the_comparison_notices_a_difference() -> None:
    """A different value and a missing question both count."""
    right = {"question": [["secrets"], [1]]}
    others = (right, {"question": [["secrets"], [2]]}, {})
    assert [compare({DUCKDB: right, SPARK: other}) for other in others] == [True, False, False]
