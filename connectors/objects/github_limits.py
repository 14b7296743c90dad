"""Recognises the responses with which GitHub's API says that a rate limit is reached."""

from __future__ import annotations

from collections.abc import Mapping

from gossip.connectors.objects.failures import RateLimitError, seconds_asked


def github_limit(
    status: int, headers: Mapping[str, str], body: bytes, advice: str = "", usual: float = 0
) -> RateLimitError | None:
    """Return the error for a rate-limited response, or None. `usual` is the wait if the response names no time."""
    if status not in (403, 429):
        return None
    seconds = seconds_asked(headers)
    if headers.get("x-ratelimit-remaining") == "0" and seconds is not None:
        return RateLimitError("GitHub's rate limit", seconds + 1, advice)  # GitHub gives whole seconds
    if seconds is not None or status == 429 or b"rate limit" in body or b"abuse detection" in body:
        return RateLimitError("GitHub's secondary rate limit", usual if seconds is None else max(seconds, 1), advice)
    return None
