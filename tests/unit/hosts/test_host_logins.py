"""The logins that fetches and APIs share, and the rate limits of fetches."""

import base64
import json
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from cryptography.hazmat.primitives.serialization import PrivateFormat

from gossip.connectors.git.remote import github_app, logins, rate_limits
from gossip.connectors.git.remote.client import Callbacks, FetchLimits
from gossip.connectors.git.remote.logins import http_logins
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.urls import Login, parse_remote
from gossip.connectors.hosts.api import Api
from gossip.connectors.hosts.listing import checked_name, listing_of
from gossip.connectors.objects import retry_deadline
from gossip.connectors.rest.client import Request
from gossip.schemas.errors import MisuseError, PermanentError, RetryableError
from tests.support.github import BAD_LOGIN, TOKEN, USER, app, app_key, github, pem

__all__ = ["app", "github"]  # fixtures
ENTERPRISE, HUB = ("GH_ENTERPRISE_TOKEN", "x-access-token"), ("GITHUB_TOKEN", "x-access-token")
BITBUCKET, AZURE = ("BITBUCKET_TOKEN", "x-token-auth"), ("AZURE_DEVOPS_EXT_PAT", "")
ONE = Request("/repos/acme/app", "the repository")


@pytest.fixture
def lines(monkeypatch):
    """What is announced."""
    found = []
    monkeypatch.setattr(retry_deadline, "_listeners", [lambda _server, line: found.append(line)])
    return found


@pytest.fixture
def mirror(github, tmp_path):
    """The mirror of a private member."""
    github.add("acme/app", {b"a": b"text"})
    return Mirror(parse_remote(f"{github.web}/acme/app.git").on(f"github{github.root}"), str(tmp_path / "mirrors"))


def _losses(name):
    return [loss.detail for loss in listing_of(checked_name(name)).losses]


@pytest.mark.parametrize(
    ("host", "kind", "expected"),
    [
        ("github.com", "github", [HUB]),
        ("gist.github.com", "github", []),
        ("acme.ghe.com", "", [ENTERPRISE, HUB]),
        ("git.example.org", "github/root", [ENTERPRISE]),
        ("named.example.org", "", [ENTERPRISE]),
        ("github.example.org", "", []),
        ("notghe.com", "", []),
        ("example.org#.ghe.com", "", []),
        ("example.org?.visualstudio.com", "", []),
        ("anybody.tunnels.api.visualstudio.com", "", []),
        ("two.example.org:3000", "", []),
        ("two.example.org:3001", "", [ENTERPRISE]),
        ("git.example.org", "gitea", []),
        ("bitbucket.org", "", [BITBUCKET]),
        ("git.example.org", "bitbucket", []),
        ("localhost:1", "bitbucket-dc", []),
        ("dev.azure.com", "", [AZURE]),
        ("acme.visualstudio.com", "", [AZURE]),
        ("git.example.org", "azure", [AZURE]),
    ],
)
def test_each_token_is_for_its_host(monkeypatch, host, kind, expected):
    """A line end or a byte order mark is no part of a token. No request is sent."""
    monkeypatch.setenv("GOSSIP_GIT_HOSTS", "named.example.org=github,two.example.org:3001=github")
    environ = {name: f"\ufeff{name}\r\n" for name, _ in (ENTERPRISE, HUB, BITBUCKET, AZURE)} | {"PATH": ""}
    found = http_logins(parse_remote(f"https://{host}/a/b").on(kind), environ)
    assert list(found) == [(name, Login(user, name)) for name, user in expected]


def test_the_users_of_git(github, mirror, tmp_path, monkeypatch):
    """Bitbucket's API tokens have a user of their own, and libgit2 sends Azure's empty one."""
    environ = {"BITBUCKET_TOKEN": "t", "BITBUCKET_EMAIL": "ada@example.org"}
    assert next(http_logins(parse_remote("https://bitbucket.org/a/b"), environ))[1].user == "x-bitbucket-api-token-auth"
    monkeypatch.setenv(AZURE[0], TOKEN)
    assert Mirror(mirror.remote.on("azure"), str(tmp_path / "other")).refresh()


def test_plain_http_says_why_a_token_is_not_used(monkeypatch, lines):
    """No request is sent."""
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", "t")
    why = "GOSSIP_GIT_TOKEN was not used, because plain HTTP would expose its token; use HTTPS"
    name = "org+http://git.example.org/acme?kind=github"
    assert (Api(checked_name(name)).access.authorization(), lines) == ("", [f"{name}: {why}"])
    with pytest.raises(PermanentError, match=why):
        Callbacks(parse_remote("http://git.example.org/a"), FetchLimits())._next_login()


def test_logins_in_a_name(github, monkeypatch):
    """A token may be in the place of the user, and a password gets a hint."""
    monkeypatch.delenv(ENTERPRISE[0])
    typed = (TOKEN, f"{TOKEN}:x-oauth-basic", f"ada:{TOKEN}", "ada:%E2%82%AC%0Aword")
    refused = "the server refuses the login from the URL; has it expired, or is it a password instead of a token?"
    assert [_losses(github.name().replace("://", f"://{one}@")) for one in typed] == [[], [], [], [refused]]


def test_a_refusal_fails_only_its_own_request(github, mirror):
    """Azure DevOps sends status 401 for a missing scope, and any host may send it during an outage."""
    api = Api(checked_name(github.name()))
    github.odd = lambda path, _query: path == "/other" and BAD_LOGIN
    with pytest.raises(PermanentError, match="refuses the login"):
        api.client.send(ONE._replace(url="/other"))
    assert api.client.send(ONE).status == 200


