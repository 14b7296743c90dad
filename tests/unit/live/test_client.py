"""One request to one server: certificates, proxies, addresses, and servers that misbehave."""

from __future__ import annotations

import base64
import socket
import threading
from contextlib import suppress
from typing import TYPE_CHECKING

import pygit2
import pytest

from gossip.connectors.live.client import ANSWER_BYTES_MAX, Client, Proxies, Silence
from gossip.engine.live.model import Answer, NoResponse, Request
from gossip.engine.live.routes import Route, Server
from gossip.schemas.errors import MisuseError
from tests.support.certificates import make_certificates
from tests.support.provider import LIVE, Heard, Provider, Reply, tunnel_to

if TYPE_CHECKING:
    from collections.abc import Iterator
    from http.server import BaseHTTPRequestHandler
    from pathlib import Path

HOST = "api.acme.example"
REQUEST = Request("POST", HOST, "/me?a=1", {"Authorization": "Bearer word"}, b"{}")


def sent(client: Client, server: Server) -> Answer | str:
    """The answer, or the reason for none; `!` where the request may be sent again."""
    try:
        return client.send(Route(server, None), REQUEST)
    except NoResponse as err:
        cause = err.__cause__
        reason = err.reason + "!" * isinstance(err, Silence)
    assert cause is None
    return reason


@pytest.fixture
def secure(tmp_path: Path) -> Iterator[tuple[Provider, Path]]:
    """A server with a certificate for HOST, and its authority."""
    authority, own = make_certificates(tmp_path, HOST)
    with Provider(certificate=own) as provider:
        yield provider, authority


def test_the_request_as_it_arrives() -> None:
    """With a detour, the host that it was for leads the path. A redirect is an answer like any other."""
    with Provider() as other, Provider(lambda _: Answer(307, b"", {"location": other.url})) as provider:
        route = Route(Server("https", HOST, 443, reach="public"), Server("http", "127.0.0.1", provider.port, "/mock"))
        assert Client("gossip/1").send(route, REQUEST).status == 307
    (heard,) = provider.heard
    assert (heard.method, heard.path, heard.body, other.heard) == ("POST", f"/mock/{HOST}/me?a=1", b"{}", [])
    assert heard.headers == {
        "host": f"127.0.0.1:{provider.port}",
        "accept-encoding": "identity",
        "connection": "close",
        "user-agent": "gossip/1",
        "content-length": "2",
        "authorization": "Bearer word",
    }


def _raw(data: bytes, *, then: bytes = b"", pause: float = 0) -> Reply:
    """Send some bytes, and then others again and again until the client leaves."""

    def reply(handler: BaseHTTPRequestHandler) -> None:
        with suppress(OSError):
            handler.wfile.write(data)
            while then and not threading.Event().wait(pause):
                handler.wfile.write(then)

    return reply


OK = b"HTTP/1.1 200 OK\r\n"


@pytest.mark.parametrize(
    ("reply", "result"),
    [
        (lambda handler: handler.rfile.read(), "timeout!"),
        (_raw(b""), "cut off!"),
        (_raw(OK, then=b"a", pause=0.05), "timeout"),
        (_raw(OK + b'\r\n{"id": 1}', then=b" ", pause=0.05), "timeout"),
        (_raw(OK + b'Content-Length: 99\r\n\r\n{"id": 1}'), "cut off"),
        (_raw(OK + b'Transfer-Encoding: chunked\r\n\r\n9\r\n{"id": 1}\r\n'), "cut off"),
        (_raw(b"HTTP/1.1 401 Unauthorized\r\nContent-Ty"), "cut off"),
        (_raw(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK + b"\r\n[]"), Answer(200, b"[]")),
        (_raw(b"Bearer word is no HTTP\r\n"), "cut off"),
        (_raw(OK + b"\r\n", then=b"a" * 4096), Answer(200, b"a" * ANSWER_BYTES_MAX, whole=False)),
        (_raw(b"HTTP/1.1 100 Continue\r\n\r\n" + OK + b"\r\n[]"), Answer(200, b"[]")),
    ],
    ids=[
        "silent",
        "closed",
        "slow head",
        "slow body",
        "short",
        "short chunks",
        "short head",
        "hints",
        "no http",
        "endless",
        "continue",
    ],
)
def test_a_server_that_misbehaves(reply: Reply, result: Answer | str) -> None:
    """Holds nobody beyond the deadline, and nothing of what it says is in the error."""
    patient = not str(result).startswith("timeout")
    with Provider(lambda _: reply) as provider:
        assert sent(Client("a", deadline=60 if patient else 2), Server("http", "127.0.0.1", provider.port)) == result


def test_a_resolver_that_hangs_is_not_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    """The deadline begins before the look-up."""
    over = threading.Event()
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: over.wait() and [])
    assert sent(Client("a", deadline=0.2), Server("https", HOST, 443, reach="public")) == "offline!"
    over.set()


