"""Turns the rows that a `Content` description gives into the items of a local copy."""

from __future__ import annotations

import re
from fnmatch import fnmatchcase
from urllib.parse import quote

from gossip.connectors.content.copy import EXPIRED, PRESENT, Item, digest
from gossip.connectors.hosts.api import Content
from gossip.connectors.hosts.listing import WEB_PAGE, unix_time
from gossip.connectors.rest.pages import Row, filled
from gossip.schemas.rows import encodable

_PLACEHOLDER = re.compile(r"\{\+?\w+\}")


def item_from(content: Content, row: Row, names: Row, above: Item) -> tuple[Item, bytes]:
    """Return an item and its text. What the row does not say is taken from the item `above` it."""
    links = (_text(row.get("link")), filled(content.link, names))
    link = next(filter(WEB_PAGE.match, links), above.link)
    time = unix_time(row.get("date"))
    item = Item(
        key=encodable(filled(content.key, names)),
        part=above.part,
        time=time if above.time is None else above.time,
        link=quote(link, safe="%/:?#[]@!$&'()*+,;=", errors="replace"),
        author=encodable(_text(row.get("author"))) or above.author,
        date=above.date if time is None else _text(row["date"]),
    )
    if item.key and content.download:
        size = row.get("size")
        return item._replace(
            version=digest(ascii((row.get("version"), size)).encode()),
            size=size if isinstance(size, int) and 0 <= size < 1 << 62 else None,
            state=EXPIRED if row.get("expired") else PRESENT,
            download=encodable(filled(content.download, names)),
            accept=content.accept,
        ), b""
    text = "\n".join(filter(None, (_text(row.get("title")), _text(row.get("text"))))).encode("utf-8", "replace")
    return (item._replace(version=digest(text), size=len(text)), text) if item.key and text else (item, b"")


def may_have(content: Content, key: str) -> bool:
    """Whether an item of a list, or of one below it, can have a key."""
    fits = fnmatchcase(key, _PLACEHOLDER.sub("*", content.key))
    whole = "{+" in content.key or key.count("/") == content.key.count("/")  # only such a field can hold a slash
    return (fits and whole) or any(may_have(one, key) for one in content.each)


def _text(value: object) -> str:
    return "" if value is None else str(value)
