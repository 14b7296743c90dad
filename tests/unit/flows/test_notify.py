"""Routes, the queue, and the gathering of notifications."""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.notify import shared
from gossip.connectors.notify.messages import Notice, secret_message, targets_message
from gossip.connectors.notify.queue import Queue
from gossip.connectors.notify.routes import parse_routes, routed
from gossip.connectors.notify.text import inert, worded
from gossip.connectors.notify.webhook import Failure, Webhook
from gossip.connectors.share.folder import FolderStore
from gossip.flows.notify.courier import Courier
from gossip.flows.notify.gathering import DigestTimer, Outages
from gossip.schemas.errors import MisuseError
from tests.support.provider import LIVE, Answer, Provider, provider

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["provider"]  # a fixture

URL = "http://127.0.0.1/private"


def _notice(path: str = "a", level: str = "medium", *, backfill: bool = False, **more: Any) -> Notice:
    found = {"secret_hash": path, "path": path, "level": level, "rule_id": "r", "target": "https://h/Acme/app.git"}
    return Notice(secret_message("t", found | more, None), backfill)


def _taken(queue: Queue, **keys: Any) -> list[tuple[str, Any]]:
    queue.route({"r": parse_routes({"url": URL, **keys}, "notify")}, {}, digest=True)
    messages = queue.due("r", math.inf)
    for message in messages:
        queue.sent("r", message["id"])
    return [(one["type"], one.get("path") or one["count"]) for one in messages]


def test_routes() -> None:
    """Every key of a route must match."""
    taking = [{}, {"level": "Low"}, {"targets": "acme/*"}, {"targets": ["x", "app"]}, {"types": "secret"}]
    others = [{"level": "high"}, {"level": ["low"]}, {"live": True}, {"targets": "pp"}, {"types": "digest"}]
    assert [keys for keys in taking + others if routed(_notice(), parse_routes({"url": URL, **keys}, ""))] == taking


def test_routes_by_labels_and_owners() -> None:
    """Every label must match, and any owner."""
    notice = _notice(owners=["@Acme/Pay", "@bob"], labels={"team": "pay", "tier": "a=[1]"})
    taking = [{"owners": "@ACME/*"}, {"owners": ["", "@bob"]}, {"labels": {"team": ["x", "p*"], "tier": "a=[1]"}}]
    taking += [{"labels": {"site": ""}}]
    others = [{"owners": ""}, {"owners": "@bo"}, {"labels": {"team": "pay", "site": "?*"}}, {"labels": {"team": ""}}]
    assert [keys for keys in taking + others if routed(notice, parse_routes({"url": URL, **keys}, ""))] == taking
    assert routed(_notice(), parse_routes({"url": URL, "owners": ""}, ""))


def test_a_route_matches_one_of_the_topics() -> None:
    """No other label is split at its commas."""
    notice = _notice(labels={"topics": "java,payments", "team": "java,payments"})
    wanted = [{"topics": "payments"}, {"topics": "pay"}, {"team": "payments"}]
    assert [one for one in wanted if routed(notice, parse_routes({"url": URL, "labels": one}, ""))] == wanted[:1]


def test_a_team_gets_its_own_digest_and_outages(tmp_path: Path) -> None:
    """The digest counts by owner and label, mentions nobody, and includes a notice of an earlier version."""
    queue, old = Queue(str(tmp_path)), _notice("d", backfill=True, target="pay")
    del old.message["owners"], old.message["labels"]
    found = ("a", "pay", ["@here", "@bob"]), ("b", "pay", ["@here"]), ("c", "web", ["@eve"])
    queue.add(_notice(path, backfill=True, target=target, owners=owners) for path, target, owners in found)
    queue.add([old, Notice(targets_message("unreadable", dict.fromkeys(("pay", "web"), (0, "refused"))))])
    routes = parse_routes({"url": URL, "labels": {"team": "*cards"}}, "")
    queue.route({"r": routes}, {}, digest=True, labels={"pay": {"team": "#cards"}})
    outage, digest = queue.due("r", math.inf)
    assert [(one["target"], one["labels"]) for one in outage["targets"]] == [("pay", {"team": "#cards"})]
    assert digest["by_label"] == [{"label": "team", "value": "#cards", "count": 3}]
    assert [(one["owner"], one["count"]) for one in digest["by_owner"]] == [("@here", 2), ("", 1), ("@bob", 1)]
    lines = ["Owners: \uff20here (2), nobody (1), \uff20bob (1)", "Labels: team=\uff03cards (3)"]
    assert worded(digest)[1].splitlines()[1:3] == lines


