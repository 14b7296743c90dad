"""Whether a text reads as words."""

from __future__ import annotations

import string
from random import Random

import pytest

from gossip.engine.detect.gates.safelist import placeholder
from gossip.engine.scorer.tokens import token_ratio


def test_random_text_and_words() -> None:
    """Far apart, whatever the alphabet of the one and the spelling of the other."""
    rng = Random(1)
    alphabets = (string.ascii_letters + string.digits, string.ascii_lowercase, "0123456789abcdef")
    drawn = ["".join(rng.choices(alphabet, k=32)) for alphabet in alphabets for _ in range(200)]
    assert max(token_ratio(text.encode()) for text in drawn) < 2.5
    words = ("this-is-my-secret-value", "getCredentialsProvider", "MYSQL_ROOT_PASSWORD", "some.long.name")
    assert min(token_ratio(text.encode()) for text in words) > 2.5
    assert token_ratio(b"") == 0.0


def test_names_that_begin_like_key_ids() -> None:
    """Regions are words; random letters are none."""
    rng = Random(1)
    assert placeholder(b"ASIA" + b"PACIFICSINGAPORE")
    assert placeholder(b"AKIA" * 5)
    drawn = [f"AKIA{''.join(rng.choices(string.ascii_uppercase, k=16))}" for _ in range(500)]
    assert [text for text in drawn if placeholder(text.encode())] == []


KEY = "k3Xw9Qz7"


@pytest.mark.parametrize(
    ("secret", "stands"),
    [
        ("$aact_prod_" + "3tr8mBPXzfriD" + "k2Lq9wZ7vN4c", False),
        ("$aact_" + "YTU5YTE0M2M2N2I4MTliNzk0" + "YTI5N2U5MzdjNWZmNDQ6OjAwMDA", False),
        ("$SERVICE_ACCOUNT_PASSWORD", True),
        ("$s3_bucket_secret_key2", True),
        ("$PW", True),
        ("${anything9at8all7in6brackets}", True),
    ],
)
def test_secrets_may_begin_with_a_dollar(secret: str, stands: bool) -> None:
    """The name of a variable reads as words, unless it is short."""
    assert placeholder(secret.encode()) is stands


@pytest.mark.parametrize(
    ("secret", "stands"),
    [
        (f'{{"kty":"EC","d":"{KEY}"}}', False),
        (f'{{ \\"d\\": \\"{KEY}\\" }}', False),
        ("[174, 47,154,16]", False),
        ("{token}", True),
        ('{config["token"]}', True),
        ('{{ lookup("env", "TOKEN") }}', True),
        ("[your token]", True),
        ("[0-9a-f]", True),
    ],
)
def test_data_in_brackets(secret: str, stands: bool) -> None:
    """A key written as a JSON object or as a list of its bytes is no placeholder, as a name in brackets is."""
    assert placeholder(secret.encode()) is stands
