"""`gossip scan --share`, a watch with `share:`, and `gossip status` of them, as their users meet them."""

from __future__ import annotations

import json
import re
import signal
from collections import Counter
from typing import TYPE_CHECKING, Any

import pytest

from tests.chaos.lab import SHARE, Fleet, Lab, served_fleet, undisturbed
from tests.chaos.test_share import arrived, found, held_at
from tests.support.cli import Ran, gossip
from tests.support.fleet import add_commit
from tests.support.lake_store import BUCKET, LakeStore, storage_options
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

REPOSITORIES = 40
Rows = list[tuple[Any, ...]]


@pytest.fixture(scope="module")
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """Repositories that do not change."""
    yield from served_fleet(tmp_path_factory.mktemp("fleet"), REPOSITORIES)


@pytest.fixture(scope="module")
def expected(fleet: Fleet, tmp_path_factory: pytest.TempPathFactory) -> Rows:
    """Their rows in the lake of a scan without a share."""
    return undisturbed(tmp_path_factory.mktemp("undisturbed"), fleet)


@pytest.fixture
def few(tmp_path: Path) -> Iterator[Fleet]:
    """Four repositories for one test; the second and the fourth have two secrets each."""
    yield from served_fleet(tmp_path / "fleet", 4)


def plain(fleet: Fleet, lake: Path, *more: str, share: str = SHARE) -> Ran:
    """The shortest line of a shared scan: no state, no key."""
    line = ["scan", "--share", share, "--lake", str(lake), "--rules", str(fleet.rules), "--targets", str(fleet.listed)]
    return gossip(*line, "-j1", *more)


def words(ran: Ran) -> list[str]:
    """Lines of stderr without times."""
    return [re.sub(r"^\S+Z gossip: | in [\d.]+ s,|as \S+;", "", line) for line in ran.error_lines]


