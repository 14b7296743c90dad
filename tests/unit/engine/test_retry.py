"""Back-off, `Retry-After`, durations, and which errors are permanent."""

from __future__ import annotations

import errno
from email.utils import formatdate

import pytest

from gossip.engine.durations import option_seconds, parse_duration, seconds_of
from gossip.engine.retry import Backoff, retry_after
from gossip.schemas.errors import FencedError, GossipError, MisuseError, PermanentError, RetryableError, is_permanent

NOW = 1_767_225_600.0
"""2026-01-01 00:00:00 UTC."""


def test_waits_double_up_to_the_cap() -> None:
    """Also after more failures than a float has exponents."""
    assert [Backoff(0.5, 3).wait(failures) for failures in (1, 2, 3, 4, 5000)] == [0.5, 1, 2, 3, 3]


def test_jitter_varies_a_wait_both_ways() -> None:
    """By the given fraction at most, also at the cap."""
    backoff = Backoff(1, 8, 0.25)
    assert [backoff.wait(9, draw) for draw in (0, 0.5, 1)] == [6, 8, 10]
    waits = {backoff.wait(9) for _ in range(50)}
    assert 6 <= min(waits) < max(waits) <= 10


@pytest.mark.parametrize(
    ("headers", "seconds"),
    [
        ({"retry-after": " 7"}, 7),
        ({"retry-after": "1.5"}, 1.5),
        ({"retry-after": "9" * 400}, 1e6),
        ({"retry-after": "Thu, 01 Jan 2026 00:01:00 GMT"}, 60),
        ({"retry-after": "Thu Jan  1 00:01:00 2026", "date": "today"}, 60),
        ({"retry-after": "Wed, 31 Dec 2025 00:00:00 GMT"}, 0),
        ({"x-ratelimit-remaining": "0", "x-ratelimit-reset": str(NOW + 2.5)}, 2.5),
        ({"x-ratelimit-remaining": "5", "x-ratelimit-reset": str(NOW + 2.5)}, None),
        *(({"retry-after": text}, None) for text in ("", "soon", "-1", "nan", "inf", "1.5.2", "²")),
    ],
)
def test_retry_after(headers: dict[str, str], seconds: float | None) -> None:
    """Seconds, dates and the reset time of a quota are read; anything else is ignored."""
    assert retry_after(headers, NOW) == seconds


def test_retry_after_with_a_fast_clock() -> None:
    """A date is compared with the server's clock."""
    headers = {"retry-after": formatdate(NOW + 30, usegmt=True), "date": formatdate(NOW, usegmt=True)}
    assert retry_after(headers, NOW + 120) == 30


@pytest.mark.parametrize(
    ("text", "seconds"),
    {"500ms": 0.5, " 30 ": 30, "1.5 h": 5400, ".5s": 0.5, "1d": 86400, "1m 30s": 90, "1h2mins": 3720}.items(),
)
def test_durations(text: str, seconds: float) -> None:
    """The forms of options and those of storage options."""
    assert parse_duration(text) == seconds_of(text) == seconds_of(seconds) == seconds


@pytest.mark.parametrize("text", ["", "soon", "-1s", "5x", "1m 30", "1..2s", "s", "5m!", "nan", "1e3", "5M"])
def test_bad_durations(text: str) -> None:
    """The message names the option."""
    with pytest.raises(MisuseError, match=r"^--lease .*: not a duration"):
        option_seconds("--lease", text)


def test_only_errors_that_say_so_are_permanent() -> None:
    """A full disk may be cleared, and a bug may depend on timing."""
    assert all(map(is_permanent, (PermanentError(), FencedError(), MisuseError())))
    others = (RetryableError(), GossipError(), OSError(errno.ENOSPC, "full"), MemoryError(), KeyError())
    assert not any(map(is_permanent, others))
