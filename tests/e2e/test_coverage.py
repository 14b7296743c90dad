"""The table `targets` after real scans, compared with what Git and the file system say."""

import json
from datetime import datetime

import pytest
from deltalake import DeltaTable

from gossip.connectors.lake.location import location
from tests.e2e.test_watch import OTHER_RULE
from tests.support.cli import TOKEN_RULES, gossip
from tests.support.derived import computed, stored
from tests.support.forge import Forge
from tests.support.realgit import git
from tests.support.repo_base import body
from tests.support.repos import plain_token
from tests.support.watching import Watching


class Scans:
    """Scans with one state."""

    def __init__(self, folder):
        self.state, self.rules = folder / "state", folder / "rules.toml"
        self.lake = location(str(self.state / "lake"))
        self.rules.write_text(TOKEN_RULES)

    def scan(self, *words):
        """Scan, and return the rows of the table."""
        ran = gossip("scan", "-q", "--rules", str(self.rules), "--state", str(self.state), *map(str, words))
        assert (ran.code in (0, 1, 3), b"warning: the" in ran.err) == (True, False), ran.err
        return self.rows()

    def rows(self):
        """The rows of the table by name, which must equal those of the view."""
        found = stored(self.lake, ["targets"])
        assert found == computed(self.lake, ["targets"])
        return sorted(found["targets"], key=lambda row: row["target"])


def covered(rows):
    """The health and the amounts of each row."""
    return [tuple(row[name] for name in ("health", "commits", "documents", "bytes", "losses")) for row in rows]


def test_a_history_is_counted_once(tmp_path):
    """Each commit adds a blob of 100 bytes."""
    scans, repo = Scans(tmp_path), tmp_path / "repo"

    def commit(number, *more):
        (repo / "file").write_bytes((plain_token(number) + b"\n").ljust(100))
        git(repo, "add", "file")
        git(repo, "commit", "-m", "Change the file", *more)

    git(tmp_path, "init", "repo")
    commit(0)
    assert covered(scans.scan(repo)) == [("ok", 1, 1, 100, 0)]
    commit(1, "--amend")
    git(repo, "reflog", "expire", "--expire=now", "--all")
    git(repo, "gc", "--prune=now")
    (repo / "untracked").write_text("abc")
    assert covered(scans.scan(repo)) == [("ok", 1, 2, 103, 0)]
    commit(2)
    (repo / "untracked").write_text("abcde")
    assert covered(scans.scan(repo)) == [("ok", 2, 3, 205, 0)]
    commit(3)
    git(repo, "gc")
    scans.rules.write_text(TOKEN_RULES + OTHER_RULE)
    assert covered(scans.scan(repo)) == [("ok", 3, 4, 305, 0)]
    scans.rules.write_text(TOKEN_RULES)
    assert covered(scans.scan(repo)) == [("ok", 3, 4, 305, 0)]
    assert not (scans.state / "lake/target_health").exists(), "a scan of a changed target needs no further commit"


def test_a_ledger_without_totals_gets_them_at_the_next_scan(tmp_path):
    """An earlier Gossip did not write them."""
    scans = Scans(tmp_path)
    with Forge(tmp_path) as forge:
        for text in (b"one", b"three"):
            forge.push("app", {b"a": text})
        scans.scan(forge.url("app"))
        DeltaTable(scans.lake.table_uri("ledger")).delete("kind = 'totals'")
        assert covered(computed(scans.lake, ["targets"])["targets"]) == [("ok", None, 2, 8, 0)]
        assert covered(scans.scan(forge.url("app"))) == [("ok", 2, 2, 8, 0)]


def test_a_folder_counts_its_current_files(tmp_path):
    """A scan that finds no change is a read, but adds nothing to the ledger."""
    scans, tree = Scans(tmp_path), tmp_path / "tree"
    tree.mkdir()
    (tree / "a").write_text("abc")
    (tree / "cut.gz").write_bytes(b"\x1f\x8b\x08" + bytes(7) + b"\xff" * 20)
    (first,), version = scans.scan(tree), scans.lake.table("ledger").delta.version()
    (second,) = scans.scan(tree)
    assert (second | {"last_read": first["last_read"]}, first["losses"]) == (first, 1)
    assert (second["last_read"] > first["last_read"], scans.lake.table("ledger").delta.version()) == (True, version)
    (tree / "cut.gz").unlink()
    (tree / "a").write_text("abcd")
    assert covered(scans.scan(tree)) == [("ok", None, 1, 4, 0)]


@pytest.mark.parametrize("kind", ["list", "share", "watch"])
def test_targets_that_were_never_read_have_rows(tmp_path, kind):
    """`gossip status` says the same."""
    scans, text = Scans(tmp_path), body(plain_token(1), "a")
    expected = [("ok", 1, 1, len(text), 0), ("failing", None, 0, 0, 0)]
    with Forge(tmp_path) as forge:
        forge.push("app", {b"a": text})
        urls = [forge.url("app"), forge.url("missing", "hunter2")]
        if kind == "watch":
            (tmp_path / "watch.yaml").write_text(f"rules: rules.toml\ntargets: {[*urls, str(tmp_path / 'mount')]}\n")
            with Watching(tmp_path, tmp_path / "watch.yaml", "-j", "1") as watch:
                watch.until(lambda w: w.heard("not scanned") and w.heard("1 document"))
                assert watch.stop() == 0
            expected.insert(0, expected[-1])
        else:
            (tmp_path / "key").write_text("5a" * 32)
            share = ("--share", "all", "--lake", scans.lake.local, "--tenant-key-file", tmp_path / "key", "-j", "1")
            scans.scan(*urls, *(share if kind == "share" else ()))
    rows = scans.rows()
    assert (covered(rows), "hunter2" in str(rows)) == (expected, False)
    more = ("--share", "all") if kind == "share" else ()
    status = json.loads(gossip("status", "--state", str(scans.state), "-f", "json", *more).out)
    for row, told in zip(rows, sorted(status["health"]["targets"], key=lambda row: row["target"]), strict=True):
        times = {name: one.isoformat("T", "seconds") for name, one in row.items() if isinstance(one, datetime)}
        whole = row | times | {"state": row["health"], "label": told["label"]}
        assert told == {name: whole[name] for name in told}
