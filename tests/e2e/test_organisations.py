"""`gossip scan org://` and `gossip targets NAME`, with a real Gitea."""

from base64 import b64encode
from random import Random

import pytest

from gossip.flows.targets.copies import with_copy
from gossip.flows.targets.sources import open_source
from tests.support import tokens
from tests.support.cli import gossip, scan
from tests.support.gitea import USER
from tests.support.organisation import Organisation
from tests.support.tracker import members

pytestmark = pytest.mark.usefixtures("gitea")


@pytest.fixture(scope="module")
def made(running_gitea, tmp_path_factory):
    """The made-up organisation, with short histories. Every second repository is private."""
    return Organisation(running_gitea, tmp_path_factory.mktemp("made"), scale=1, private=True)


def _without_links(ran):
    """A URL alone does not say which kind of host it is, so its findings have no links."""
    return {one["occurrence_id"]: {**one, "link": ""} for one in ran.findings}


def test_the_findings_are_those_of_the_urls(gitea, made):
    """Their ids are too."""
    name = gitea.name(made.name)
    ran = scan("--show-secrets", name)
    assert _without_links(ran) == _without_links(scan("--show-secrets", *made.urls))
    assert (ran.code, {one["secret"] for one in ran.findings}) == (1, made.in_code)
    assert ran.summary["organisations"] == [
        {"name": name, "listed": 30, "filtered": 0, "empty": 1, "scanned": 29, "lost": 0, "anonymous": False}
    ]


def test_all_parts_and_a_second_run(gitea, made, tmp_path):
    """The second run fetches no pack and scans no byte."""
    words = ("--show-secrets", "--state", str(tmp_path), gitea.name(made.name, "with=all"))
    first = scan(*words)
    assert (first.code, {one["secret"] for one in first.findings}) == (1, made.in_code | made.elsewhere)
    assert [one["path"] for one in first.findings if not one.get("link", "").startswith(gitea.web)] == []
    before, second = len(gitea.requests()), scan(*words)
    assert [line for line in gitea.requests()[before:] if line.startswith(f"POST /{made.name}/")] == []
    assert (second.code, second.summary["bytes"], second.findings) == (0, 0, [])
    assert second.summary["organisations"] == first.summary["organisations"]


def test_labels(gitea, made, tmp_path):
    """A member has its topics, its visibility, and the labels of the line that names its organisation."""
    (tmp_path / "list").write_text(f"{gitea.name(made.name, 'name=app-1[12]')} team=core\n")
    state = ("--state", str(tmp_path / "state"))
    scan("--targets", str(tmp_path / "list"), *state)
    assert {one["target"]: one["labels"] for one in gossip("targets", *state).records} == {
        made.urls[11]: {"team": "core", "topics": "java,payments", "visibility": "private"},
        made.urls[12]: {"team": "core", "visibility": "public"},
    }
    chosen = {glob: gossip("targets", *state, "--label", f"topics={glob}").records for glob in ("payments", "pay", "")}
    assert {glob: [one["target"] for one in rows] for glob, rows in chosen.items()} == {
        "payments": [made.urls[11]],
        "pay": [],
        "": [made.urls[12]],
    }


def test_logins(gitea, made, monkeypatch):
    """Without a login the summary says what was not seen. A refused login is never replaced by none."""
    name = gitea.name(made.name, "name=app-1[12]")
    monkeypatch.delenv("GOSSIP_GIT_TOKEN")
    assert b"15 listed, 14 filtered out, 1 scanned; there was no login, so private" in gossip("scan", name).err
    typed = gossip("scan", name.replace("://", f"://{USER}:{gitea.token}@"))
    assert (typed.code, len(typed.findings), gitea.token.encode() in typed.out + typed.err) == (1, 4, False)
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", "expired")
    refused = scan(name)
    assert (refused.code, [one["where"] for one in refused.summary["losses_named"]]) == (3, [name])


