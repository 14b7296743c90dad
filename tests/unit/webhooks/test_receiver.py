"""What an event does on one machine, and in a share."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.pushes import PushRecords, target_key
from gossip.flows.targets.poller import Poller
from gossip.flows.watch.pushes import calls
from gossip.flows.watch.pushes.receiver import Receiver
from gossip.flows.watch.pushes.relay import KEEP_SECONDS_MAX, Relay
from gossip.flows.watch.pushes.service import Pushes
from gossip.flows.watch.settings import load_settings
from gossip.operators.rounds import Assigned, Assignment, Assignments, Polled, Rounds
from gossip.schemas.errors import MisuseError
from tests.support.webhooks import push, signed

URLS, COMMIT = [f"https://git.example/ada/{name}.git" for name in "abc"], "c" * 40
NOTHING = [(0, [])] * 3


class Machine:
    """The receiving side of a watch of URLS, without any planner."""

    def __init__(self, folder: Path, records: PushRecords | None = None) -> None:
        folder.mkdir(exist_ok=True)
        (folder / "watch.yaml").write_text(json.dumps({"targets": [{"path": url, "refs": ["main"]} for url in URLS]}))
        settings = load_settings(str(folder / "watch.yaml"))
        poller, self.rounds = Poller(settings.config, settings.remotes, str(folder)), Rounds(3)
        self.assignments, self.pushes = Assignments(3, 1, once=False), Pushes(None, quiet=True)
        schedule = Assigned(self.rounds, poller, self.assignments) if records else Polled(self.rounds, poller)
        self.calls = calls.Calls(poller, schedule)
        self.receiver = Receiver(self.calls, [b"w"], self.pushes._count, records)
        self.relay = Relay(records, self.receiver.directory, self.calls)
        self.commits = [PushedCommits(target.location) for target in poller.targets]

    def post(self, body: bytes, word: str = "w") -> int:
        """The status for a signed body."""
        return self.receiver.answer(signed(body, word), body).status

    def asked(self) -> list[tuple[int, list[str]]]:
        """The number of requested polls and the wanted commits of each target."""
        return [(self.rounds.called(index), commits.waiting()) for index, commits in enumerate(self.commits)]


def test_only_a_signed_event_about_a_target_does_anything(tmp_path: Path) -> None:
    """Pings and other repositories are no errors."""
    machine = Machine(tmp_path)
    assert [machine.receiver.screen(each).status for each in ({}, {"x-event-key": "diagnostics:ping"})] == [401, 200]
    assert machine.post(push(URLS[0], COMMIT), "x") == 401
    assert list(map(machine.post, (b"x", b"{}", push("https://other.example/a/b", COMMIT)))) == [400, 200, 200]
    assert machine.asked() == NOTHING
    assert (machine.post(push(URLS[1], COMMIT)), machine.asked()) == (202, [(0, []), (1, [COMMIT]), (0, [])])
    assert machine.pushes.counts() == {"accepted": 1, "unknown": 2, "refused": 0}


def test_only_commits_of_selected_refs_are_wanted(tmp_path: Path) -> None:
    """It is enough that one of a commit's refs is selected."""
    machine = Machine(tmp_path)
    machine.calls.call(0, ((COMMIT, "refs/heads/main"), (COMMIT, "refs/heads/x"), ("d" * 40, "refs/heads/y")))
    assert machine.asked()[0] == (1, [COMMIT])


def test_an_event_that_cannot_be_stored_is_not_confirmed(tmp_path: Path) -> None:
    """Its target is still polled."""
    machine = Machine(tmp_path)
    (tmp_path / "mirrors").touch()
    assert (machine.post(push(URLS[0], COMMIT)), machine.asked()[0]) == (503, (1, []))


def test_a_new_cluster_catches_up(tmp_path: Path) -> None:
    """It calls the targets for which commits wait."""
    Machine(tmp_path).post(push(URLS[2], COMMIT))
    machine = Machine(tmp_path)
    machine.calls.catch_up()
    assert machine.asked() == [(0, []), (0, []), (1, [COMMIT])]


def test_an_event_follows_its_target_through_a_share(tmp_path: Path) -> None:
    """Each holder takes it once, and it stays until one has fetched its commit."""
    records = PushRecords(FolderStore(str(tmp_path / "share")))
    first, second = Machine(tmp_path / "1", records), Machine(tmp_path / "2", records)
    assert first.post(push(URLS[0], COMMIT)) == 202
    for holder in (second, first):
        holder.relay.step(0)
        assert holder.asked() == NOTHING
        holder.assignments.give(0, Assignment.TAKEN_OVER)
        holder.relay.step(1)
        holder.relay.step(100)
        assert holder.asked() == [(1, [COMMIT]), *NOTHING[1:]]
    first.commits[0].remove(COMMIT)
    first.relay.step(101)
    assert records.listed() == {}


def test_useless_records_are_removed(tmp_path: Path) -> None:
    """A damaged one causes a poll, and one without a target expires."""
    store = FolderStore(str(tmp_path / "share"))
    machine = Machine(tmp_path, records := PushRecords(store))
    store.put(f"pushes/{target_key(URLS[0])}-1", b"[", None)
    records.add("gone", ())
    machine.assignments.give(0, Assignment.FIRST)
    for now in (0, KEEP_SECONDS_MAX):
        machine.relay.step(now)
    assert (machine.asked()[0], records.listed()) == ((1, []), {})


@pytest.mark.parametrize("place", ["", "x", "70000", "::1:80", "a..b:80"])
def test_bad_addresses(place: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """They are the user's mistake."""
    monkeypatch.setenv("GOSSIP_WEBHOOK_SECRET", "w")
    with pytest.raises(MisuseError, match=r"^listen "), Pushes(place, quiet=True).listening():
        pass
