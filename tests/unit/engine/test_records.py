"""The logins of API clients, and the reach of the readers of records and commands."""

from __future__ import annotations

import json
from collections import Counter

import pytest

from gossip.engine.limits import READ_AHEAD_BYTES
from gossip.engine.rules.examples import expand
from tests.support.scanning import builtin_detector

SECRET = expand("<up:1><dig:1><an:30>", "records")


def scanned(text: str) -> tuple[list[str], Counter[str]]:
    """The secrets and losses of a text, which must be the same from its hits, also when they are cached."""
    detector, data = builtin_detector(), text.encode()
    whole = detector.scan([data])
    assert [detector.confirm(data, detector.search(data)) for _ in range(2)] == [whole, whole]
    return [match.secret.decode() for match in whole.matches], whole.dropped


def fields(**values: str) -> list[dict[str, str]]:
    """The settings of a login in a Postman collection of version 2.1."""
    return [{"key": key, "value": value, "type": "string"} for key, value in values.items()]


LOGINS = {
    "2.1, value first": {"type": "apikey", "apikey": fields(value=SECRET, key="appid")},
    "2.1, key first": {"type": "apikey", "apikey": fields(key="{{header}}", value=SECRET)},
    "2.1, reversed": {"apikey": [{"type": "string", "value": SECRET, "key": "value"}], "type": "apikey"},
    "2.0, value first": {"type": "apikey", "apikey": {"value": SECRET, "key": "appid"}},
    "2.0, key first": {"type": "apikey", "apikey": {"in": "query", "key": "appid", "value": SECRET}},
    "bearer": {"type": "bearer", "bearer": fields(token=SECRET)},
    "basic": {"type": "basic", "basic": fields(password=SECRET, username="ada")},
    "OAuth 2": {"type": "oauth2", "oauth2": fields(clientSecret=SECRET, clientId="shop")},
    "Hawk": {"type": "hawk", "hawk": fields(authKey=SECRET, authId="shop")},
    "environment": {"values": [{"key": "shop", "value": SECRET, "type": "secret", "enabled": True}]},
    "Insomnia": {"type": "apikey", "disabled": False, "key": "appid", "value": SECRET, "addTo": "header"},
}


@pytest.mark.parametrize("login", LOGINS)
def test_logins_of_api_clients(login: str) -> None:
    """Whatever the header is called, and however the file is laid out."""
    texts = [json.dumps({"auth": LOGINS[login]}, indent=indent) for indent in (None, "\t")]
    assert [scanned(text) for text in texts] == [([SECRET], Counter())] * 2


@pytest.mark.parametrize(
    "text",
    [
        json.dumps({"urlencoded": fields(value=SECRET)}),
        "Say so when passphrase is uncrackable\n",
        '<sheetProtection password="EBF6" sheet="1"/>',
        '{"name": "DB_PASSWORD"},' + '{"a": 1},' * 2000,
        "name: DB_PASSWORD\n",
        "zip -r all.zip" + " file" * 500,
    ],
    ids=["parameter", "sentence", "hash", "minified", "at the end", "long command"],
)
def test_neither_secret_nor_loss(text: str) -> None:
    """These only resemble a secret, or a structure that is cut off."""
    assert scanned(text) == ([], Counter())


@pytest.mark.parametrize("indent", [None, 2])
def test_a_record_is_read_on_or_is_a_loss(indent: int | None) -> None:
    """Many fields and a long description stand between the name and the value."""

    def record(size: int) -> str:
        between = {f"field{number}": number for number in range(20)} | {"about": "word " * (size // 5)}
        return json.dumps({"name": "DB_PASSWORD", **between, "value": SECRET}, indent=indent)

    assert scanned(record(5000)) == ([SECRET], Counter())
    assert scanned(record(READ_AHEAD_BYTES)) == ([], Counter({"reader-reach": 1}))


def test_a_command_is_read_on_or_is_a_loss() -> None:
    """The password follows many other options."""
    assert scanned(f"mongodump{' --quiet' * 100} -p {SECRET}\n") == ([SECRET], Counter())
    assert scanned(f"mongodump{' --quiet' * 200} -p {SECRET}\n") == ([], Counter({"reader-reach": 1}))
