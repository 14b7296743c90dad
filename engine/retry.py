"""How long to wait before a retry: exponential back-off, and the delay that a server requests."""

from __future__ import annotations

import random
import re
from collections.abc import Mapping
from typing import NamedTuple

_NUMBER = re.compile(r"\d+(?:\.\d+)?")
_DOUBLINGS_MAX = 64
_RETRY_AFTER_SECONDS_MAX = 1e6


class Backoff(NamedTuple):
    """Waits that start at `base` seconds and double up to `cap`, each varied by up to the fraction `jitter`."""

    base: float
    cap: float
    jitter: float = 0.0

    def wait(self, failures: int, draw: float | None = None) -> float:
        """Seconds to wait after `failures` failures in a row (1 or more). `draw`, 0 to 1, replaces the random number.

        >>> [Backoff(1, 5).wait(failures) for failures in (1, 2, 3, 4)]
        [1.0, 2.0, 4.0, 5.0]
        """
        draw = random.random() if draw is None else draw  # noqa: S311 - only spreads load
        nominal = min(self.base * 2.0 ** min(failures - 1, _DOUBLINGS_MAX), self.cap)
        return nominal * (1 - self.jitter + 2 * self.jitter * draw)


def retry_after(headers: Mapping[str, str], now: float) -> float | None:
    """Seconds that a response tells the client to wait, or None. Header names are lower case; `now` is Unix time.

    Reads `Retry-After` as seconds or as a date (RFC 9110, 10.2.3), else the reset time of an exhausted quota as GitHub
    and Discord send it. Times are compared with the response's `Date`, if it has one, as our clock may be wrong.

    >>> retry_after({"retry-after": "1.5"}, 0), retry_after({"retry-after": "soon"}, 0)
    (1.5, None)
    """
    now = _unix_time(headers.get("date", "")) or now
    after, reset = headers.get("retry-after", "").strip(), headers.get("x-ratelimit-reset", "").strip()
    if _NUMBER.fullmatch(after):
        seconds = float(after)
    elif (moment := _unix_time(after)) is not None:
        seconds = moment - now
    elif headers.get("x-ratelimit-remaining") == "0" and _NUMBER.fullmatch(reset):
        seconds = float(reset) - now
    else:
        return None
    return max(0.0, min(seconds, _RETRY_AFTER_SECONDS_MAX))


def _unix_time(http_date: str) -> float | None:
    from datetime import UTC
    from email.utils import parsedate_to_datetime  # slow to import, and hooks load this module

    try:
        found = parsedate_to_datetime(http_date)
        return found.replace(tzinfo=found.tzinfo or UTC).timestamp()
    except (ValueError, OverflowError):
        return None
