"""A flow of one's own scans and follows the members of an organisation."""

from __future__ import annotations

import tempfile
import time

import pytest
from bytewax import operators as op

from gossip.dataflow import LakeSink, Scan
from gossip.flows.scan.hosts import flow
from gossip.flows.targets import fetches
from gossip.schemas.errors import MisuseError
from tests.support.cli import TIMEOUT_SECONDS
from tests.support.listed_server import ListedServer
from tests.unit.dataflow.flows import OwnFlow, lake_ids, scanned_by_command


@pytest.fixture
def server(tmp_path, monkeypatch):
    """A host with an empty organisation."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with ListedServer(tmp_path / "served") as made:
        yield made


def paths(own):
    """The paths of the findings so far."""
    return sorted(one["path"] for one in own.found)


def until(condition):
    """Steps of a script that wait for a condition."""
    deadline = time.monotonic() + TIMEOUT_SECONDS / 2
    while not condition():
        assert time.monotonic() < deadline
        yield


@pytest.mark.slow
@pytest.mark.parametrize("state", [None, "state"])
def test_a_listing_that_changes_between_runs(server, state, tmp_path, monkeypatch):
    """The new member comes first, so all indexes change."""
    monkeypatch.setattr(fetches, "FETCHES_AT_ONCE", 1)
    on_disk = []
    for number, name in enumerate("abcd", 1):
        server.push(name, number)
    server.hidden = {"a"}

    def count(out, _run):
        op.inspect("disk", out.findings, lambda *_: on_disk.append(len(list(tmp_path.glob("gossip-mirrors-*/*.git")))))

    own = OwnFlow([server.name], count, state=state).run()
    assert (own.found, own.losses) == (scanned_by_command(server.name), [(server.name, "unreadable", server.name)])
    assert (max(on_disk) <= 1, own.run().found) == (True, [])
    server.hidden = set()
    server.push("d", 5)
    own = OwnFlow([server.name], state=state).run()
    assert (paths(own), own.losses) == (["1", "5"], [])


@pytest.mark.slow
@pytest.mark.parametrize("state", [None, "state"])
def test_new_members_are_followed(server, state, tmp_path):
    """A loss that lasts is emitted once, and removes no member."""

    def store(out, run):
        if state:
            op.output("lake", out.results, LakeSink(run))

    own = OwnFlow([server.name], store, interval=0.1, state=state)

    def script():
        server.push("app", 1)
        yield from until(lambda: paths(own) == ["1"])
        server.hidden = {"app"}
        server.push("app", 2, listed=False)
        yield from until(lambda: paths(own) == ["1", "2"] and own.losses and own.rounds.quiet)

    own.run(script())
    assert own.losses == [(server.name, "unreadable", server.name)]
    assert list(tmp_path.glob("gossip-mirrors-*/mirrors/*.git")) == []
    assert not state or lake_ids() == sorted(one["occurrence_id"] for one in own.found)


def test_an_organisation_without_members(server):
    """That is misuse, unless the listing has failed."""
    with pytest.raises(MisuseError, match="lists no repository"):
        Scan(server.name)
    with pytest.raises(MisuseError, match="takes no org:// name"):
        flow(server.name)
    server.refusal = "401 Unauthorized", []
    assert OwnFlow([server.name]).run(recovery=False).losses == [(server.name, "unreadable", server.name)]