def test_addresses_are_checked_after_the_look_up(names: dict[str, list[str]]) -> None:
    """A public name with an address of this machine is not connected to, nor is one that spells such an address."""
    with Provider() as provider:
        names |= {HOST: ["127.0.0.1"], "gone.example": []}
        for host, reach in ((HOST, "public"), (HOST, "private"), ("0x7f.1", "private")):
            assert sent(Client("a"), Server("http", host, provider.port, reach=reach)) == "private address"
        assert sent(Client("a"), Server("http", "gone.example", provider.port, reach="public")) == "offline!"
    assert provider.heard == []


def test_certificates_are_always_checked(
    secure: tuple[Provider, Path], names: dict[str, list[str]], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Against `--ca` in any spelling, `SSL_CERT_FILE` and Git's own; for the name too. No key of a session is kept."""
    provider, authority = secure
    names |= {HOST: ["127.0.0.1"], "other.example": ["127.0.0.1"]}
    server = Server("https", HOST, provider.port)
    monkeypatch.setenv("SSLKEYLOGFILE", str(tmp_path / "keys"))
    monkeypatch.setenv("GIT_SSL_NO_VERIFY", "1")
    assert (
        sent(Client("a"), server)
        == sent(Client("a", str(authority)), server._replace(host="other.example"))
        == "certificate"
    )
    assert provider.heard == []
    pem = authority.read_text()
    windows = f"# Zertifikat für Tests\n{pem}".replace("\n", "\r\n")
    for data in (pem.encode(), windows.encode("utf-16"), base64.b64decode("".join(pem.splitlines()[1:-1]))):
        (tmp_path / "ca").write_bytes(data)
        assert sent(Client("a", str(tmp_path / "ca")), server).body == LIVE.body
    for variable in ("SSL_CERT_FILE", "GIT_SSL_CAINFO"):
        with monkeypatch.context() as patch:
            patch.setenv(variable, str(authority))
            assert sent(Client("a"), server).body == LIVE.body
    assert not (tmp_path / "keys").exists()


@pytest.mark.parametrize(
    ("data", "said"), [(None, "No such file"), (b"", "holds no certificate"), (b"a", "holds no certificate")]
)
def test_a_wrong_file_of_authorities(tmp_path: Path, data: bytes | None, said: str) -> None:
    """Is said before anybody is asked."""
    if data is not None:
        (tmp_path / "ca").write_bytes(data)
    with pytest.raises(MisuseError, match=f"--ca .*: {said}"):
        Client("a", str(tmp_path / "ca"))


def test_a_proxy_gets_a_tunnel_and_no_secret(secure: tuple[Provider, Path], monkeypatch: pytest.MonkeyPatch) -> None:
    """It looks the host up itself; its login goes no further. Where it refuses, nothing goes past it."""
    provider, authority = secure
    server, login = Server("https", HOST, 443, reach="public"), "Basic " + base64.b64encode(b"me:p@ss").decode()

    def reply(heard: Heard) -> Reply:
        return tunnel_to(provider.port) if heard.headers.get("proxy-authorization") == login else Answer(407)

    with Provider(reply) as proxy:
        monkeypatch.setenv("https_proxy", f"127.0.0.1:{proxy.port}")
        assert sent(Client("a", str(authority)), server) == "proxy"
        monkeypatch.setenv("https_proxy", f"http://me:p%40ss@127.0.0.1:{proxy.port}")  # gossip:allow
        assert sent(Client("a", str(authority)), server).body == LIVE.body
    assert [(one.method, one.path, one.token) for one in proxy.heard] == [("CONNECT", f"{HOST}:443", "")] * 2
    assert [(one.token, "proxy-authorization" in one.headers) for one in provider.heard] == [("word", False)]


@pytest.mark.parametrize(
    ("exempt", "server", "proxied"),
    [
        ("", Server("https", HOST, 443), True),
        ("cme.example, other", Server("https", HOST, 443), True),
        ("other, .ACME.example", Server("https", HOST, 443), False),
        ("*.acme.example:443", Server("https", HOST, 443), False),
        ("*", Server("https", HOST, 443), False),
        ("10.0.0.0/8", Server("https", "10.1.2.3", 443), False),
        ("", Server("http", HOST, 80), False),
        ("", Server("https", "localhost", 443), False),
    ],
)
def test_what_goes_past_the_proxy(exempt: str, server: Server, proxied: bool) -> None:
    """What `no_proxy` names, this machine, and plain http, in which the proxy would read the secret."""
    assert (Proxies({"HTTPS_PROXY": "http://proxy.example:3128", "NO_PROXY": exempt}).of(server) is not None) is proxied


def test_the_proxy_of_git_comes_first_and_socks_is_refused(tmp_path: Path) -> None:
    """The message does not repeat the address."""
    with pytest.raises(MisuseError, match=r"^all_proxy: Gossip supports only HTTP proxies, such as http://host:3128$"):
        Proxies({"all_proxy": "socks5://proxy.example"})
    (tmp_path / ".gitconfig").write_text("[http]\nproxy = git.example:81\n")
    paths, level = pygit2.settings.search_path, pygit2.enums.ConfigLevel.GLOBAL
    before, paths[level] = paths[level], str(tmp_path)
    try:
        assert Proxies({"https_proxy": "other.example:82"}).of(Server("https", HOST, 443)) == ("git.example", 81, {})
    finally:
        paths[level] = before
