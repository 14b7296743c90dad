"""Listings of a mock GitHub."""

import time
from types import SimpleNamespace

import pytest

from gossip.connectors.hosts.api import Api
from gossip.connectors.hosts.listing import checked_name, listing_of
from gossip.connectors.objects import retry_deadline
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest import client, connections
from gossip.flows.targets.organisations import losses_of
from gossip.schemas.repositories import Repository
from tests.support.github import NOT_FOUND, app, github, said

__all__ = ["app", "github"]  # fixtures
ALL = "acme/a acme/b- acme/c acme/d acme/open ada/own ada/open bob/shared bob/open".split()
ACME, LIST, FILE = ALL[:5], "/orgs/acme/repos", {b"a": b"text"}


@pytest.fixture(autouse=True)
def _filled(github):
    github.page_size = 2  # so every page is shorter than was asked for
    for path in ALL:
        github.add(path, private=not path.endswith("open"))


def _listing(github, *name):
    return listing_of(checked_name(github.name(*name)))


def _outcome(github, *name):
    listing = _listing(github, *name)
    return sorted(one.path for one in listing.repositories), [loss.detail for loss in losses_of(listing)]


def test_the_addresses_of_apis():
    """No request is sent."""
    names = ("github.com/acme", "acme.ghe.com/acme", "git.example.org/hub/acme?kind=github&root=/hub")
    bases = ["https://api.github.com", "https://api.acme.ghe.com", "https://git.example.org/hub/api/v3"]
    assert [Api(checked_name(f"org://{name}")).client.base for name in names] == bases


@pytest.mark.parametrize("as_app", [False, True])
def test_what_a_path_stands_for(github, request, as_app):
    """A user's token and an App see the same."""
    if as_app:
        request.getfixturevalue("app")
        github.installations = ["acme", "ada", "bob"]
    paths = dict.fromkeys(("acme", "ACME/", "orgs/acme", "orgs/acme/repositories"), ACME)
    paths |= dict.fromkeys(("acme/b-", "acme/b-.git", "acme/b-/tree/main"), ALL[1:2])
    paths |= {"Ada": ALL[5:7], "users/bob": ALL[7:], "": ALL, "acme-empty": []}
    github.installations.append("acme-empty")
    assert {path: _outcome(github, path) for path in paths} == {path: (sorted(its), []) for path, its in paths.items()}
    assert _outcome(github, "orgs/acme", "name=b*") == (["acme/b-"], [])
    assert github.tokens_made == 5 * as_app


def test_the_fields_and_the_requests(github):
    """A fork costs one request for its parent."""
    github.add("acme/f", parent="acme/a", size=2, topics=["pay"], language="Go", archived=True, visibility="internal")
    web = f"{github.web}/acme/f"
    fields = (True, "1", "internal", True, ("pay",), "Go", 2048, 1577836800.0)
    assert _listing(github).repositories[-1] == Repository("10", "acme/f", f"{web}.git", web, "/repos/acme/f", *fields)
    assert github.asked == ["/orgs/acme", LIST, LIST, LIST, "/repositories/10"]


def test_without_a_login(github, monkeypatch):
    """A token for github.com is not sent to another server, and the advice names the right variable."""
    monkeypatch.delenv("GH_ENTERPRISE_TOKEN")
    monkeypatch.setenv("GITHUB_TOKEN", "for-another-host")
    assert [_outcome(github, path) for path in ("acme", "ada")] == [(["acme/open"], []), (["ada/open"], [])]
    assert _outcome(github, "") == ([], ["the server asks for a login; set GH_ENTERPRISE_TOKEN"])
    assert (_listing(github).anonymous, set(github.received)) == (True, {""})


@pytest.mark.parametrize("counted", [True, False])
def test_a_deletion_between_pages(github, counted):
    """The repository that moves to the first page is found, also where the login is not told the private count."""
    github.tells_private_count = counted
    github.odd = lambda _path, query: "page" in query and github.repositories.pop("acme/a", None) and None
    assert _outcome(github) == (ACME[counted:], [])


