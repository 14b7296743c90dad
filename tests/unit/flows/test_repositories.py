"""What a state makes of successive listings. The host is a dictionary, and nothing is fetched."""

import random
from contextlib import closing
from dataclasses import replace

import pytest

from gossip.connectors.git.remote.mirror import mirror_name
from gossip.connectors.lake import target_changes
from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.location import Location
from gossip.connectors.lake.maintain import compact, vacuum
from gossip.connectors.lake.table import LakeTable
from gossip.connectors.lake.views import query
from gossip.connectors.state.folder import open_state
from gossip.flows.findings.target_changes import renaming
from gossip.flows.run import observations
from gossip.flows.run.catalog import catalogued
from gossip.flows.run.config import scan_config
from gossip.flows.run.identities import with_identities
from gossip.flows.run.repositories import gone_from, known_parents, record_listings
from gossip.flows.targets.ids import item_named
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.mirrors import remotes_of
from gossip.schemas.errors import PermanentError, RetryableError
from gossip.schemas.repositories import Attached, Listing, Repository
from gossip.schemas.summary import Loss

HOST = "gitlab.example.org"
NAME = f"org://{HOST}/acme?kind=gitea"
BROKEN = (Loss("unreadable", NAME, "HTTP 500"),)


def _url(name):
    return f"https://{HOST}/acme/{name}.git"


class _World:
    def __init__(self, root):
        self.root, self.at_host, self.asked = root, {}, []
        self.lake = self.state().lake

    def state(self, machine="a"):
        (self.root / machine).mkdir(exist_ok=True)
        return open_state(str(self.root / machine), lake=str(self.root / "lake"))

    def requested(self, _api, one):
        self.asked.append(one.id)
        if one.id.startswith("blocked"):
            raise PermanentError("HTTP 451")
        return self.at_host.get(one.id)

    def listing(self, **names):
        """Give the host these repositories, by id, and list them with their wikis."""
        self.at_host = {key: Repository(key, f"acme/{name}", _url(name)) for key, name in names.items()}
        wikis = tuple(Attached("wiki", _url(f"{name}.wiki"), "", key) for key, name in names.items())
        return Listing(NAME, HOST, tuple(self.at_host.values()), attached=wikis)

    def record(self, *listings, machine="a", tenant="default"):
        urls = [one.url for listing in listings for one in (*listing.repositories, *listing.attached)]
        config, state = replace(scan_config(urls or [_url("other")]), tenant=tenant), self.state(machine)
        return record_listings(with_identities(config, state, forks=False), state, listings, forks=False)

    def targets(self, *names, machine="a"):
        """Return the id and the mirror that a run gives each name."""
        urls, state = list(map(_url, names)), self.state(machine)
        config = catalogued(with_identities(scan_config(urls), state, forks=False), state, forks=False).config
        remotes = remotes_of(config, urls)
        return [(item_named(one).hex(), mirror_name(remotes[one.index])) for one in config.targets]

    def rows(self, sql):
        with closing(query(self.lake, f"{sql} ORDER BY ALL")) as answer:
            return list(answer.rows())

    def gone(self):
        return gone_from([Listing(NAME, HOST)], target_changes.read_catalog(self.lake))


@pytest.fixture
def world(tmp_path, monkeypatch):
    """Return an empty host and an empty lake."""
    made = _World(tmp_path)
    monkeypatch.setattr(observations, "_requested", made.requested)
    return made


def _killed(*_arguments, **_options):
    raise RetryableError("killed")