def test_a_helper_is_asked_again_when_its_token_expires(github, mirror, monkeypatch):
    """It is not asked for every request."""
    monkeypatch.delenv(ENTERPRISE[0])
    given = iter("12")
    monkeypatch.setattr(logins, "_from_helpers", lambda *_: Login("ada", next(given)))
    api = Api(checked_name(github.name()))
    for valid in "1122":
        github.logins = {valid: USER}
        assert api.client.send(ONE).status == 200


@pytest.mark.parametrize("github", ["", "/hub"], indirect=True)
def test_one_token_for_all_threads(github, app, mirror, monkeypatch):
    """Fetches and the API share it, and it is replaced once when it is refused, and also when it is old."""
    api = Api(checked_name(github.name()))
    for made in (1, 2, 3):
        github.logins.clear()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda work: work(), [mirror.poll, lambda: api.client.send(ONE)] * 4))
        assert github.tokens_made == made
    monkeypatch.setattr(github_app, "RENEW_SECONDS", 0)
    assert (api.client.send(ONE).status, mirror.refresh(), github.tokens_made) == (200, True, 5)


def test_a_token_that_expires_within_a_fetch(github, app, mirror):
    """The refs are listed with one token, and the pack is fetched with the next."""
    github.odd = lambda _path, _query: github.tokens_made == 1 and github.logins.clear()
    assert (mirror.refresh(), github.tokens_made) == (True, 2)


def test_a_token_is_renewed_while_the_api_is_limited(github, app, mirror):
    """Fetches go on. The limit is too long to be waited for, so a request that heeded it would fail."""
    github.odd = lambda path, _query: path == ONE.url and (429, {"Retry-After": "9000"}, b"")
    with pytest.raises(RetryableError, match="rate limit"):
        Api(checked_name(github.name())).client.send(ONE)
    github.logins.clear()
    assert (mirror.refresh(), github.tokens_made) == (True, 2)


def test_a_repository_that_refuses_every_token(github, app, mirror):
    """It does not cost a new token each time."""
    github.odd = lambda path, _query: ".git/" in path and BAD_LOGIN
    for _ in range(3):
        with pytest.raises(PermanentError, match=r"login refused \(tried the GitHub App\)"):
            mirror.poll()
    assert github.tokens_made == 2


def test_an_app_that_cannot_log_in(github, app, monkeypatch, lines):
    """The listing does not go on without a login, but it does with another one, and with a replaced key."""
    missing = "the GitHub App is not installed for acme-2"
    assert _losses(github.name("acme-2")) == [missing]
    github.key = app_key(1)
    assert [one.partition(";")[0] for one in _losses(github.name("acme-3"))] == ["the server refuses the GitHub App"]
    app.write_bytes(pem(github.key))
    assert _losses(github.name()) == []
    monkeypatch.setenv(ENTERPRISE[0], TOKEN)
    assert _losses(github.name("acme-2")) == []
    assert lines == [f"{github.name('acme-2')}: {missing}; trying GH_ENTERPRISE_TOKEN"]
    monkeypatch.delenv(github_app.ID)
    with pytest.raises(MisuseError, match="GOSSIP_GITHUB_APP_ID is not set"):
        _losses(github.name())


def test_key_files_as_people_save_them(tmp_path):
    """No error shows the key."""
    plain, file = pem(app_key()), tmp_path / "key"
    text, packed = plain.decode(), base64.b64encode(plain)
    forms = [text.replace("\n", "\r\n").encode(encoding) for encoding in ("utf-8-sig", "utf-16")]
    forms += [pem(app_key(), PrivateFormat.PKCS8), json.dumps(text).encode(), plain.replace(b"\n", b" "), packed]
    for form in forms:
        file.write_bytes(form)
        assert pem(github_app.read_key(str(file))) == plain
    for form in (b"", plain[:500], plain[:500] + plain[600:], "ä".encode()):
        file.write_bytes(form)
        with pytest.raises(MisuseError, match="not an RSA private key"):
            github_app.read_key(str(file))
    for value in (text, packed.decode()):
        with pytest.raises(MisuseError, match=r"^\w+ must be the name of a file, not the key itself$"):
            github_app.read_key(value)


@pytest.fixture
def slept(monkeypatch):
    """The waits of fetches, which take no time."""
    found = []
    monkeypatch.setattr(rate_limits, "time", SimpleNamespace(monotonic=lambda: 1 + sum(found), sleep=found.append))
    for name, value in (("_CHECK_SECONDS", 10**6), ("_held_until", {}), ("_limited_since", {})):
        monkeypatch.setattr(rate_limits, name, value)
    return found


@pytest.mark.parametrize(("limited", "waits"), [(".git/", [900]), ("/git-upload-pack", [2, 4, 8, 16, 32, 60])])
def test_a_fetch_waits_for_a_rate_limit(github, mirror, slept, lines, limited, waits):
    """It waits for the time that the server names, or else longer and longer."""
    github.odd = lambda path, _query: limited in path and sum(slept) < 100 and (429, {"Retry-After": "900"}, b"")
    assert (mirror.refresh(), slept) == (True, waits)
    assert lines == [f"{mirror.remote.host}: the rate limit for fetches is reached; waiting {one} s" for one in waits]


def test_a_limit_without_an_end_is_waited_for_once(github, mirror, slept, monkeypatch):
    """Later fetches fail at once, and a cancelled one stops waiting."""
    monkeypatch.setattr("gossip.connectors.git.remote.mirror.ATTEMPTS_MAX", 1)
    github.odd = lambda _path, _query: (429, {"Retry-After": "1800"}, b"")
    with pytest.raises(RetryableError, match="cancelled"):
        Mirror(mirror.remote, f"{mirror.path}-other", cancelled=lambda: True).poll()
    for _ in range(2):
        with pytest.raises(RetryableError, match="asks for fewer requests"):
            mirror.refresh()
    assert slept == [1800, 1800]
