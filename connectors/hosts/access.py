"""Chooses the login for a host's API. It tries the same logins as a fetch does, in the same order."""

from __future__ import annotations

import os
import string
import threading
from collections.abc import Callable
from functools import cached_property
from urllib.parse import quote

from gossip.connectors.git.remote.logins import APP, TOKEN, http_logins, is_confidential, own_variables
from gossip.connectors.git.remote.urls import Login, Remote
from gossip.connectors.hosts.names import Name
from gossip.connectors.objects.failures import DeniedError
from gossip.connectors.objects.retry_deadline import announce
from gossip.connectors.rest.client import Client, Request, Response
from gossip.schemas.errors import PermanentError


def bearer(login: Login) -> str:
    """Return the header for a token, which a URL may have in the place of the user."""
    token = login.user if login.password in ("", "x-oauth-basic") else login.password
    return f"Bearer {quote(token.strip(), string.punctuation, errors='replace')}"  # a password may have any character


def basic(login: Login) -> str:
    """Return the header for a user and a password."""
    return login.basic()


class HostAccess:
    """The first login that the API has not refused. After a refusal, an App or a helper may give a new one.

    If all are refused, it does not go on without one, because the listing would then lack the private repositories.
    """

    def __init__(self, name: Name, header: Callable[[Login], str]) -> None:
        url, path = f"{name.web}/{name.path}", f"{name.root}/{quote(name.path)}"
        self.remote = Remote(url, name.scheme, name.host, path, login=name.login, kind=name.kind, root=name.root)
        self._name, self._header = name, header
        self._lock = threading.Lock()
        self._current: tuple[str, str] | None = None
        """The header and its origin."""
        self._refused: dict[str, str] = {}
        self._unused: list[str] = []

    @property
    def anonymous(self) -> bool:
        """Whether requests were sent without a login."""
        return self._current == ("", "")

    @property
    def is_app(self) -> bool:
        """Whether requests were sent as a GitHub App."""
        return (self._current or ("", ""))[1] == APP

    @property
    def advice(self) -> str:
        """Advice on how to log in to this host."""
        return "; ".join(self._unused) or f"set {next(iter(own_variables(self.remote, os.environ)), TOKEN)}"

    def authorization(self) -> str:
        """Return the header of the current login. Raises GossipError if there are logins, and none can be used."""
        with self._lock:
            if self._current is None or self.is_app:  # an App's token is also replaced when it is old
                self._current = self._next_login()
            return self._current[0]

    def _next_login(self) -> tuple[str, str]:
        self._unused, where = [], self._name.shown
        logins = http_logins(self.remote, os.environ, self._unused.append)
        headers = ((self._header(login), origin) for origin, login in logins)
        found = next((one for one in headers if one[0] not in self._refused), None)
        if found is None and self._refused:
            origins = ", ".join(dict.fromkeys(self._refused.values()))
            advice = "; ".join(self._unused) or "has it expired, or is it a password instead of a token?"
            # The refusal may concern only this request, so the next one tries the logins again, but never without any.
            self._refused = {origin: origin for origin in self._refused.values()}
            raise PermanentError(f"{where}: the server refuses the login from {origins}; {advice}")
        if found is None and self._unused and is_confidential(self.remote):
            raise PermanentError(f"{where}: {self.advice}")
        for reason in self._unused:
            announce(reason, f"{where}: {reason}" + (f"; trying {found[1]}" if found else ""))
        return found or ("", "")

    def renewed(self, sent: str, response: Response) -> bool:
        """Give up a login that the server has refused. Raises PermanentError if the user has to act."""
        where = self._name.shown
        if response.status == 403 and response.headers.get("x-github-sso", "").startswith("required"):
            raise DeniedError(f"{where}: the token is not authorised for the organisation's single sign-on (SSO)")
        if response.status not in (203, 401):
            return False
        if not sent:
            raise PermanentError(f"{where}: the server asks for a login; {self.advice}")
        with self._lock:
            if self._current is not None and self._current[0] == sent:
                self._refused[sent], self._current = self._current[1], None
        return True

    def has_repository(self, url: str) -> bool:
        """Ask Git's own endpoint whether there is a repository that the login may see. Raises GossipError."""
        absent = (401, 404) if self.anonymous else (404,)
        request = Request(f"{url}/info/refs?service=git-upload-pack", self._name.shown, expected=absent)
        return self._git.send(request).status not in absent

    @cached_property
    def _git(self) -> Client:
        access = None if self.anonymous else HostAccess(self._name, basic)
        return Client(self._name.web, access, headers={"Accept": "*/*", "User-Agent": "git/2.0 (gossip)"})
