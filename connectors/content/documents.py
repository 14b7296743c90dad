"""Opens the texts and downloads of a local copy as documents."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from contextlib import closing
from dataclasses import replace
from functools import partial
from io import BytesIO

from gossip.connectors.content.copy import Item
from gossip.connectors.content.target import EXPIRING_PARTS
from gossip.connectors.hosts.api import Api
from gossip.connectors.objects.failures import ForeignError, NotThereError, judged
from gossip.connectors.rest.client import Client
from gossip.connectors.rest.connections import check_referral, server_of
from gossip.engine.decode.chunks import gather
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import Document, Lineage, Opened, Skip
from gossip.schemas.summary import Loss
from gossip.schemas.units import Place

EXPIRED_NOTE = "expired"
_HELD_BYTES_MAX = 4 << 20
"""A larger download is streamed."""


def document_of(item: Item, where: str, chunks: Iterable[bytes] = ()) -> Document:
    """Return the document of an item. `where` names it in losses."""
    path = item.key.encode()
    place, version = Place(path, author=item.author, date=item.date), path + b"\0" + item.version.encode()
    return Document(where, chunks, lambda: version, lambda: place, path=path, size=item.size)


def whole_document(item: Item, where: str, data: bytes) -> Document:
    """Return the document of an item whose content is in memory."""
    lineage = Lineage(data, size=len(data)) if len(data) < _HELD_BYTES_MAX else None
    return replace(document_of(item, where, (data,)), lineage=lineage, seekable=partial(BytesIO, data), size=len(data))


def downloaded(api: Api, item: Item, where: str) -> Iterator[Opened]:
    """Yield the document of a download, or what takes its place. The connection is closed afterwards."""
    with closing(_pieces(api, item)) as pieces:
        try:
            data = gather(pieces, _HELD_BYTES_MAX)
        except NotThereError:
            gone = Loss("vanished", where, "the server lists it, but does not have it or hides it from this login")
            yield Skip(EXPIRED_NOTE, note=True) if item.part in EXPIRING_PARTS else gone
            return
        except GossipError as err:
            yield Loss(err.loss_kind, where, str(err).removeprefix(f"{item.key}: "))
            return
        if not isinstance(data, bytes):
            yield document_of(item, where, data)
        elif _is_another_page(item, data):
            yield Loss("unreadable", where, "the server sends a web page in its place, perhaps a login page")
        else:
            yield whole_document(item, where, data)


def _pieces(api: Api, item: Item) -> Generator[bytes, None, None]:
    client, url = api.client, api.host.located(api, item.download)
    try:
        if url != item.download and (server := server_of(url)) != client.server:
            check_referral(client.server, server)
            client = Client(f"{server.scheme}://{server.name}")  # without the login
    except ForeignError as err:
        raise judged(err).error(item.key) from None
    yield from client.download(url, item.key, item.accept)


def _is_another_page(item: Item, data: bytes) -> bool:
    unexpected = item.part in EXPIRING_PARTS if item.size is None else item.size != len(data)
    return unexpected and data[:256].lstrip().lower().startswith((b"<!doctype html", b"<html"))
