"""Logins are removed from URLs in any spelling, and nothing else is."""

from __future__ import annotations

import re

import pytest

from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError

WORD = "Xq7" + "vLm2Rt9Kd4Pz8Wn3Hs6"
PASSWORDS = [f"{WORD}{mark}{WORD}" for mark in ("", "@", "/", "#", "?", "::", " ", "?a=", "/a@b", "@/")]
PASSWORDS += [f"/{WORD}", f"#{WORD}", f"123/{WORD}"]


def shown(text: str) -> str:
    """Return a message without logins, with `*` for each digest. Cleaning it again must change nothing."""
    cleaned = without_credentials(text, message=True)
    assert without_credentials(cleaned, message=True) == cleaned
    return re.sub(r"\.\.\.[0-9a-f]{8}", "*", cleaned)


@pytest.mark.parametrize("password", PASSWORDS)
@pytest.mark.parametrize("start", ["https://", "htps://", "https:/", "https//", "zip://*::https://", "kafka://"])
def test_passwords(start: str, password: str) -> None:
    """Whatever characters they hold."""
    for user in ("ada", "ada@mail"):
        for host in ("example.org", "127.0.0.1:8080"):
            text = f"cannot read '{start}{user}:{password}@{host}/a.txt': denied"
            assert shown(text) == f"cannot read '{start}{host}/a.txt': denied"


@pytest.mark.parametrize(
    ("text", "cleaned"),
    [
        (f"https://{WORD}@h/a.git", "https://h/a.git"),
        (f"https://{WORD}/{WORD}@example.org/a.git", "https://example.org/a.git"),
        (f"https:/{WORD}@h/a.git", "https:/h/a.git"),
        (f"https:///ada:{WORD}@h/a", "https:///h/a"),
        (f"{WORD}@example.org/a.git", "example.org/a.git"),
        (f"ada:{WORD}@example.org:team/a.git", "example.org:team/a.git"),
        (f"/home/ada/ada:{WORD}@example.org/a", "/home/ada/example.org/a"),
        (f"--to=kafka://ada:{WORD}@a:1,b:2/t", "--to=kafka://a:1,b:2/t"),
        (f"s3://KEY:12/{WORD}@bucket/a", "s3://bucket/a"),
        (f"https://ada:{WORD}example.org/a", "https://ada:.../a"),
        (f"sftp://ada:{WORD}@h/a", "sftp://ada@h/a"),
        (f"github://ada:{WORD}@org:repo@main/a", "github://main/a"),
        (f'["http://a/b","http://ada:{WORD}@h/c"]', '["http://a/b","http://h/c"]'),
        (f"https://h/a?X-Amz-Credential={WORD}&X-Amz-Date=20260101T000000Z&X-Amz-Signature={WORD}", "https://h/a"),
        (
            f"https://h/a?GoogleAccessId=a%40b.c&Expires=1700000000&Signature={WORD}&generation=5",
            "https://h/a?generation=5",
        ),
        (f"az://c/a?sv=2022-11-02&se=2026-01-01T00:00:00Z&sr=b&sp=r&sig={WORD}/=", "az://c/a"),
        (f"https://h/a?Policy={WORD}&Signature={WORD}&Key-Pair-Id=K2JC", "https://h/a"),
        (f"https://h/raw?private_token={WORD}&ref=main", "https://h/raw?ref=main"),
        (f"https://h/a?zugang=Winter80&id={WORD}&{WORD}==#{WORD}", "https://h/a?zugang=*&id=*&*#*"),
        (f"https://h/a#access_token={WORD}", "https://h/a"),
        (f"https://h/a?next=https://ada:{WORD}@b/c&sig={WORD}", "https://h/a?next=*"),
        (f"retries exceeded with url: /a?sig={WORD} (refused)", "retries exceeded with url: /a (refused)"),
    ],
)
def test_other_logins(text: str, cleaned: str) -> None:
    """Tokens as user names, signatures, parameters of unknown names, and URLs without a scheme."""
    assert shown(text) == cleaned == re.sub(r"\.\.\.[0-9a-f]{8}", "*", str(MisuseError(text)))


@pytest.mark.parametrize(
    "text",
    [
        "https://registry.example.org:8443/@scope/name/-/name-1.0.0.tgz",
        "http://nexus:8081/name@1.2.3/logo@2x.png",
        "https://example.org/users/ada@example.com/a.txt",
        "http://[::1]:80/a?id=7&raw=1&file=dumps/a.sql#L10",
        "s3://bucket/Users2026/ada@example.com/what?",
        "s3://arn:aws:s3:eu-north-1:1:accesspoint/a/b@c",
        "zip://a?.txt::s3://bucket/a#b.zip",
        "git@example.org:team/a.git ssh://git@example.org/a github://org:repo@main/a az://c@account.example.net/a",
        "kafka://h:9092: write to ada@example.com; is it up? HEAD@{1} a&b #3",
    ],
)
def test_what_is_no_login(text: str) -> None:
    """It stays as it is."""
    assert shown(text) == text


def test_stored_names() -> None:
    """Paths stay as they are, and a URL keeps nothing before its `@`."""
    names = ["images/app:1@sha256/a?b=cdefg", "sftp://ada@h/a", f"https://h/a?sig={WORD}"]
    assert list(map(without_credentials, names)) == [names[0], "sftp://h/a", "https://h/a"]
