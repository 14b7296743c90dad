"""Chooses the login for a host's API. It tries the same logins as a fetch does, in the same order."""

from __future__ import annotations

import base64
import os
import threading
from collections.abc import Callable

from gossip.connectors.git.remote.client import http_logins
from gossip.connectors.git.remote.urls import Login, Remote
from gossip.connectors.hosts.names import Name
from gossip.connectors.rest.client import Response
from gossip.schemas.errors import PermanentError


def bearer(login: Login) -> str:
    """Return the header for a token, which a URL may have in the place of the user."""
    return f"Bearer {(login.password or login.user).strip()}"


def basic(login: Login) -> str:
    """Return the header for a user and a password."""
    return f"Basic {base64.b64encode(':'.join(login).encode('utf-8', 'surrogateescape')).decode()}"


class HostAccess:
    """The first login that the API has not refused.

    If all are refused, it does not go on without one, because the listing would then lack the private repositories.
    """

    def __init__(self, name: Name, base: str, header: Callable[[Login], str], variable: str) -> None:
        path = f"{name.root}/{name.path}"
        self._remote = Remote(f"{name.web}/{name.path}", name.scheme, name.host, path, login=name.login)
        self._where, self._base, self._header, self._variable = name.shown, base, header, variable
        self._lock = threading.Lock()
        self._current: tuple[str, str] | None = None
        self._refused: dict[str, str] = {}

    @property
    def anonymous(self) -> bool:
        """Whether requests were sent without a login."""
        return self._current == ("", "")

    def authorization(self) -> str:
        """Return the header of the current login. Raises PermanentError if there were logins, and all were refused."""
        with self._lock:
            if self._current is None:
                logins = ((self._header(login), origin) for origin, login in http_logins(self._remote, os.environ))
                found = next((one for one in logins if one[0] not in self._refused), None)
                if found is None and self._refused:
                    origins = ", ".join(dict.fromkeys(self._refused.values()))
                    raise PermanentError(f"{self._where}: the server refuses the login from {origins}; has it expired?")
                self._current = found or ("", "")
            return self._current[0]

    def renewed(self, sent: str, response: Response) -> bool:
        """Give up a login that the server has refused. Raises PermanentError if it wants one and there is none."""
        if response.status not in (203, 401):
            return False
        if not sent:
            raise PermanentError(f"{self._where}: the server asks for a login; set {self._variable}")
        with self._lock:
            if self._current is not None and self._current[0] == sent:
                self._refused[sent], self._current = self._current[1], None
        return True