@pytest.mark.parametrize(
    "given",
    [
        *("", "private", "${NOT_SET}/private", "http://h:private", "http://[private", "http:///private", f"{URL} x", 1),
        *({"url": URL, key: "private"} for key in ("level", "live", "liveness", "types", "labels", "private")),
        *({"url": URL, key: bad} for key in ("labels", "owners") for bad in (None, [], {}, [1], {"private": 1})),
    ],
)
def test_an_error_repeats_nothing(given: object) -> None:
    """It gives the position of the route."""
    with pytest.raises(MisuseError, match=r"^notify 2: (?!.*private)"):
        parse_routes([URL, given], "notify")


def test_usual_names_stay_as_they_are() -> None:
    """They can be copied from a chat."""
    names = ["src/my_app/config.py", ".github/ci.yml", "conf.d/a.json", "Zoë O'Neil", "login refused: try again"]
    assert [inert(name) for name in names] == names


def test_answers_of_a_webhook(provider: Provider) -> None:
    """Each attempt is one request."""
    answers = [Answer(302, b"", {"Location": "/other"}), Answer(429, b"", {"Retry-After": "9"}), Answer(204, b"")]
    provider.reply = lambda _heard: answers.pop(0)
    said = [Webhook(provider.url, None).send(_notice().message) for _ in range(3)]
    assert said == [Failure("HTTP status 302, and redirects are not followed"), Failure("HTTP status 429", 9), None]


def test_a_kill_around_the_commit(tmp_path: Path) -> None:
    """A staged notice waits. If the commit was lost, the secret is found again and is not repeated."""
    queue, notices = Queue(str(tmp_path)), [_notice(), _notice("b", backfill=True), _notice("c", backfill=True)]
    queue.add(notices, "staged")
    assert _taken(queue) == []
    queue.release()
    assert _taken(queue) == [("secret", "a"), ("digest", 2)]
    queue.add([*notices, _notice("b", "high")])
    assert _taken(queue) == []


def test_a_higher_level_reaches_further_routes(tmp_path: Path) -> None:
    """The secret was first seen in a test."""
    queue = Queue(str(tmp_path))
    queue.add([_notice("a", "low")])
    assert _taken(queue, level="high") == []
    queue.add(queue.unknown([_notice("a", "high")]))
    assert _taken(queue, level="high") == [("secret", "a")]


def test_a_rejected_message_holds_up_no_other(tmp_path: Path, provider: Provider) -> None:
    """It stays in the queue."""
    queue, routes = Queue(str(tmp_path)), parse_routes(provider.url, "")
    provider.reply = lambda heard: Answer(400, b"") if json.loads(heard.body)["path"] == "a" else LIVE
    queue.add([_notice("a"), _notice("b")])
    queue.route({"r": routes}, {}, digest=False)
    Courier("r", routes[0], None, queue, None).serve(lambda courier: courier.stopped.set())
    assert _taken(queue) == [("secret", "a")]


def test_one_machine_sends(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The claim of a dead one expires."""
    one, two = (shared.SharedNotices(FolderStore(str(tmp_path))) for _ in range(2))
    assert (one.claim("m"), two.claim("m")) == ("ours", "taken")
    monkeypatch.setattr(shared, "CLAIM_SECONDS", 0)
    assert two.claim("m") == "ours"
    two.release("m", done=True)
    assert one.claim("m") == "done"


@pytest.mark.parametrize(("targets", "seconds", "due"), [(5000, 0.2, [1002]), (20, 50, [15, 1002])])
def test_a_backfill_gives_few_digests(targets: int, seconds: float, due: list[int]) -> None:
    """That holds for many quick targets and for slow ones."""
    timer, unread = DigestTimer(), (max(0, targets - int(now / seconds)) for now in range(1003))
    assert [now for now, left in enumerate(unread) if timer.is_due(now, 1, left, scanning=False)] == due


def test_an_outage_gives_two_messages(tmp_path: Path) -> None:
    """Targets fail and recover at their own polls, and a restart repeats nothing."""
    queue, failing = Queue(str(tmp_path)), {f"t{n}": (n % 60, "login refused") for n in range(2000)}
    for now in (899, 900, 930, 960, 990):
        Outages(queue).update(now, failing, 900, lambda _name: False)
    outages = Outages(queue)
    outages.update(1000, {}, 900, lambda _name: False)
    assert _taken(queue) == [("unreadable", 2000)]
    for now in (20, 40, 60, 80):
        rest = {name: failure for name, failure in failing.items() if failure[0] >= now}
        outages.update(1000 + now, rest, 900, lambda name: None if name == "t0" else True)
    assert _taken(queue) == [("recovered", 1999)]
