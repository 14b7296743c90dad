"""The blobs of container images, and the lake's table of them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, Protocol

LAYER, CONFIGURATION, ANNOTATIONS = "layer", "configuration", "annotations"
ATTESTATION, REFERRER = "attestation", "referrer"


class ImageBlob(NamedTuple):
    """One blob of one image under one tag. The fields are columns of the table `images`."""

    repository: str
    tag: str
    platform: str
    manifest: str
    digest: str
    kind: str
    position: int
    bytes: int


class ImageTable(Protocol):
    """The rows of one target in the table `images`. Its methods raise GossipError."""

    def read(self) -> dict[ImageBlob, bool]:
        """Return every blob that was ever recorded, and whether its tag still has it."""

    def append(self, changes: Mapping[ImageBlob, bool]) -> None:
        """Commit the blobs that have come or gone, if there are any."""
