"""Listings of GitLab, both kinds of Bitbucket and Azure DevOps."""

import time
from itertools import product
from types import SimpleNamespace

import pytest

from gossip.connectors.conformance import contents, planned
from gossip.connectors.content.source import ContentSource
from gossip.connectors.git.remote.urls import Login
from gossip.connectors.hosts.api import Api, host_of
from gossip.connectors.hosts.listing import checked_name, listing_of, repository_of
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest import client, connections
from gossip.connectors.rest.pages import Page
from gossip.flows.targets.copies import with_copy
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Attached, Repository
from tests.support.hosts.fixture import host, only
from tests.support.hosts.server import LOGIN_PAGE, Repo, basic
from tests.support.tracker import members

__all__ = ["host"]

ADDRESSES = {
    "gitlab": {
        "12345": ("acme", "acme/team/", "groups/acme", "groups/acme/team/-/issues"),
        "1": ("acme/team/app", "acme/team/app.git", "acme/team/app/-/tree/main"),
        "6": ("ada", "users/ada/projects"),
        "123456": ("", "dashboard/projects"),
    },
    "bitbucket": {
        "12345": ("acme", "acme/workspace/repositories/"),
        "135": ("acme/workspace/projects/ODD",),
        "1": ("acme/app", "acme/app/src/main/"),
    },
    "bitbucket-dc": {
        "12345": ("ACME", "projects/acme", "projects/ACME/repos"),
        "1": ("ACME/app", "scm/acme/app.git", "projects/ACME/repos/app/browse"),
        "6": ("users/ada", "~ada", "users/ada/repos/other/browse"),
        "123456": ("", "projects"),
    },
    "azure": {
        "12345": ("acme/My Shop", "acme/my%20shop/_build"),
        "3": ("acme/My%20Shop/_git/Web.Site", "acme/My Shop/web.site", "acme/My Shop/_git/Web.Site/pullrequests"),
        "6": ("acme/_git/other",),
        "123456": ("acme", "acme/_settings"),
    },
}


def listed(host, path=None, options=""):
    return listing_of(checked_name(host.name(path, options)))


def outcome(host, path=None, options=""):
    """The ids of the listed repositories in one string, and the reasons of the losses."""
    listing = listed(host, path, options)
    return "".join(sorted(one.id.strip("{}") for one in listing.repositories)), [one.detail for one in listing.losses]


def paged(host):
    """Return a path whose listing has the first five repositories on three pages. Azure DevOps pages its projects."""
    if host.kind != "azure":
        return host.place
    host.repos = [Repo(number, f"p{number}", "app") for number in range(1, 6)]
    return "acme"


def at_second_page(host, action):
    host.before = lambda path: action() if path == host.asked[0] and host.asked.count(path) == 2 else None


def test_addresses_from_a_browser(host):
    """Each address lists what its page shows, also on a server below a path."""
    expected = {path: (ids, []) for ids, paths in ADDRESSES[host.kind].items() for path in paths}
    assert {path: outcome(host, path) for path in expected} == expected
    host.root, host.web, host.next_server = "/git", f"{host.web}/git", f"{host.web}/git"
    assert {path: outcome(host, path) for path in expected} == expected


def test_fields(host):
    """A fork is listed with its parent, and with a URL that has no user in it."""
    times = {"created": 1577836800, "pushed": 1609459200}
    path, web, api, others = {
        "gitlab": ("acme/team", "/acme/team", "/projects/2", times | {"visibility": "internal", "topics": ("pay",)}),
        "bitbucket": ("acme", "/acme", "/repositories/acme/fork", times | {"language": "go", "size": 2000}),
        "bitbucket-dc": ("ACME", "/projects/ACME/repos", "/projects/ACME/repos/fork", {}),
        "azure": ("acme/My Shop", "/acme/My%20Shop/_git", "/My%20Shop/_apis", {"size": 2000}),
    }[host.kind]
    own, parent = ("{2}", "{1}") if host.kind == "bitbucket" else "21"
    expected = Repository(own, f"{path}/fork", host.clone_url(host.repos[1]), f"{host.web}{web}/fork", api)
    expected = expected._replace(fork=True, parent_id=parent, visibility="private")._replace(**others)
    assert listed(host).repositories[1] == expected