@pytest.mark.parametrize(
    ("path", "response", "listed", "loss"),
    [
        (
            "/orgs/acme",
            said(200, {"public_repos": 1, "total_private_repos": 6}),
            ACME,
            "counts 7 repositories and lists 5",
        ),
        (LIST, said(200, [], {"X-GitHub-SSO": "partial-results; organizations=1"}), [], "left out the organisations"),
        (LIST, said(403, "SAML", {"X-GitHub-SSO": "required; url=x"}), [], "single sign-on"),
        (LIST, said(403, "Forbidden", {"x-ratelimit-remaining": "9"}), [], "permission denied"),
        (LIST, said(401, "Bad credentials"), [], "refuses the login from GH_ENTERPRISE_TOKEN; has it expired"),
        (LIST, (200, {}, b"<html>Sign in"), [], "perhaps a login page"),
        (LIST, (203, {}, b"<html>Sign in"), [], "refuses the login"),
    ],
)
def test_what_is_not_listed_is_a_loss(github, path, response, listed, loss):
    """Each has its reason."""
    github.odd = lambda asked, _query: asked == path and response
    found, losses = _outcome(github)
    assert (found, [loss in one for one in losses]) == (listed, [True]), losses


def test_other_servers_get_no_request(github):
    """Neither a next page nor a URL to clone leads away from the host."""
    other = github.storage.url
    github.add("acme/away", clone_url=f"{other}/acme/away.git")
    page = said(200, [github.repositories["acme/away"]], {"Link": f'<{other}/2>; rel="next"'})
    github.odd = lambda path, _query: path == LIST and page
    assert [other in loss for loss in _outcome(github, "acme", "with=code,wiki")[1]] == [True, True]
    assert github.storage.logins == []


@pytest.mark.parametrize("status", [403, 429])
@pytest.mark.parametrize(("sign", "waits"), [("reset", [50, 50]), ("retry-after", [3, 3]), ("message", [1, 2])])
def test_each_sign_of_a_limit(github, monkeypatch, status, sign, waits):
    """The waits, in minutes, are those that GitHub asks for, and each is announced."""
    slept, lines, reset = [], [], str(int(time.time()) + 3000)
    for module in (client, connections):
        monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append))
    monkeypatch.setattr(retry_deadline, "_listeners", [lambda _server, line: lines.append(line)])
    headers = {"x-ratelimit-remaining": "0" if sign == "reset" else "9", "x-ratelimit-reset": reset}
    left = [said(status, "You have exceeded a rate limit.", headers | ({sign: "180"} if "-" in sign else {}))] * 2
    github.odd = lambda _path, query: "page" in query and left and left.pop()
    assert _outcome(github) == (ACME, [])
    assert ([round(one / 60) for one in slept], ["rate limit" in line for line in lines]) == (waits, [True, True])


def test_a_repository_by_its_id(github):
    """Its name serves where the path by id is unknown, unless another repository has taken it."""
    api, one = Api(checked_name(github.name())), _listing(github).repositories[0]
    github.odd = lambda path, _query: path.startswith("/repositories/") and NOT_FOUND
    assert api.host.by_id(api, one)["path"] == "acme/a"
    github.add("acme/a")
    with pytest.raises(NotThereError):
        api.host.by_id(api, one)


def test_wikis_and_gists(github, monkeypatch):
    """A wiki that is turned on and was never written is no loss. Secret gists are listed for their owner."""

    def attached(path):
        listing = _listing(github, path, "with=wiki,snippets")
        assert listing.losses == ()
        return [one.url.removeprefix(f"{github.web}/") for one in listing.attached]

    github.repositories["acme/c"]["has_wiki"] = False
    for name in ("acme/a", "acme/c", "ada/open"):
        github.push(f"{name}.wiki", FILE)
    for number, owner in enumerate(("ada", "ada", "bob")):
        github.add_gist(number, owner, FILE, public=number != 1)
    own = ["gist/0.git", "gist/1.git", "ada/open.wiki.git"]
    assert list(map(attached, ("acme", "ada", "ada/own", "bob"))) == [["acme/a.wiki.git"], own, [], ["gist/2.git"]]
    monkeypatch.delenv("GH_ENTERPRISE_TOKEN")
    assert list(map(attached, ("acme", "ada"))) == [[], own[::2]]


def test_a_server_of_ones_own_is_asked_for_parents_without_a_login(github, monkeypatch):
    """Only github.com allows too few requests for that."""
    monkeypatch.delenv("GH_ENTERPRISE_TOKEN")
    github.add("acme/app", private=False)
    github.add("acme/fork", private=False, parent="acme/app")
    *_, parent, fork = listing_of(checked_name(github.name())).repositories
    assert (fork.path, fork.parent_id) == ("acme/fork", parent.id)
