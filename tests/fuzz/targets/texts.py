"""Texts that people and other programs write: baselines, settings, addresses, messages."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

from gossip.connectors.git.remote.urls import is_remote, normal_url, parse_remote
from gossip.connectors.kafka.address import parse_address
from gossip.connectors.kafka.positions import read_offset
from gossip.connectors.webhooks.bodies import read_event
from gossip.engine.baseline.book import merged, parse, render
from gossip.engine.baseline.foreign.reading import FORMATS, read_claims
from gossip.engine.snapshots import packed, unpacked
from gossip.engine.stream.fields import field_text, places, text_span
from gossip.engine.stream.redact import Span, redacted, stand_in
from gossip.flows.watch.settings import read_watch_file
from gossip.operators.held import Matches
from gossip.schemas.errors import MisuseError
from gossip.schemas.summary import Totals
from gossip.schemas.units import RedactedMatch
from tests.fuzz.harness import target
from tests.fuzz.targets.rules import folder

HASH = "1b4e" * 16
BASELINE = f"# gossip baseline 1 key {HASH}\n{HASH}\trule-a\tsrc/a.py\trevoked in March\n{HASH}\trule-b\n"
FOREIGN = {
    "gitleaks-ignore": "# c\n" + "a" * 40 + ":src/a.py:rule:12\nsrc/b.zip!c:rule:3\n",
    "gitleaks": '[{"File": "a", "StartLine": 3, "Commit": "", "RuleID": "r", "Secret": "abc"}]',
    "trufflehog": '{"SourceMetadata": {"Data": {"Git": {"file": "a", "line": 2, "commit": "c"}}}, "Raw": "abc"}\n{}',
    "detect-secrets": '{"results": {"a.py": [{"type": "T", "hashed_secret": "' + "ab" * 20 + '", "line_number": 4}]}}',
    "kingfisher": "ExactFindings:\n  matches:\n  - filepath: a\n    fingerprint: '1'\n    linenum: 3\n",
    "gitleaks-table": 'sep=;\nRuleID;File;StartLine;Commit;Secret\nr;"a";3.0;;"a\nbc"\n',
    "sarif": json.dumps(
        {
            "runs": [
                {
                    "tool": {"driver": {"name": "gitleaks"}},
                    "results": [
                        {
                            "ruleId": "r",
                            "locations": [
                                {"physicalLocation": {"artifactLocation": {"uri": "a"}, "region": {"startLine": 3}}}
                            ],
                        }
                    ],
                }
            ]
        }
    ),
    "kingfisher-report": '{"rule": {"id": "r"}, "finding": {"path": "a", "line": 3, "snippet": "abc"}}',
    "betterleaks": '{"schema_version": 1, "findings": [{"rule_id": "r", "location": {"path": "a", "start_line": 1}}]}',
}


@target("baseline", lambda: [("two", BASELINE.encode()), ("crlf", BASELINE.replace("\n", "\r\n").encode())], 1024)
def check_baseline(data: bytes) -> None:
    """What is read is written as a text that reads the same, and is its own union."""
    try:
        found = parse(data.decode("utf-8", "surrogateescape"), "f")
    except MisuseError:
        return
    text = render(found)
    again = parse(text, "f")
    assert again == found
    assert render(again) == text == render(merged(found, again))


@target("baseline-foreign", lambda: [(name, text.encode()) for name, text in FOREIGN.items()], 1024)
def check_foreign(data: bytes) -> None:
    """A file of another scanner gives claims or misuse, whatever scanner it is said to be of."""
    text = data.decode("utf-8", "surrogateescape")
    for kind in ("auto", *FORMATS):
        try:
            claims = read_claims(text, "f", kind)
        except MisuseError:
            continue
        assert all(claim.shown.strip() for claim in claims)


SETTINGS = """
targets:
  - src
  - {path: "https://example.org/a/b.git", interval: 5m, refs: [refs/heads/*]}
  - {file: list.txt, gitignore: yes}
interval: 30s
decode: off
kafka: {a: b}
"""


@target("settings", lambda: [("watch", SETTINGS.encode())], 1024)
def check_settings(data: bytes) -> None:
    """Settings of a watch are read, or refused."""
    path = Path(folder().name) / "watch.yaml"
    path.write_bytes(data)
    with suppress(MisuseError):
        read_watch_file(str(path))


URLS = ["https://bot:word@example.org:443/a/b.git", "git@example.org:a/b", "ssh://u@[::1]:22/~/a", "kafka://a,b:9/t"]


@target("urls", lambda: [(f"url-{number}", url.encode()) for number, url in enumerate(URLS)], 256)
def check_urls(data: bytes) -> None:
    """An address is read the same again, and nothing that is shown has the password in it."""
    text = data.decode("utf-8", "surrogateescape").replace("\0", "")
    with suppress(MisuseError):
        address = parse_address(text)
        assert parse_address(str(address)) == address
    normal_url(text)
    if not is_remote(text):
        return
    try:
        remote = parse_remote(text)
    except MisuseError:
        return
    assert parse_remote(remote.url).url == remote.url
    assert remote.identity == normal_url(text)
    if remote.login and len(remote.login.password) > 3 and text.count(remote.login.password) == 1:
        assert remote.login.password not in remote.url + remote.identity + repr(remote)


@target(
    "webhooks",
    lambda: [
        (
            "github",
            b'{"repository": {"full_name": "a/b", "clone_url": "https://h/a/b.git", "links": {"html": {"href": "u"}}}}',
        )
    ],
)
def check_webhooks(data: bytes) -> None:
    """Names are texts; positions are numbers, whatever stands beside an offset."""
    found = read_event(data)
    assert found is None or all(
        isinstance(name, str) for names in (found.urls, found.names, *found.tips) for name in names
    )
    assert 0 <= read_offset(0, 7, data.decode("latin-1")).position.rewind <= 7


MESSAGE = b'{"a": [1, {"b": "x\\u00e9\\n\\ud83d\\ude00y"}], "a b": null}'


@target("messages", lambda: [("json", b"a.1.b\n" + MESSAGE), ("text", b"a\nplain text")], 1024)
def check_messages(data: bytes) -> None:
    """A field is found at its place, and without a part of it JSON stays JSON."""
    name, _, message = data.partition(b"\n")
    path = tuple(name.decode("latin-1").split("."))
    try:
        text = field_text(message, path)
    except ValueError:
        return
    span = text_span(message, path)
    if text is None:
        return
    assert span is not None
    raw = message[slice(*span)]
    assert json.loads(b'"' + raw + b'"').encode("utf-8", "surrogatepass") == text
    offsets = places(raw)
    assert len(offsets) == len(text) + 1
    half = span[0] + offsets[len(text) // 2]
    for start, end in (span, (half, span[1]), (span[0], half)):
        if start < end:
            left = redacted(message, [Span(start, end, "00ff")])
            json.loads(left.decode())
            assert stand_in("00ff") in left


MATCHES = Matches("u", [RedactedMatch(0, b"\1" * 32, "ab", 0, 4, 1, 1, 1, 5, b"v", "id", (1,), 5)], Totals(units=1))
SNAPSHOT = packed(MATCHES.stored(), "scope")


@target("snapshots", lambda: [("one", json.dumps(SNAPSHOT).encode())], 2048)
def check_snapshots(data: bytes) -> None:
    """A damaged snapshot is ignored, and any other gives back the matches that were stored."""
    snapshots = [SNAPSHOT | {"state": data.decode("utf-8", "surrogateescape")}]
    with suppress(ValueError, RecursionError):
        snapshots.append(json.loads(data))
    for snapshot in snapshots:
        if (stored := unpacked(snapshot, "scope")) is not None:
            assert vars(Matches.restored(stored)) == vars(MATCHES)
