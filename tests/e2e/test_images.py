"""Container images in every way of scanning, on real registries and on a mock that counts downloads."""
# ruff: noqa: F811 - fixtures

from __future__ import annotations

import base64
import csv
import json
import subprocess
from dataclasses import replace

import pytest

from gossip.connectors.lake.location import find_location
from gossip.connectors.lake.views import query
from tests.support.archives import zipped, zst
from tests.support.cli import PYTHON, environment, gossip, scan
from tests.support.gitea import USER
from tests.support.packages import needs
from tests.support.provider import desk, provider, tokens  # noqa: F401
from tests.support.registry import Registry, attestation, image, index, layer, linked_layer, mock, registry_server  # noqa: F401
from tests.support.stores.service import Reply
from tests.support.terminal import on_terminal
from tests.support.watching import KEY, Watching

TOKENS = tokens(9)
BASE, ONE, TWO = (layer({name: f"token: {TOKENS[at]}\n"}) for at, name in enumerate(("base", "one", "two")))
CONFIG = image().parts[0]
BOTH = [("base", "layer 1 of app:1, app:2"), ("one", "layer 2 of app:1"), ("two", "layer 2 of app:2")]


def places(findings):
    """The file and the location of each finding."""
    return sorted(("!".join(one["container_path"]), one["facts"]["location"]) for one in findings)


def rows(state, sql):
    """The sorted rows of a query."""
    return sorted(query(find_location(str(state)), sql).rows())


def two_tags(registry):
    """Push two tags that share a layer, and return their names."""
    registry.push("app:1", image(BASE, ONE))
    registry.push("app:2", image(BASE, TWO))
    return registry.url("app:1"), registry.url("app:2")


def test_everything_in_an_image_on_a_real_registry(tmp_path):
    """Secrets are found in every part, with the same ids by tag and by digest."""
    deleting = layer({".wh.base": "", "app.jar": zipped([("a.txt", TOKENS[1].encode())])}, zst, "+zstd")
    history = [f"RUN a &&T={TOKENS[4]}&& b", 'RUN mysql --password="q7Zk2Lw9Xv4Tb8Rn"']  # gossip:allow
    env = [f"GH={TOKENS[3]}", "DB_PASSWORD=h3Jd8Kq1Zp6Wm0Ys"]  # gossip:allow
    amd = image(BASE, deleting, env=env, history=history)
    arm = image(BASE, layer({"plain": TOKENS[2]}, bytes, ""), platform="linux/arm64", annotations={"a": TOKENS[6]})
    with registry_server(tmp_path) as registry:
        registry.push("team/app:1", index(amd, arm, attestation(amd, {"build-arg:GH": TOKENS[5]})))
        ran = scan(registry.url("team/app:1"), "-j", "2")
        assert (ran.code, ran.summary["losses"]) == (1, {})
        assert places(ran.findings) == [
            ("", "annotations of team/app:1 (linux/arm64)"),
            ("", "attestation of team/app:1 (linux/amd64)"),
            *[("", "configuration of team/app:1 (linux/amd64)")] * 4,
            ("app.jar!a.txt", "layer 2 of team/app:1 (linux/amd64)"),
            ("base", "layer 1 of team/app:1 (linux/amd64, linux/arm64)"),
            ("plain", "layer 2 of team/app:1 (linux/arm64)"),
        ]
        assert places(scan(registry.url("team/*?tags=*&with=referrers"), "-j", "1").findings) == places(ran.findings)
        pinned = scan(name := registry.url(f"team/app@{arm.digest}"), "--include", "base").findings
        assert sorted((one["target"], one["path"]) for one in pinned) == sorted(
            [(name, BASE.digest), (name, arm.digest)]
        )
        assert {one["occurrence_id"] for one in pinned} < {one["occurrence_id"] for one in ran.findings}


