"""The source of images against a mock registry: choices, faults, limits and logins."""

from __future__ import annotations

import base64
import json
import os
from dataclasses import replace
from random import Random
from urllib.parse import parse_qsl

import pytest

from gossip.connectors.conformance import planned
from gossip.connectors.images import access
from gossip.connectors.images.logins import RegistryLogin, find_login
from gossip.connectors.objects import retry_deadline
from gossip.connectors.objects.failures import ForeignError
from gossip.engine.live.model import Answer
from gossip.flows.targets.sources import open_source
from gossip.flows.targets.urls import url_target
from gossip.schemas.errors import GossipError
from gossip.schemas.summary import Loss
from tests.support.provider import Provider
from tests.support.registry import Blob, attestation, image, index, layer
from tests.support.stores.service import LOGIN, Reply

A, B, C = (layer({name: name}) for name in "abc")
WHOLE = ["configuration of app:1", "layer 1 of app:1"]
AUTH = base64.b64encode(b"ada:Winter:80").decode()


def source_of(mock, path):
    """A newly opened source."""
    return open_source(url_target(mock.url(path), 0))


def read(mock, path="app:1"):
    """The locations of all blobs, with the losses and notes; or else the error."""
    source = source_of(mock, path)
    try:
        units, report = planned(source)
        found = [*(f"{x.where.removeprefix(mock.url())}: {x.detail}" for x in report.losses), *dict(report.notes)]
        found += (
            f"{one.kind}: {one.detail}" if isinstance(one, Loss) else b"".join(one.chunks) and one.within
            for unit in units
            for one in source.open(unit)
        )
    except GossipError as err:
        return str(err)
    return sorted(found)


def test_a_platform_is_chosen_with_its_attestation(mock):
    """The manifests of other platforms are not requested."""
    amd, arm = image(A), image(B, platform="linux/arm64/v8")
    mock.push("app:1", index(index(amd, arm, attestation(amd, {"a": 1}), attestation(arm, {"b": 2}))))
    mock.push("app:2", image(C))
    kinds = ("attestation", "attestation", "configuration", "layer 1")
    chosen = [f"{kind} of app:1 (linux/arm64/v8)" for kind in kinds]
    assert read(mock, "app?tags=*&platform=linux/arm64") == [*chosen, "other-platform"]
    assert amd.digest not in mock.downloaded()
    assert read(mock, "app:2?platform=linux/s390x") == "there is no image for this platform, only for linux/amd64"


def test_a_missing_tag_is_told_from_a_missing_repository(mock):
    """The user may not know that a name without a tag means `latest`."""
    mock.push("app:1", image())
    advice = "name one of its tags (such as 1), or all with the option tags=*"
    assert read(mock, "app") == f"the repository has no tag latest; {advice}"
    assert read(mock, "other") == "nothing there; check the name"


def test_a_prefix(mock):
    """The list has several pages, and a registry may refuse it."""
    for name in ("a:latest", "team/a:latest", "team/b/c:latest", "team/d:1", "teams:latest"):
        mock.push(name, image())
    assert read(mock, "team/*") == ["configuration of team/a:latest, team/b/c:latest", "no-tag"]
    mock.odd = lambda *_: Reply(404)
    assert read(mock, "team/*") == "the registry does not list its repositories; name each of them"


@pytest.mark.parametrize("api", [True, False])
def test_referrers(mock, api):
    """They are found by the API or by the tag, and only on request."""
    subject, referrers = image(A), index(image(Blob("text/plain", b"text")))
    mock.push("app:1", subject)
    mock.push("app" if api else f"app:{subject.digest.replace(':', '-')}", referrers)
    listed = Reply(200, {}, referrers.data) if api else None
    mock.odd = lambda request, _: listed if request.path.endswith(f"referrers/{subject.digest}") else None
    assert read(mock) == WHOLE
    assert [one.partition(" (")[0] for one in read(mock, "app:1?with=referrers")] == [*WHOLE, "referrer of app:1"]


def test_a_poll_asks_only_for_headers_and_sees_a_moved_tag(mock):
    """Docker Hub does not count HEAD requests."""
    mock.push("app:1", index(image(A)))
    before, mock.requests = source_of(mock, "app:1").fingerprint(), []
    assert (source_of(mock, "app:1").fingerprint(), [one.method for one in mock.requests]) == (before, ["HEAD"])
    mock.push("app:1", index(image(B)))
    assert source_of(mock, "app:1").fingerprint() != before


