"""The source for container images. The target is the repository, and a unit is one blob, however many tags have it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from functools import cached_property, partial
from itertools import chain
from typing import NamedTuple

from gossip.connectors.images.head import ImageHead
from gossip.connectors.images.listing import ImageListing
from gossip.connectors.images.manifests import ENCRYPTED, SCHEMA_1
from gossip.connectors.images.names import DIGEST, image_of, parse_name
from gossip.connectors.images.registry import ImageRepository
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.objects.retry_deadline import usual_policy
from gossip.schemas.errors import GossipError
from gossip.schemas.images import ANNOTATIONS, CONFIGURATION, LAYER, ImageBlob
from gossip.schemas.protocols import Document, Opened
from gossip.schemas.summary import Loss
from gossip.schemas.units import IMAGE_BLOB, Place, PlanReport, ScanUnit, Target

NAMES_MAX = 5
"""Most images, and most platforms, that the location of a finding names."""


class _Payload(NamedTuple):
    repository: str
    digest: str
    kind: str
    size: int = 0
    location: str = ""


class _Chunks:
    """The content of a blob. Each iteration after the first downloads it again, as a hard link may require."""

    def __init__(self, first: Iterator[bytes], download: Callable[[], Iterator[bytes]]) -> None:
        self._unread, self._download = [first], download

    def __iter__(self) -> Iterator[bytes]:
        return self._unread.pop() if self._unread else self._download()


class ImageSource:
    """The blobs of the chosen images. They are listed once, when they are first needed."""

    connector = "oci"
    reach = ""

    def __init__(self, target: Target) -> None:
        self._index, self._name = target.index, parse_name(target.location)
        usual_policy()  # a wrong retry deadline is misuse, and not a loss

    @property
    def instance(self) -> bytes:
        """The registry and the repository, so that all tags share their ids and their ledger."""
        return f"{self._name.host}/{self._name.repository}".encode()

    @cached_property
    def _listing(self) -> ImageListing:
        return ImageListing(self._name)

    def _listed(self) -> ImageListing:
        if self._listing.error is not None:
            raise self._listing.error
        return self._listing

    def plan(self) -> Iterator[ScanUnit | PlanReport]:
        """Yield a unit for each blob. The largest come first, so that the workers end at about the same time."""
        listing, uses = self._listed(), defaultdict[str, list[ImageBlob]](list)
        for blob in listing.blobs:
            uses[blob.digest].append(blob)
        blobs = sorted((found[0] for found in uses.values()), key=lambda blob: -blob.bytes)
        for blob in blobs:
            kind, location = listing.described[blob.digest].kind, _location(uses[blob.digest])
            yield ScanUnit(
                self._index, IMAGE_BLOB, (blob.repository, blob.digest, kind, blob.bytes, location), blob.bytes
            )
        size, notes = sum(blob.bytes for blob in blobs), tuple(listing.notes.items())
        yield PlanReport(self._index, len(blobs), 0, size, tuple(listing.losses), notes=notes)

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | PlanReport]:
        """Same as `plan`; the ledger has the digests that were scanned."""
        return self.plan()

    def fresh(self) -> ImageSource:
        """Return this source, since planning does not change it."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Return False: images have no history to cover."""
        return False

    def fingerprint(self) -> bytes:
        """Return the version of the listing. A tag that has not moved costs one HEAD request."""
        return self._listed().version.encode()

    def content_key(self, unit: ScanUnit) -> bytes:
        """Return the digest of the unit's blob."""
        return _payload(unit).digest.encode()

    def head(self) -> ImageHead:
        """Return what the chosen tags have now."""
        return ImageHead(self._listing)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Yield the blob of a unit as a stream."""
        return self._opened(_payload(unit))

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """Yield the blob or else the manifest with a digest, even if its tag has moved on."""
        digest, repository = path.decode("ascii", "replace"), self._name.repository
        if self._name.is_prefix:
            repository = next((blob.repository for blob in self._listed().blobs if blob.digest == digest), "")
        if not (repository and DIGEST.fullmatch(digest)):
            yield Loss("unreadable", digest, "no chosen tag has it any more")
            return
        for opened in self._opened(_Payload(repository, digest, LAYER)):
            if isinstance(opened, Loss) and opened.kind == "vanished":
                yield from self._opened(_Payload(repository, digest, ANNOTATIONS))
            else:
                yield opened

    def _opened(self, blob: _Payload) -> Iterator[Opened]:
        repository = ImageRepository(self._name, blob.repository)
        name, path = repository.url(blob.digest), blob.digest.encode()
        if blob.kind == SCHEMA_1:  # as the loss of a unit, it is permanent and does not keep the target incomplete
            yield Loss("unsupported", name, f"the {blob.location} has schema 1; push it again with a current Docker")
            return
        if blob.kind == ENCRYPTED:
            advice = "scan a copy made with `skopeo copy --decryption-key`"
            yield Loss("unsupported", name, f"{blob.location}: it is encrypted; {advice}")
            return
        readers = {ANNOTATIONS: repository.manifest, CONFIGURATION: repository.configuration}
        download = partial(readers.get(blob.kind, repository.blob), blob.digest, blob.size)
        with closing(download()) as pieces:
            try:
                chunks = _Chunks(chain((next(pieces, b""),), pieces), download)
            except NotThereError:
                yield Loss("vanished", name, f"{blob.location}: the registry does not have it")
            except GossipError as err:
                yield Loss(err.loss_kind, name, f"{blob.location}: {str(err).removeprefix(f'{name}: ')}")
            else:
                yield Document(name, chunks, lambda: path, lambda: Place(path), path, layer=True, within=blob.location)


def _payload(unit: ScanUnit) -> _Payload:
    assert isinstance(unit.payload, tuple)
    return _Payload(*unit.payload)


def _location(uses: list[ImageBlob]) -> str:
    """Return a text such as `layer 2 of team/app:1, team/app:2 (linux/amd64)`."""
    first = uses[0]
    what = "manifest" if first.kind == SCHEMA_1 else first.kind
    if what == LAYER and all(one.position == first.position for one in uses):
        what += f" {first.position}"
    platforms = _some(one.platform for one in uses if one.platform)
    return f"{what} of {_some(image_of(one.repository, one.tag) for one in uses)}{platforms and f' ({platforms})'}"


def _some(names: Iterable[str]) -> str:
    every = list(dict.fromkeys(names))
    return ", ".join(every[:NAMES_MAX]) + (f" and {len(every) - NAMES_MAX:,} more" if len(every) > NAMES_MAX else "")
