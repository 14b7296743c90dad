"""Where requests may go, how fast, and when again."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from gossip.connectors.live.addresses import is_within, spelled_address
from gossip.engine.live.due import due_after
from gossip.engine.live.form import read_check
from gossip.engine.live.model import Check, NoResponse
from gossip.engine.live.pace import Pace, pause_of
from gossip.engine.live.routes import Routes
from gossip.flows.verify.sending import Endpoints
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import CheckRow, VerificationResult, unclear
from gossip.schemas.permits import Permits

NOW = datetime(2026, 1, 1, tzinfo=UTC)
REVOKED, LIVE = VerificationResult("revoked", code=401), VerificationResult("live", code=200)


def check(host: str = "api.acme.example", **more: Any) -> Check:
    """A check of one host."""
    table = {"request": f"GET https://{host}/me", "bearer": "{secret}", "success": {"list": True}, "endpoint": "acme"}
    return read_check("test", table | ({"with": {"site": {"regex": "(x)"}}} if "{" in host else {}) | more)


FIXED, SHOPS, ANYWHERE = (
    check(regions=["eu.acme.example"]),
    check("{site}", hosts=["*.acme.example"]),
    check("{site}", hosts=[]),
)


def asked(one: Check, site: str = "", *, built_in: bool = True, **permits: Any) -> list[str] | str:
    """Each server with the addresses that it may have, or the reason for none."""
    try:
        routes = Routes(Permits(**permits), [one]).of(one, {"secret": "s", "site": site}, built_in=built_in)
    except NoResponse as err:
        return err.reason
    return [f"{route.server.name}{route.server.prefix} {route.server.reach}" for route in routes]


def test_only_a_built_in_check_brings_its_hosts() -> None:
    """Those of a rule file, its regions too, need the user's word."""
    both = ["api.acme.example public", "eu.acme.example public"]
    assert asked(FIXED) == asked(FIXED, built_in=False, hosts=("*.acme.example",)) == both
    assert (
        asked(FIXED, built_in=False) == asked(FIXED, built_in=False, hosts=("api.acme.example",)) == "host not allowed"
    )
    assert asked(SHOPS, "a.acme.example", built_in=False) == "host not allowed"


def test_a_host_out_of_content_needs_the_provider_or_the_user() -> None:
    """And only a host that is spelt out may be a private one."""
    assert asked(SHOPS, "A.acme.example") == ["a.acme.example public"]
    for site in ("acme.example.evil.example", "evilacme.example", "a.acme.example:8080"):
        assert asked(SHOPS, site) == asked(SHOPS, site, built_in=False, hosts=("*",)) == "host not allowed"
        assert asked(SHOPS, site, hosts=("*",)) == [f"{site} public"]
    assert (
        asked(ANYWHERE, "vault.corp:8200")
        == asked(ANYWHERE, "a.b", endpoints=("*=http://127.0.0.1:1",))
        == "host not allowed"
    )
    assert asked(ANYWHERE, "vault.corp:8200", hosts=("*.corp",)) == ["vault.corp:8200 public"]
    assert asked(ANYWHERE, "vault.corp:8200", hosts=("Vault.corp",)) == ["vault.corp:8200 private"]


def test_an_endpoint_replaces_and_never_adds() -> None:
    """By its name or its host; twice, in turn."""
    given = ("acme=https://git.corp/api/v3/", "api.acme.example=http://[::1]:81")
    assert asked(FIXED, built_in=False, endpoints=given) == ["git.corp/api/v3 any", "[::1]:81 any"]


@pytest.mark.parametrize(
    ("homes", "permits", "proves"),
    [
        ((), {}, False),
        (("git.corp", "", "example"), {}, False),
        (("git.corp", "acme.example"), {}, True),
        ((), {"endpoints": ("acme=https://api.acme.example",)}, True),
    ],
)
def test_a_public_refusal_of_what_people_host_themselves(
    homes: tuple[str, ...], permits: dict[str, Any], proves: bool
) -> None:
    """Proves a secret dead only in a repository of that server, or where the user has named the servers."""
    own = check(selfHosted=True)
    routes = Routes(Permits(**permits), [own])
    assert routes.proves_revoked(own, routes.of(own, {"secret": "s"}, built_in=True), homes) is proves


@pytest.mark.parametrize(
    ("permits", "said"),
    [
        (
            {"endpoints": ("acne=https://a.example",)},
            "no check has an endpoint of that name (docs/rules/checks.md); is it acme?",
        ),
        ({"endpoints": ("https://me:word@a.example/?a=b",)}, "write NAME=URL"),
        ({"endpoints": ("acme=https://me:word@a.example",)}, "without login"),
        ({"endpoints": ("acme=a.example",)}, "give an address"),
        ({"endpoints": ("acme=https://a.example:99999",)}, "give an address"),
        ({"endpoints": ("*=http://a", "*=http://b")}, "is given twice"),
        ({"hosts": ("https://a.example",)}, "give a host or a glob"),
        ({"effects": ("counts,all",)}, "--effect all: must be prolongs or counts"),
        ({"rate": "0"}, "give requests a second"),
        ({"rate": "nan"}, "give requests a second"),
    ],
)
def test_wrong_permits_are_refused(permits: dict[str, Any], said: str) -> None:
    """Without a login in the message."""
    with pytest.raises(MisuseError, match=re.escape(said)) as caught:
        Routes(Permits(**permits), [FIXED])
    assert "word" not in str(caught.value)