def test_filters(host):
    """A filter applies if the host has its field, and is misuse otherwise."""
    assert outcome(host, None, f"name={'team/' * (host.kind == 'gitlab')}web.*") == ("3", [])
    assert outcome(host, None, "forks=only") == ("2", [])
    option, ids = ("archived=only", "5") if host.kind == "bitbucket-dc" else ("max-size=2K", "12")
    assert outcome(host, None, option) == (ids, [])
    with pytest.raises(MisuseError, match="does not list what the filter"):
        listed(host, None, "language=go&topic=pay")


def test_a_repository_is_found_by_its_id(host):
    """It has moved, and another repository has taken its name."""
    api, old = Api(checked_name(host.name())), listed(host).repositories[0]
    moved = Repo(1, host.groups[1], "renamed")
    host.repos[:1] = [moved, Repo(9, host.groups[0], "app")]
    assert repository_of(api.name, api.host.by_id(api, old)).url == host.clone_url(moved)
    del host.repos[0]
    with pytest.raises(NotThereError):
        api.host.by_id(api, old)


@only("gitlab", "bitbucket-dc", "azure")
def test_unreadable_repositories_and_unknown_names(host):
    """Both are reported, and the other repositories stay readable."""
    for field, value, reason in {
        "gitlab": [("repository_access_level", "disabled", "disabled"), ("repository_object_format", "sha256", "SHA")],
        "bitbucket-dc": [("state", "OFFLINE", "its state is OFFLINE")],
        "azure": [("isDisabled", True, "disabled"), ("isInMaintenance", True, "maintenance")],
    }[host.kind]:
        host.repos[2].fields = {field: value}
        assert [(one.id, reason in one.unreadable) for one in listed(host).repositories if one.unreadable] == [
            ("3", True)
        ]
    for path in ("nobody", "acme/nothing", *["acme/other/_git/nothing"] * (host.kind == "azure")):
        assert [one.kind for one in listed(host, path).losses] == ["not-found"]


def test_a_deletion_between_pages_hides_nothing(host):
    """The deletion moves the third repository to the page that was already read."""
    path = paged(host)
    at_second_page(host, lambda: host.repos.remove(host.repos[0]))
    ids, losses = outcome(host, path)
    assert (ids.removeprefix("1"), losses) == ("2345", [])


@only("gitlab", "bitbucket")
def test_a_next_page_on_another_server_is_a_loss(host):
    """The first page is kept, and the other server gets no request."""
    host.next_server = host.store.web
    ids, [reason] = outcome(host)
    assert (ids, "refers to another one" in reason, host.store.logins) == ("12", True, [])


def test_a_clone_url_on_another_server_is_not_used(host):
    """Only that repository is unreadable."""
    url = f"{host.store.web}/a.git"
    host.repos[0].fields = {"http_url_to_repo": url, "remoteUrl": url, "links": {"clone": [{"href": url}]}}
    reason = f"its URL is on another server, {host.store.web}; scan it by that URL"
    assert [one.unreadable for one in listed(host).repositories] == [reason, "", "", "", ""]


def test_a_token_that_expires_is_a_loss(host):
    """What was listed before is kept."""
    at_second_page(host, lambda: setattr(host, "authorization", "another"))
    ids, [reason] = outcome(host, paged(host))
    assert (ids, "refuses the login from GOSSIP_GIT_TOKEN" in reason) == ("12", True)


def test_a_login_page_is_a_loss(host):
    """It must not be taken for an empty organisation."""
    for status in (200, 203):
        host.before = lambda _path, status=status: (status, {}, LOGIN_PAGE)
        ids, [reason] = outcome(host)
        assert (ids, "login" in reason) == ("", True)


@pytest.fixture
def waits(monkeypatch):
    """The seconds that the client has waited, on a clock that only its waits advance."""
    found = []
    clock = SimpleNamespace(monotonic=lambda: sum(found), sleep=found.append, time=time.time)
    for module in (client, connections):
        monkeypatch.setattr(module, "time", clock)
    yield found
    connections._connections.cache_clear()


def test_rate_limits_are_waited_for(host, waits):
    """The wait is as long as the host says, and otherwise one minute."""
    for headers in ({"Retry-After": 900}, {"X-RateLimit-Limit": 1000}):
        host.asked.clear()
        at_second_page(host, lambda headers=headers: (429, headers, b"Retry later"))
        assert outcome(host, paged(host)) == ("12345", [])
    assert waits == [900, 60]