def test_the_token_login_of_gitea(gitea, monkeypatch):
    """A private image is a loss without a login."""
    auth = base64.b64encode(f"{USER}:{gitea.token}".encode()).decode()
    gitea.api("POST", "/orgs", {"username": "images", "visibility": "private"})
    registry = Registry(gitea.port, f"Basic {auth}")
    registry.push("images/app:1", image(BASE))
    assert scan(registry.url("images/app:1")).code == 3
    monkeypatch.setenv("DOCKER_AUTH_CONFIG", json.dumps({"auths": {f"127.0.0.1:{gitea.port}": {"auth": auth}}}))
    ran = scan(registry.url("images/*?tags=*&with=referrers"))
    assert (ran.summary["losses_named"], places(ran.findings)) == ([], [("base", "layer 1 of images/app:1")])


def test_two_tags_read_each_blob_once_and_a_limit_is_announced(mock):
    """Two names are one target, also on several processes."""
    replies = iter([Reply(429, {"Retry-After": "1"})])
    mock.odd = lambda *_: next(replies, None)
    ran = gossip("scan", "-f", "jsonl", "-j", "2", *two_tags(mock))
    assert places(ran.findings) == BOTH
    assert mock.downloaded() == dict.fromkeys(["1", "2", *(one.digest for one in (CONFIG, BASE, ONE, TWO))], 1)
    assert (b"the rate limit is reached" in ran.err, b"more than once" in ran.err) == (True, False)


def test_a_state_follows_tags(mock, tmp_path):
    """A damaged download is repeated, another tag removes nothing, and a moved tag does."""
    (first, second), state = two_tags(mock), tmp_path / "state"

    def run(name, jobs="1"):
        code = scan(name, "--state", str(state), "-j", jobs).code
        return code, sorted(mock.downloaded().elements()), dict(rows(state, "SELECT first_path, state FROM findings"))

    mock.odd = lambda request, usual: replace(usual, body=b"\0\1\2\3") if request.key == ONE.digest else None
    assert run(first)[1] == sorted(["1", CONFIG.digest, BASE.digest, ONE.digest])
    mock.odd, states = lambda *_: None, {BASE.digest: "present", ONE.digest: "present"}
    assert run(first) == (1, [ONE.digest], states)
    assert run(second, "2") == (1, ["2", TWO.digest], states := states | {TWO.digest: "present"})
    mock.push("app:1", image(BASE, TWO))
    assert run(first) == (0, [], states | {ONE.digest: "removed"})
    assert rows(state, "SELECT tag, position, platform, digest FROM images") == [
        (tag, at, "linux/amd64", blob.digest) for tag in "12" for at, blob in enumerate((CONFIG, BASE, TWO))
    ]


@pytest.mark.parametrize(("repository", "jobs"), [("app", "1"), ("*", "2")])
def test_changed_rules_keep_the_findings_of_other_tags(mock, tmp_path, repository, jobs):
    """They are retracted only once their blob is read again, and their secrets are not reported twice."""
    state, rules, deleted = tmp_path / "state", tmp_path / "rules.toml", layer({"deleted": TOKENS[3]})
    mock.push("app:1", image(BASE, ONE, deleted))
    mock.push("app:2", image(TWO))

    def run(tag, regex):
        rules.write_text(f"[[rules]]\nid = 'own'\nregex = '{regex}'\n")
        ran = scan(mock.url(f"{repository}:{tag}"), "--rules", str(rules), "--state", str(state), "-j", jobs)
        return ran.code, valid_files(state)

    run("1", "ghp_[0-9A-Za-z]{36}")
    mock.push("app:1", image(BASE, ONE))
    del mock.stored["app", deleted.digest]
    assert run("2", "|".join(TOKENS[1:3])) == (1, ["base", "deleted", "one", "two"])
    assert run("1", "|".join(TOKENS[1:3])) == (0, ["deleted", "one", "two"])


def valid_files(state):
    """The file of each occurrence that is not retracted."""
    return [name for (name,) in rows(state, "SELECT container_path[1] FROM occurrences WHERE NOT retracted")]


