"""The ways in which hosts prove that they know the secret."""

from __future__ import annotations

import hmac
import runpy
import time
from base64 import b64encode
from urllib.parse import urlencode

import pytest

from gossip.connectors.webhooks.signatures import VARIABLE, has_proof, trusted_body, webhook_secrets
from gossip.schemas.errors import MisuseError
from tests.support.cli import ROOT
from tests.support.webhooks import signed

BODY, WORD, NOW = '{"a": "1 + ü"}'.encode(), "wörd: one".encode(), 1_800_000_000
DIGEST = hmac.new(WORD, BODY, "sha256").hexdigest()


def standard(key: bytes, when: int = NOW) -> dict[str, str]:
    """The headers of Standard Webhooks, with a second signature that is wrong."""
    digest = b64encode(hmac.digest(key, b"7.%d.%s" % (when, BODY), "sha256")).decode()
    return {"webhook-id": "7", "webhook-timestamp": str(when), "webhook-signature": f"v1,AAAA v1,{digest}"}


SIGNATURES = [
    {"x-hub-signature-256": f"sha256={DIGEST}", "x-hub-signature": "sha1=00"},
    {"x-hub-signature": f"sha256={DIGEST}"},
    {"x-gitea-signature": DIGEST, "authorization": "Bearer x"},
    {"x-forgejo-signature": DIGEST},
    standard(WORD),
]
LOGINS = [{"x-gitlab-token": WORD.decode("latin-1")}, {"authorization": "Basic " + b64encode(b"u:" + WORD).decode()}]


@pytest.mark.parametrize("headers", SIGNATURES + LOGINS)
def test_each_host_proves_its_secret(headers: dict[str, str]) -> None:
    """Any of several secrets is accepted, and a signature covers the body."""
    assert has_proof(headers)
    assert trusted_body(headers, BODY, [b"other", WORD], NOW) == BODY
    assert trusted_body(headers, BODY, [b"other", WORD[:-1]], NOW) is None
    assert trusted_body(headers, b"{}", [WORD], NOW) == (b"{}" if headers in LOGINS else None)


def test_the_example_of_github() -> None:
    """Its documentation gives these values."""
    headers = {"x-hub-signature-256": "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}
    assert trusted_body(headers, b"Hello, World!", [b"It's a Secret to Everybody"], NOW) == b"Hello, World!"


def test_a_form_is_signed_outside_or_inside() -> None:
    """Only what was signed is returned."""
    form = urlencode({"payload": BODY}).encode()
    assert [trusted_body(signed(part, "w"), form, [b"w"], NOW) for part in (form, BODY)] == [form, BODY]
    assert trusted_body(signed(BODY, "w"), form + b"&payload={}", [b"w"], NOW) is None


def test_a_signing_token_is_decoded_and_expires() -> None:
    """One that is not Base64 does not become the empty key."""
    found = [trusted_body(standard(WORD), BODY, [b"whsec_" + b64encode(WORD)], NOW + age) for age in (-301, 300, 301)]
    assert found == [None, BODY, None]
    assert trusted_body(standard(b""), BODY, [b"whsec_!"], NOW) is None


@pytest.mark.parametrize("value", ["", "\xff", "Basic \xff", "sha256=", "nan", "9" * 5000], ids=range(6))
def test_malformed_headers_prove_nothing(value: str) -> None:
    """They raise no error either."""
    assert trusted_body({name: value for each in SIGNATURES + LOGINS for name in each}, BODY, [WORD], NOW) is None


def test_each_line_is_a_secret() -> None:
    """An empty line is none."""
    assert webhook_secrets({VARIABLE: "\ufeffa b,c\r\n\r\n d\n"}) == (b"a b,c", b"d")
    with pytest.raises(MisuseError, match=f"set {VARIABLE}"):
        webhook_secrets({VARIABLE: " \n"})


def test_the_receiver_of_the_compose_file_checks_signatures() -> None:
    """It refuses another key, an old message and an unsigned one."""
    is_signed, now = runpy.run_path(str(ROOT / "deploy/docker/receiver.py"))["is_signed"], int(time.time())
    cases = [standard(b"w", now), standard(b"x", now), standard(b"w", now - 999), {}]
    assert [is_signed(headers, BODY, "w") for headers in cases] == [True, False, False, False]
