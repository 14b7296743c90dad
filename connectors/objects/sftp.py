"""SFTP (`sftp://`): one connection that threads use one at a time. It is reopened after it has closed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from gossip.connectors.objects.access import READ_SECONDS
from gossip.connectors.objects.stores import Store

T = TypeVar("T")


class SftpStore(Store):
    """Adds what paramiko lacks: a read timeout, and a distinct error for a closed connection."""

    def _connect(self) -> tuple[Any, str]:
        fs, root = super()._connect()
        fs.ftp.get_channel().settimeout(READ_SECONDS)
        return fs, root

    def ask(self, what: str, request: Callable[[], T], *, listed: bool = False) -> T:
        """Like `Store.ask`, but an error on a closed connection counts as a ConnectionError."""

        def attempt() -> T:
            channel = self.fs.ftp.get_channel()
            try:
                return request()
            except OSError as err:
                if channel.closed or not channel.get_transport().is_active():
                    raise ConnectionError from err
                raise

        return super().ask(what, attempt, listed=listed)
