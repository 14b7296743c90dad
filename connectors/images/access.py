"""Answers a registry's demand for a login, with the login itself or with a token from the server that it names.

See https://distribution.github.io/distribution/spec/auth/.
"""

from __future__ import annotations

import os
import re
import threading
from urllib.parse import urlencode, urljoin

from gossip.connectors.images.logins import TOKEN_USER, RegistryLogin, find_login
from gossip.connectors.live.addresses import is_loopback
from gossip.connectors.rest.client import Client, Request, Response
from gossip.connectors.rest.connections import check_referral, server_of
from gossip.connectors.rest.pages import at
from gossip.schemas.errors import PermanentError

_BEARER = re.compile(r"(?:^|,)\s*bearer\s", re.IGNORECASE)
_PARAMETER = re.compile(r'\b(realm|service)\s*=\s*(?:"([^"]*)"|([^\s,]*))', re.IGNORECASE)
_TOKEN = re.compile(r"[!-~]+")
_REFUSALS = (400, 401, 403)
_RESPONSE_BYTES_MAX = 1 << 20


class RegistryAccess:
    """The `Access` to one repository, or without one to the list of repositories."""

    def __init__(self, api: str, host: str, repository: str) -> None:
        self._api, self._host, self._repository = api, host, repository
        self._lock = threading.Lock()
        self._header, self._uses = "", 0
        self._login: RegistryLogin | None = None
        self._problems: list[str] = []

    def authorization(self) -> str:
        """Return the current header, which is empty until the registry has asked for one."""
        with self._lock:
            self._uses += 1
            return self._header

    def renewed(self, sent: str, response: Response) -> bool:
        """Get a new header after status 401. Raises PermanentError if the last one was refused at its first use."""
        if response.status == 403 and sent and self._uses > 1:  # Amazon's registry answers so to an expired login
            self._header = ""
            return True
        if response.status != 401:
            return False
        with self._lock:
            if sent == self._header:
                refused, self._header = sent and self._uses == 1, ""
                if not refused:
                    self._header, self._uses = self._answer(response.headers.get("www-authenticate", "")), 0
                if not self._header:
                    raise PermanentError(self._refusal())
        return True

    def _answer(self, challenge: str) -> str:
        # The login is looked up each time, because those of cloud registries expire while a watch runs.
        self._login, self._problems = find_login(self._host, self._repository, os.environ)
        self._keep_private(self._api)
        if (bearer := _BEARER.search(challenge)) is None:
            return self._login.basic if self._login else ""
        pairs = reversed(_PARAMETER.findall(challenge, bearer.end()))
        parameters = {key.lower(): quoted or bare for key, quoted, bare in pairs}
        return self._token(urljoin(self._api, parameters.get("realm", "")), parameters.get("service", ""))

    def _keep_private(self, url: str) -> None:
        """Drop the login if it would cross a network without encryption on its way to `url`."""
        server = server_of(url)
        if self._login and server.scheme != "https" and not is_loopback(server.host):
            self._login, self._problems = None, ["a login is sent without HTTPS only to this machine"]

    def _token(self, realm: str, service: str) -> str:
        if (server := server_of(realm)) != server_of(self._api):
            check_referral(server_of(self._api), server)
            self._keep_private(realm)
        login, where = self._login, f"the token server {server.name}"
        scope = f"repository:{self._repository}:pull" if self._repository else "registry:catalog:*"
        values = ({"service": service} if service else {}) | {"scope": scope}
        if login and login.user == TOKEN_USER:
            values |= {"grant_type": "refresh_token", "refresh_token": login.secret, "client_id": "gossip"}
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
            request = Request(realm, where, headers, "POST", urlencode(values).encode())
        else:
            url = f"{realm}{'&' if '?' in realm else '?'}{urlencode(values)}"
            request = Request(url, where, {"Authorization": login.basic} if login else {})
        response = Client(realm).send(request._replace(expected=_REFUSALS, bytes_max=_RESPONSE_BYTES_MAX))
        if response.status in _REFUSALS:
            return ""
        body = response.json(where)
        token = at(body, "token") or at(body, "access_token")
        if not (isinstance(token, str) and _TOKEN.fullmatch(token)):
            raise PermanentError(f"{where} has sent no token")
        return f"Bearer {token}"

    def _refusal(self) -> str:
        cause = f"refuses the login from {self._login.origin}" if self._login else "asks for a login"
        other = "has no such repository" if self._repository else "does not list its repositories"
        return "; ".join((f"the registry {cause}, or {other}", *self._problems, f"try `docker login {self._host}`"))
