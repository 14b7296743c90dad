"""Posts messages as JSON, signed by the scheme of Standard Webhooks."""

from __future__ import annotations

import base64
import hmac
import json
import os
import time
from contextlib import suppress
from http import HTTPStatus
from http.client import HTTPException
from typing import TYPE_CHECKING, NamedTuple
from urllib import request
from urllib.parse import unquote_to_bytes, urlsplit

from gossip.connectors.locks import locked
from gossip.connectors.notify.text import worded
from gossip.engine.retry import retry_after
from gossip.engine.usertext import read_text
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.connectors.notify.messages import Message

SECRET_VARIABLE = "GOSSIP_NOTIFY_SECRET"  # noqa: S105 - the name of a variable
KEY_FILE = "notify.key"
TIMEOUT_SECONDS = 10.0
_PREFIX = "whsec_"


class Failure(NamedTuple):
    """Why a message was not delivered. It repeats neither the URL nor any text of the receiver."""

    reason: str
    wait: float = 0.0
    """The seconds that the receiver asks for."""
    rejected: bool = False
    """Whether the receiver objects to this message, so that others may still pass."""

    @classmethod
    def of(cls, status: int, headers: Iterable[tuple[str, str]]) -> Failure:
        """Return the failure that an HTTP response stands for."""
        wait = retry_after({name.lower(): value for name, value in headers}, time.time())
        moved = HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST
        reason = f"HTTP status {status}{', and redirects are not followed' if moved else ''}"
        return cls(reason, wait or 0.0, status in {400, 409, 413, 422})


def signing_key(state: str | None) -> bytes | None:
    """Return the key in the environment, or else that of a state, which is made at first use. Raises MisuseError."""
    where, text = SECRET_VARIABLE, os.environ.get(SECRET_VARIABLE, "").strip()
    if not text and state is not None:
        where = os.path.join(state, KEY_FILE)
        try:
            with locked(where) as file:
                if not file.read(1):
                    file.write(_PREFIX.encode() + base64.b64encode(os.urandom(32)) + b"\n")
                    os.fsync(file.fileno())
        except OSError as err:
            raise MisuseError(f"{where}: {err.strerror or err}") from err
        text = read_text(where).strip()
    if not text.startswith(_PREFIX):
        return os.fsencode(text) or None
    text = text.removeprefix(_PREFIX)
    with suppress(ValueError):
        if key := base64.b64decode(text + "=" * (-len(text) % 4), validate=True):
            return key
    raise MisuseError(f"{where}: what follows {_PREFIX} must be base64")


class Webhook:
    """The client of one `http(s)://` receiver."""

    def __init__(self, url: str, key: bytes | None) -> None:
        parts = urlsplit(url)
        login, _, host = parts.netloc.rpartition("@")
        self._url, self._key = parts._replace(netloc=host).geturl(), key
        self._headers = {"Content-Type": "application/json", "User-Agent": "gossip"}
        if login:
            pair = unquote_to_bytes(login if ":" in login else f"{login}:")
            self._headers["Authorization"] = f"Basic {base64.b64encode(pair).decode()}"
        self._opener = request.OpenerDirector()  # unlike the default one, it follows no redirect
        for handler in (
            request.ProxyHandler(),
            request.HTTPHandler(),
            request.HTTPSHandler(),
            request.UnknownHandler(),
        ):
            self._opener.add_handler(handler)

    def send(self, message: Message) -> Failure | None:
        """Post a message once."""
        body, now = json.dumps(message | {"text": "\n".join(worded(message))}).encode(), str(int(time.time()))
        headers = self._headers | {"webhook-id": message["id"], "webhook-timestamp": now}
        if self._key is not None:
            signature = hmac.digest(self._key, f"{message['id']}.{now}.".encode() + body, "sha256")
            headers["webhook-signature"] = f"v1,{base64.b64encode(signature).decode()}"
        try:
            post = request.Request(self._url, body, headers)  # noqa: S310 - the opener knows only HTTP
            with self._opener.open(post, timeout=TIMEOUT_SECONDS) as answer:
                accepted = HTTPStatus.OK <= answer.status < HTTPStatus.MULTIPLE_CHOICES
                return None if accepted else Failure.of(answer.status, answer.headers.items())
        except (OSError, HTTPException, ValueError) as err:
            cause = getattr(err, "reason", err)
            usual = "no answer in time" if isinstance(cause, TimeoutError) else "no valid answer"
            return Failure(getattr(cause, "strerror", None) or usual)
