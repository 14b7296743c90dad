"""A GitHub Enterprise Server on loopback, with its REST API and Git, written from GitHub's description of the API."""

import base64
import json
import re
import threading
import time
from collections import Counter
from functools import cache
from itertools import count
from urllib.parse import parse_qsl, unquote, urlencode

import pytest
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from gossip.connectors.rest import connections
from tests.support.forge import Forge, Loopback

APP_ID, USER, TOKEN = "4711", "ada", "made-up-for-ada"
_VARIABLES = ("GH_TOKEN", "GITHUB_TOKEN", "GITHUB_SERVER_URL", "GITHUB_ENTERPRISE_TOKEN")
_WRAPPED = {"runs": "workflow_runs", "artifacts": "artifacts", "repositories": "repositories"}


def said(status, what, headers=None):
    """A response of the API. A text is the message of an error."""
    body = json.dumps({"message": what} if isinstance(what, str) else what).encode()
    return status, {"Content-Type": "application/json", **(headers or {})}, body


NOT_FOUND, BAD_LOGIN = (
    said(404, "Not Found"),
    said(401, "Bad credentials", {"WWW-Authenticate": 'Basic realm="GitHub"'}),
)
NOT_FOR_APPS = said(403, "Resource not accessible by integration")


@cache
def app_key(_number=0):
    """A private key for an App."""
    return rsa.generate_private_key(65537, 2048)


def pem(key, form=serialization.PrivateFormat.TraditionalOpenSSL):
    """A key's file, by default as GitHub makes it."""
    return key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption())


class Storage(Loopback):
    """Another server, which has the downloads. Each signed URL works once."""

    def __init__(self):
        super().__init__()
        self.url, self.logins = f"http://127.0.0.1:{self.server_port}", []
        self.expiring = 0
        """How many of the next URLs expire before they are used."""
        self._files, self._numbers = {}, count()

    def signed(self, data):
        """A new URL for a file."""
        path = f"/file?sig=signature-{next(self._numbers)}"
        self.expiring -= 1
        if self.expiring < 0:
            self._files[path] = data
        return self.url + path

    def answer(self, request, _body):
        """Status, headers and body of a response."""
        self.logins.append(request.headers.get("Authorization"))
        return (200, {}, self._files.pop(request.path)) if request.path in self._files else (403, {}, b"")