def test_changed_options_retract_only_in_the_chosen_tags(mock, tmp_path):
    """This also holds on the way back to the earlier options."""
    (first, second), state = two_tags(mock), tmp_path / "state"
    mock.push("app:3", image(layer({"three": TOKENS[3]})))

    def run(*words):
        return scan(*words, "--state", str(state), "-j", "1").code, valid_files(state)

    run(first, second)
    assert run(second, mock.url("app:3"), "--exclude", "*o*") == (1, ["base", "one", "three"])
    listed = gossip("findings", "--state", str(state), "-f", "jsonl").out.splitlines()
    assert [json.loads(line)["state"] for line in listed] == ["present"] * 3
    assert run(first, "--exclude", "*o*") == (0, ["base", "three"])
    assert run(first) == (0, ["base", "one", "three", "two"])
    assert gossip("lake", "verify", str(state)).code == 0


def test_stored_findings_are_filtered_and_listed_by_their_files(mock, tmp_path):
    """The digest of the layer may be left out of a path."""
    blob = layer({"./app/a.env": TOKENS[0], "b.zip": zipped([("c.txt", TOKENS[1].encode())])})
    mock.push("app:1", image(blob))
    scan(mock.url("app:1"), *(state := ("--state", str(tmp_path / "state"))))

    def listed(path):
        lines = gossip("findings", *state, "-f", "csv", "--path", path).out.decode().splitlines()
        return [row["locations"] for row in csv.DictReader(lines)]

    assert listed("*.env") == listed("app/") == [f"{blob.digest}!./app/a.env:1 (layer 1 of app:1)"]
    assert listed("b.zip") == listed("b.zip!c.txt") == [f"{blob.digest}!b.zip!c.txt:1 (layer 1 of app:1)"]


def test_a_hard_link_to_an_excluded_file(mock):
    """The layer is downloaded a second time for it."""
    mock.push("app:1", image(blob := linked_layer({"cache/x": TOKENS[0]}, {"app/a.env": "cache/x"})))
    ran = scan(mock.url("app:1"), "--exclude", "cache/")
    assert (ran.code, places(ran.findings), mock.downloaded()[blob.digest]) == (1, [("cache/x", "layer 1 of app:1")], 2)


def test_https_to_a_plain_server_names_the_other_scheme(tmp_path):
    """This holds for images and for organisations."""
    with registry_server(tmp_path) as registry:
        for name in (f"oci://127.0.0.1:{registry.port}/app", f"org://127.0.0.1:{registry.port}/acme?kind=gitea"):
            ran = gossip("targets", name)
            assert b"does not use HTTPS; for plain HTTP, write oci+http://, org+http://" in ran.err, ran.err


def test_the_tags_of_a_name_are_printed(mock):
    """Each line keeps the options of its name, and no manifest is downloaded unless a platform is chosen."""
    first, second = two_tags(mock)
    mock.push("app:arm", arm := image(platform="linux/arm64"))
    ran = gossip("targets", mock.url("app?tags=[12]"), first)
    assert (ran.code, ran.out.decode().split(), mock.downloaded()) == (0, [first, second], {})
    ran = gossip("targets", mock.url("*?tags=*&platform=linux/arm64"), "-f", "jsonl")
    fields = {"host": f"127.0.0.1:{mock.port}", "repository": "app", "tag": "arm", "digest": arm.digest}
    assert json.loads(ran.out) == {"name": mock.url("app:arm?platform=linux/arm64"), **fields}
    ran = gossip("targets", mock.url("app?tags=1,3"), none := mock.url("app?tags=v*"))
    assert (ran.code, ran.out.decode().split()) == (3, [first])
    advice = "name one of its tags (such as 1, 2), or all with the option tags=*"
    assert ran.error_lines == [
        f"gossip: {mock.url('app:3')}: the repository has no tag 3; {advice}",
        f"gossip: {none}: the registry has no image with this tag (v*)",
    ]
    assert gossip("targets", first, f"org+http://127.0.0.1:{mock.port}/acme?kind=gitea").code == 2