def test_names_that_select_nothing(gitea, made):
    """Alone they are mistakes, except on a day without pushes. Beside another target they are losses."""
    missing, empty = gitea.name("nobody"), gitea.name(gitea.organisation())
    names = missing, empty, gitea.name(made.name, "name=other"), gitea.name(made.name, "pushed=1ms")
    assert [scan(name).code for name in names] == [2, 2, 2, 0]
    ran = scan(missing, empty, gitea.name(f"{made.name}/app-11"))
    assert (ran.code, ran.summary["losses"], len(ran.findings)) == (3, {"not-found": 2}, 2)


def test_targets(gitea, made):
    """It prints one URL a line, or the fields."""
    ran = gossip("targets", gitea.name(made.name), gitea.name(made.name, "forks=only"))
    assert (ran.code, sorted(ran.out.decode().splitlines()), ran.err) == (0, made.urls, b"")
    parent, fork = gossip("targets", "-f", "jsonl", gitea.name(made.name, "name=app-03,fork-3")).records
    assert (fork["url"], fork["fork"], fork["parent_id"]) == (made.urls[25], True, parent["id"])


def test_repositories_without_issues_in_a_report_for_people(gitea, made):
    """Such a report reads the targets again, so each is kept or released when it ends."""
    ran = gossip("scan", "-j2", "-f", "text", gitea.name(made.name, "name=app-1[01]&with=issues"))
    assert (ran.code, b"Found 2 secrets" in ran.err) == (1, True)


def test_a_wiki_whose_only_page_was_deleted(gitea):
    """Its history still has the secret."""
    gitea.create(path := f"{gitea.organisation()}/app")
    page = {"title": "Home", "content_base64": b64encode(tokens.github(Random(1))).decode()}
    gitea.api("POST", f"/repos/{path}/wiki/new", page)
    gitea.api("DELETE", f"/repos/{path}/wiki/page/Home")
    assert [one["path"] for one in scan(gitea.name(path, "with=wiki")).findings] == ["Home.md"]


def test_the_printed_targets_stand_for_the_same_content(gitea, made, tmp_path):
    """A URL cannot say that pull refs are wanted, so such a repository is printed as a name."""
    name, listed = gitea.name(made.name, "name=app-10&with=all"), str(tmp_path / "list")
    gossip("targets", name, "-o", listed)
    assert _without_links(scan("--targets", listed)) == _without_links(scan(name))


def test_a_baseline_keeps_what_a_filter_hides(gitea, made, tmp_path):
    """The secrets of the other repository may still be there."""
    baseline = tmp_path / "baseline"
    gossip("baseline", "create", gitea.name(made.name, "name=app-1[12]"), "-b", str(baseline))
    before = baseline.read_bytes()
    ran = gossip("baseline", "update", "--prune", gitea.name(made.name, "name=app-12"), "-b", str(baseline))
    assert (baseline.read_bytes(), b"no entries were removed" in ran.err) == (before, True)


def test_a_repository_that_leaves_the_organisation(gitea, tmp_path):
    """The scan that learns where it went says that it is not scanned any more."""
    old, new = gitea.organisation(), gitea.organisation()
    for name in ("a", "b"):
        gitea.create(f"{old}/{name}", auto_init=True)
    words = ("scan", gitea.name(old), "--state", str(tmp_path))
    gossip(*words)
    gitea.api("POST", f"/repos/{old}/b/transfer", {"new_owner": new})
    said = (gossip(*words).err + gossip(*words).err).decode()
    assert f"is now {gitea.url(f'{new}/b')}, and keeps its findings and decisions; it is outside" in said


def test_a_repository_that_is_deleted_after_the_listing(gitea, tmp_path):
    """Its issues are lost, although the server answers as if they were turned off."""
    gitea.create(path := f"{gitea.organisation()}/app")
    (target,) = members(gitea.name(path, "with=issues"))
    gitea.api("DELETE", f"/repos/{path}")
    (report,) = open_source(with_copy(target, str(tmp_path))).plan()
    assert [(loss.kind, loss.where) for loss in report.losses] == [("unreadable", target.name)]
