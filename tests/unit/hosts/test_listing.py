"""Names, filters and paging, whatever the kind of host."""

import re
from datetime import UTC, datetime

import pytest

from gossip.connectors.hosts.listing import checked_name, listing_of, repository_of
from gossip.connectors.hosts.names import parse_name
from gossip.connectors.rest.client import Client
from gossip.connectors.rest.pages import Pages, cursor, link, numbered, offset, rows_of, url_at
from gossip.flows.targets.naming import targets_of
from gossip.schemas.errors import MisuseError
from tests.support.cli import gossip, scan
from tests.support.scripted import Scripted, as_json, in_turn, repository
from tests.support.stores.service import Reply


def _listed(server, options=""):
    listing = listing_of(checked_name(server.url(options)))
    return [int(one.id) for one in listing.repositories], [loss.detail for loss in listing.losses]


@pytest.mark.parametrize(
    ("text", "parsed"),
    [
        ("ORG://WWW.GitHub.com:443/acme-/", ("github", "https://github.com", "acme-")),
        ("org://acme.ghe.com/acme/app.git", ("github", "https://acme.ghe.com", "acme/app")),
        ("org+https://gitlab.com/a/b/c", ("gitlab", "https://gitlab.com", "a/b/c")),
        ("org://dev.azure.com/acme/My Project", ("azure", "https://dev.azure.com", "acme/My Project")),
        ("org://dev.azure.com/acme/My%20Project", ("azure", "https://dev.azure.com", "acme/My Project")),
        ("org+http://[::1]:3000?kind=Forgejo", ("gitea", "http://[::1]:3000", "")),
        ("org://example.org/git/a?kind=gitlab&root=/git", ("gitlab", "https://example.org/git", "a")),
        ("org://example.org/gitlab?kind=gitlab&root=git/", ("gitlab", "https://example.org/git", "gitlab")),
        ("org://named.example.org/KEY", ("bitbucket-dc", "https://named.example.org", "KEY")),
    ],
)
def test_names(text, parsed, monkeypatch):
    """The kind comes from the host, the option or the environment."""
    monkeypatch.setenv("GOSSIP_GIT_HOSTS", "named.example.org=bitbucket")
    name = parse_name(text)
    assert (name.kind, name.web, name.path) == parsed


@pytest.mark.parametrize(
    ("rest", "message"),
    [
        ("", "write an organisation as org://HOST/NAME"),
        ("acme", "begin with the host, as in org://github.com/acme"),
        ("example.org:99999/a", "write an organisation as"),
        ("example.org/a", "add ?kind="),
        ("example.org/a?kind=gitlub", "did you mean"),
        ("gitea.com/a?fork=no", "did you mean forks?"),
        ("gitea.com/a?forks=maybe", "write yes, no or only"),
        ("gitea.com/a?forks=no&forks=only", "forks is given twice"),
        ("gitea.com/a?name=", "name needs a value"),
        ("gitea.com/a?with=code,isues", "did you mean issues?"),
        ("gitea.com/a?with=snippets", "with=snippets is not available for Gitea"),
        ("gitea.com/a?pushed=90", "give a unit, as in 90d"),
        ("gitea.com/a?since=30", "give a unit, as in 30d"),
        ("gitea.com/a?visibility=secret", "write public, internal or private"),
        ("gitea.com/a/*", "as in name=app-*"),
        ("gitea.com/a/%2e%2e/b", "must not have . or .."),
        ("gitea.com/a\n", "control characters"),
        ("ada:hidden@gitea.com/a?token=hidden", "there is no option token"),
        ("ada:hidden/word@gitea.com/a", "write / as %2F"),
    ],
)
def test_a_wrong_name(rest, message):
    """The message says what to write, and repeats no login."""
    with pytest.raises(MisuseError, match=re.escape(message)) as caught:
        checked_name(f"org://{rest}")
    assert "hidden" not in str(caught.value)


def test_urls_that_look_like_something_else():
    """An organisation's page is no repository, and a repository at Azure DevOps is no file."""
    with pytest.raises(MisuseError, match=r"write org://github\.com/acme$"):
        targets_of(["https://github.com/acme"], "history", {})
    assert [one.kind for one in targets_of(["https://dev.azure.com/acme/P/_git/Acme.Web"], "history", {})] == ["git"]


