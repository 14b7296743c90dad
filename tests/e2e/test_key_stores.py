"""Key stores are binary, and found by their names: wherever a scan looks, and whatever remembers them."""

from __future__ import annotations

import json
from contextlib import closing
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.location import location
from gossip.connectors.lake.overview import VIEWS, overview
from gossip.connectors.lake.views import connect
from tests.support.archives import gz, zipped
from tests.support.cli import Ran, gossip, scan
from tests.support.documents import jks
from tests.support.hooks import Did, clone, git, needs_git
from tests.support.repos import RepoWriter
from tests.support.terminal import on_terminal

if TYPE_CHECKING:
    from pathlib import Path

RULE = "key-store-file"
STORES = ("a.p12", "B.PFX", "c.pkcs12", "d.jceks", "e.bks", "release.keystore", "truststore/f.jks", "entrust.p12")
OTHERS = (
    *("truststore.jks", "kafka.client.TrustStore.p12", "trust-store-2.jks", "server-trust.jks", "cacerts.bks"),
    *("trusted_certs.p12", "app/debug.keystore", "debug-keystore.jks", "cacerts", "a.p12.md", "p12", "a.jks/readme"),
)
FILES = {
    b"conf/app.jks": jks(),
    b"truststore.jks": jks(),
    b"app.jar": zipped([("keys/a.p12", b"\0\1"), ("truststore.p12", b"\0\2"), ("debug.keystore", jks())]),
    b"old.pfx.gz": gz(b"\0\3", "old.pfx"),
}
FOUND = ["app.jar!keys/a.p12", "conf/app.jks", "old.pfx.gz!old.pfx"]


def places(ran: Ran) -> list[str]:
    """Of all findings, which are this rule's, in a scan that lost nothing."""
    assert ({found["rule_id"] for found in ran.findings} - {RULE}, ran.summary["status"]) == (set(), "complete")
    return sorted("!".join((found["path"], *found["container_path"])) for found in ran.findings)


def write(folder: Path, files: dict[bytes, bytes]) -> Path:
    """The folder, with these files."""
    for name, data in files.items():
        (folder / name.decode()).parent.mkdir(parents=True, exist_ok=True)
        (folder / name.decode()).write_bytes(data)
    return folder


@pytest.fixture(params=["folder", "history"])
def target(request: pytest.FixtureRequest, tmp_path: Path) -> str:
    """The files, on disk or in a commit before the last."""
    if request.param == "folder":
        return str(write(tmp_path / "target", FILES))
    writer = RepoWriter.create(tmp_path / "target", bare=True)
    writer.commit({b"readme": b"gone\n"}, (writer.commit(FILES),), ref="refs/heads/main")
    writer.pack(writer.loose_ids())
    return str(tmp_path / "target")


def test_names(tmp_path: Path) -> None:
    """Not those of trust stores, nor Android's key for debugging."""
    write(tmp_path, {name.encode(): b"\0" for name in STORES + OTHERS})
    assert places(scan(str(tmp_path))) == sorted(STORES)


def test_a_finding(target: str) -> None:
    """It has a line, and for who asks a secret, as all others."""
    ran = scan(target, "--show-secrets")
    assert (ran.code, places(ran)) == (1, FOUND)
    fields = ("level", "preview", "secret", "start", "end", "line", "column", "end_line", "end_column")
    assert {tuple(found[name] for name in fields) for found in ran.findings} == {("medium", "", "", 0, 0, 1, 1, 1, 1)}
    assert places(scan(target, "--no-archives")) == ["conf/app.jks"]


def test_a_state_from_before_the_rule(target: str, tmp_path: Path) -> None:
    """They are news once; those of the folder are present, those of the history are not."""
    state = ("--state", str(tmp_path / "state"))
    scans = [scan(target, *state, "--disable-rule", RULE), scan(target, *state), scan(target, *state)]
    assert [places(ran) for ran in scans] == [[], FOUND, []]
    kept = [row for row in gossip("findings", *state).records if row["type"] == "secret"]
    assert [row["state"] == "present" for row in kept] == [not scans[1].findings[0]["commit"]] * 3


def test_a_baseline(target: str, tmp_path: Path) -> None:
    """It knows a key store by its path."""
    assert gossip("baseline", "create", target, cwd=tmp_path).code == 0
    other = write(tmp_path / "other", {**FILES, b"new.jks": jks()})
    assert places(scan(str(other), "--baseline", str(tmp_path / ".gossip-baseline"))) == ["new.jks"]


def test_reports(tmp_path: Path) -> None:
    """The list at 80 columns, and SARIF."""
    write(tmp_path, FILES)
    blocks = on_terminal("gossip scan .", tmp_path).text.split("\n\n")[:-1]
    assert [" ".join(block.split()) for block in blocks] == [
        f"MEDIUM Key store {place}:1 settings, {RULE}" for place in FOUND
    ]
    results = json.loads(gossip("scan", "-q", "-f", "sarif", ".", cwd=tmp_path).out)["runs"][0]["results"]
    located = [result["locations"][0]["physicalLocation"] for result in results]
    assert [(one["artifactLocation"]["uri"], one["region"]) for one in located] == [
        (place.partition("!")[0], {"startLine": 1, "startColumn": 1, "endLine": 1, "endColumn": 1}) for place in FOUND
    ]


@needs_git
def test_changes(tmp_path: Path) -> None:
    """One that is added stops a commit and a push; one that is moved does not."""
    _, local = clone(tmp_path)
    assert gossip("install-hook", str(local), "--type", "pre-commit", "--type", "pre-push").code == 0
    git(write(local, FILES), "add", ".")
    assert places(scan("--staged", str(local))) == FOUND
    refused = git(local, "commit", "-m", "a", may_fail=True)
    git(local, "commit", "-q", "--no-verify", "-m", "a")
    assert places(scan("--since", "origin/main", str(local))) == FOUND
    for said in (refused.err, git(local, "push", "origin", "main", may_fail=True).err):
        assert [line for line in said.splitlines() if RULE in line] == [
            f"  {at}:1:1  {RULE}, medium, settings" for at in FOUND
        ]
    git(local, "mv", "conf", "moved")
    assert git(local, "commit", "-q", "-m", "b") == Did(0, "")


def test_stores_of_one_name_are_not_one_secret(tmp_path: Path) -> None:
    """Fixing one leaves the other open, and the page does not call them shared."""
    state = ("--state", str(tmp_path / "state"))
    first, second = scan(*(str(write(tmp_path / name, {b"a.jks": jks()})) for name in "ab"), *state).findings
    with closing(connect(location(str(tmp_path / "state/lake")), *VIEWS)) as connection:
        assert overview(connection, Wanted(), datetime.now(UTC)).findings["shared"].to_pylist() == [None, None]
    assert gossip("findings", "fix", "--secret", first["finding_id"], "--yes", *state).code == 0
    assert json.loads(gossip("findings", *state).out)["finding_id"] == second["finding_id"]
