"""A secret is a value in a target, whichever rules found it; and the roles of its files."""

from __future__ import annotations

import random
import re
from pathlib import Path
from typing import Any

import duckdb
import pyarrow as pa
import pytest

from gossip.connectors.lake.expressions import HAS_FORMAT_SQL, ROLE_SQL
from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.found import Findings
from gossip.connectors.lake.liveness import secret_places
from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.status import open_findings
from gossip.connectors.lake.views import query
from gossip.engine.roles import NAMESPACES, PATTERNS, role_of
from gossip.engine.rules.cache import cached_builtin
from gossip.flows.findings.rows import list_rows
from gossip.flows.verify.candidates import candidates_of, checks_by_rule
from gossip.schemas.finding import FORMLESS_TAGS, KEY_TAGS, Finding, has_format
from gossip.schemas.ledger import Event
from gossip.schemas.roles import ROLE_RANKS
from tests.support.lake import START, digest, finding, shard, unit

GENERIC = ("generic",)


def by_rule(number: int, rule: str, **changes: Any) -> Finding:
    """An occurrence of secret 1 under a rule."""
    return finding(number, secret=1, rule_id=rule, finding_id=digest(rule), rule_fingerprint=digest(rule), **changes)


def event(kind: Any, one: Finding) -> Event:
    """Say that an occurrence is present or absent."""
    return Event(kind, finding_id=one.finding_id, occurrence_id=one.occurrence_id, commit="c")


def lake_of(folder: Path, findings: list[Finding], events: list[Event]) -> Location:
    """Write a lake."""
    writer = shard(folder)
    writer.add(unit(1, findings, events=events))
    writer.commit()
    return location(str(folder))


@pytest.fixture(scope="module")
def lake(tmp_path_factory: pytest.TempPathFactory) -> Location:
    """One value under three rules: in the history, in today's files, and retracted."""
    past = by_rule(1, "token", confidence=5, level="medium", role="settings")
    today = by_rule(2, "guess", tags=GENERIC, role="code", name_hash="ab")
    events = [event("absent", past), event("present", today), Event("retracted", rule_fingerprint=digest("gone"))]
    return lake_of(tmp_path_factory.mktemp("lake"), [past, today, by_rule(3, "gone", confidence=10, role="ci")], events)


def test_one_row_one_count_and_one_state(lake: Location) -> None:
    """It has the rule with a format, the highest valid level, and the role of today's place."""
    sql = "SELECT finding_id, level, confidence, state, places, paths, role, rule_ids, finding_ids FROM secrets"
    ids = sorted(map(digest, ("token", "guess", "gone")))
    assert list(query(lake, sql).rows()) == [
        (digest("token"), "high", 8, "present", 2, 2, "code", ["guess", "token"], ids)
    ]
    assert list(query(lake, "SELECT rule_id, state, role FROM findings").rows()) == [
        ("gone", "retracted", "ci"),
        ("guess", "present", "code"),
        ("token", "present", "settings"),
    ]
    assert open_findings(lake) == {digest("repo"): 1}


def test_rows_have_role_name_and_tags(lake: Location) -> None:
    """The list shows today's place under the secret's rule, whereas verification keeps the rules apart."""
    with Findings(lake, Wanted()) as found:
        places = [row.place for row in list_rows(found.summaries())]
    places += secret_places(lake, Wanted(rules=("guess",)), ("guess", "token"), "default", 9)[0]
    assert [(one.rule_id, one.path, one.role, one.name_hash, one.tags) for one in places] == [
        ("token", "src/file2.py", "code", "ab", ()),
        ("guess", "src/file2.py", "code", "ab", GENERIC),
    ]


@pytest.mark.parametrize(
    ("wanted", "total"),
    [
        (Wanted(rules=("guess",), roles=("test", "settings"), ids=(digest("gone"),)), 1),
        (Wanted(rules=("gone",)), 0),
        (Wanted(roles=("ci",)), 0),
        (Wanted(roles=("code",), paths=("src/file1.py",)), 0),
    ],
)
def test_filters_see_all_valid_places(lake: Location, wanted: Wanted, total: int) -> None:
    """A retracted finding still names its secret, but its rule and its places do not select it."""
    with Findings(lake, wanted) as found:
        assert found.total == total


def test_the_order_of_urgency(tmp_path: Path) -> None:
    """Each secret is newer than the one before it, so that age alone would reverse the list."""
    ordered = [
        finding(0, role="test", facts=(("expires", "2999-01-01"),)),
        finding(1, role="settings"),
        finding(2, role="settings", unreachable=True),
        finding(3, role="settings", tags=GENERIC),
        finding(4, role="settings", tags=GENERIC, level="medium", confidence=5),
        finding(5, role="settings", facts=(("expires", "2018-10-15T10:00:00Z"),)),
        finding(6, role="code", tags=GENERIC),
        finding(7, role="settings", level="low", confidence=3),
    ]
    place = lake_of(tmp_path, ordered, [event("absent", one) for one in ordered[1:3]])
    with Findings(place, Wanted(), urgent_first=True) as found:
        assert [row["finding_id"] for row in found.rows()] == [one.finding_id for one in ordered]


def test_sql_and_python_agree() -> None:
    """The paths are made of the words in the patterns, so that new patterns are covered too."""
    rng = random.Random(1)
    words = sorted({*re.findall(r"\w+", " ".join((NAMESPACES, *(text for _, text in PATTERNS)))), "設定", "it's"})
    paths = ["", "-", "<commit message>", "0/17#key", "src/main/java/com/example/test/Db.java", "envs/test/a.yml"]
    paths += ("".join(rng.choice("//..-_") + word for word in rng.sample(words, 3))[1:] for _ in range(3000))
    tags = sorted({*KEY_TAGS, *FORMLESS_TAGS, "cloud"})
    rows = [(path, tuple(rng.sample(paths, n)), rng.sample(tags, rng.randrange(3))) for path in paths for n in (0, 2)]
    table = pa.table(
        [*zip(*rows, strict=True), pa.nulls(len(rows), pa.string())], ["path", "container_path", "tags", "role"]
    )
    expected = [(role_of(path, members), has_format(own)) for path, members, own in rows]
    with duckdb.connect() as connection:
        assert connection.from_arrow(table).select(f"{ROLE_SQL}, {HAS_FORMAT_SQL}").fetchall() == expected
    assert {role for role, _ in expected} == ROLE_RANKS.keys()


def test_a_role_does_not_keep_a_secret_from_verification() -> None:
    """Only the first match was `high` before its file was known."""
    rules = cached_builtin(None)
    check = checks_by_rule(rules, rules)["slack-webhook-url"]._replace(rule_id="token", depends_on_role=True)
    cases = enumerate([(3, "test"), (2, "test"), (3, "code")])
    places = [finding(n, confidence=confidence, role=role).secret_place() for n, (confidence, role) in cases]
    candidates, left_out = candidates_of(places, {"token": check}, "high", START)
    assert ([one.places for one in candidates], left_out) == ([(places[0],)], {"below-level": 2})