def test_filters():
    """A repository must pass each option, with any of its values."""
    fields = [
        {"topics": ["Payments", "old"], "language": "C++", "updated_at": "2020-01-01T00:00:00Z"},
        {"topics": ["payments"], "private": True, "size": 3 << 20, "updated_at": datetime.now(UTC).isoformat()},
        {"topics": None, "fork": True, "updated_at": "0001-01-01T00:00:00Z"},
        {"archived": True, "internal": True},
    ]
    wanted = {
        "": [0, 1, 2, 3],
        "name=APP-0&name=app-[23]": [0, 2, 3],
        "not-name=app-0,*3": [1, 2],
        "topic=pay*&not-topic=old": [1],
        "language=c++": [0],
        "visibility=private,internal": [1, 3],
        "forks=only": [2],
        "forks=no&archived=no": [0, 1],
        "max-size=2G": [0, 2, 3],
        "pushed=90d": [1, 2, 3],
    }
    with Scripted(lambda request: as_json([repository(request, n, **one) for n, one in enumerate(fields)])) as server:
        assert {options: _listed(server, options)[0] for options in wanted} == wanted


@pytest.mark.parametrize(
    ("following", "asked"),
    [
        (link, ["b"]),
        (url_at("next"), ["c"]),
        (cursor("x-next", "p"), ["d&+"]),
        (cursor("start", "p"), ["7"]),
        (offset("p"), ["2", "3"]),
        (numbered("p"), ["2", "3"]),
    ],
)
def test_the_ways_to_the_next_page(following, asked):
    """A short page does not end a list."""
    links = '<?p=z>; rel="last", <?p=b>; rel="next"'
    first = as_json({"all": [{"n": 1}, {"n": 2}], "next": "?p=c", "start": 7}, Link=links, X_Next="d&+")
    with Scripted(in_turn(first, as_json({"all": [{"n": 3}]}), as_json({"all": None}))) as server:
        rows = rows_of(Client(server.address), Pages("/a", {"id": "n"}, "all", following), {}, "it")
        assert ([row["id"] for row in rows], [one.query["p"] for one in server.requests[1:]]) == ([1, 2, 3], asked)


@pytest.mark.parametrize("added", [[], [6]])
def test_a_deletion_between_two_pages(added):
    """It moves a repository to a page that was already read. A creation at the same time hides that from the total."""
    numbers = list(range(6))

    def answer(request):
        start = int(request.query.get("from", 0))
        more = {"Link": f'<?from={start + 2}>; rel="next"'} if start + 2 < len(numbers) else {}
        reply = as_json(
            [repository(request, n) for n in numbers[start : start + 2]], X_Total_Count=len(numbers), **more
        )
        numbers[:] = [1, 2, 3, 4, 5, *(added if start or 6 in numbers else [])]
        return reply

    with Scripted(answer) as server:
        found, losses = _listed(server)
    assert (sorted(found), losses) == (numbers, [])


@pytest.mark.parametrize(
    ("headers", "second", "message"),
    [
        ({"Link": '<?page=2>; rel="next"'}, Reply(404), "nothing there"),
        ({"Link": '<?page=2>; rel="next"'}, as_json({"message": "Sorry"}), "the response is not what"),
        (
            {"Link": '<?page=2>; rel="next"'},
            as_json([], Link='<?page=2>; rel="next"'),
            "the server's pages have no end",
        ),
        ({"Link": '<OTHER/next>; rel="next"'}, None, "the server refers to another one"),
        ({"X_Total_Count": "2"}, None, "the server counts 2 repositories and lists 1"),
    ],
)
def test_a_partial_listing(headers, second, message):
    """It keeps what was read, and has a loss."""

    def answer(request):
        named = {name: text.replace("OTHER", other.address) for name, text in headers.items()}
        return second if "page" in request.query else as_json([repository(request, 1)], **named)

    with Scripted(in_turn(as_json([]))) as other, Scripted(answer) as server:
        found, losses = _listed(server)
    assert (found, [loss[: len(message)] for loss in losses], other.requests) == ([1], [message], [])


def test_every_lost_repository_is_named(monkeypatch):
    """There are more than a summary names of other losses. The server that their URLs name gets no request."""
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", "word")

    def answer(request):
        return as_json([repository(request, n, clone_url=f"{other.address}/a.git") for n in range(100, 160)])

    with Scripted(in_turn(Reply(401))) as other, Scripted(answer) as server:
        ran, shown = scan(server.url()), gossip("targets", server.url())
    assert [one["where"] for one in ran.summary["losses_named"]] == [
        f"{server.address}/acme/app-{n}" for n in range(100, 160)
    ]
    assert (ran.code, ran.summary["organisations"][0]["lost"], other.requests) == (3, 60, [])
    assert (shown.code, shown.out, shown.err.count(b"its URL is on another server")) == (3, b"", 60)


def test_listed_addresses_are_not_trusted():
    """Only gists may be on the host of gists, and a link must be a web page. No request is sent."""
    row = {"id": 1, "path": "a/b", "url": "https://gist.example.org/a/b.git", "web": "javascript:go()"}
    one = repository_of(parse_name("org://example.org/a?kind=github"), row)
    reason = "its URL is on another server, https://gist.example.org; scan it by that URL"
    assert (one.url, one.web, one.unreadable) == ("https://example.org/a/b", "", reason)
