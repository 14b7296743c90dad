"""Lists the blobs of the images that a name stands for: repositories, then tags, then indexes and manifests."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import NamedTuple

from blake3 import blake3

from gossip.connectors.images.manifests import ATTESTATIONS, ENCRYPTED, FOREIGN, MANIFEST, SCHEMA_1, Descriptor
from gossip.connectors.images.names import DIGEST, NO_PLATFORM, REPOSITORY, TAG, ImageName
from gossip.connectors.images.registry import ImageRepository, repositories_of
from gossip.connectors.objects.failures import NotThereError
from gossip.schemas.errors import GossipError, PermanentError
from gossip.schemas.images import ANNOTATIONS, ATTESTATION, CONFIGURATION, LAYER, REFERRER, ImageBlob
from gossip.schemas.summary import Loss

MANIFESTS_MAX = 10_000
"""Most manifests below one tag. A server could nest indexes without end."""
_EXAMPLES_MAX = 3
NO_TAG, OTHER_PLATFORM = "no-tag", "other-platform"
"""The notes for a listed repository without a chosen tag, and for a listed tag without a chosen platform."""


class _Manifest(NamedTuple):
    """A manifest that is still to be read, with what the indexes above it say."""

    digest: str
    platform: str = ""
    kind: str = ""
    """The kind of all its blobs, if it is no image."""


class ImageListing:
    """The blobs of a name at one moment. Making it sends the requests, and raises nothing."""

    def __init__(self, name: ImageName, *, tags_only: bool = False) -> None:
        """With `tags_only`, manifests are read only if the choice of platforms depends on them."""
        self.name, self._tags_only = name, tags_only and not name.platforms
        self.images: list[tuple[str, str, str]] = []
        """The repository, the tag and the digest of each chosen image."""
        self.blobs: list[ImageBlob] = []
        self.losses: list[Loss] = []
        self.notes = Counter[str]()
        self.error: GossipError | None = None
        """The reason why nothing at all could be listed."""
        self.described: dict[str, Descriptor] = {}
        """By digest, a blob as its manifest names it."""
        self._referrers: dict[tuple[str, str], list[str]] = {}
        paths = [] if name.is_prefix else [name.repository]
        with self._losing(name.url(name.repository)):
            paths = paths or repositories_of(name)
        for path in paths:
            with self._losing(name.url(path)):
                self._add_repository(ImageRepository(name, path))
        self.notes += Counter(one.kind for one in self.described.values() if one.kind == FOREIGN)
        if self.images or len({loss.detail for loss in self.losses}) > 1:
            self.error = None
        elif self.error is None:
            what = "platform" if self.notes[OTHER_PLATFORM] else f"tag ({', '.join(name.tags)})" if paths else "prefix"
            self.error = NotThereError(f"the registry has no image with this {what}")

    @cached_property
    def version(self) -> str:
        """A word that changes with what is chosen and with what was found."""
        digest = blake3(str(self.name).encode())
        for one in (*self.blobs, *(loss.where for loss in self.losses)):
            digest.update(ascii(one).encode())
        return f"images-{digest.hexdigest(16)}"

    @contextmanager
    def _losing(self, where: str) -> Iterator[None]:
        try:
            yield
        except GossipError as err:
            self.error = type(err)(str(err).removeprefix(f"{where}: "))
            self.losses.append(Loss(err.loss_kind, where, str(self.error)))

    def _add_repository(self, repository: ImageRepository) -> None:
        name = self.name
        if not REPOSITORY.fullmatch(repository.path):
            raise PermanentError("the registry lists this repository, but its name is not valid")
        named = {tag for tag in name.tags if not name.is_prefix and (TAG.fullmatch(tag) or DIGEST.fullmatch(tag))}
        listed = set[str]()
        if len(named) < len(name.tags):
            with self._losing(repository.url()):
                listed = set(filter(name.chooses_tag, self._tags(repository)))
                self.notes[NO_TAG] += not listed
        for tag in sorted(named | listed):
            with self._losing(repository.url(tag)):
                if tag not in named and not TAG.fullmatch(tag):
                    raise PermanentError("the registry lists this tag, but its name is not valid")
                if self._tags_only:
                    self.images.append((repository.path, tag, repository.digest(tag) or _image(repository, tag)[0]))
                else:
                    self._add_tag(repository, tag, named=tag in named)

    def _tags(self, repository: ImageRepository) -> set[str]:
        try:
            return repository.tags()
        except NotThereError:
            if self.name.is_prefix:  # registries go on listing a repository whose images were deleted
                return set()
            raise

    def _add_tag(self, repository: ImageRepository, tag: str, *, named: bool) -> None:
        root, first = _image(repository, tag)
        waiting, seen, blobs = deque([_Manifest(root)]), set[_Manifest](), list[ImageBlob]()
        others, losses = set[str](), len(self.losses)
        while waiting:
            if (manifest := waiting.popleft()) in seen:
                continue
            seen.add(manifest)
            if len(seen) + len(waiting) > MANIFESTS_MAX:
                raise PermanentError(f"it has more than {MANIFESTS_MAX:,} manifests")
            with self._losing(f"{repository.url(tag)} {manifest.platform}".rstrip()):
                if self.name.chooses_platform(manifest.platform):
                    found = first if manifest.digest == root else repository.descriptors(manifest.digest)
                    manifest = self._with_platform(repository, manifest, found)
                if not self.name.chooses_platform(manifest.platform):
                    others.add(manifest.platform)
                    continue
                blobs += self._blobs(repository.path, tag, manifest, found)
                waiting += self._below(repository, manifest, found)
        is_image = (one.kind not in (ANNOTATIONS, REFERRER) and one.platform != NO_PLATFORM for one in blobs)
        if not others or any(is_image) or len(self.losses) > losses:
            self.blobs += blobs
            self.images.append((repository.path, tag, root))
        elif named:
            raise NotThereError(f"there is no image for this platform, only for {', '.join(sorted(others))}")
        else:
            self.notes[OTHER_PLATFORM] += 1

    def _with_platform(self, repository: ImageRepository, manifest: _Manifest, found: list[Descriptor]) -> _Manifest:
        """Look up the platform of an image that is in no index, if the choice depends on it."""
        if manifest.platform or manifest.kind or not self.name.platforms:
            return manifest
        platforms = (repository.platform(one.digest) for one in found if one.kind == CONFIGURATION)
        return manifest._replace(platform=next(platforms, ""))

    def _blobs(self, path: str, tag: str, manifest: _Manifest, found: list[Descriptor]) -> Iterator[ImageBlob]:
        for one in found:
            if one.kind == FOREIGN:
                self.described.setdefault(one.digest, one)
            elif one.kind not in (MANIFEST, ATTESTATIONS):
                self.described[one.digest] = one
                kind = one.kind if one.kind == SCHEMA_1 else manifest.kind or one.kind
                kind = LAYER if kind == ENCRYPTED else kind
                yield ImageBlob(path, tag, manifest.platform, manifest.digest, one.digest, kind, one.position, one.size)

    def _below(self, repository: ImageRepository, manifest: _Manifest, found: list[Descriptor]) -> Iterator[_Manifest]:
        for one in found:
            if one.kind in (MANIFEST, ATTESTATIONS):
                kind = manifest.kind or (ATTESTATION if one.kind == ATTESTATIONS else "")
                yield _Manifest(one.digest, one.platform or manifest.platform, kind)
        if self.name.referrers:
            if (key := (repository.path, manifest.digest)) not in self._referrers:
                self._referrers[key] = repository.referrers(manifest.digest)
            yield from (_Manifest(digest, manifest.platform, REFERRER) for digest in self._referrers[key])


def _image(repository: ImageRepository, tag: str) -> tuple[str, list[Descriptor]]:
    """Resolve a tag. If it is missing from a repository that has other tags, the error names some of them."""
    try:
        return repository.resolve(tag)
    except NotThereError as err:
        tags = list[str]()
        with suppress(GossipError):
            tags = repository.first_tags()
        if not tags or tag in tags:
            raise
        what = f"tag {tag}" if TAG.fullmatch(tag) else "image with this digest"
        advice = f"name one of its tags (such as {', '.join(tags[:_EXAMPLES_MAX])}), or all with the option tags=*"
        raise NotThereError(f"the repository has no {what}; {advice}") from err