def test_the_list_downloads_a_layer_once_for_all_its_lines(mock, tmp_path):
    """The lines lie behind more text than is kept of a document."""
    blob = layer({"large": "\n" * (33 << 20), "a": f"first = {TOKENS[0]}\n", "b": f"second = {TOKENS[1]}\n"})
    mock.push("app:1", image(blob))
    text = on_terminal(f"gossip scan {mock.url('app:1')}", tmp_path, 100).text
    assert [text.count(part) for part in ("first = ghp_*", "second = ghp_*", "layer 1 of app:1")] == [1, 1, 2]
    assert mock.downloaded()[blob.digest] == 2


def test_verification_downloads_a_layer_once(mock, desk, provider):
    """The secrets are read again even after their tag has moved."""
    blob = layer({"a": TOKENS[0], "b.zip": zipped([("c", TOKENS[1].encode())])})
    mock.push("app:1", image(blob, env=[f"GH={TOKENS[2]}"]))
    desk.run("scan", "-j", "1", "-f", "jsonl", mock.url("app:1"), "--state", desk.state, "--verify", *provider.all)
    assert (provider.tokens, mock.downloaded()[blob.digest]) == (dict.fromkeys(TOKENS[:3], 1), 2)
    mock.push("app:1", image())
    desk.verify("--again", *provider.all)
    assert (provider.tokens, mock.downloaded()[blob.digest]) == (dict.fromkeys(TOKENS[:3], 2), 1)


@needs("bytewax")
def test_a_watch_scans_what_a_moved_tag_adds(mock, tmp_path):
    """No blob is downloaded twice, and the secret of the replaced layer is removed."""
    (config := tmp_path / "watch.yaml").write_text(json.dumps({"interval": 1, "targets": two_tags(mock)}))
    with Watching(tmp_path, config) as watch:
        watch.until(lambda _: len(watch.findings) == 3)
        mock.push("app:2", image(BASE, layer({"very new": TOKENS[3]})))
        watch.until(lambda _: len(watch.findings) == 4)
        assert (watch.stop(), places(watch.findings)) == (0, [*BOTH, ("very new", "layer 2 of app:2")])
    assert {count for key, count in mock.downloaded().items() if ":" in key} == {1}
    assert rows(tmp_path / "state", "SELECT first_path FROM findings WHERE state = 'removed'") == [(TWO.digest,)]


def test_a_shared_scan(mock, tmp_path, monkeypatch):
    """It finds the same, and fills the table `images`."""
    monkeypatch.setenv("GOSSIP_TENANT_KEY", KEY)
    ran = scan(*two_tags(mock), "--share", "all", "--lake", str(tmp_path / "lake"), "--state", str(tmp_path / "state"))
    assert (ran.code, places(ran.findings), rows(tmp_path / "lake", "SELECT count(*) FROM images")) == (1, BOTH, [(6,)])


@needs("bytewax")
def test_a_dataflow(mock, tmp_path):
    """Its findings can be joined with their tags."""
    (tmp_path / "own.py").write_text(f"""
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from gossip.dataflow import LakeSink, Scan, TargetSource, scan
flow, run = Dataflow("own"), Scan({two_tags(mock)}, state="state")
op.output("lake", scan("scan", op.input("targets", flow, TargetSource(run)), run).results, LakeSink(run))
""")
    subprocess.run([*PYTHON, "-m", "bytewax.run", "own:flow"], cwd=tmp_path, env=environment(), check=True)
    found = rows(tmp_path / "state", "SELECT container_path[1], tag FROM occurrences JOIN images ON path = digest")
    assert found == [("base", "1"), ("base", "2"), ("one", "1"), ("two", "2")]
