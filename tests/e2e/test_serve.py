"""The page of a lake that somebody writes to, over HTTP: who may see it, and that it follows."""

from __future__ import annotations

import signal
import subprocess
import urllib.error
import urllib.request
from base64 import b64encode
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest
from selenium.webdriver.support.ui import WebDriverWait

from gossip.connectors.lake.location import location
from gossip.connectors.lake.triage import record_verdicts
from gossip.schemas.triage import Verdict
from tests.support.browser import asked_for, chromium, complaints, opened
from tests.support.cli import ROOT, TIMEOUT_SECONDS, command, environment, gossip
from tests.support.lake import START, digest, finding, shard, unit

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

TOKEN = "a token of the tests"


@pytest.fixture(scope="module")
def lake(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """With two findings."""
    folder = tmp_path_factory.mktemp("lake")
    writer = shard(folder)
    writer.add(unit(1, [finding(1), finding(2)]))
    writer.commit()
    return folder


@contextmanager
def serving(lake: Path, *more: str) -> Iterator[str]:
    """The address of a running `gossip serve`; it ends well when asked to."""
    line = command("serve", "--lake", str(lake), "--listen", "127.0.0.1:0", *more)
    with subprocess.Popen(line, env=environment(), cwd=ROOT, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr is not None
        try:
            yield process.stderr.readline().partition("findings at ")[2].strip()
            process.send_signal(signal.SIGTERM)
            assert process.stderr.read() == "gossip: stopped by SIGTERM\n"
            assert process.wait(TIMEOUT_SECONDS) == 0
        finally:
            process.kill()


def ask(url: str, method: str = "GET", **headers: str) -> tuple[int, bytes, dict[str, str]]:
    """Status, body and headers of an answer."""
    request = urllib.request.Request(url, method=method, headers=headers)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as answer:
            return answer.status, answer.read(), dict(answer.headers)
    except urllib.error.HTTPError as err:
        return err.code, err.read(), dict(err.headers)


def test_only_this_machine_and_only_reading(lake: Path) -> None:
    """HEAD is GET without a body; a name that a name server decides is refused, and so is every other method."""
    with serving(lake) as url:
        status, body, headers = ask(url)
        assert (status, body[:15], headers["Cache-Control"]) == (200, b"<!doctype html>", "no-store")
        assert ask(url, "HEAD")[:2] == (200, b"")
        assert ask(url, "HEAD")[2]["Content-Length"] == str(len(body))
        assert ask(url + "state")[1].decode() in body.decode()
        refused = {
            421: ask(url, Host="example.com"),
            404: ask(url + "../etc/passwd"),
            405: ask(url, "POST"),
        }
        assert {code: answer[0] for code, answer in refused.items()} == {code: code for code in refused}
        assert ask(url + "state", "DELETE")[0] == 405
        taken = gossip("serve", "--lake", str(lake), "--listen", url.removeprefix("http://").strip("/"))
        assert (taken.code, taken.error_lines[0][-43:]) == (2, "cannot listen there: address already in use")


def test_a_token(lake: Path, tmp_path: Path) -> None:
    """Where one is set, nothing is shown without it, whatever the path; it is asked for as a password."""
    (tmp_path / "token").write_text(f"{TOKEN}\n")
    with serving(lake, "--token-file", str(tmp_path / "token")) as url:
        logins = {name: f"Basic {b64encode(name.encode()).decode()}" for name in (f"me:{TOKEN}", "me:", f"{TOKEN}:x")}
        given = [ask(url + "state", Authorization=text)[0] for text in (*logins.values(), "Basic %", f"Bearer {TOKEN}")]
        assert given == [200, 401, 401, 401, 401]
        status, body, headers = ask(url)
        assert (status, body, headers["WWW-Authenticate"]) == (
            401,
            b"the token is the password\n",
            'Basic realm="gossip"',
        )
        assert ask(url, Host="gossip.example.com", Authorization=logins[f"me:{TOKEN}"])[0] == 200


@pytest.mark.parametrize(
    ("place", "token", "why"),
    [
        ("0.0.0.0:0", None, "0.0.0.0 can be reached from elsewhere: give --token-file FILE, or listen at 127.0.0.1"),
        ("0.0.0.0:0", "short", "the token has 5 characters; give at least 16"),
        ("8480", None, "--listen 8480: give HOST:PORT, as 127.0.0.1:9464; 0 takes any free port"),
    ],
)
def test_refused_at_once(lake: Path, tmp_path: Path, place: str, token: str | None, why: str) -> None:
    """Misuse, in one line."""
    (tmp_path / "token").write_text(token or "")
    more = ("--token-file", str(tmp_path / "token")) if token else ()
    ran = gossip("serve", "--lake", str(lake), "--listen", place, *more)
    assert (ran.code, ran.error_lines) == (2, [f"gossip: {why}"])


def test_the_page_follows_the_lake(lake: Path) -> None:
    """A verdict written elsewhere is on the page a few seconds later; what the reader had chosen stays."""
    with chromium() as browser, serving(lake) as url:
        opened(browser, f"{url}#status=all&sort=date")
        heading = browser.find_element("css selector", "h1").text
        record_verdicts(location(str(lake)), [Verdict(digest("finding", 2), "fixed", "Ann", START, "revoked")])
        WebDriverWait(browser, 60, 0.2, [Exception]).until(
            lambda b: b.execute_script("return document.querySelector('h1').textContent") == "1 open secret"
        )
        WebDriverWait(browser, 60, 0.2).until(lambda b: b.execute_script("return document.body.dataset.ready"))
        assert heading == "2 open secrets"
        assert [cell.text for cell in browser.find_elements("css selector", "td.state")] == ["", "Fixed"]
        asked = {address.partition("#")[0] for address in asked_for(browser) if address.startswith("http")}
        assert (asked, complaints(browser)) == ({url, f"{url}state"}, [])
