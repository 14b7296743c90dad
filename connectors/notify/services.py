"""Sends messages as text through Apprise, which knows Slack, Teams, mail, PagerDuty and many other services."""

from __future__ import annotations

import logging
from contextlib import suppress
from contextvars import ContextVar
from functools import cache
from typing import TYPE_CHECKING, Any

from gossip.connectors.notify.text import as_markdown, worded
from gossip.connectors.notify.webhook import Failure
from gossip.schemas.errors import MisuseError
from gossip.schemas.packages import require

if TYPE_CHECKING:
    from gossip.connectors.notify.messages import Message

_FAILURES: ContextVar[list[Failure]] = ContextVar("failures")


class Service:
    """The client of one receiver. Creating it contacts nobody, and raises MisuseError if the URL is invalid."""

    def __init__(self, url: str, name: str) -> None:
        require(name, "apprise")
        import apprise

        logging.getLogger("apprise").propagate = False  # its records repeat URLs
        asset = apprise.AppriseAsset(
            app_id="Gossip", app_desc="Gossip", app_url="", image_url_mask="", image_url_logo="",
            async_mode=False, http_redirects=False, interpret_emojis=False,
        )  # fmt: skip
        self._plugin: Any = None
        with suppress(Exception):  # so may its errors
            self._plugin = apprise.Apprise.instantiate(url, asset)
        if self._plugin is None:
            raise MisuseError(f"{name}: Apprise does not accept this URL; see docs/use/notify.md")
        if self._plugin.overflow_mode == apprise.OverflowMode.UPSTREAM:  # a long text would be refused every time
            self._plugin.overflow_mode = apprise.OverflowMode.TRUNCATE
        self._takes_id = getattr(self._plugin, "dedup", "") is None
        """Whether the service drops repeats by a key, as PagerDuty does, and the URL sets none."""
        self._client = apprise.Apprise(self._plugin, asset=asset)

    def send(self, message: Message) -> Failure | None:
        """Send a message once."""
        _observe_responses()
        title, body = worded(message)
        form = "text"
        if self._plugin.notify_format == "markdown":  # as for Teams; Apprise's own conversion would break the links
            form, body = "markdown", as_markdown(body)
        urgency = "failure" if message.get("level") == "high" else "warning"
        if self._takes_id:
            self._plugin.dedup = message["id"]
        _FAILURES.set(failures := [Failure("the service was not reached, or has refused the message")])
        sent = self._client.notify(body, title, "success" if message["type"] == "recovered" else urgency, form)
        return None if sent else failures[-1]


@cache
def _observe_responses() -> None:
    """Note the HTTP errors that Apprise gets, because it passes on neither their status nor the requested delay."""
    from requests.adapters import HTTPAdapter

    build = HTTPAdapter.build_response

    def observed(*arguments: Any) -> Any:
        response = build(*arguments)
        if response.is_redirect or not response.ok:
            _FAILURES.get([]).append(Failure.of(response.status_code, response.headers.items()))
        return response

    HTTPAdapter.build_response = observed  # type: ignore[method-assign,assignment]
