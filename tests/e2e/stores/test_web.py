"""Web servers whose links are dead or loop, and whose lengths are wrong."""

from __future__ import annotations

import gzip
import ssl
import subprocess
import sys
from base64 import b64encode
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from tests.support.certificates import make_certificates
from tests.support.cli import environment, gossip
from tests.support.repos import plain_token
from tests.support.stores.scans import Outcome, Scans
from tests.support.stores.service import HTML, LOGIN, MAINTENANCE, Reply, Request, Stored
from tests.support.stores.web import Web, index

if TYPE_CHECKING:
    from pathlib import Path

KIND = "web"
CHECK = "check the address, the login and what stands before the server"
FILES = {"a.txt": plain_token(1), "sub/z.txt": plain_token(2), "z.txt": plain_token(3)}
SMALL = b"x\n" * 100_000 + plain_token(4)
LARGE = b"a line\n" * 700_000 + plain_token(5)
"""More than is read at once."""
BOTH = {"large.txt": LARGE, "small.txt": SMALL}


def test_dead_links(scans: Scans) -> None:
    """To a file and to a folder: they are counted, and all else is scanned."""
    scans.service.put(FILES)
    scans.service.links = ["dead.txt", "dead/"]
    assert scans() == Outcome(1, sorted(FILES), notes={"dead-link": 2})


def test_a_forbidden_link_and_one_without_an_end(scans: Scans) -> None:
    """Each is one loss."""
    scans.service.put(FILES)
    scans.service.links = ["forbidden.txt", "round.txt"]
    odd = {"forbidden.txt": scans.service.denied, "round.txt": Reply(302, {"Location": "round.txt"})}
    scans.service.odd = lambda request, _usual: odd.get(request.key)
    denied = "permission denied (HTTP 403); check what the credentials may read"
    losses = [("unreadable", "forbidden.txt", denied), ("unreadable", "round.txt", "its redirects have no end")]
    assert scans() == Outcome(3, sorted(FILES), losses)


def test_a_folder_that_is_the_one_above(scans: Scans) -> None:
    """As a symbolic link to `.` makes it: one loss, and no file is found twice."""
    web = scans.service
    web.put(FILES)
    web.links = ["loop/"]
    web.odd = lambda request, _usual: web.usual(
        request._replace(path=request.path.replace("loop/", ""), key=request.key and request.key.replace("loop/", ""))
    )
    assert scans() == Outcome(3, sorted(FILES), [("unreadable", "loop/", "it leads back to a folder above it")])


def test_links_as_servers_write_them(scans: Scans) -> None:
    """With `./`, from the root, without quotes, with entities; those to mail and to anchors are none."""
    scans.service.put(
        {"a:b.txt": plain_token(1), "c d.txt": plain_token(2), "e.txt": plain_token(3), "f&g": plain_token(4)}
    )
    links = b'<a href="./a:b.txt"><A HREF="/pub/c%20d.txt"><a href=e.txt><a href="f&amp;g"><a href="mailto:a@b"><a href="#top">'
    scans.service.odd = lambda request, _usual: None if request.key else Reply(200, HTML, links)
    assert scans() == Outcome(1, ["a:b.txt", "c%20d.txt", "e.txt", "f&g"])


@pytest.mark.parametrize(
    "reply",
    [LOGIN, MAINTENANCE, Reply(200, {"Content-Type": "application/json"}, b"[]")],
    ids=["login", "maintenance", "json"],
)
def test_what_is_no_index(scans: Scans, reply: Reply) -> None:
    """It is not taken for an empty one, which is no loss."""
    scans.service.links = ["empty/", "odd/"]
    odd = {"/pub/empty/": index("/pub/empty/", []), "/pub/odd/": reply}
    scans.service.odd = lambda request, _usual: odd.get(request.path)
    assert scans() == Outcome(3, [], [("unreadable", "odd/", f"the answer is no index; {CHECK}")])