def test_the_shortest_line(few: Fleet, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It says what it is part of and what to do next, leaves nothing on the machine, and is not done twice."""
    lake, temporary = tmp_path / "lake", tmp_path / "tmp"
    temporary.mkdir()
    monkeypatch.setenv("TMPDIR", str(temporary))
    first = plain(few, lake)
    assert (first.code, len(first.findings), list(temporary.iterdir())) == (1, 4, [])
    assert words(first)[0] == "joined the share test  its lake has 256 shards"
    assert words(first)[1].startswith("no tenant key is given")
    assert words(first)[-3:-1] == [
        "The share test is done; this machine had 4 of 4 targets",
        "Next: see what all machines found; a later scan takes another name:",
    ]
    assert words(first)[-1].endswith(f" gossip findings --lake {lake}")  # behind `python -m`, if it is not on the path
    add_commit(few.folder / "r0000.git", {"new": plain_token(99)})
    again, later = plain(few, lake), plain(few, lake, share="later")
    assert (again.code, again.findings, again.summary["documents"]) == (0, [], 0)
    assert words(again)[-3] == "The share test is done; this machine had 0 of 4 targets"
    assert [finding["path"] for finding in later.findings] == ["new"]
    runs = gossip("query", "--lake", str(lake), "-f", "jsonl", "SELECT findings FROM runs ORDER BY started_at")
    assert runs.records == [{"findings": 4}, {"findings": 1}]


def test_requests(fleet: Fleet, expected: Rows, tmp_path: Path) -> None:
    """At most 20 a repository, though a few repositories bear all that a run costs once."""
    line = ["scan", "-q", "-j2", "--rules", str(fleet.rules), "--targets", str(fleet.listed)]
    for more in (["--state", str(tmp_path / "state")], ["--share", SHARE]):
        with LakeStore() as store:
            ran = gossip(*line, "--lake", f"s3://{BUCKET}/lake", *storage_options(store.port), *more)
            assert (ran.code, len(ran.findings)) == (1, len(found(expected)))
            assert len(store.requests) <= 20 * REPOSITORIES, Counter(store.requests).most_common(9)


def test_a_late_machine_gets_work(fleet: Fleet, expected: Rows, tmp_path: Path) -> None:
    """The first takes no more than it is working on; both end when all is done, and `status` tells their parts."""
    with Lab(tmp_path, fleet) as lab:
        first, gate = held_at(lab, lab.scan, "a", "before-open")
        lab.until(lambda: arrived(gate))
        second = lab.scan("b")
        lab.until(lambda: lab.status()["lanes"]["free"] == 0 and len(second.findings) > REPOSITORIES / 2)
        assert second.process.poll() is None
        gate.touch()
        assert {first.end(), second.end()} <= {0, 1}
        assert (lab.rows(), lab.violations()) == (expected, [])
        assert sorted(f["occurrence_id"] for f in first.findings + second.findings) == found(expected)
        status = json.loads(gossip("status", "--lake", lab.uri, "--share", SHARE, "-f", "json").out)
        totals = [sum(machine[name] for machine in status["machines"]) for name in ("rounds", "findings", "lanes")]
        assert (totals, status["lanes"]["held"], status["targets"]) == ([REPOSITORIES, REPOSITORIES, 0], 0, 40)
        lines = gossip("status", "--state", str(first.folder / "state"), "--share", SHARE).out.decode().splitlines()
        assert (lines[3], lines[-1]) == ("Machines: 2 left", "Parked: nothing")


def test_a_signal_gives_the_shards_back(fleet: Fleet, expected: Rows, tmp_path: Path) -> None:
    """Nobody waits for the lease, here of an hour, and no death is counted."""
    with Lab(tmp_path, fleet) as lab:
        first, gate = held_at(lab, lambda name, **env: lab.scan(name, "--lease", "1h", **env), "a", "after-ledger", 3)
        lab.until(lambda: arrived(gate))
        first.signal(signal.SIGTERM)
        gate.touch()
        assert first.end() == 143
        assert first.said.endswith("Next: run it again, or leave the rest to the other machines\n")
        assert (lab.status()["lanes"]["held"], lab.rows("SELECT * FROM runs")) == (0, [])
        assert (lab.scan("b").end(), lab.rows(), lab.violations()) == (1, expected, [])


@pytest.mark.parametrize("whom", ["worker", "machine"])
def test_a_target_that_kills_is_parked(whom: str, few: Fleet, tmp_path: Path) -> None:
    """After three deaths, and none of those beside it; `unpark` lets the same line try it again."""
    killer = few.urls[1]
    with Lab(tmp_path, few) as lab:
        codes = [lab.scan("a", GOSSIP_TEST_KILLER=f"r0001:{whom}").end()]
        while codes[-1] < 0:
            codes.append(lab.scan("a", GOSSIP_TEST_KILLER=f"r0001:{whom}").end())
        assert codes == [*([-signal.SIGKILL] * 3 if whom == "machine" else ()), 3], lab.said()
        assert lab.hosts[-1].said.count("was killed by SIGKILL") == (3 if whom == "worker" else 0)
        assert lab.status()["parked_targets"] == {killer: "machines died each time it was scanned"}
        assert lab.rows("SELECT DISTINCT target FROM occurrences") == [(few.urls[3],)]
        assert lab.rows("SELECT status FROM runs") == [("incomplete",)]
        place = ("--lake", lab.uri, "--share", SHARE)
        assert gossip("unpark", *place, "other").error_lines[0].startswith("gossip: other: not parked in the share")
        said = gossip("unpark", *place, killer).out
        assert said == b"1 target and 0 units will be tried again when the scan is run again\n"
        assert (lab.scan("b").end(), lab.status()["parked_targets"]) == (1, {})
        assert Counter(f["target"] for f in lab.hosts[-1].findings) == {killer: 2}


def test_a_target_that_is_not_there(few: Fleet, tmp_path: Path) -> None:
    """It is tried three times without a pause, reported once, and listed for whoever asks later."""
    gone = few.urls[0].replace("r0000", "gone")
    ran = plain(few, tmp_path / "lake", gone)
    assert (ran.code, len(ran.findings), ran.summary["losses"]) == (3, 4, {"unreadable": 1})
    assert sum(line.startswith(f"not scanned: unreadable {gone}: ") for line in words(ran)) == 3
    lines = gossip("status", "--lake", str(tmp_path / "lake"), "--share", SHARE).out.decode().splitlines()
    assert lines[-4:-2] == ["Parked:", f"  {gone}: could not be read in full"]
    assert (lines[0], lines[2].partition(": since ")[0]) == (
        "Failing (cannot be read in full): 1 of 5 targets",
        f"    {gone}",
    )


def test_a_machine_that_reaches_no_repository(few: Fleet, tmp_path: Path) -> None:
    """What it cannot read is left to one that can."""
    with Lab(tmp_path, few) as lab:
        blind = lab.scan("a")
        blind.network.cut()
        lab.until(lambda: "not scanned" in blind.said)
        assert (lab.scan("b").end(), blind.end()) == (1, 0), lab.said()
        assert (len(found(lab.rows())), lab.status()["parked_targets"]) == (4, {})


def test_others_terms_are_refused(few: Fleet, tmp_path: Path) -> None:
    """Before an output is made; the order of the list is no difference."""
    lake, key, output = tmp_path / "lake", tmp_path / "key", tmp_path / "out.jsonl"
    key.write_text("77" * 32)
    assert plain(few, lake).code == 1
    for more, why in (
        (["--tenant-key-file", str(key)], "has another tenant key"),
        (["--decode", "off"], "was begun with other rules, options or another version"),
        ([few.urls[0].replace("r0000", "more")], "was begun with other targets"),
        (["--branch", "main"], "was begun with other targets"),
    ):
        ran = plain(few, lake, "-o", str(output), *more)
        assert (ran.code, len(ran.error_lines), output.exists()) == (2, 1, False)
        assert ran.error_lines[0].startswith(f"gossip: {lake}/_share/test: this share {why}")
    assert plain(few, lake, few.urls[3]).code == 0


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("scan --share a URL", "--share: give --lake URI too"),
        ("scan --share a/b --lake lake URL", "share 'a/b': a name has"),
        ("scan --share a --lake lake .", ".: a path may be something else on each machine"),
        ("scan --share a --lake lake -", "standard input cannot be shared"),
        ("scan --share a --lake lake --lease soon URL", "--lease soon: not a duration"),
        ("scan --share a --lake lake --lease 1s URL", "lease of 1 s: must be between 2 s and one day"),
        ("scan --share a --lake lake --since HEAD~1 URL", "--share and --since exclude each other"),
        ("scan --same-paths .", "--lease and --same-paths are for a scan on several machines"),
        ("scan --targets none.txt", "none.txt: No such file"),
        ("scan --targets /dev/null", "--targets /dev/null: names no target"),
        ("status --lake lake --share a", "no share a there"),
        ("status --lake lake", "--lake is for a share"),
    ],
)
def test_misuse(line: str, said: str, tmp_path: Path) -> None:
    """One line, and nothing is made."""
    ran = gossip(*line.replace("URL", "https://127.0.0.1:1/a.git").split(), cwd=tmp_path)
    assert (ran.code, ran.out, len(ran.error_lines), list(tmp_path.iterdir())) == (2, b"", 1, [])
    assert said in ran.error_lines[0]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_list_as_people_save_it(encoding: str, few: Fleet, tmp_path: Path) -> None:
    """Also without a share, and from a pipe."""
    data = f"# all\r\n\r\n  {few.urls[1]} \r\n{few.urls[3]}".encode(encoding)
    (tmp_path / "list").write_bytes(data)
    for place in ("list", "-"):
        ran = gossip("scan", "--rules", str(few.rules), "--targets", place, stdin=data, cwd=tmp_path)
        assert (ran.summary["targets"], len(ran.findings)) == ([few.urls[1], few.urls[3]], 4)


def test_paths_that_all_see(few: Fleet, tmp_path: Path) -> None:
    """Folders and repositories on shared storage; one of them is a clone of a URL in the list."""
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree" / "a").write_bytes(plain_token(77))
    ran = plain(few, tmp_path / "lake", "--same-paths", str(tmp_path / "tree"), str(few.folder / "r0001.git"))
    assert (ran.code, len(ran.findings)) == (1, 7)


def test_from_one_machine_to_a_share(few: Fleet, tmp_path: Path) -> None:
    """A lake of one machine keeps its 16 shards, and nothing is scanned again; a share's takes no other writer."""
    with Lab(tmp_path, few) as lab:
        alone = ["scan", "--lake", lab.uri, "--rules", str(few.rules), *few.urls]
        assert lab.start("a", *alone).end() == 1
        rows, shared = lab.rows(), lab.scan("b")
        assert (shared.end(), shared.findings, lab.rows()) == (0, [], rows)
        assert "its lake has 16 shards" in shared.said
    assert plain(few, tmp_path / "shared").code == 1
    ran = gossip("scan", "--state", str(tmp_path / "other"), "--lake", str(tmp_path / "shared"), *few.urls)
    assert (ran.code, ran.findings) == (2, [])
    assert "machines share this lake, in 256 shards" in ran.error_lines[-1]


def test_a_watch_is_balanced(fleet: Fleet, expected: Rows, tmp_path: Path) -> None:
    """Who joins is given its part, who leaves gives it back; nobody fails on the way, or tells what another has."""
    with Lab(tmp_path, fleet) as lab:

        def held() -> list[int]:
            return sorted(machine["lanes"] for machine in lab.status()["machines"])

        first = lab.watch("a")
        lab.until(lambda: len(first.findings) == REPOSITORIES)
        (shards,) = held()
        others = [lab.watch("b"), lab.watch("c")]
        lab.until(lambda: held() == sorted(shards // 3 + (n < shards % 3) for n in range(3)))
        assert [host.end(signal.SIGTERM) for host in others] == [0, 0]
        lab.until(lambda: held() == [shards])
        assert (first.end(signal.SIGTERM), held(), lab.status()["lanes"]["held"]) == (0, [], 0)
        assert (lab.rows(), [host.findings for host in others]) == (expected, [[], []])


def test_a_shard_that_comes_back(few: Fleet, tmp_path: Path) -> None:
    """What another machine has committed meanwhile is known, and fences nobody."""
    with Lab(tmp_path, few) as lab:

        def push(base: int) -> None:
            for number in range(4):
                add_commit(few.folder / f"r{number:04d}.git", {f"new{base}": plain_token(base + number)})
            lab.until(lambda: sum(len(host.findings) for host in lab.hosts) == 4 + base // 25)

        first = lab.watch("a", "-j", "2")
        lab.until(lambda: len(first.findings) == 4)
        second = lab.watch("b")
        lab.until(lambda: len([each for each in lab.status()["machines"] if each["lanes"]]) == 2)
        push(100)
        assert second.end(signal.SIGTERM) == 0
        push(200)
        assert (first.end(signal.SIGTERM), len(found(lab.rows())), lab.violations()) == (0, 12, [])
        assert second.findings
        assert "starting again" not in first.said or "lease expired" in lab.said()  # a loaded machine may be late


def test_a_watch_parks_what_kills_it(few: Fleet, tmp_path: Path) -> None:
    """It goes on with the rest, and takes the target up again once it is unparked."""
    with Lab(tmp_path, few) as lab:
        first = lab.watch("a", GOSSIP_TEST_KILLER="r0001:worker")
        lab.until(lambda: "not scanned: parked" in first.said and lab.status()["parked_targets"])
        assert list(lab.status()["parked_targets"]) == [few.urls[1]]
        assert first.end(signal.SIGTERM) == 0
        second = lab.watch("b")
        lab.until(lambda: lab.status()["lanes"]["free"] == 0)
        assert (
            gossip("unpark", "--lake", lab.uri, "--share", SHARE).out == b"1 target and 0 units will be tried again\n"
        )
        lab.until(lambda: len(found(lab.rows())) == 4)
        assert (second.end(signal.SIGTERM), lab.status()["parked_targets"]) == (0, {})