def test_what_cannot_be_read_is_named_and_the_rest_is_read(mock):
    """Each tag and each blob fails alone."""
    mock.push("app:1", image(A, B, C._replace(fields={"urls": [f"{mock.address}/foreign"]})))
    del mock.stored["app", B.digest]
    bodies = {"old": b'{"schemaVersion": 1}', "odd": b'{"layers": [{"digest": "../x"}]}', "big": bytes(5 << 20)}
    for tag, body in bodies.items():
        mock.push(f"app:{tag}", Blob("application/json", body, (A,)))
    assert read(mock, "app?tags=*,gone") == [
        "app:big: the response is larger than 4 MiB",
        "app:gone: the repository has no tag gone; name one of its tags (such as 1, big), or all with the option tags=*",
        "app:odd: the manifest is damaged, or of an unknown kind",
        "configuration of app:1",
        "foreign-layer",
        "layer 1 of app:1",
        "unsupported: the manifest of app:old has schema 1; push it again with a current Docker",
        "vanished: layer 2 of app:1: the registry does not have it",
    ]


def test_an_encrypted_layer_is_a_loss(mock):
    """It would otherwise pass as a binary file."""
    mock.push("app:1", image(A, layer({"b": "b"}, suffix="+gzip+encrypted")))
    advice = "scan a copy made with `skopeo copy --decryption-key`"
    assert read(mock) == [*WHOLE, f"unsupported: layer 2 of app:1: it is encrypted; {advice}"]


@pytest.mark.parametrize(("key", "more"), [("created", []), ("description", ["annotations of app:1"])])
def test_annotations_that_people_write_are_read(mock, key, more):
    """Those that build tools generate are not worth another pull."""
    mock.push("app:1", image(A, annotations={f"org.opencontainers.image.{key}": "text"}))
    assert read(mock) == [*more, *WHOLE]


def test_digests_are_checked(mock):
    """This holds for manifests and for blobs."""
    mock.push("app:1", image(A))
    mock.odd = lambda *_: LOGIN
    assert read(mock).startswith("the response is a web page")
    mock.odd = lambda _, usual: replace(usual, body=usual.body + b" ")
    assert read(mock) == "the manifest does not match its digest"
    mock.odd = lambda request, usual: replace(usual, body=B.data) if request.key == A.digest else None
    assert read(mock) == "the content does not match its digest"


def test_a_registry_without_head_and_digest_headers(mock):
    """The manifest is downloaded and hashed instead."""
    mock.push("app:1", image(A))
    mock.odd = lambda request, usual: Reply(405) if request.method == "HEAD" else replace(usual, headers={})
    assert read(mock) == WHOLE


@pytest.mark.parametrize("ranges", [True, False])
def test_a_download_goes_on_after_a_break(mock, ranges):
    """A server may ignore the range."""
    large = Blob("application/octet-stream", Random(1).randbytes(3 << 20))
    mock.push("app:1", image(large))
    replies = iter([Reply(200, {}, large.data, cut=2 << 20), None if ranges else Reply(200, {}, large.data)])
    mock.odd = lambda request, _: next(replies) if request.key == large.digest else None
    assert read(mock) == WHOLE
    assert [one.headers["Range"] for one in mock.requests if one.key == large.digest] == [None, f"bytes={2 << 20}-"]


def test_a_rate_limit_is_waited_for_and_announced(mock, monkeypatch):
    """The headers are those of Docker Hub."""
    said, replies = [], iter([Reply(429, {"ratelimit-remaining": "0;w=1"})])
    monkeypatch.setattr(retry_deadline, "_listeners", [lambda _server, sentence: said.append(sentence)])
    mock.push("app:1", image(A))
    mock.odd = lambda *_: next(replies, None)
    assert read(mock) == WHOLE
    assert ["the rate limit on pulls" in one and one.endswith("waiting 1 s") for one in said] == [True]


@pytest.fixture
def realm(mock):
    """A second server that gives tokens for two requests each, and stores the layer."""

    def odd(request, _usual):
        sent = request.headers["Authorization"]
        if sent != f"Bearer t{len(tokens)}" or sum(x.headers["Authorization"] == sent for x in mock.requests) > 2:
            return Reply(401, {"WWW-Authenticate": f'Bearer realm="{server.url}/token",service="a,b"'})
        return Reply(307, {"Location": f"{server.url}/store"}) if request.key == A.digest else None

    def reply(heard):
        if heard.path == "/store":
            return Answer(400) if "authorization" in heard.headers else Answer(200, A.data)
        tokens.append(heard)
        return Answer(200, json.dumps({"access_token": f"t{len(tokens)}"}).encode())

    mock.push("app:1", image(A))
    with Provider(reply) as server:
        server.asked = tokens = []
        mock.odd = odd
        yield server


def log_in(mock, folder, **entry):
    """Write Docker's configuration with one login."""
    (folder / "config.json").write_text(json.dumps({"auths": {f"127.0.0.1:{mock.port}": entry}}))


def test_tokens_are_renewed_and_a_store_gets_none(mock, realm, tmp_path):
    """The login itself goes only to the token server."""
    log_in(mock, tmp_path, auth=AUTH)
    assert read(mock) == WHOLE
    asked = [(one.path, one.headers["authorization"]) for one in realm.asked]
    assert asked == [("/token?service=a%2Cb&scope=repository%3Aapp%3Apull", f"Basic {AUTH}")] * 2