@only("azure")
def test_a_successful_response_can_ask_for_a_pause(host, waits):
    """Azure DevOps does so before it refuses requests."""
    host.content["/_apis/projects"] = 200, {"Retry-After": 7}, {"value": [{"name": "other"}]}
    assert (outcome(host, "acme"), waits) == (("6", []), [7])


@only("azure")
def test_one_project_does_not_hide_the_others(host):
    """The loss names the project that cannot be listed."""
    for status in (401, 403, 404):
        host.content["/My Shop/_apis/git/repositories"] = status, {}, b""
        ids, [reason] = outcome(host, "acme")
        assert (ids, reason.partition(": ")[0]) == ("6", "the project My Shop cannot be listed")


@only("azure")
def test_a_collection_of_a_server(host):
    """The path `/tfs` works with and without `root`."""
    host.base = "/tfs/Old%20Things"
    assert outcome(host, "tfs/Old Things", "name=other/*") == ("6", [])
    assert outcome(host, "tfs/Old Things/My Shop/_git/app", "root=/tfs") == ("1", [])


def test_both_host_names_of_azure(monkeypatch):
    """Repositories are fetched from the host that was typed, whichever the listing names."""
    places = ("dev.azure.com/acme", "acme.visualstudio.com", "acme.visualstudio.com/DefaultCollection")
    for typed, given in product(places, places[:2]):
        page = Page([{"id": "1", "name": "app", "project": "Shop", "url": f"https://{given}/Shop/_git/app"}], {})
        monkeypatch.setattr(Api, "pages", lambda *_, page=page, **_names: [page])
        [one] = listing_of(checked_name(f"org://{typed}/Shop?name=app")).repositories
        assert (one.url, one.unreadable) == (f"https://{typed.removesuffix('/DefaultCollection')}/Shop/_git/app", "")


@only("bitbucket-dc")
def test_wrong_addresses_get_advice(host):
    """The error says what to write instead."""
    for address, advice in {
        "projects/ACME?kind=bitbucket": "needs kind=bitbucket-dc",
        "?kind=bitbucket": "name a workspace",
        "stash/projects/ACME?kind=bitbucket-dc": "needs root=",
        "?kind=azure": "write /ORGANISATION",
    }.items():
        with pytest.raises(MisuseError, match=advice):
            listing_of(checked_name(f"org+{host.web}/{address}"))


def test_kinds_of_tokens(monkeypatch):
    """Each kind is sent in the header that its host expects."""
    cloud, azure = host_of("bitbucket").authorization, host_of("azure").authorization
    monkeypatch.setenv("BITBUCKET_EMAIL", "ada@example.org")
    assert cloud(Login("x-token-auth", "t")) == "Bearer t"
    assert cloud(Login("x-bitbucket-api-token-auth", "t")) == basic("ada@example.org", "t")
    assert azure(Login("ada", "t")) == azure(Login("t", "")) == basic("", "t")
    assert azure(Login("", "eyJ.a.b")) == "Bearer eyJ.a.b"  # gossip:allow


@only("gitlab")
def test_personal_snippets_belong_to_their_user(host):
    """They are not scanned with a group."""
    url, web = f"{host.web}/snippets/1.git", f"{host.web}/-/snippets/1"
    host.content["/snippets"] = [{"http_url_to_repo": url, "web_url": web, "author": {"username": "ada"}}]
    found = [listed(host, path, "with=snippets").attached for path in ("ada", "acme")]
    assert found == [(Attached("snippets", url, web),), ()]


@only("azure")
def test_the_wiki_of_a_project(host):
    """It is found by the id of its repository, and a wiki that is published from code is left out."""
    host.fill()
    assert [one.url for one in listed(host, "acme", "with=wiki").attached] == [host.clone_url(host.repos[-1])]


@only("gitlab")
def test_a_comment_that_does_not_change_the_time_of_its_issue(host, tmp_path):
    """GitLab changes that time at most once a minute."""
    issue, notes = {"iid": 1, "updated_at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 20))}, []
    host.content |= {"/projects/1/issues": [issue], "/projects/1/issues/1/notes": notes}
    source = ContentSource(with_copy(members(host.name(None, "with=issues"))[0], str(tmp_path / "mirrors")))
    for number in (1, 2):
        notes.append({"id": number, "body": "text"})
        issue["user_notes_count"] = number
        assert len(list(contents(source, planned(source)[0]))) == number
