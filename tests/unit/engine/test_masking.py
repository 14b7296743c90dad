"""The masked line of a secret. In the examples, `@@@` is the secret whose line is wanted."""

from __future__ import annotations

import pytest

from gossip.engine.masking import MASK, masked_line, with_encoded_text


def masked(text, others=()):
    """The line of the first `@@@`, with `X` for it and `*` for each other mask. One more secret is known."""
    data = text.encode()
    own = data.index(b"@@@"), data.index(b"@@@") + 3
    return "".join(masked_line(data, own, others, b"open sesame".__eq__, "X")).replace(MASK, "*")


@pytest.mark.parametrize(
    "line",
    [
        'K8S_E2E_S3_TOKEN="@@@"',
        'const apiKey: string = "@@@";',
        'password = os.getenv("DB_PASSWORD", "@@@")',
        "DATABASE_URL=postgres://admin:@@@/db1.example.org:5432",
        'headers = {"Authorization": "Bearer @@@"}',
        "пароль: @@@ # для тестов",
    ],
)
def test_what_explains_a_secret_stays(line) -> None:
    """Names, types, calls, users and hosts."""
    assert masked(f"above\r\n\t  {line}  \r\nbelow") == line.replace("@@@", "X")


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("a=@@@ b=pre@@@post", "a=X b=pre*post"),
        ("login(@@@, 'open sesame') -popen sesame", "login(X, '*') -p*"),
        ("@@@, id: q7Zk2Lm9Xw", "X, id: *"),
        ('{"a":"@@@","old_pwd":"so \\"very\\" plain","n":1}', '{"a":"X","old_pwd":"*","n":1}'),
        ("?a=@@@&secret=plain&n=1", "?a=X&secret=*&n=1"),
        ("mysql://root:@@@@rest!@db/x", "mysql://root:X@db/x"),
        ("password: @@@x horse battery # note", "password: X # note"),
        ("{t: @@@, pwd: some more words, n: 1}", "{t: X, pwd: *, n: 1}"),
        (
            '@@@ <pwd>plain</pwd> "pwd": ["a", "b"] key="pwd" value="plain"',
            'X <pwd>*</pwd> "pwd": [*] key="pwd" value="*"',
        ),
        ("@@@ --password plain -pplainer -u bob:plain pwd=\x1b[1mplain", "X --password * -p* -u bob:* pwd=\x1b[1m*"),
        ("VALUES ('a','plain'),('b','@@@'),('c','(plain)');", "VALUES (*),('b','X'),(*);"),
        (r'"{\"pwd\": \"plain\", \"t\": \"@@@\"}"', r'"{\"pwd\": \"*\", \"t\": \"X\"}"'),
        ('pwd = "@@@" + "rest";', 'pwd = "X";'),
        ("密码\uff1a山水88 t=@@@", "密码\uff1a* t=X"),
        ("\ufeffa=@@@", "a=X"),
        ("a; " * 500 + "@@@" + " ;b" * 500, "..." + "a; " * 53 + "X" + " ;b" * 53 + "..."),
    ],
)
def test_what_may_be_a_secret_is_masked(line, shown) -> None:
    """Copies, secrets of other files, random words, and the values of telling names. A long line is cut."""
    assert masked(line) == shown


def test_matches_that_reach_into_the_line() -> None:
    """Such as private keys that begin above it or end below it."""
    assert masked("one\ntwo, @@@, three\nfour", [(0, 2), (1, 7), (14, 22), (23, 24)]) == "*, X, *"


def test_encoded_text_is_masked_as_a_whole() -> None:
    """Its name is not a part of it."""
    assert with_encoded_text(b"NAME=abc/def+ghi== # note", (9, 12)) == (5, 18)