def test_an_identity_token_is_posted(mock, realm, tmp_path):
    """It comes before the password."""
    log_in(mock, tmp_path, auth=AUTH, identitytoken="refresh")
    assert read(mock) == WHOLE
    form = {"grant_type": "refresh_token", "refresh_token": "refresh", "client_id": "gossip", "service": "a,b"}
    assert dict(parse_qsl(realm.asked[0].body.decode())) == {**form, "scope": "repository:app:pull"}


def test_a_realm_is_checked_like_a_redirect(mock, realm, monkeypatch):
    """A refused one gets no request."""

    def refuse(origin, other):
        raise ForeignError(f"{origin.port} to {other.port}")

    monkeypatch.setattr(access, "check_referral", refuse)
    assert (read(mock).partition(";")[0], realm.heard) == (f"{mock.port} to {realm.port}", [])


def test_no_login_crosses_a_network_without_https(mock, realm, tmp_path, monkeypatch):
    """A public image is still read."""
    log_in(mock, tmp_path, auth=AUTH)
    monkeypatch.setattr(access, "is_loopback", lambda _host: False)
    assert (read(mock), {one.headers.get("authorization") for one in realm.heard}) == (WHOLE, {None})


def test_basic_login_and_its_refusal(mock, tmp_path):
    """A wrong password is sent once, and the message says where it is from."""
    mock.push("app:1", image(A))
    refusal, file = Reply(401, {"WWW-Authenticate": 'Basic realm="x"'}), tmp_path / "config.json"
    mock.odd = lambda request, _: None if request.headers["Authorization"] == f"Basic {AUTH}" else refusal
    other, advice = "or has no such repository", f"try `docker login 127.0.0.1:{mock.port}`"
    file.write_text("{")
    assert read(mock) == f"the registry asks for a login, {other}; {file} is not JSON (line 1, column 2); {advice}"
    log_in(mock, tmp_path, username="ada", password="wrong")
    assert (read(mock), len(mock.requests)) == (f"the registry refuses the login from {file}, {other}; {advice}", 3)
    log_in(mock, tmp_path, auth=AUTH)
    assert read(mock) == WHOLE


def test_a_login_that_expires_with_status_403(mock, tmp_path):
    """The configuration is read again, and a refusal that remains is an error."""
    mock.push("app:1", image(A))
    replies = {None: Reply(401, {"WWW-Authenticate": "Basic"})}
    mock.odd = lambda request, _: replies.get(request.headers["Authorization"])
    log_in(mock, tmp_path, auth=AUTH)
    assert read(mock) == WHOLE
    replies[f"Basic {AUTH}"] = Reply(403)
    assert read(mock).startswith("permission denied")
    log_in(mock, tmp_path, username="ada", password="new")
    assert read(mock) == WHOLE


def test_the_order_of_configurations(tmp_path):
    """Their encoding does not matter, and the longest namespace applies."""
    files = [tmp_path / name for name in (".docker/config.json", "named/auth.json", "containers/auth.json")]
    text = json.dumps({"auths": {"r.example": {"password": "x"}, "r.example/team": {"auth": AUTH}}}, indent=1)
    environ = {"HOME": str(tmp_path), "REGISTRY_AUTH_FILE": str(files[1]), "XDG_RUNTIME_DIR": str(tmp_path)}
    for file, encoding in zip(reversed(files), ("utf-8", "utf-8-sig", "utf-16"), strict=True):
        file.parent.mkdir()
        file.write_text(text, encoding, newline="\r\n")
        assert find_login("r.example", "team/app", environ) == (RegistryLogin(str(file), "ada", "Winter:80"), [])
    environ["DOCKER_AUTH_CONFIG"] = text
    assert find_login("r.example", "teams", environ) == (RegistryLogin("DOCKER_AUTH_CONFIG", "", "x"), [])
    assert find_login("r.example.org", "team", environ) == (None, [])


@pytest.mark.parametrize(
    ("script", "user", "problems"),
    [
        ("""printf '{"Username": "%s", "Secret": "x"}' "$1 $(cat)" """, "get https://index.docker.io/v1/", []),
        ("echo credentials not found in native keychain; exit 1", "ada", []),
        ("echo Winter80", "ada", ["docker-credential-own failed"]),
    ],
)
def test_credential_helpers(tmp_path, script, user, problems):
    """The stored login serves if the helper has none."""
    (helper := tmp_path / "docker-credential-own").write_text(f"#!/bin/sh\n{script}\n")
    helper.chmod(0o755)
    auths = {"https://index.docker.io/v1/": {"auth": AUTH}}
    config = json.dumps({"credHelpers": {"docker.io": "own"}, "credsStore": "absent", "auths": auths})
    environ = {"HOME": str(tmp_path), "PATH": f"{tmp_path}:{os.defpath}", "DOCKER_AUTH_CONFIG": config}
    login, said = find_login("docker.io", "library/alpine", environ)
    assert (login.user, said) == (user, problems)
    missing = "docker-credential-absent cannot be run (No such file or directory)"
    assert find_login("r.example", "app", environ) == (None, [missing])
