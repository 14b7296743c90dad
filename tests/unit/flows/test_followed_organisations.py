"""The listings of a watch: their pace, their members, and their exchange between machines."""

from __future__ import annotations

import pytest

from gossip.connectors.content import target as content
from gossip.connectors.hosts.names import parse_name
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.listings import SharedListings, agreed_listings
from gossip.connectors.state.last_listings import read_listing, write_listing
from gossip.flows.following import lister, pace, relisting
from gossip.flows.following.listings import Listings
from gossip.flows.following.members import Organisation, members_beside
from gossip.flows.targets.labels import Listed
from gossip.flows.watch.settings import load_settings
from gossip.operators.rounds import Rounds
from gossip.operators.target_list import TargetList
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


def pace_of(count, *texts, anonymous=False):
    """The pace for some names at one host, each with a number of repositories."""
    listing = LISTING._replace(repositories=(APP,) * count, anonymous=anonymous)
    (found,) = pace.paces_of(map(parse_name, texts), dict.fromkeys(texts, listing)).values()
    return found


def test_the_pace_depends_on_the_host_and_the_size():
    """The figures are those of the manual."""
    github = "org://github.com/acme"
    paces = [pace_of(50, NAME), pace_of(2000, NAME), pace_of(2000, github), pace_of(2000, github, anonymous=True)]
    assert [tuple(map(round, one)) for one in paces] == [(0, 0, 0), (0, 0, 5850), (118, 0, 5850), (900, 0, 5850)]
    names = [parse_name(f"org://git.example/a?kind={kind}") for kind in ("github", "gitea", "gitlab", "azure")]
    rests = [[paces[1].code_rest(name, APP, age) for age in (1, 3000, 9000)] for name in names]
    assert rests == [[0, 3600, 3600], [0, 600, 600], [0, 0, 600], [0, 0, 0]]
    one, two = pace_of(30, f"{github}?with=issues"), pace_of(30, f"{github}?with=issues", f"{github}2?with=issues")
    assert two == (2 * one.listing, 2 * one.content, 30)


def test_only_a_recent_and_complete_listing_saves_polls():
    """On GitHub this one is made every 6 seconds, although the interval is shorter."""
    name = "org://github.com/acme"
    organisations, listings = [Organisation(parse_name(name), Listed(name, {}, ""), 1.0)], Listings(None)
    first, *others = (APP._replace(id=str(n), url=f"https://github.com/acme/{n}.git") for n in range(60))
    listing = Listing(name, "github.com", (first, *others))
    listings.follow(organisations, 0)
    listings.take(relisting.Update(listing), 0)
    targets, rounds = TargetList(listings.beside((), organisations).targets), Rounds(60)

    def advised(now, **changed):
        if changed:
            listings.take(relisting.Update(listing._replace(**changed)), now)
        listings.advise(targets, rounds, now)
        return rounds.rest(1), rounds.hinted(0), rounds.hinted(1)

    assert [advised(now) for now in (0, 20, 30)] == [(30, 0, 0), (30, 0, 0), (0, 0, 0)]
    assert advised(31, losses=(Loss("unreadable", name, "why"),)) == (0, 0, 0)
    assert advised(32, repositories=(first._replace(pushed=1), *others)) == (30, 1, 0)


@pytest.mark.parametrize("path", ["", "ACME", "former"])
def test_a_typed_login_reaches_later_members(path, tmp_path, monkeypatch):
    """A worker knows only the logins from before the listing."""
    name, file = f"org://git.example/{path}?kind=gitea&with=issues", tmp_path / "watch.yaml"
    file.write_text(f"targets: ['{name.replace('://', '://ada:sesame@')}']")
    monkeypatch.setattr(content, "_logins", logins := {})
    organisations, in_worker = load_settings(str(file)).organisations, dict(logins)
    targets = members_beside((), organisations, {name: LISTING._replace(name=name)}).targets
    monkeypatch.setattr(content, "_logins", in_worker)
    assert [content.name_of(one).login for one in targets] == [("ada", "sesame")] * 2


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