def test_pages_and_files(scans: Scans) -> None:
    """A page in the place of a file is a loss, and is scanned. A page as such, and a file of its type, are files."""
    page = b"<html>" + plain_token(1)
    odd = {
        "shown.txt": Reply(200, HTML, page),
        "page.html": Reply(200, HTML, page),
        "typed.env": Reply(200, HTML, plain_token(2)),
    }
    odd |= {"private.html": Reply(302, {"Location": "/login"}), "/login": LOGIN}
    scans.service.links = ["page.html", "private.html", "shown.txt", "typed.env"]
    scans.service.odd = lambda request, _usual: odd.get(request.key)
    losses = [("unreadable", name, f"a web page came in its place; {CHECK}") for name in ("private.html", "shown.txt")]
    assert scans() == Outcome(3, ["page.html", "shown.txt", "typed.env"], losses)


@pytest.mark.parametrize(("length", "ranges"), [(0, True), (0, False), (1000, False), (50_000_000, True)])
def test_a_wrong_length_of_head(scans: Scans, length: int, ranges: bool) -> None:
    """All is read."""
    web = scans.service
    web.put(BOTH)
    web.ranges = ranges
    web.odd = lambda request, usual: (
        replace(usual, headers={**usual.headers, "Content-Length": str(length)}) if request.method == "HEAD" else None
    )
    assert scans() == Outcome(1, sorted(BOTH))


@pytest.mark.parametrize(
    ("framing", "head"), [("chunked", 200), ("close", 200), ("close", 403), ("close", 405), ("close", 501)]
)
def test_no_length_of_get(scans: Scans, framing: str, head: int) -> None:
    """HEAD says 0, or is refused: all is read, and an empty file is one."""
    web = scans.service
    web.put({**BOTH, "empty.txt": b""})
    web.ranges = False
    web.odd = lambda request, usual: (
        Reply(head) if request.method == "HEAD" else replace(usual, framing=framing if usual.body else "length")
    )
    assert scans() == Outcome(1, sorted(BOTH))


def test_a_file_whose_length_varies(scans: Scans) -> None:
    """As one that a program makes for each request; and an empty one, of which there is no range."""
    web = scans.service
    web.put({"made": b"", "empty.txt": b""})
    web.odd = lambda request, _usual: (
        Reply(200, {}, b" " * 30 * len(web.requests) + plain_token(1)) if request.key == "made" else None
    )
    assert scans() == Outcome(1, ["made"])


@pytest.mark.parametrize("framing", ["length", "chunked", "close"])
def test_a_body_that_is_cut_short(scans: Scans, framing: str) -> None:
    """It is a loss, not a clean file."""
    web = scans.service
    web.put({"small.txt": SMALL})
    web.ranges = False
    web.odd = lambda request, usual: (
        replace(usual, framing=framing, cut=1000) if request.key and request.method == "GET" else None
    )
    cause = f"1000 of {len(SMALL)} bytes came" if framing == "close" else "ClientPayloadError"
    assert scans() == Outcome(3, [], [("unreadable", "small.txt", f"{cause}; try again")])


@pytest.mark.parametrize("same", [True, False], ids=["same", "replaced"])
def test_a_long_body_that_breaks_off_once(scans: Scans, same: bool) -> None:
    """Without ranges and versions it is asked for again, and goes on if it begins as before."""
    web = scans.service
    web.put({"large.txt": LARGE})

    def odd(request: Request, _usual: Reply) -> Reply | None:
        if not request.key:
            return None
        if not web.read:
            return Reply(200, {}, LARGE, "chunked", cut=3_000_000)
        return Reply(200, {}, LARGE if same else b"other\n" + LARGE, "chunked")

    web.odd = odd
    changed = (
        "changed",
        "large.txt",
        f"{web.url('large.txt')}: changed while it was read; the next scan reads it again",
    )
    assert scans() == (Outcome(1, ["large.txt"]) if same else Outcome(3, [], [changed]))


def test_a_file_that_is_not_packed_as_said(scans: Scans) -> None:
    """That does not pass, so it is not asked for again."""
    scans.service.put({"a.txt": Stored(plain_token(1), "gzip"), "b.txt": Stored(gzip.compress(plain_token(2)), "gzip")})
    assert scans() == Outcome(3, ["b.txt"], [("unreadable", "a.txt", "it is not packed as its Content-Encoding says")])


