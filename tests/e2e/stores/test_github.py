"""`github://`: rate limits, tokens, trees that are cut short."""

from __future__ import annotations

import time

import pytest

from tests.support.repos import plain_token
from tests.support.stores.github import primary_limit, said, secondary_limit
from tests.support.stores.scans import RETRY_DEADLINE, Outcome, Scans

KIND = "github"
FILES = {"a.txt": plain_token(1), "sub/b.txt": plain_token(2)}


def test_a_limit_that_ends_late(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> None:
    """The loss says when, and what raises it. Nothing more is asked."""
    monkeypatch.delenv(RETRY_DEADLINE)
    github, until = scans.service, time.time() + 1800
    github.put({"src/a/a.txt": plain_token(1), "src/b/b.txt": plain_token(2)})
    github.odd = lambda request, _usual: (
        None if request.path.endswith(("main", b"src/".hex())) else primary_limit(until)
    )
    found = scans("src")
    ends = {time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(until + late)) for late in range(60)}
    detail = found.losses[0][2]
    assert detail in {f"GitHub's rate limit is reached until {end}; a token in GITHUB_TOKEN raises it" for end in ends}
    assert (found, len(github.requests)) == (Outcome(3, [], [("unreadable", name, detail) for name in ("a/", "b/")]), 3)


@pytest.mark.parametrize("limit", ["primary", "secondary"])
def test_a_limit_that_ends_soon(scans: Scans, monkeypatch: pytest.MonkeyPatch, limit: str) -> None:
    """It is waited for, without a request."""
    monkeypatch.delenv(RETRY_DEADLINE)
    github, times = scans.service, []
    github.put({f"src/{key}": data for key, data in FILES.items()})

    def odd(*_: object) -> object:
        times.append(time.monotonic())
        if len(times) > 1:
            return None
        return primary_limit(time.time() + 1, 429) if limit == "primary" else secondary_limit(1)

    github.odd = odd
    assert scans("src") == Outcome(1, sorted(FILES))
    assert times[1] - times[0] >= 1


def test_a_secondary_limit_without_a_time(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is known by its message. Who has a token is not told to get one."""
    monkeypatch.setenv("GITHUB_TOKEN", "made-up")
    scans.service.odd = lambda _request, _usual: secondary_limit(None)
    ((_, _, detail),) = scans().losses
    assert (detail[:47], detail[70:]) == (
        "GitHub's secondary rate limit is reached until ",
        "; scan a clone, which has no such limit",
    )
    assert [request.headers["Authorization"] for request in scans.service.requests] == ["Bearer made-up"]


def test_other_refusals_and_a_tree_that_is_cut_short(scans: Scans) -> None:
    """A 403 without a limit is about rights; a part of a folder is not taken for all of it. A large file is read."""
    github = scans.service
    github.put({**FILES, "large.txt": b"a line\n" * 700_000 + plain_token(3)})
    cut = said(200, {"tree": [], "truncated": True})
    github.odd = lambda request, _usual: (
        github.denied if request.key == "a.txt" else cut if "/7ee" in request.path else None
    )
    denied = ("unreadable", "a.txt", "permission denied (HTTP 403); check what the credentials may read")
    assert scans("github://org:repo@/") == Outcome(
        3, ["large.txt"], [denied, ("unreadable", "sub/", "GitHub lists only a part of it; scan a clone")]
    )


def test_a_repository_without_a_commit(scans: Scans) -> None:
    """GitHub says the same of one that is not ready, so nothing is known of it."""
    scans.service.odd = lambda _request, _usual: said(409, {"message": "Git Repository is empty."})
    url = scans.service.url()
    assert scans() == Outcome(3, [], [("unreadable", url, "the repository is empty, or is still being made")])
