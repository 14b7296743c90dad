"""The table of stores: protocol to class."""

from __future__ import annotations

from types import MappingProxyType

from gossip.connectors.objects.azure import AzureStore
from gossip.connectors.objects.chains import ARCHIVES, ArchiveStore
from gossip.connectors.objects.gcs import GcsStore
from gossip.connectors.objects.github import GithubStore
from gossip.connectors.objects.names import Place, parse_url
from gossip.connectors.objects.retry_deadline import RetryPolicy
from gossip.connectors.objects.s3 import S3Store
from gossip.connectors.objects.sftp import SftpStore
from gossip.connectors.objects.stores import Store
from gossip.connectors.objects.web import WebStore

_KINDS: MappingProxyType[str, type[Store]] = MappingProxyType(
    {
        "abfs": AzureStore,
        "gcs": GcsStore,
        "github": GithubStore,
        "http": WebStore,
        "https": WebStore,
        "s3": S3Store,
        "sftp": SftpStore,
    }
)


def open_store(place: Place, policy: RetryPolicy | None = None) -> Store:
    """The store of a place. Nothing is connected yet."""
    _, chained, inner = place.url.partition("::")
    if not chained:
        return _KINDS.get(place.protocol, Store)(place, policy)
    if place.protocol in ARCHIVES and "::" not in inner and "://" in inner:
        holder = parse_url(inner)
        if holder.protocol in _KINDS:
            return ArchiveStore(place, policy, open_store(holder, policy))
    return Store(place, policy)
