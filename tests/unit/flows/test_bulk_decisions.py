"""`gossip findings` with labels, owners and groups, and decisions by filters. The commands run in this process."""

from __future__ import annotations

import io
import json
import re
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.location import location
from gossip.connectors.lake.reader import LakeReader
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.flows.cli.group import cli
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import VerificationResult
from gossip.schemas.triage import Verdict
from tests.support.lake import START, asking, digest, finding, record_askings, shard, unit

pytestmark = pytest.mark.slow
Run = Callable[[str], tuple[int, str]]
SHARED = digest("secret", 1)[:8]
BEFORE = ["open", "open", "accepted", "open", "open"]
_OWNED = """
CREATE VIEW secrets AS SELECT * REPLACE (
  if(target = 'shop', MAP {'team': 'pay', 'tier': '1'}, MAP {}) AS labels,
  CASE first_line WHEN 2 THEN ['@Ann', '@ops'] WHEN 3 THEN ['@ann'] ELSE [] END AS owners,
  if(first_line = 2, TIMESTAMPTZ '2025-06-07 08:09:10Z', NULL) AS removed_date,
  if(first_line = 6, 'retired', status) AS status
) FROM stored
"""


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a lake with findings 1 to 5. Findings 1 and 3 are one live secret in two targets, and 3 is accepted."""
    folder = tmp_path_factory.mktemp("bulk")
    writer = shard(folder)
    shop = [finding(1, role="code"), finding(2, level="low", rule_id="weak")]
    site = [finding(3, secret_hash=digest("secret", 1)), finding(4, author="Bob"), finding(5)]
    for number, (name, found) in enumerate((("shop", shop), ("site", site))):
        writer.add(unit(number, found, target=name, target_id=digest(name)))
    writer.commit()
    record_askings(folder, asking(1, VerificationResult("live")))
    record_verdicts(location(str(folder)), [Verdict(digest("finding", 3), "accepted", "Ann", START, "a\x1b[2J")])
    update(location(str(folder)))
    return folder


@pytest.fixture
def lake(original: Path, tmp_path: Path) -> Path:
    """Return a copy of the lake."""
    return shutil.copytree(original, tmp_path / "lake")


@pytest.fixture
def run(lake: Path, capfd: pytest.CaptureFixture[str]) -> Run:
    """Return a function that gives the exit code and all output of `gossip findings` with some words."""

    def ran(words: str) -> tuple[int, str]:
        with pytest.raises((SystemExit, MisuseError)) as ended:
            cli.main(["findings", "--lake", str(lake), *shlex.split(words)], "gossip")
        text = "".join(capfd.readouterr())
        return (ended.value.code, text) if ended.type is SystemExit else (2, f"{text}{ended.value}")

    return ran


@pytest.fixture
def owned(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the view `secrets` labels, owners, a date of removal and a retired row, without the events for them."""
    add = LakeReader.add_stored

    def add_owned(reader: LakeReader, table: str, view: str) -> bool:
        if table != "secrets":
            return add(reader, table, view)
        return add(reader, table, "stored") and bool(reader.connection.execute(_OWNED))

    monkeypatch.setattr(LakeReader, "add_stored", add_owned)


def statuses(lake: Path) -> list[str]:
    """Return the status of each finding."""
    return [row[0] for row in query(location(str(lake)), "SELECT status FROM findings ORDER BY first_line").rows()]


def test_one_secret_everywhere_and_back(run: Run, lake: Path) -> None:
    """The count comes first, nothing is written without consent, and undo restores every field."""
    before = run("--status all")
    count = (
        "The filters match 2 secrets in 2 targets.\n"
        "  status  accepted (1), open (1)\n  level   high (2)\n  rule    token (2)\n  target  shop (1), site (1)\n"
        "Warning: 2 of them worked when last verified. A fixed secret that still works will be open again.\n"
    )
    fix = f"fix --secret {SHARED}"
    assert run(fix) == (2, f"{count}nothing was changed; without a terminal, give --yes to confirm")
    assert run(f"{fix} --yes --dry-run") == (0, f"{count}gossip: nothing was changed, because of --dry-run\n")
    assert run(f"fix {digest('finding', 1)} --dry-run") == (0, "gossip: would mark 1 finding as fixed\n")
    assert run(f"{fix} --yes --author Bob")[1].endswith(f" findings undo 2 --lake {lake}\n")
    assert run("undo 1 --dry-run")[1].splitlines()[2] == (
        "Undoing it restores the earlier status of 0 findings, and keeps the later decisions on 1."
    )
    assert run("undo")[0] == 2
    assert statuses(lake) == ["fixed", "open", "fixed", "open", "open"]
    assert run("undo --yes --author Cleo")[0] == 0
    assert run("--status all") == before
    assert run("undo 2 --yes") == (2, "decision 2: Cleo has undone it already")
    assert re.sub(r"\d{4}-.*? UTC", "TIME", run("history")[1]).splitlines() == [
        "Decision 2, TIME: Bob marked 2 findings as fixed",
        "  Undone by Cleo, TIME",
        "Decision 1, TIME: Ann marked 1 finding as accepted",
        "  Reason: a\\x1b[2J",
    ]
    assert [one["undone_by"] for one in json.loads(run("history -f json")[1])["decisions"]] == ["Cleo", None]


