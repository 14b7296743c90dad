"""Logs in as a GitHub App: its key signs a JWT, for which GitHub gives a token of the App's installation on an account.

The threads of a process share each token, and a forked child begins with those of its parent.
"""

from __future__ import annotations

import base64
import json
import math
import os
import re
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.remote.hosts import hosted_kind
from gossip.connectors.git.remote.urls import Remote
from gossip.connectors.objects.failures import RateLimitError
from gossip.connectors.objects.github_limits import github_limit
from gossip.connectors.rest.client import Client, Request, Response
from gossip.connectors.rest.pages import Pages, at, filled, rows_of
from gossip.engine.usertext import read_text
from gossip.schemas.errors import GossipError, MisuseError, PermanentError

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

ID, KEY_FILE = "GOSSIP_GITHUB_APP_ID", "GOSSIP_GITHUB_APP_KEY_FILE"
HEADERS = {"Accept": "application/vnd.github+json"}
RENEW_SECONDS = 50 * 60.0
"""The age at which a token is replaced. It is valid for an hour."""
RECENT_SECONDS = 60.0
"""For this long a failure is remembered, and a token that has replaced a refused one is presumed to be valid."""
_TRIES, _KEY_BYTES_MAX, _PATH_CHARS_MAX = 3, 1 << 16, 1024
_WHERE = "the GitHub App"
_PEM = re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY-----([^-]*)-----END")
_OF_ORGANISATION = Pages("/orgs/{account}/installation", {"id": "id"}, None, absent=(404,))
_OF_USER = Pages("/users/{account}/installation", {"id": "id"}, None, absent=(404,))
_INSTALLATIONS = Pages("/app/installations?per_page=100", {"id": "id", "account": "account.login"})
_locks: dict[tuple[int, str], threading.Lock] = {}
_apps: dict[tuple[str, str, str], App] = {}


def github_api(scheme: str, host: str, root: str) -> str:
    """Return the URL of the API of a GitHub server."""
    return f"https://api.{host}" if hosted_kind(host) == "github" else f"{scheme}://{host}{root}/api/v3"


def github_path(path: str) -> tuple[str, str]:
    """Return the account and the repository in the path of a page. Either may be empty.

    >>> github_path("orgs/acme/repositories"), github_path("/acme/app/tree/main")
    (('acme', ''), ('acme', 'app'))
    """
    first, second, *_ = *path.strip("/").split("/"), ""
    return (second, "") if second and first in ("orgs", "organizations", "users") else (first, second)


def limit_of(response: Response) -> RateLimitError | None:
    """Recognise GitHub's rate limits."""
    advice = "a login raises it" if response.headers.get("x-ratelimit-limit") == "60" else ""
    return github_limit(response.status, response.headers, response.body, advice)


def app_of(remote: Remote, environ: Mapping[str, str]) -> App:
    """Return the App that the environment names, on the server of a remote. Raises MisuseError."""
    app_id, key_file = (environ.get(name, "").strip() for name in (ID, KEY_FILE))
    if not (app_id and key_file):
        raise MisuseError(f"a GitHub App needs both {ID} and {KEY_FILE}; {KEY_FILE if app_id else ID} is not set")
    key = github_api(remote.scheme, remote.host, remote.root), app_id, key_file
    return _apps.get(key) or _apps.setdefault(key, App(*key))


class _LoginClient(Client):
    """Other requests wait for a token, and fetches need one while the API's limit is reached."""

    quota = " login"


class _Token(NamedTuple):
    value: str = ""
    made: float = -math.inf
    after_refusal: bool = False
    failure: str = ""