class GitHub(Forge):
    """Accounts whose name begins with `acme` are organisations. `USER` may read all, and an App its installations."""

    def __init__(self, folder, storage=None, root=""):
        super().__init__(folder)
        self.storage, self.root, self.web = storage, root, f"http://127.0.0.1:{self.server_port}{root}"
        self.repositories, self.parents, self.gists = {}, {}, []
        self.lists, self.files = {}, {}
        """The items and the downloads of paths below `/repos/`. A download that is None has expired."""
        self.logins, self.installations, self.key = {TOKEN: USER}, ["acme"], None
        self.page_size, self.tells_private_count = 100, True
        self.token_uses, self.tokens_made = 10**9, 0
        """An App's token expires after so many requests."""
        self.asked, self.received = [], Counter()
        """The paths of all requests to the API, and the number of requests with each token."""
        self.odd = lambda _path, _query: None
        """May give another response to a request whose login is not refused."""
        self._ids, self._lock = count(1), threading.Lock()

    def name(self, path="acme", options=""):
        """The `org://` name of an account or a repository."""
        root = self.root and f"&root={self.root}"
        return f"org+{self.web}/{path}?kind=github{root}{options and '&'}{options}"

    def add(self, path, files=None, *, private=True, parent=None, **more):
        """Add a repository to the API, and with `files` also to Git."""
        self.repositories[path] = {
            "id": next(self._ids),
            "full_name": path,
            "owner": {"login": path.partition("/")[0]},
            "html_url": f"{self.web}/{path}",
            "clone_url": f"{self.web}/{path}.git",
            "size": 0,
            "topics": [],
            "private": private,
            "visibility": "private" if private else "public",
            "language": None,
            "fork": bool(parent),
            "archived": False,
            "disabled": False,
            "has_wiki": True,
            "created_at": "2020-01-01T00:00:00Z",
            "pushed_at": None,
            "temp_clone_token": "never-kept",
            **more,
        }
        self.parents[path] = {"parent": self.repositories[parent]} if parent else {}
        if files:
            self.push(path, files)

    def add_gist(self, number, owner, files, *, public):
        """Add a gist to the API and to Git."""
        web = f"{self.web}/gist/{number}"
        self.gists.append({"git_pull_url": f"{web}.git", "html_url": web, "owner": {"login": owner}, "public": public})
        self.push(f"gist/{number}", files)

    def app_variables(self, key_file):
        """Register the App, write its key, and return the variables that name it."""
        self.key = app_key()
        key_file.write_bytes(pem(self.key))
        return {"GOSSIP_GITHUB_APP_ID": APP_ID, "GOSSIP_GITHUB_APP_KEY_FILE": str(key_file), "GH_ENTERPRISE_TOKEN": ""}

    @property
    def packs(self):
        """The number of packs that each repository has sent."""
        return Counter(one[6:].removesuffix(".git/git-upload-pack") for one in [*self.requests] if one[:4] == "POST")

    def answer(self, request, body):
        """Status, headers and body of a response."""
        if not request.path.startswith(self.root):
            return NOT_FOUND
        request.path = request.path.removeprefix(self.root)
        whole, _, text = request.path.partition("?")
        path, query, is_api = unquote(whole.removeprefix("/api/v3")), dict(parse_qsl(text)), whole.startswith("/api/")
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        token = base64.b64decode(token).decode().partition(":")[2] if scheme == "Basic" else token
        with self._lock:
            self.asked += [path] if is_api else []
            if path.startswith("/app/") or path.endswith("/installation"):
                return self.odd(path, query) or self._for_app(request.command, path, query, token)
            self.received[token] += 1
            who = self.logins.get(token, "")
            expired = who.startswith("app/") and self.received[token] > self.token_uses
            if token and (not who or expired or (scheme == "Bearer" and not is_api)):
                return BAD_LOGIN
            if odd := self.odd(path, query):
                return odd
            if is_api:
                return self._api(path, query, who, request.headers.get("Accept"))
        name = path[1:].partition(".git/")[0]
        readable = name.startswith("gist/") or self._sees(who, self.repositories.get(name.removesuffix(".wiki")))
        if readable and (self.folder / f"{name}.git").exists():
            return super().answer(request, body)
        return NOT_FOUND if who else BAD_LOGIN

    def _for_app(self, method, path, query, jwt):
        try:
            head, claims, signature = (base64.urlsafe_b64decode(part + "==") for part in jwt.split("."))
            self.key.public_key().verify(
                signature, jwt.rpartition(".")[0].encode(), padding.PKCS1v15(), hashes.SHA256()
            )
        except (InvalidSignature, ValueError):
            return BAD_LOGIN
        claims, now = json.loads(claims), time.time()
        timely = claims["iat"] <= now < claims["exp"] <= now + 600
        if not timely or (json.loads(head)["alg"], str(claims["iss"])) != ("RS256", APP_ID):
            return BAD_LOGIN
        known = {name: {"id": at, "account": {"login": name}} for at, name in enumerate(self.installations, 1)}
        match method, *path.lower().split("/")[1:]:
            case "GET", "app", "installations":
                return self._page(path, query, list(known.values()))
            case "GET", kind, name, "installation" if name in known and (kind == "orgs") == name.startswith("acme"):
                return said(200, known[name])
            case "POST", "app", "installations", number, "access_tokens":
                self.tokens_made += 1
                token = f"made-up-for-the-app-{self.tokens_made}-{'x' * 500}"
                self.logins[token] = f"app/{self.installations[int(number) - 1]}"
                return said(201, {"token": token})
        return NOT_FOUND

    def _sees(self, who, item):
        return bool(item) and (not item["private"] or who in (USER, f"app/{item['owner']['login']}"))

    def _of(self, account):
        return [one for one in self.repositories.values() if one["owner"]["login"] == account.lower()]

    def _api(self, path, query, who, accept):
        match path.split("/")[1:]:
            case "orgs", name if name.lower().startswith("acme"):
                private = Counter(one["private"] for one in self._of(name))
                told = {"total_private_repos": private[True]} if who and self.tells_private_count else {}
                return said(200, {"public_repos": private[False], **told})
            case "repositories", number:
                name = next((name for name, one in self.repositories.items() if str(one["id"]) == number), "")
                return self._api(f"/repos/{name}", query, who, accept)
            case "repos", owner, name, *below if self._sees(who, self.repositories.get(full := f"{owner}/{name}")):
                one = self.repositories[full] | self.parents[full]
                return self._content(path, query, accept) if below else said(200, one)
        items = self._items(path, query, who)
        return self._page(path, query, items) if isinstance(items, list) else items

    def _items(self, path, query, who):
        """The items of a list of repositories or gists, or else the response."""
        found = NOT_FOUND
        match path.split("/")[1:]:
            case "orgs", name, "repos" if name.lower().startswith("acme"):
                found = [one for one in self._of(name) if self._sees(who, one)]
            case "users", name, "repos" if self._of(name):
                found = [one for one in self._of(name) if not one["private"]]
            case ["user", "repos"] | ["gists"] | ["users", _, "gists"] if who.startswith("app/"):
                found = NOT_FOR_APPS
            case "user", "repos":
                roles = query["affiliation"].split(",")
                found = [one for name, one in self.repositories.items() if _role(name) in roles] if who else BAD_LOGIN
            case "installation", "repositories" if who.startswith("app/"):
                found = self._of(who.removeprefix("app/"))
            case "users", name, "gists":
                found = [one for one in self.gists if one["public"] and one["owner"]["login"] == name]
            case ["gists"]:
                found = [one for one in self.gists if (one["owner"]["login"] == who if who else one["public"])]
        return found

    def _content(self, path, query, accept):
        if (key := path.removeprefix("/repos/")) in self.files:
            if ("/assets/" in path) != (accept == "application/octet-stream"):
                return said(200, {"id": 1}) if "/assets/" in path else said(415, "Unsupported 'Accept' header")
            data = self.files[key]
            return said(410, "Gone") if data is None else (302, {"Location": self.storage.signed(data)}, b"")
        if not re.search("/(issues|comments|reviews|releases|runs|artifacts)$", path):
            return NOT_FOUND
        items = [one for one in self.lists.get(key, ()) if one.get("updated_at", "9") >= query.get("since", "")]
        return self._page(path, query, [x for x in items if x.get("state") != "closed" or query.get("state") == "all"])

    def _page(self, path, query, items):
        size, number = min(int(query.get("per_page", 30)), self.page_size), int(query.get("page", 1))
        links = ({"prev": number - 1} if number > 1 else {}) | ({"next": number + 1} if items[number * size :] else {})
        link = (
            f'<{self.web}/api/v3{path}?{urlencode(query | {"page": to})}>; rel="{rel}"' for rel, to in links.items()
        )
        page, field = items[(number - 1) * size : number * size], _WRAPPED.get(path.rpartition("/")[2])
        body = {"total_count": len(items), field: page} if field else page
        return said(200, body, {"Link": ", ".join(link)} if links else {})


def _role(name):
    return "owner" if name.startswith(f"{USER}/") else "organization_member" if name[:4] == "acme" else "collaborator"


@pytest.fixture
def github(request, tmp_path, monkeypatch):
    """A mock whose user's token is in the environment. Its parameter, if any, is its root."""
    for name in _VARIABLES:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("GH_ENTERPRISE_TOKEN", TOKEN)
    with Storage() as storage, GitHub(tmp_path / "served", storage, getattr(request, "param", "")) as server:
        yield server
    connections._connections.cache_clear()  # a later server with this port must not inherit a rate limit


@pytest.fixture
def app(github, tmp_path, monkeypatch):
    """The key file of an App, which is the only login in the environment."""
    for name, value in github.app_variables(tmp_path / "app.pem").items():
        monkeypatch.setenv(name, value)
    return tmp_path / "app.pem"
