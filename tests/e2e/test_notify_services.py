"""What Apprise sends to each service. Every request is sent to a mock on loopback instead."""

from __future__ import annotations

import email
import email.policy
import json
import socketserver
import threading
from typing import Any

import pytest

from gossip.connectors.notify.messages import secret_message
from gossip.connectors.notify.routes import parse_routes
from gossip.connectors.notify.services import Service
from gossip.connectors.notify.webhook import Failure
from gossip.schemas.errors import MisuseError
from tests.support.provider import Answer, Provider, provider

__all__ = ["provider"]  # a fixture
pytest.importorskip("apprise")

ACTIVE = ("@here", "<!channel>", "<at>x</at>", "[x](", "//e.test", "*b*", "_i_", "`c`", "~s~", "||", ":tada:", "&lt;")
HOSTILE = " ".join(ACTIVE).replace("//", "http://") + "/\r\nBcc: x"
FOUND = dict.fromkeys(("path", "author", "target", "rule_id"), HOSTILE) | {"secret_hash": "5a", "level": "high"}
MESSAGE = secret_message("", FOUND | {"line": 1, "link": "https://git.test/a/blob/5a/my_file#L1"}, None)
URLS = (
    "slack://T1/B2/C3",
    "slack://T1/B2/C3?blocks=yes",
    "workflows://127.0.0.1/abc/def",
    "discord://123/abc",
    "tgram://123:abc/456",
    "mmost://127.0.0.1/abc",
    "pagerduty://abc@def",
)


@pytest.fixture(autouse=True)
def _to_the_mock(provider: Provider, monkeypatch: pytest.MonkeyPatch) -> None:
    from requests.adapters import HTTPAdapter

    send = HTTPAdapter.send

    def locally(adapter: Any, request: Any, **_: Any) -> Any:
        request.url = provider.url
        return send(adapter, request)

    monkeypatch.setattr(HTTPAdapter, "send", locally)
    provider.reply = lambda _heard: Answer(200, b"ok")


def _send(url: str) -> Failure | None:
    (route,) = parse_routes(url, "notify")
    return Service(route.url, route.name).send(MESSAGE)


@pytest.mark.parametrize("url", URLS)
def test_scanned_text_is_inert(url: str, provider: Provider) -> None:
    """Gossip's own link stays whole."""
    assert _send(url) is None
    (heard,) = provider.heard
    text = json.dumps(json.loads(heard.body), ensure_ascii=False)
    assert [word for word in (*ACTIVE, "mention", "\\nBcc") if word in text] == []
    assert MESSAGE["link"] in text
    assert (MESSAGE["id"] in text) == url.startswith("pagerduty")


def test_mail_gets_no_header_and_no_markup() -> None:
    """The rule's name is in the subject."""
    mails = []

    class Smtp(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            self.wfile.write(b"220\r\n")
            for line in self.rfile:
                if line.upper().startswith(b"DATA"):
                    self.wfile.write(b"354\r\n")
                    mails.append(b"".join(iter(self.rfile.readline, b".\r\n")))
                self.wfile.write(b"250\r\n")

    with socketserver.TCPServer(("127.0.0.1", 0), Smtp) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        assert _send(f"mailto://127.0.0.1:{server.server_address[1]}?from=a@a.test&to=b@b.test") is None
    mail = email.message_from_bytes(mails[0], policy=email.policy.default)
    assert (mail["To"], mail["Bcc"], mail.get_content_type()) == ("b@b.test", None, "text/plain")
    assert [word for word in ACTIVE if word in mail["Subject"] + mail.get_content()] == []


def test_failures(provider: Provider) -> None:
    """A requested delay is passed on, and an invalid URL is not repeated."""
    provider.reply = lambda _heard: Answer(429, b"", {"Retry-After": "7"})
    assert _send(URLS[0]) == Failure("HTTP status 429", 7)
    with pytest.raises(MisuseError, match=r"^notify 1 \(slak\): Apprise does not accept this URL; see \S+$"):
        _send("slak://private")
