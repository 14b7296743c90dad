"""Machines of a share divide a large bucket or folder, and leave the lake that one machine would."""

from __future__ import annotations

import signal
from pathlib import Path
from zlib import crc32

import pytest

from tests.chaos.lab import SHARE
from tests.chaos.range_lab import FILES, RangeLab, large_target, summary_of
from tests.support.cli import TOKEN_RULES, gossip
from tests.support.repos import plain_token

LEAKING = [name for name, data in FILES.items() if data.startswith(b"value")]
LEASE = ("--lease", "15")
SLOW = {"GOSSIP_TEST_RANGES": "0.25"}


@pytest.fixture
def scene(request, tmp_path):
    """A lab for shared scans, one for lone scans of the same target, and the mock of S3."""
    for name in ("shared", "lone"):
        (tmp_path / name).mkdir()
    with (
        large_target(tmp_path / "target", getattr(request, "param", "bucket")) as (fleet, service),
        RangeLab(tmp_path / "shared", fleet) as lab,
        RangeLab(tmp_path / "lone", fleet) as lone,
    ):
        lab.unit_seconds = 0
        yield lab, lone, service


def together(lab, *more, share=SHARE, **env):
    """Let a slow owner and a fast helper scan, and return both once they have ended."""
    owner = lab.scan("owner", *LEASE, *more, share=share, **SLOW, **env)
    lab.until(lambda: lab.ranges(share) or owner.process.poll() is not None)
    helper = lab.scan("helper", *LEASE, *more, share=share, **env)
    owner.end(), helper.end()
    return owner, helper


@pytest.mark.parametrize("scene", ["bucket", "folder"], indirect=True)
def test_the_lake_is_that_of_lone_scans(scene):
    """In a first scan, in one that reads nothing, after objects have come and gone, and after a change of rules."""
    lab, lone, service = scene
    options = ("--exclude", "assets/a*")
    whole, (owner, helper) = summary_of(lone.alone(*options)), together(lab, *options)
    read = [summary_of(host)["documents"] for host in (owner, helper)]
    assert ([owner.end(), helper.end()], sum(read), all(read)) == ([1, 0], whole["documents"], True), lab.said()
    assert [summary_of(owner)[name] for name in ("findings", "skipped")] == [whole["findings"], whole["skipped"]]
    assert "This machine helped with 1 large target; the owner reports those findings" in helper.said
    assert lab.tables() == lone.tables()
    assert list(Path(lab.uri).glob("_share/*/ranges/*/results")) == []

    again = lab.scan("again", *options, share="again")
    assert (again.end(), summary_of(again)["documents"], lab.tables()) == (0, 0, lone.tables())

    service.put({"new.txt": plain_token(99)})
    for name in LEAKING[::2]:
        del service.objects[name]
        (lab.fleet.folder / "tree" / name).unlink(missing_ok=True)
    lab.fleet.rules.write_text(TOKEN_RULES + '[[rules]]\nid = "line"\nregex = "line 33[0-9]"\nkeywords = ["line"]\n')
    lone.alone(*options), together(lab, *options, share="changed")
    assert (lab.tables(), lab.violations()) == (lone.tables(), [])
    assert {row[0] for row in lab.rows()} == {"found", "present", "absent"}


def test_a_lone_scan_after_a_divided_one_reads_nothing(scene):
    """The lake was begun without a share, when the bucket was still small."""
    lab, _, service = scene
    objects, service.objects = service.objects, {}
    service.put({"first.txt": b"text"})
    lab.alone()
    service.objects |= objects
    together(lab)
    service.read.clear()
    assert (len(lab.ranges()) > 1, lab.alone().end(), service.read) == (True, 0, [])


def test_a_small_target_is_not_divided(scene):
    """It has no records, and `status` does not mention it."""
    lab, _, service = scene
    service.objects = {name: service.objects[name] for name in LEAKING[:5]}
    assert (lab.scan("a").end(), lab.ranges(), "large_targets" in lab.status()) == (1, [], False)


def test_a_stopped_scan_goes_on_from_its_cursor(scene):
    """`status` shows the cursor, and the next machine neither lists nor reads what precedes it."""
    lab, lone, service = scene
    first = lab.scan("a", **SLOW)
    lab.until(lambda: any(one.objects for one in lab.ranges()))
    assert first.end(signal.SIGTERM) == 143
    (target,) = lab.status()["large_targets"]
    cursor = target["shards"][0]["cursor"]
    before = [name for name in FILES if name <= cursor]
    amounts = {"objects": len(before), "bytes": sum(len(FILES[name]) for name in before)}
    shard = {"after": None, "last": None, "cursor": cursor, "state": "free", "machine": None, **amounts}
    assert target == {"target": service.url(), "ended": False, "shards": [shard], **amounts}
    text = gossip("status", "--lake", lab.uri, "--share", SHARE).out.decode()
    assert f"Large target {service.url()}: 1 shard (1 free), {len(before)} objects" in text
    assert f"    scanned up to {cursor}\n" in text

    service.requests.clear(), service.read.clear()
    lab.scan("b").end()
    assert next(one.query.get("start-after") for one in service.requests if one.key is None) == cursor
    assert set(service.read) == FILES.keys() - before
    lone.alone()
    assert lab.tables() == lone.tables()


