"""The listings of a watch: their pace, their members, and their exchange between machines."""

from __future__ import annotations

import pytest

from gossip.connectors.hosts.names import parse_name
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.listings import SharedListings, agreed_listings
from gossip.connectors.state.last_listings import read_listing, write_listing
from gossip.flows.following import lister, pace, relisting
from gossip.flows.following.members import Organisation, members_beside
from gossip.flows.targets.labels import Listed
from gossip.flows.watch.settings import load_settings
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Attached, Listing, Repository
from gossip.schemas.summary import Loss
from tests.support.polling import AtOnce

NAME = "org://git.example/acme?kind=gitea"
ACME = Organisation(parse_name(NAME), Listed(NAME, {}, ""), 10.0)
APP, SHOP = (
    Repository(one, f"acme/{one}", f"https://git.example/acme/{one}.git", visibility="private", topics=("ü",), pushed=0)
    for one in ("app", "shop")
)
LISTING = Listing(NAME, "git.example", (APP, SHOP))


def test_members_inherit_from_their_entry(tmp_path):
    """A repository with an entry of its own does not."""
    file = tmp_path / "watch.yaml"
    file.write_text(f"targets:\n- {{path: '{NAME}', interval: 5s, refs: [main]}}\n- git@git.example:acme/shop\n")
    settings = load_settings(str(file))
    targets = members_beside(settings.config.targets, settings.organisations, {NAME: LISTING}).targets
    found = [(one.index, one.name, one.option("interval"), one.option("refs")) for one in targets]
    assert found == [(0, settings.config.targets[0].name, "60.0", ""), (1, APP.url, "5.0", "main")]
    file.write_text(f"targets: ['{NAME}&fork=no']")
    with pytest.raises(MisuseError, match=r"watch\.yaml: .* did you mean forks"):
        load_settings(str(file))


def test_a_lost_login_removes_no_member(monkeypatch):
    """That also holds for later listings."""
    monkeypatch.setattr(relisting, "listing_of", lambda *_: Listing(NAME, "git.example", anonymous=True))
    last = LISTING._replace(attached=(Attached("wiki", "https://git.example/w.git", "", "app"),))
    relist, kept = (
        relisting.Relisting(None, None, print),
        last._replace(losses=(Loss("unreadable", NAME, relisting.LOST_LOGIN),)),
    )
    assert relist(ACME, last) == relist(ACME, kept) == relisting.Update(kept, failed=True)


def test_the_pace_depends_on_the_host():
    """The figures are those of the manual."""
    large, github = LISTING._replace(repositories=(APP,) * 2000), parse_name("org://github.com/acme")
    cases = [(ACME.name, large), (github, large), (github, large._replace(anonymous=True))]
    assert [round(pace.listing_pause([one])) for one in cases] == [0, 63, 900]
    names = [parse_name(f"org://git.example/a?kind={kind}") for kind in ("github", "gitea", "gitlab", "azure")]
    rests = [[pace.code_rest(name, APP, age) for age in (1, 3000, 9000)] for name in names]
    assert rests == [[0, 3600, 3600], [0, 600, 600], [0, 0, 600], [0, 0, 0]]


def test_one_machine_lists_for_all_until_it_stops(tmp_path, monkeypatch):
    """Each lists once at its start. After that, there is one listing in each interval."""
    monkeypatch.setattr(lister, "ServerPool", lambda _limit: AtOnce())
    monkeypatch.setattr(AtOnce.submit, "__defaults__", (None,))
    asked = []

    def machine(name):
        def relist(*_):
            asked.append(name)
            return relisting.Update(LISTING)

        return lister.Lister([ACME], {}, relist, shared=SharedListings(FolderStore(str(tmp_path))))

    machines = {name: machine(name) for name in "ab"}
    got = [name for now in range(40) for name, one in machines.items() for _ in one.step(now)]
    got += ["b" for now in range(40, 70) for _ in machines["b"].step(now)]
    assert ("".join(asked), got.count("a"), got.count("b")) == ("abababbb", 4, 7)


def test_stored_listings(tmp_path):
    """The first one of a share counts, and a damaged file counts as none."""
    store, first = FolderStore(str(tmp_path / "share")), LISTING._replace(losses=(Loss("unreadable", NAME, "why"),))
    assert [agreed_listings(store, (one,)) for one in (first, LISTING)] == [(first,), (first,)]
    write_listing(str(tmp_path), first)
    assert read_listing(str(tmp_path), NAME) == first
    next(tmp_path.glob("listings/*")).write_text("[")
    assert read_listing(str(tmp_path), NAME) is None