def test_only_the_counted_secrets_are_decided(run: Run, lake: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a yes confirms, and a secret that a scan adds during the question stays open."""

    def confirm(*_given: object, **_named: object) -> bool:
        writer = shard(lake)
        writer.add(unit(9, [finding(9)]))
        writer.commit()
        return True

    monkeypatch.setattr("gossip.flows.findings.deciding.is_terminal", lambda _: True)
    for answer in ("n\n", "\n", ""):
        monkeypatch.setattr("sys.stdin", io.StringIO(answer))
        assert run("fix --level high")[0] == 2
    monkeypatch.setattr("click.confirm", confirm)
    assert run("false --level high --reason samples")[0] == 0
    assert statuses(lake) == ["false", "open", "accepted", "false", "false", "open"]


@pytest.mark.parametrize(
    ("words", "chosen"),
    [
        ("fix --status unknown", "open (4)"),
        ("fix --status all", "open (4), accepted (1)"),
        ("fix --added-by bob", "open (1)"),
        ("accept --reason x --until 9999-12-31 --added-until 2025-01-03", "open (2)"),
        (f"false --reason x --secret {digest('finding', 3)}", "open (1)"),
        ("reopen --target site", "accepted (1)"),
    ],
)
def test_what_filters_select(run: Run, words: str, chosen: str) -> None:
    """Earlier decisions are replaced only on request."""
    assert run(f"{words} --dry-run")[1].splitlines()[1] == f"  status  {chosen}"


@pytest.mark.parametrize(
    ("words", "why"),
    [
        ("fix --yes --author Bob", "Give the ids"),
        ("fix --yes --path a b", "either ids or filters"),
        ("fix --yes --added-by ''", "needs a text"),
        ("fix --yes --added-until soon", "--added-until 'soon'"),
        ("fix --yes --secret ''", "at least 8 hex digits"),
        ("fix --yes --secret 00000000", "no such hash"),
        ("fix --yes --label team", "not NAME=GLOB"),
        ("fix --yes --live --author 'x (undid decision 1 at 2026-01-01T00:00:00Z)'", "only a name"),
        ("--author bob fix --yes --live", "give --added-by after fix"),
        ("undo 7 --yes", "not in the lake"),
        ("--group-by team", "give label:NAME"),
    ],
)
def test_refusals(run: Run, lake: Path, words: str, why: str) -> None:
    """Nothing is written."""
    code, text = run(words)
    assert (code, why in text, statuses(lake)) == (2, True, BEFORE), text


@pytest.mark.usefixtures("owned")
@pytest.mark.parametrize(
    ("words", "rows"),
    [
        ("--group-by label:team", [("pay", 2), (None, 1)]),
        ("--group-by label:team --group-by label:tier --level low", [("pay", "1", 1)]),
        ("--group-by owner", [("@ann", 2), ("@ops", 1), (None, 1)]),
        (
            "--group-by label --group-by owner --owner @OP*",
            [("team=pay", "@ann", 1), ("team=pay", "@ops", 1), ("tier=1", "@ann", 1), ("tier=1", "@ops", 1)],
        ),
        ("--group-by rule --label team=p* --label tier=1", [("token", 1), ("weak", 1)]),
        ("--group-by target --label team= --owner ''", [("site", 1)]),
        ("--group-by status --group-by state --status retired", [("retired", "unknown", 1)]),
        ("--group-by secret --group-by liveness --live --status all", [(digest("secret", 1), "live", 2)]),
        ("--group-by role --group-by author --group-by level --live", [("code", "ann@example.com", "high", 1)]),
        ('--group-by "label:a\'?\udcff"', [(None, 3)]),
        ("--group-by target --label team=\udcff", []),
    ],
)
def test_groups(run: Run, lake: Path, words: str, rows: list[tuple]) -> None:
    """They need no data file but those of the table `secrets`."""
    keep_only_secrets(lake)
    code, text = run(words)
    assert (code, [tuple(json.loads(line).values())[:-4] for line in text.splitlines()]) == (bool(rows), rows)


def keep_only_secrets(lake: Path) -> None:
    """Delete the data files of all other tables."""
    for file in set(lake.glob("*/*.parquet")) - set(lake.glob("secrets/*")):
        file.unlink()


def test_the_columns_and_the_limit_of_groups(run: Run) -> None:
    """The limit counts groups."""
    assert run("--group-by rule -f csv --limit 1")[1].splitlines() == [
        "rule,secrets,high,live,targets,oldest",
        "token,3,3,1,2,2025-01-02",
        "gossip: 1 more; --limit 0 shows all 2",
    ]


@pytest.mark.usefixtures("owned")
def test_every_output_has_the_removal_the_labels_and_the_owners(run: Run, lake: Path) -> None:
    """Only `locations` follows them, in CSV. The list takes them from the table `secrets` alone."""
    assert list(json.loads(run("--live")[1]).items())[-3:] == [
        ("removed_date", "2025-06-07T08:09:10.000000Z"),
        ("labels", {"team": "pay", "tier": "1"}),
        ("owners", ["@Ann", "@ops"]),
    ]
    assert [line.split(",")[-4:-1] for line in run("--live -f csv")[1].splitlines()] == [
        ["removed_date", "labels", "owners"],
        ["2025-06-07T08:09:10.000000Z", "team=pay;tier=1", "'@Ann;@ops"],
    ]
    shown = re.findall(r"(?m)^  (?:labels|owners|removed) +(.*)", run(f"show {digest('finding', 1)}")[1])
    assert shown == ["team=pay, tier=1", "@Ann, @ops", "2025-06-07 08:09:10 UTC"]
    keep_only_secrets(lake)
    note = run("--live -f table")[1].splitlines()[-1]
    assert note.strip() == "removed on 2025-06-07, owned by @Ann @ops, team=pay tier=1"
