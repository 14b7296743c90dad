"""An organisation on a server with a private certificate authority, behind a proxy that needs a login."""

from __future__ import annotations

import ssl
import subprocess

import pytest

from gossip.connectors.git.remote.urls import Login
from gossip.engine.live.model import Answer
from tests.support.certificates import make_certificates
from tests.support.cli import TIMEOUT_SECONDS, Ran, command, environment
from tests.support.github import TOKEN, GitHub
from tests.support.provider import Provider, lines_of, tokens, tunnel_to

HOST = "git.example.test"
NAME = f"org://{HOST}/acme?kind=github&with=code,wiki,issues"


@pytest.fixture
def variables(tmp_path):
    """The environment for a server that only its proxy can reach."""
    authority, certificate = make_certificates(tmp_path, HOST)
    context, server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), GitHub(tmp_path / "served")
    context.load_cert_chain(certificate)
    server.socket, server.web = context.wrap_socket(server.socket, server_side=True), f"https://{HOST}"
    code, wiki, issue = (lines_of([one]) for one in tokens(3))
    server.add("acme/app", {b"a.env": code.encode()})
    server.push("acme/app.wiki", {b"Home.md": wiki.encode()})
    server.lists["acme/app/issues"] = [{"number": 1, "body": issue}]

    def reply(heard):
        if heard.headers.get("proxy-authorization") == Login("ada", "sesame").basic():
            return tunnel_to(server.server_port)
        return Answer(407, b"", {"Proxy-Authenticate": 'Basic realm="proxy"', "Connection": "close"})

    with server, Provider(reply) as proxy:
        url = proxy.url.replace("://", "://ada:sesame@")
        yield {"https_proxy": url, "SSL_CERT_FILE": str(authority), "GH_ENTERPRISE_TOKEN": TOKEN}
    assert {(one.method, one.path, TOKEN in one.text) for one in proxy.heard} <= {("CONNECT", f"{HOST}:443", False)}


def run(variables, *arguments):
    """Start a new interpreter, because pygit2 reads SSL_CERT_FILE when it is imported."""
    usual = {name: value for name, value in environment().items() if not name.lower().endswith("_proxy")}
    done = subprocess.run(
        command(*arguments), env=usual | variables, capture_output=True, timeout=TIMEOUT_SECONDS, check=False
    )
    return Ran(done.returncode, done.stdout, done.stderr)


def test_the_api_and_fetches_use_the_same_settings(variables):
    """The proxy sees no token."""
    ran = run(variables, "scan", NAME, "-f", "jsonl", "-j1")
    assert ran.summary["losses_named"] == []
    assert sorted(one["path"] for one in ran.findings) == ["Home.md", "a.env", "issues/1"]


@pytest.mark.parametrize(
    ("name", "right", "wrong", "message"),
    [
        ("SSL_CERT_FILE", "authority.pem", "other.pem", b"not trusted; name your CA in SSL_CERT_FILE"),
        ("https_proxy", "sesame", "sesame2", b"the proxy refuses the connection (HTTP 407)"),
    ],
)
def test_a_wrong_setting_is_named(variables, name, right, wrong, message):
    """The password of the proxy is not shown."""
    ran = run(variables | {name: variables[name].replace(right, wrong)}, "targets", NAME)
    assert (ran.code, message in ran.err, b"sesame" in ran.err) == (3, True, False), ran.err