class App:
    """One App on one server. Safe to use from several threads, and after a fork. Its methods raise GossipError."""

    def __init__(self, api: str, app_id: str, key_file: str) -> None:
        self._client = _LoginClient(api, _Signer(app_id, key_file), limit_of, HEADERS)
        self._tokens: dict[str, _Token] = {}

    def accounts(self) -> list[str]:
        """Return the organisations and users that have installed the App."""
        return [str(row["account"]) for row in rows_of(self._client, _INSTALLATIONS, {}, _WHERE) if row["account"]]

    def tokens(self, account: str) -> Iterator[str]:
        """Yield the token for an account, and then its replacements. Ask for the next one only after a refusal."""
        value = ""
        for _ in range(_TRIES):
            # A lock that another thread held during a fork would never be released in the child.
            with _locks.setdefault((os.getpid(), self._client.base), threading.Lock()):
                token = self._tokens[account.lower()] = self._current(account, value)
            if token.failure:
                raise PermanentError(token.failure)
            value = token.value
            yield value

    def _current(self, account: str, refused: str) -> _Token:
        token = self._tokens.get(account.lower(), _Token())
        age = time.monotonic() - token.made
        if token.value and token.value == refused:
            # Otherwise each repository that refuses every login would cost new tokens.
            if token.after_refusal and age < RECENT_SECONDS and self._is_valid(refused):
                return token
        elif age < (RECENT_SECONDS if token.failure else RENEW_SECONDS):
            return token
        try:
            return _Token(self._new_token(account), time.monotonic(), bool(refused))
        except PermanentError as err:
            return _Token(made=time.monotonic(), failure=str(err))

    def _new_token(self, account: str) -> str:
        lists = (_OF_ORGANISATION, _OF_USER) if account else (_INSTALLATIONS,)
        rows = (row for pages in lists for row in rows_of(self._client, pages, {"account": account}, _WHERE))
        if (installation := next(rows, None)) is None:
            raise PermanentError(f"{_WHERE} is not installed for {account or 'any account'}")
        request = Request(filled("/app/installations/{id}/access_tokens", installation), _WHERE, method="POST")
        if not (token := at(self._client.send(request).json(_WHERE), "token")):
            raise PermanentError(f"{_WHERE}: the server's response has no token")
        return str(token)

    def _is_valid(self, token: str) -> bool:
        request = Request("/installation/repositories?per_page=1", _WHERE, {"Authorization": f"Bearer {token}"})
        with suppress(GossipError):
            client = _LoginClient(self._client.base, None, lambda _response: None, HEADERS)
            client.send(request._replace(expected=(403, 429)))  # only a valid token has a rate limit
            return True
        return False


class _Signer:
    """The `Access` of the App itself. Each request gets a new JWT, since it may have waited for a rate limit."""

    def __init__(self, app_id: str, key_file: str) -> None:
        self._id, self._key_file = app_id, key_file
        self._key: RSAPrivateKey | None = None

    def authorization(self) -> str:
        from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15
        from cryptography.hazmat.primitives.hashes import SHA256

        key = self._key = self._key or read_key(self._key_file)
        now = int(time.time())
        # GitHub refuses a JWT from its future, or one with over ten minutes left, so both times have a margin.
        parts = {"alg": "RS256", "typ": "JWT"}, {"iat": now - 60, "exp": now + 480, "iss": self._id}
        signed = ".".join(_encoded(json.dumps(part).encode()) for part in parts)
        return f"Bearer {signed}.{_encoded(key.sign(signed.encode(), PKCS1v15(), SHA256()))}"

    def renewed(self, _sent: str, response: Response) -> bool:
        if response.status != 401:
            return False
        # The key may have been replaced while a watch was running. A pipe cannot be read again.
        if self._key is not None and os.path.isfile(os.path.expanduser(self._key_file)):
            before, self._key = self._key, read_key(self._key_file)
            if before.public_key() != self._key.public_key():
                return True
        raise PermanentError(f"the server refuses {_WHERE}; check {ID}, {KEY_FILE} and this machine's clock")


def _encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def read_key(path: str) -> RSAPrivateKey:
    """Read a PEM file, also if it is in base64, or its line ends were escaped or lost. Raises MisuseError."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    if "-----" in path or len(path) > _PATH_CHARS_MAX:  # an error that names the file would show the key
        raise MisuseError(f"{KEY_FILE} must be the name of a file, not the key itself")
    text = read_text(os.path.expanduser(path), what=KEY_FILE, most=_KEY_BYTES_MAX)
    with suppress(TypeError, UnsupportedAlgorithm, ValueError):
        if found := _PEM.search(text if "-----" in text else base64.b64decode(text).decode()):
            key = load_der_private_key(base64.b64decode(re.sub(r"\\+[rn]|\s", "", found[1])), None)
            if isinstance(key, RSAPrivateKey):
                return key
    raise MisuseError(f"{KEY_FILE} {path}: not an RSA private key without a passphrase; use the .pem file from GitHub")
