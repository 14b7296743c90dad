"""When a served page is made anew."""

from __future__ import annotations

from gossip.flows.findings.server import POLL_SECONDS, REUSE_FACTOR, LivePage


def test_a_page_rests_after_it_was_made() -> None:
    """The lake is looked at once in a while, and a page that took long is used for longer."""
    now = 0.0
    spent = 0.0
    lake = "a"
    looks: list[str] = []

    def look() -> str:
        looks.append(lake)
        return lake

    def make(state: str) -> bytes:
        nonlocal spent
        spent += 3
        return state.encode()

    page = LivePage(look, make, lambda: now, lambda: spent)
    assert [page.state(), page.page(), page.page()] == ["a", b"a", b"a"]
    lake = "b"
    now = 3 * REUSE_FACTOR - 0.1
    assert [page.state(), page.page(), looks] == ["a", b"a", ["a"]]
    now += 0.2
    assert [page.state(), page.page(), spent] == ["b", b"b", 6]
    now += 3 * REUSE_FACTOR + POLL_SECONDS
    assert [page.page(), looks, spent] == [b"b", ["a", "b", "b"], 6]