@pytest.mark.parametrize("seed", range(3))
def test_each_repository_keeps_a_target_and_a_mirror_of_its_own(world, seed, monkeypatch):
    """Names are swapped, reused and respelled at random, on two machines whose runs may end between the two commits."""
    chance, first = random.Random(seed), {}
    for _ in range(12):
        spelled = (chance.choice([one, one.upper()]) if first else one for one in chance.sample("wxyz", 3))
        names = dict(zip(chance.sample("abcde", 3), spelled, strict=True))
        listing, machine = world.listing(**names), chance.choice("ab")
        if chance.random() < 0.25:
            with monkeypatch.context() as patch, pytest.raises(RetryableError):  # noqa: PT012
                patch.setattr(target_changes, "record_changes", _killed)
                world.record(listing, machine=machine)
            continue
        world.record(listing, machine=machine)
        parts = {key + suffix: name + suffix for key, name in names.items() for suffix in ("", ".wiki")}
        found = dict(zip(parts, world.targets(*parts.values(), machine=machine), strict=True))
        assert found == {key: first.setdefault(key, one) for key, one in found.items()}
        renamed = target_changes.read_catalog(world.lake).renamed
        assert all(renamed[its].target == _url(parts[key]) for key, (its, _) in found.items() if its in renamed)
    assert [len(set(column)) for column in zip(*first.values(), strict=True)] == [len(first)] * 2


def test_an_unchanged_listing_does_not_open_the_lake(world, monkeypatch):
    """Pushes are no change, and a damaged note is made again."""
    listing = world.listing(a="app")
    fork = listing.repositories[0]._replace(fork=True, parent_id="p")
    for _ in range(2):
        (world.root / "a/repositories.json").write_text('{"format": 1, "parents": 3}')
        assert world.record(listing._replace(repositories=(fork,))) == []
    assert world.rows("SELECT id, parent_id, seq FROM repository_rows") == [("a", "p", 1)]
    monkeypatch.setattr(Location, "table", _killed)
    assert world.record(listing._replace(repositories=(fork._replace(pushed=5, size=6),))) == []
    assert known_parents(str(world.root / "a"), HOST) == {"a": "p"}


def test_gone_needs_two_complete_listings_and_an_unknown_id(world):
    """A filtered repository is listed, a transferred one is followed, and overlapping names count once."""
    world.record(world.listing(a="app", b="deleted", c="transferred"))
    before, rest = world.targets("transferred"), world.listing(a="app")
    rest = Listing(NAME, HOST, filtered=rest.repositories)
    world.at_host["c"] = Repository("c", "acme/far/away", _url("far/away"))
    for one in [rest._replace(anonymous=True), rest._replace(losses=BROKEN)] * 2:
        world.record(one)
    world.record(rest, rest._replace(name=f"{NAME}&forks=no"))
    assert (world.asked, world.gone()) == ([], set())
    for _ in range(2):
        world.record(rest)
    assert (world.asked, world.gone(), world.targets("far/away")) == (["b", "c"], {_url("deleted")}, before)
    assert world.record(world.listing(a="app", b="deleted")) == [f"{_url('deleted')} is no longer gone"]
    assert world.rows("SELECT id FROM repositories WHERE gone_since NOTNULL OR missing_since NOTNULL") == []


@pytest.mark.parametrize("later", [{"a": "shop"}, {"b": "app"}])
def test_an_outdated_listing_changes_nothing(world, later):
    """A machine may join a share whose listing is older than a rename, or than a new repository of that name."""
    old = world.listing(a="app")
    world.record(old)
    world.record(world.listing(**later))
    before = world.rows("FROM repository_rows")
    assert (world.record(old, machine="b"), world.rows("FROM repository_rows")) == ([], before)


@pytest.mark.parametrize("table", ["repositories", "target_changes"])
def test_two_machines_record_a_rename_once(world, table, monkeypatch):
    """The second machine does all its work just before a commit of the first."""
    world.record(world.listing(a="app"))
    listing, write, rivals = world.listing(a="shop"), LakeTable.write, ["b"]

    def overtaken(self, *arguments):
        if self.name == table and rivals:
            world.record(listing, machine=rivals.pop())
        write(self, *arguments)

    monkeypatch.setattr(LakeTable, "write", overtaken)
    world.record(listing)
    assert world.rows("SELECT seq, url FROM repository_rows") == [(1, _url("app")), (2, _url("shop"))]
    assert world.rows("SELECT seq, target FROM target_change_rows") == [(1, _url("shop")), (1, _url("shop.wiki"))]
    old, new = world.targets("app", "shop")
    assert (old[0] == new[0], old[1] == new[1]) == (True, False)


