"""Decides which findings of images are still present: those whose blob a scanned tag had when it was last seen."""

from __future__ import annotations

from gossip.connectors.images.listing import ImageListing
from gossip.connectors.images.manifests import SCHEMA_1
from gossip.connectors.images.registry import ImageRepository
from gossip.schemas.errors import GossipError
from gossip.schemas.images import CONFIGURATION, REFERRER, ImageBlob, ImageTable
from gossip.schemas.protocols import Seen


class ImageHead:
    """The `Head` of a repository of images. The lake supplies the tags and platforms that this run has not chosen."""

    commit = author = email = date = ""

    def __init__(self, listing: ImageListing) -> None:
        self._listing, self._name = listing, listing.name
        self.listed = listing.version
        self._chosen = {blob.digest for blob in listing.blobs}
        self._present = dict.fromkeys(self._chosen, True)

    def record_images(self, table: ImageTable, planned: str) -> bool:
        """Bring the table up to date, before `holds` is called. Raises the errors of the lake.

        Returns False instead if the images are no longer those of the `planned` version, or cannot be listed.
        """
        if self.listed not in planned.split():
            return False
        try:
            now = self._with_platforms()
        except GossipError:
            return False
        stored = table.read()
        changes = {blob: False for blob, held in stored.items() if held and blob not in now and self._is_chosen(blob)}
        changes |= {blob: True for blob in now if not stored.get(blob)}
        table.append(changes)
        for blob, held in (stored | changes).items():
            self._present[blob.digest] = held or self._present.get(blob.digest, False)
        return True

    def holds(self, seen: Seen) -> bool:
        """Whether an occurrence is present.

        The table lacks the blobs of a scan that did not end. Only a scan of everything shows that no tag has them.
        """
        everything = "*" in self._name.tags and not self._name.platforms
        return self._present.get(seen.path, not everything and seen.present is not False)

    def covers(self, seen: Seen) -> bool:
        """Whether this scan has chosen the blob of an occurrence."""
        return seen.path in self._chosen

    def _is_chosen(self, blob: ImageBlob) -> bool:
        name = self._name
        wanted = name.referrers or blob.kind != REFERRER
        return wanted and name.chooses_tag(blob.tag) and name.chooses_platform(blob.platform)

    def _with_platforms(self) -> set[ImageBlob]:
        """Return the blobs. Those of an image that is in no index get the platform of its configuration."""
        blobs = [blob for blob in self._listing.blobs if blob.kind != SCHEMA_1]
        platforms = {
            blob.manifest: ImageRepository(self._name, blob.repository).platform(blob.digest)
            for blob in blobs
            if blob.kind == CONFIGURATION and not blob.platform
        }
        return {blob._replace(platform=blob.platform or platforms.get(blob.manifest, "")) for blob in blobs}