def test_addresses_by_their_reach() -> None:
    """Judged as texts: none is connected to."""
    public = ("8.8.8.8", "2606:4700::1", "64:ff9b::808:808")
    private = ("10.1.2.3", "172.31.0.1", "192.168.0.1", "100.64.0.1", "fd12::1", "64:ff9b::a00:1")
    never = (
        "127.0.0.1",
        "0.0.0.0",
        "::",
        "::1",
        "169.254.169.254",
        "fe80::1%lo",
        "::ffff:8.8.8.8",
        "::ffff:10.0.0.1",
        "224.0.0.1",
    )
    never += ("fd00:ec2::254", "100.100.100.200", "168.63.129.16", "2002:7f00:1::", "64:ff9b::a9fe:a9fe", "192.0.0.192")
    for reach, allowed in (("public", public), ("private", public + private), ("any", public + private + never)):
        assert tuple(one for one in public + private + never if is_within(one, reach)) == allowed
    assert [spelled_address(host) for host in ("0x7f.1", "2130706433", "a.example")] == ["127.0.0.1", "127.0.0.1", None]


def test_refusals_in_a_row_slow_an_endpoint_down_and_then_403_bars() -> None:
    """A secret that works ends the row; a 403 before the fifth refusal is just that."""
    pace = Pace(2)
    assert [pace.take(0), pace.take(0.25), pace.take(0.5)] == [0, 0.25, 0]
    for said in (*[REVOKED] * 4, unclear("forbidden", 403), LIVE, *[REVOKED] * 4):
        assert pace.heard(said, None, 0.5) == said
    assert pace.take(0.5) == 0.5
    pace.heard(REVOKED, None, 0.5)
    assert (pace.take(0.5), pace.closed) == (5, "")
    assert (pace.heard(unclear("html", 403), None, 1), pace.closed, pace.rest) == (
        unclear("barred", 403),
        "not reached",
        3600,
    )


def test_a_pause_is_kept_and_a_long_one_left_to_the_next_run() -> None:
    """Without one the waits double, and the third failure in a row ends it."""
    throttled, pace = unclear("throttled", 429), Pace(1)
    pace.heard(throttled, 30, 0)
    assert (pace.take(10), pace.closed) == (20, "")
    pace.heard(unclear("timeout"), None, 100)
    assert (pace.take(100), pace.closed) == (4, "")
    pace.heard(throttled, None, 200)
    assert (pace.closed, pace.rest) == ("not reached", 0)
    pace = Pace(1)
    pace.heard(throttled, 61, 0)
    assert (pace.closed, pace.rest) == ("not reached", 61)


@pytest.mark.parametrize(
    ("headers", "pause"),
    [
        ({"retry-after": " 7"}, 7),
        ({"retry-after": "1.5"}, 1.5),
        ({"retry-after": "Thu, 01 Jan 2026 00:01:00 GMT"}, 60),
        ({"retry-after": "Thursday, 01-Jan-26 00:01:00 GMT"}, 60),
        ({"retry-after": "Thu Jan  1 00:01:00 2026"}, 60),
        ({"retry-after": "Wed, 31 Dec 2025 00:00:00 GMT"}, None),
        ({"retry-after": "Wed, 31 Dec 2025 23:58:30 GMT", "date": "Wed, 31 Dec 2025 23:58:00 GMT"}, 30),
        ({"retry-after": "soon"}, None),
        ({"retry-after": "-1"}, None),
        ({"x-ratelimit-remaining": "0", "x-ratelimit-reset": f"{NOW.timestamp() + 90:.0f}"}, 90),
        ({"x-ratelimit-remaining": "5", "x-ratelimit-reset": f"{NOW.timestamp() + 90:.0f}"}, None),
    ],
)
def test_pauses_as_providers_spell_them(headers: dict[str, str], pause: float | None) -> None:
    """Seconds, the three dates of HTTP, and the end of a quota."""
    assert pause_of(headers, NOW) == pause


@pytest.mark.parametrize(
    ("fixed", "answered", "tried"), [(True, False, False), (False, False, True), (True, True, True)]
)
def test_after_three_providers_offline_no_more_are_tried(fixed: bool, answered: bool, tried: bool) -> None:
    """Not for hosts out of content, which may be long gone, and not where one has answered."""
    endpoints, given = Endpoints(()), []
    for name in "abcde":
        endpoints.add(name, 1)
    endpoints.heard("e", LIVE if answered else unclear("certificate"), None, fixed=True)
    for name in "abc":
        endpoints.heard(name, unclear("offline"), None, fixed=fixed)
    try:
        with endpoints.permit("d"):
            given.append("permit")
    except NoResponse as err:
        given.append(err.reason)
    assert given == ["permit" if tried else "offline"]


def test_how_long_an_answer_holds() -> None:
    """What stays unclear doubles up to a day; what counts is asked once a day at most."""
    hours, last = [], None
    for _ in range(7):
        time = due_after(FIXED, unclear("html"), last)
        last = CheckRow("", "", "", "", "", "", "", "", unclear("html"), NOW, NOW + time)
        hours.append(time / timedelta(hours=1))
    assert hours == [1, 2, 4, 8, 16, 24, 24]
    days = [
        due_after(one, said, None).days
        for one, said in (
            (FIXED, LIVE),
            (check(ttl=7), LIVE),
            (FIXED, REVOKED),
            (FIXED, unclear("other server")),
            (check(effect="counts"), unclear("timeout")),
        )
    ]
    assert days == [1, 7, 30, 30, 1]