def test_an_equal_id_elsewhere_is_no_rename(world):
    """Ids are those of one tenant and one server, until that is set up again."""

    def listing(name, created=1):
        return Listing(NAME, HOST, (Repository("1", name, _url(name), created=created),))

    assert world.record(listing("app")) == world.record(listing("shop"), tenant="other") == []
    assert world.record(listing("web")._replace(name=f"{NAME}&root=/git")) == world.record(listing("new", 2)) == []


@pytest.mark.parametrize("name", ["app", "imported"])
def test_a_user_can_hand_a_target_over_to_another_repository(world, name):
    """Later listings neither undo that nor take the target for gone."""
    world.record(world.listing(a="app"))
    ((old, _),), listing = world.targets("app"), world.listing(b=name)
    scanned = {old: _url("app")}
    if name == "app":
        world.record(listing)
        scanned[world.targets(name)[0][0]] = _url(name)
    target_changes.record_changes(world.lake, lambda its: renaming(scanned, old, _url(name), its, merge=True))
    for _ in range(2):
        world.record(listing)
    assert (world.targets(name)[0][0], old in target_changes.read_catalog(world.lake).gone) == (old, False)


def test_a_failing_listing_is_a_target_until_it_recovers(world):
    """The stored table agrees with its view at each step, and after upkeep."""
    good = world.listing(a="app")
    good = good._replace(repositories=(good.repositories[0]._replace(unreadable="it is disabled"),))
    member, organisation = (_url("app"), "failing", "it is disabled"), (f"org://{HOST}/acme", "failing", "HTTP 500")
    for losses in ((), BROKEN, (), BROKEN):
        world.record(good._replace(losses=losses))
        update(world.lake)
        assert world.rows("SELECT target, health, last_error FROM targets") == [member, organisation][: 1 + len(losses)]
    assert "repositories" in {one.table for one in compact(world.lake)} & vacuum(world.lake).keys()
    assert verify(world.lake).violations == ()


def test_the_labels_of_a_host_do_not_replace_those_of_a_user(world):
    """Only the list that gave a label removes it."""
    for labels, listed_in, expected in [
        ({"team": "pay"}, "list", {"team": "pay"}),
        ({"visibility": "public", "topics": "x"}, NAME, {"team": "pay", "visibility": "public", "topics": "x"}),
        ({"visibility": "private", "topics": ""}, NAME, {"team": "pay", "visibility": "private"}),
        ({"visibility": "private", "topics": ""}, "list", {"visibility": "private"}),
    ]:
        found = catalogued(scan_config([_url("a")]), world.state(), [Listed(_url("a"), labels, listed_in)], forks=False)
        assert found.labels == {_url("a"): expected}


def test_a_filtered_repository_does_not_continue_the_one_whose_name_it_took(world):
    """It may be scanned by its URL, and must then get neither the other's decisions nor its mirror."""
    world.record(world.listing(a="app"))
    (before,), (shop, app) = world.targets("app"), world.listing(a="shop", b="app").repositories
    world.record(Listing(NAME, HOST, (shop,), filtered=(app,)))
    assert (world.targets("shop"), set(before) & set(*world.targets("app"))) == ([before], set())
    assert world.rows("FROM targets") == []


def test_a_listing_without_a_login_is_complete_for_public_repositories(world):
    """Whoever scans a public organisation learns of deletions too."""
    seen = world.listing(a="app", b="public", c="private").repositories
    world.record(Listing(NAME, HOST, tuple(one._replace(visibility=one.path.split("/")[1]) for one in seen)))
    for _ in range(2):
        world.record(world.listing(a="app")._replace(anonymous=True))
    assert (world.asked, world.gone()) == (["b"], {_url("public")})


def test_blocked_repositories_do_not_hide_a_deletion(world):
    """The host refuses them after every listing, and they are asked for first."""
    world.record(world.listing(a="app", z="deleted", **{f"blocked{number}": number for number in range(4)}))
    for _ in range(2):
        world.record(world.listing(a="app"))
    assert world.gone() == {_url("deleted")}
