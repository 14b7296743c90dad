"""Words a message for people.

Services disagree on how text is escaped, and several interpret even plain text. So each character of scanned text that
one of them would interpret is replaced by a character that looks like it.
"""

from __future__ import annotations

import re
from itertools import accumulate
from typing import TYPE_CHECKING
from urllib.parse import quote

from gossip.connectors.report.display import counted, visible
from gossip.connectors.report.live import verdict_told

if TYPE_CHECKING:
    from gossip.connectors.notify.messages import Message

_LINES_MAX, _FIELD_CHARS_MAX, _URL_CHARS_MAX = 10, 160, 500
_FULL_WIDTH = 0xFEE0
"""The distance from an ASCII character to its full-width form."""
_ACTIVE = re.compile(
    r"""[@<>\[\]{}*`~|&\#\\$^]
    | (?<![a-z0-9])_ | _(?![a-z0-9])  # Within a word, an underscore formats nothing.
    | :(?!\ )                         # Schemes and emoji need a colon.
    | /(?=/)
    | (?<=www)\. | (?<=\w)\.(?=[^\W\d_]{2,}/|(?:com|net|org|io|co|me|ly|gg|ru|cn|xyz|info)\b)  # Names of hosts.
    """,
    re.VERBOSE | re.IGNORECASE,
)
_URL = re.compile(r"https?://[A-Za-z0-9.-]+(?::[0-9]+)?(?=/|\Z)")
_ACTIVE_IN_URL = re.compile(r"~|(?<![A-Za-z0-9&])_|_(?![A-Za-z0-9])")


def inert(text: str) -> str:
    """Return untrusted text as one short line that mentions nobody and formats nothing."""
    text, half = visible(text), _FIELD_CHARS_MAX // 2
    if len(text) > _FIELD_CHARS_MAX:
        text = f"{text[:half]}\N{HORIZONTAL ELLIPSIS}{text[-half:]}"
    return _ACTIVE.sub(lambda found: chr(ord(found[0]) + _FULL_WIDTH), text)


def _address(text: str) -> str:
    """Return a web address so that it stays one link, and any other text as `inert` does."""
    site = _URL.match(text)
    if site is None or len(text) > _URL_CHARS_MAX:
        return inert(text)
    rest = quote(text[site.end() :], safe="/%?=&#", errors="replace")
    return site[0] + _ACTIVE_IN_URL.sub(lambda found: f"%{ord(found[0]):X}", rest)


def worded(message: Message) -> tuple[str, str]:
    """Return the title and the body of a message. No line begins with untrusted text."""
    if message["type"] == "secret":
        return _secret(message)
    if message["type"] == "digest":
        title = f"Gossip found {counted(message['count'], 'secret')} in {counted(message['target_count'], 'target')}"
        head = ["Levels: " + ", ".join(f"{count:,} {level}" for level, count in message["levels"].items() if count)]
        head += _groups(message)
        lines = [
            f"{one['live'] or one['level']}: {inert(one['kind'])} in {_address(one['target'])} at {_place(one)}"
            for one in message["secrets"][:_LINES_MAX]
        ]
    else:
        targets, failing = counted(message["count"], "target"), message["type"] == "unreadable"
        title, head = f"Gossip cannot read {targets}" if failing else f"Gossip can read {targets} again", []
        lines = [
            f"Target: {_address(one['target'])}" + (f" ({inert(one['error'])})" if failing else "")
            for one in message["targets"][:_LINES_MAX]
        ]
    more = message["count"] - len(lines)
    return title, "\n".join([*head, *lines, *([f"And {more:,} more."] if more else [])])


def as_markdown(body: str) -> str:
    """Return a body as paragraphs with links. Its untrusted text is inert already, and so holds no web address."""
    return re.sub(r"(https?://([^/\s]+)\S*)", _markdown_link, body).replace("\n", "\n\n")


def _markdown_link(found: re.Match[str]) -> str:
    return f"[{found[1] if len(found[1]) <= _FIELD_CHARS_MAX // 2 else found[2]}]({found[1]})"


def _secret(message: Message) -> tuple[str, str]:
    facts = {
        "Target": _address(message["target"]),
        "Place": _place(message),
        "Owners": _first(message.get("owners", [])),
        "Labels": _first([f"{name}={value}" for name, value in message.get("labels", {}).items()]),
        "Commit": message["commit"][:12],
        "Author": inert(message["author"]),
        "Verdict": message["live"] and verdict_told(message["live"], ""),
        "Open again": inert(message["reopened"]),
        "Finding": message["finding_id"][:12],
        "Link": _address(message["link"]),
        "To revoke": f"{inert(message['revoke'])} {_address(message['revoke_url'])}".strip(),
    }
    title = f"Gossip found a secret: {inert(message['kind'])} ({message['level']})"
    return title, "\n".join(f"{label}: {text}" for label, text in facts.items() if text)


def _groups(digest: Message) -> list[str]:
    """Return the lines with a digest's counts by owner and by label. One that an earlier version queued has none."""
    owners = digest.get("by_owner", [])
    lines = {
        "Owners": [f"{one['owner'] or 'nobody'} ({one['count']:,})" for one in owners if one["owner"] or owners[1:]],
        "Labels": [f"{one['label']}={one['value']} ({one['count']:,})" for one in digest.get("by_label", [])],
    }
    return [f"{title}: {_first(groups)}" for title, groups in lines.items() if groups]


def _first(texts: list[str]) -> str:
    """Join as many texts as fit into a short line, because chats cut long messages."""
    fitting = sum(size <= _FIELD_CHARS_MAX for size in accumulate(map(len, texts))) or 1
    return ", ".join([*map(inert, texts[:fitting]), *(["and more"] if texts[fitting:] else [])])


def _place(secret: Message) -> str:
    path = "!".join((secret["path"], *secret.get("container_path", ())))
    return f"{inert(path)}:{secret['line']}" if path else f"line {secret['line']}"