@pytest.mark.parametrize("scene", ["folder"], indirect=True)
def test_an_empty_mount_point_does_not_complete_a_scan(scene):
    """The machine that takes over cannot read the target. The scan goes on once the files are there again."""
    lab, lone, _ = scene
    first, tree = lab.scan("a", **SLOW), lab.fleet.folder / "tree"
    lab.until(lambda: any(one.objects for one in lab.ranges()))
    first.end(signal.SIGTERM)
    mounted = tree.rename(tree.with_name("elsewhere"))
    tree.mkdir()
    assert (lab.scan("b").end(), list(lab.status()["parked_targets"])) == (3, [str(tree)]), lab.said()
    mounted.rename(tree)
    gossip("unpark", "--lake", lab.uri, "--share", SHARE)
    lab.scan("c").end(), lone.alone()
    assert lab.rows() == lone.rows()


def test_nothing_is_removed_while_a_range_cannot_be_listed(scene):
    """The scan is incomplete and parks the target. Once the listing works, the removal is noticed."""
    lab, _, service = scene
    lab.scan("a", share="first").end()
    del service.objects[LEAKING[-1]]
    service.odd = lambda request, usual: service.denied if request.key is None and b"users/" in usual.body else None
    assert (lab.scan("a").end(), list(lab.status()["parked_targets"])) == (3, [service.url()]), lab.said()
    assert [shard["state"] for shard in lab.status()["large_targets"][0]["shards"]] == ["failed"]
    assert [row for row in lab.rows() if row[0] == "absent"] == []
    service.odd = lambda _request, _usual: None
    assert (lab.scan("a", share="mended").end(), [row[0] for row in lab.rows()].count("absent")) == (0, 1)


@pytest.mark.parametrize("refused", ["listings", "objects"])
def test_a_helper_without_access_costs_nothing(scene, refused):
    """Its ranges go back to the owner, and no unit has a failed attempt."""
    lab, lone, service = scene

    def odd(request, _usual):
        stranger = "stranger" in request.headers["Authorization"]
        return service.denied if stranger and (request.key is None) == (refused == "listings") else None

    service.odd, gate = odd, lab.folder / "gate"
    owner = lab.scan("owner", *LEASE, GOSSIP_TEST_HOLD=f"before-unit:{gate}")
    lab.until(lab.ranges)
    helper = lab.scan("helper", *LEASE, AWS_ACCESS_KEY_ID="stranger")
    lab.until(lambda: "a part of it is left to other machines" in helper.said)
    gate.touch()
    lone.alone()
    assert ([owner.end(), helper.end()], lab.tables()) == ([1, 0], lone.tables()), lab.said()


@pytest.mark.parametrize("order", ["by folder", "none at the end"])
def test_a_store_with_another_order_loses_nothing(scene, order):
    """The order shows only late in the listing. The target is then divided again, or scanned by its owner."""
    lab, lone, service = scene
    service.put({f"users-old/{number}": plain_token(number) for number in range(50, 60)})
    if order == "by folder":
        service.order = lambda key: key.split("/")
    else:
        service.order = lambda key: f"u{crc32(key.encode())}" if key.startswith("users") else key
    owner = lab.scan("owner", *LEASE, GOSSIP_TEST_RANGES="0.03")
    lab.until(lab.ranges)
    helper = lab.scan("helper", *LEASE)
    lone.alone()
    assert ([owner.end(), helper.end()], lab.rows()) == ([1, 0], lone.rows()), lab.said()
    assert ("does not list keys in order" in owner.said) == (order != "by folder")
    heads = "SELECT kind, version FROM ledger_rows WHERE kind IN ('head', 'totals') ORDER BY ALL"
    assert lab.rows(heads) == lone.rows(heads)


@pytest.mark.parametrize("scene", ["bucket", "folder"], indirect=True)
def test_a_watch_divides_its_rounds(scene):
    """A second machine helps with the first round, and a later change is found as usual."""
    lab, _, service = scene
    first = lab.watch("a", **SLOW)
    lab.until(lab.ranges)
    second = lab.watch("b")
    lab.until(lambda: len(lab.rows()) == 2 * len(LEAKING))
    assert "this machine helps to scan it" in second.said + first.said
    service.put({"new.txt": plain_token(99)})
    if (tree := lab.fleet.folder / "tree").exists():
        (tree / "new.txt").write_bytes(plain_token(99))
    lab.until(lambda: len(lab.rows()) == 2 * len(LEAKING) + 2)
    assert [host.end(signal.SIGTERM) for host in lab.hosts] == [0, 0], lab.said()
    assert sorted(one["path"] for one in first.findings + second.findings) == sorted([*LEAKING, "new.txt"])