def test_a_certificate_that_is_not_trusted(scans: Scans, tmp_path: Path) -> None:
    """It is said as that."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(make_certificates(tmp_path / "tls")[1])
    server = scans.service._server
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    url = scans.service.url("a.txt").replace("http:", "https:")
    detail = "the server's certificate is not trusted; check the address, and who signed it"
    assert scans(url) == Outcome(3, [], [("unreadable", url, detail)])


WORD = "Xq7" + "vLm2Rt9Kd4Pz8Wn3Hs6"


@pytest.mark.parametrize("query", ["X-Amz-Date={0}&X-Amz-Signature={1}", "expires={0}&unheard={1}"])
def test_a_link_that_is_signed_again(scans: Scans, tmp_path: Path, query: str) -> None:
    """The server gets each signature. The target stays the same, and neither an output nor the state holds them."""
    scans.service.put({"a.txt": plain_token(1)})
    links = [f"a.txt?{query.format(number, f'{WORD}{number}')}" for number in (1, 2)]
    first, second = (gossip(*scans.line(link, scans.state)) for link in links)
    assert [(one["target"], one["path"]) for one in first.findings] == [(scans.service.url("a.txt"), "a.txt")]
    assert (second.code, scans.states()) == (0, ["present"])
    assert {list(request.query.values())[1] for request in scans.service.requests} == {f"{WORD}1", f"{WORD}2"}
    rows = [gossip("query", scans.state, f"FROM {table}").out for table in ("occurrences", "ledger", "runs")]
    files = [path.read_bytes() for path in (tmp_path / "state").rglob("*") if path.is_file()]
    assert WORD.encode() not in b"".join([first.out, first.err, second.out, second.err, *rows, *files])


def test_queries_that_select_files(scans: Scans) -> None:
    """Each is a target with a name of its own, also if it looks like a token."""
    scans.service.put({"a.txt": plain_token(1)})
    urls = [scans.service.url(f"a.txt?{query}") for query in ("id=1", "id=2", f"token={WORD}1", f"token={WORD}2")]
    ran = gossip(*scans.line(urls[0], *urls[1:]))
    assert len({one["finding_id"] for one in ran.findings}) == len({one["target"] for one in ran.findings}) == 4
    assert WORD.encode() not in ran.out + ran.err


def test_a_login_stays_with_its_server(scans: Scans) -> None:
    """It may hold `@`, `?` and `#`, and a redirect to another server does not take it along."""
    with Web() as other:
        other.put({"a.txt": plain_token(1)})
        scans.service.odd = lambda _request, _usual: Reply(302, {"Location": other.url("a.txt")})
        login = f"ada@example.com:{WORD}@?#{WORD}"
        ran = gossip(*scans.line(scans.service.url("a.txt").replace("://", f"://{login}@")))
    assert (ran.code, ran.summary["targets"]) == (1, [scans.service.url("a.txt")])
    sent = [{request.headers["Authorization"] for request in web.requests} for web in (scans.service, other)]
    assert sent == [{f"Basic {b64encode(login.encode()).decode()}"}, {None}]


def test_a_signed_link_that_an_earlier_version_has_scanned(scans: Scans) -> None:
    """That version made its ids of the whole URL. They are kept, so that nothing is reported again."""
    scans.service.put({"a.txt": plain_token(1)})
    link = f"a.txt?private_token={WORD}"
    earlier = (
        "import sys; from gossip.connectors.objects import access, names; from gossip.flows.cli.main import main;"
        "access.keep_identity(names.parse_url(sys.argv[-1])); main()"
    )
    line = [sys.executable, "-c", earlier, *scans.line(link, "-q", scans.state)]
    assert subprocess.run(line, env=environment(), capture_output=True, check=False).returncode == 1
    assert (scans.remembered(link), scans.states()) == (Outcome(0, []), ["present"])
