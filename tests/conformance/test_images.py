"""The contract of sources, for container images."""

from __future__ import annotations

import pytest

from gossip.connectors.conformance import SourceContract, World
from gossip.flows.targets.sources import open_source
from gossip.flows.targets.urls import url_target
from tests.support.registry import image, layer, mock  # noqa: F401


@pytest.fixture
def world(mock):  # noqa: F811
    """Two tags that share layers. There is no `change`, because the path of a blob is the digest of its content."""
    layers = [layer({"file": str(number)}) for number in range(5)]
    mock.push("app:1", image(*layers[:4]))
    mock.push("app:2", image(*layers[1:]))
    return World(
        open_source,
        url_target(mock.url("app?tags=*"), 0),
        {blob.digest.encode(): blob.data for blob in image(*layers).parts},
        remove=lambda: mock.stored.pop(("app", layers[2].digest)).digest.encode(),  # noqa: PLW0108 - it must pop later
        broken=[url_target(mock.url(path), 0) for path in ("app:3", "other", "app?tags=v*", "team/*")],
        spellings=[url_target(mock.url(path), 0) for path in ("app", "app:1", f"app@{layers[0].digest}")],
    )


class TestImages(SourceContract):
    """All tests of the contract."""
