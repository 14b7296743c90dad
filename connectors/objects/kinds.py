"""The table of stores: protocol to class."""

from __future__ import annotations

from gossip.connectors.objects import buckets, web
from gossip.connectors.objects.names import Place
from gossip.connectors.objects.requests import RetryPolicy
from gossip.connectors.objects.stores import Store


def open_store(place: Place, policy: RetryPolicy | None = None) -> Store:
    """The store of a place. Nothing is connected yet."""
    kinds: dict[str, type[Store]] = {
        "abfs": buckets.AzureStore,
        "gcs": buckets.GcsStore,
        "http": web.WebStore,
        "https": web.WebStore,
        "s3": buckets.S3Store,
    }
    chained = "::" in place.url
    return kinds.get("" if chained else place.protocol, Store)(place, policy)
