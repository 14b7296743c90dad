"""The source for issues and other content: what it requests, and what its local copy holds."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from gossip.connectors.conformance import SourceContract, World, contents, planned
from gossip.connectors.content.copy import FILE
from gossip.connectors.git.remote.mirror_folder import shrink
from gossip.flows.targets.copies import with_copy
from gossip.flows.targets.ids import item_named
from gossip.flows.targets.urls import url_target
from gossip.schemas.summary import Loss
from tests.support.stores.service import LOGIN, Reply
from tests.support.tracker import DAY, Tracker, members


@pytest.fixture
def tracker():
    """A mock of the API."""
    with Tracker() as server:
        yield server


def read(tracker, target):
    """Update the copy, and return all documents by path."""
    source = tracker.source(target)
    units, report = planned(source)
    assert report.losses == ()
    return {path.decode(): data.decode() for path, data in contents(source, units)}


@pytest.fixture
def world(tracker, tmp_path):
    """Two texts and two downloads, named with a login."""
    tracker.add("issues", 1, title="title", body="first")
    tracker.add("issues/comments", 5, body="second", issue_url=f"{tracker.web}/issues/1")
    tracker.release(2, b"file")
    tracker.log(3, b"log")
    content = {b"issues/1": b"title\nfirst", b"issues/1/comments/5": b"second", b"logs/7/1/3": b"log"}
    target = with_copy(members(tracker.url().replace("://", "://ada:Winter80@"))[0], str(tmp_path))
    return World(
        tracker.source,
        target,
        content | {b"releases/2/files/1/a.txt": b"file"},
        change=lambda: tracker.add("issues", 1, 0, body="edited") or b"issues/1",
        remove=lambda: tracker.objects.pop("file2") and b"releases/2/files/1/a.txt",
        broken=[url_target(tracker.url(), 0)],
        spellings=members(tracker.url("logs&name=a*&since=2d")),
        credentials=("Winter80",),
    )


class TestContent(SourceContract):
    pass


def test_an_id_costs_no_request_and_survives_a_rename(tracker, tmp_path):
    """Nor does it depend on the chosen parts."""
    before = tracker.target(tmp_path)
    tracker.repositories = ["shop"]
    after = tracker.target(tmp_path, "issues")
    tracker.asked()
    assert (item_named(after), after.location) == (item_named(before), before.location)
    assert (tracker.asked(), list(tmp_path.iterdir())) == ([], [])


def test_only_changes_are_requested_until_a_week_has_passed(tracker, tmp_path):
    """The weekly listing shows a deletion, and the text then leaves the disk."""
    target = tracker.target(tmp_path, "pulls")
    for number in (1, 2, 3):
        tracker.add("pulls", number, body="old")
    tracker.add("pulls/1/reviews", 9, body="withdrawn", comments_count=0)
    first = read(tracker, target)
    assert first == {"pulls/1": "old", "pulls/1/reviews/9": "withdrawn", "pulls/2": "old", "pulls/3": "old"}
    tracker.now += DAY
    tracker.add("pulls", 2, body="new")
    del tracker.lists["pulls"][1]
    tracker.asked()
    assert read(tracker, target) == first | {"pulls/2": "new"}
    assert tracker.asked() == ["issues?since", "pulls/2/reviews", "issues/comments?since"]
    tracker.now += 7 * DAY
    assert read(tracker, target) == {"pulls/2": "new", "pulls/3": "old"}
    assert tracker.asked() == ["issues", "pulls/2/reviews", "pulls/3/reviews", "issues/comments"]
    assert b"withdrawn" not in Path(target.location, FILE).read_bytes()


def test_an_idle_poll_is_conditional_and_misses_no_second_page(tracker, tmp_path):
    """The tag of a full page is not used."""
    target, statuses, tracker.page_keys = tracker.target(tmp_path, "issues,pulls"), [], 1
    read(tracker, target)
    tracker.odd = lambda _request, usual: statuses.append(usual.status)
    assert (read(tracker, target), statuses) == ({}, [304] * 3)
    for number in (1, 2):
        tracker.add("issues", number, 0, body="text")
        assert len(read(tracker, target)) == number


def test_a_list_without_since_is_checked_by_the_tags_of_its_pages(tracker, tmp_path):
    """A full last page proves nothing, since another may follow it."""
    target, statuses, tracker.page_keys = tracker.target(tmp_path, "releases"), [], 2
    for number in range(1, 6):
        tracker.add("releases", number, body="text")
        assert len(read(tracker, target)) == number
    tracker.odd = lambda _request, usual: statuses.append(usual.status)
    assert (len(read(tracker, target)), statuses) == (5, [304] * 3)


def test_a_refusal_is_no_loss_if_the_part_is_turned_off(tracker, tmp_path):
    """Gitea turns off the releases of a fork, and refuses their list to readers."""
    target = tracker.target(tmp_path, "releases,logs")
    switches = Reply(200, {}, b'{"has_releases": false, "has_actions": true}')
    tracker.odd = lambda request, _usual: switches if request.path.endswith("/app") else Reply(403)
    assert [loss.where for loss in planned(tracker.source(target))[1].losses] == [f"{tracker.web} (logs)"]


def test_a_review_in_the_second_of_the_last_listing_is_read(tracker, tmp_path):
    """The time of the pull request has not changed."""
    target = tracker.target(tmp_path, "pulls")
    tracker.add("pulls", 1, 0)
    assert read(tracker, target) == {}
    tracker.add("pulls/1/reviews", 2, 0, body="late")
    assert read(tracker, target) == {"pulls/1/reviews/2": "late"}


def test_a_deletion_between_pages_deletes_no_other_item(tracker, tmp_path):
    """The second item moves to a page that has been read."""
    target, tracker.page_keys = tracker.target(tmp_path, "releases"), 1
    for number in (1, 2, 3):
        tracker.add("releases", number, body="text")
    first = read(tracker, target)
    tracker.odd = lambda *_: tracker.lists["releases"].pop(1, None) and None
    assert read(tracker, target) == first
    assert list(read(tracker, target)) == ["releases/2", "releases/3"]


def test_a_failed_list_is_a_loss_and_only_the_rest_is_read_later(tracker, tmp_path):
    """A list that is hidden afterwards keeps its items, and is a loss."""
    target = tracker.target(tmp_path, "pulls")
    for number in (1, 2):
        tracker.add("pulls", number)
        tracker.add(f"pulls/{number}/reviews", number, body="text", comments_count=0)
    tracker.odd = lambda request, _usual: Reply(403) if "/1/reviews" in request.path else None
    why = "pulls/1: permission denied (HTTP 403); check what the credentials may read"
    assert planned(tracker.source(target))[1].losses == (Loss("unreadable", f"{tracker.web} (pulls)", why),)
    tracker.odd = lambda *_: None
    assert list(read(tracker, target)) == ["pulls/1/reviews/1", "pulls/2/reviews/2"]
    assert tracker.asked().count("pulls/2/reviews") == 2  # one page, and the empty one that ends it
    tracker.odd, tracker.now = lambda *_: Reply(404), tracker.now + 8 * DAY
    units, report = planned(tracker.source(target))
    assert [key for unit in units for key, _ in unit.payload] == ["pulls/1/reviews/1", "pulls/2/reviews/2"]
    assert [loss.detail for loss in report.losses] == ["the server hides it from this login, or has no API for it"]


def test_since_limits_logs_and_a_running_job_is_read_when_it_has_ended(tracker, tmp_path):
    """The limit can be raised and lowered with one copy."""
    tracker.log(1, b"old", age=40 * DAY)
    tracker.log(2, b"half", status="in_progress")
    assert read(tracker, tracker.target(tmp_path, "logs")) == {}
    tracker.log(2, b"whole")
    assert read(tracker, tracker.target(tmp_path, "logs&since=60d")) == {"logs/7/1/1": "old", "logs/7/1/2": "whole"}
    assert read(tracker, tracker.target(tmp_path, "logs")) == {"logs/7/1/2": "whole"}


def test_a_file_that_cannot_be_had_is_a_named_loss(tracker, tmp_path):
    """One is on another server, and a login page takes the place of the other."""
    with Tracker() as other:
        tracker.release(1, b"file", other.address)
        tracker.release(2, b"file")
        tracker.odd = lambda request, _usual: LOGIN if request.key else None
        source = tracker.source(tracker.target(tmp_path))
        losses = [(one.kind, one.where) for unit in planned(source)[0] for one in source.open(unit)]
        assert losses == [("unreadable", f"{tracker.web} (releases/{number}/files/1/a.txt)") for number in (1, 2)]
        assert other.requests == []


@pytest.mark.parametrize(
    "damage",
    [lambda _: b"", lambda data: data[:5000], lambda data: data[::-1], lambda data: data.replace(b"words", b"wurds")],
)
def test_a_damaged_copy_is_made_again(tracker, tmp_path, damage):
    """That happens in the same run."""
    tracker.add("issues", 1, body="words")
    target = tracker.target(tmp_path)
    read(tracker, target)
    file = Path(target.location, FILE)
    file.write_bytes(damage(file.read_bytes()))
    assert read(tracker, target) == {"issues/1": "words"}


def test_the_copy_is_private_and_is_removed_like_a_mirror(tracker, tmp_path):
    """A document can then be read again from the target's name alone."""
    tracker.add("issues", 1, body="words \ud800")
    target = tracker.target(tmp_path / "mirrors")
    read(tracker, target)
    assert {path.stat().st_mode & 0o077 for path in tmp_path.rglob("*")} == {0}
    assert shrink(str(tmp_path / "mirrors"), 0, lambda _path: False) == 0
    assert not Path(target.location).exists()
    (document,) = tracker.source(replace(target, options=())).reopen(b"issues/1", "")
    assert b"".join(document.chunks) == b"words ?"


def test_a_repository_that_is_named_twice_gets_all_its_parts(tracker):
    """The order of the names must not hide its code."""
    code, content = members(tracker.url("pull-refs,issues"), tracker.url("logs&since=2d"), f"{tracker.web}.git")
    assert (code.option("pull_refs"), code.option("only_pull_refs")) == ("refs/pull/*/head", "")
    assert content.name == f"org+{tracker.web}?kind=gitea&with=issues,logs&since=2d"
