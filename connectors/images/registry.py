"""The requests to a registry: lists, manifests and blobs. Everything that has a digest is checked against it."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Generator
from contextlib import closing, suppress
from functools import lru_cache
from itertools import islice

from gossip.connectors.images.access import RegistryAccess
from gossip.connectors.images.cache import CACHE
from gossip.connectors.images.manifests import SCHEMA_1, Descriptor, descriptors_of, platform_in
from gossip.connectors.images.names import DIGEST, TAG, ImageName
from gossip.connectors.objects.failures import NotThereError, RateLimitError
from gossip.connectors.rest.client import LIMIT_SECONDS, Client, Request, Response, usual_limit
from gossip.connectors.rest.pages import Pages, pages_of, rows_of
from gossip.schemas.errors import PermanentError, RetryableError
from gossip.schemas.images import CONFIGURATION

MANIFEST_BYTES_MAX = 4 << 20
_ACCEPT = (
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, "
    "application/json"
)
_UNKNOWN_REQUEST = (400, 404, 405, 406, 501)
_CATALOG = Pages("/v2/_catalog?n=100", {"name": str}, "repositories")
_TAGS = Pages("/v2/{+name}/tags/list?n=100", {"name": str}, "tags")
_REFERRERS = Pages("/v2/{+name}/referrers/{+digest}", {"digest": "digest"}, "manifests", absent=_UNKNOWN_REQUEST)
_QUOTA = re.compile(r"\d+;\s*w=(\d{1,9})")
_CLIENTS_MAX = 4096
_MISMATCH = "the content does not match its digest"


def pull_limit(response: Response) -> RateLimitError | None:
    """Recognise a rate limit, also by the headers of Docker Hub, such as `ratelimit-remaining: 0;w=21600`."""
    limit, quota = usual_limit(response), _QUOTA.match(response.headers.get("ratelimit-remaining", ""))
    if limit is None or quota is None:
        return limit
    reset, window = response.headers.get("ratelimit-reset", ""), int(quota[1])
    # Pulls leave a long window one by one, so the whole of it is not waited for.
    seconds = limit.seconds or (int(reset[:9]) if reset.isdecimal() else window if window < LIMIT_SECONDS else 0)
    return RateLimitError("the rate limit on pulls", seconds, "a login may raise it")


@lru_cache(_CLIENTS_MAX)
def _client(_process: int, api: str, host: str, repository: str) -> Client:
    """A watch opens its sources again for each poll, and these share their tokens."""
    return Client(api, RegistryAccess(api, host, repository), pull_limit, {"Accept": _ACCEPT})


def repositories_of(name: ImageName) -> list[str]:
    """List the repositories below a prefix. Raises GossipError."""
    client, where = _client(os.getpid(), name.api, name.host, ""), "the registry's list of repositories"
    try:
        listed = {row["name"] for row in rows_of(client, _CATALOG, {}, where)}
    except NotThereError as err:
        raise PermanentError("the registry does not list its repositories; name each of them") from err
    return sorted(one for one in listed if one.startswith(name.repository.removesuffix("*")))


class ImageRepository:
    """One repository of the registry that `name` is in. Its methods raise GossipError."""

    def __init__(self, name: ImageName, path: str) -> None:
        self._name, self.path = name, path
        self._client = _client(os.getpid(), name.api, name.host, path)

    def url(self, reference: str = "") -> str:
        """Return the name of the repository, or of a tag or a digest in it."""
        return self._name.url(self.path, reference)

    def tags(self) -> set[str]:
        """List the tags."""
        return {row["name"] for row in rows_of(self._client, _TAGS, {"name": self.path}, self.url())}

    def first_tags(self) -> list[str]:
        """Return the valid tags on the first page of their list, sorted."""
        pages = islice(pages_of(self._client, _TAGS, {"name": self.path}, self.url()), 1)
        return sorted(row["name"] for page in pages for row in page.rows if TAG.fullmatch(row["name"]))

    def digest(self, reference: str) -> str:
        """Return the digest that a tag or digest has now, or an empty string if a HEAD request does not tell."""
        response = self._client.send(self._request(reference)._replace(method="HEAD", expected=_UNKNOWN_REQUEST))
        return _stated_digest(reference, response) if response.status == 200 else ""

    def resolve(self, reference: str) -> tuple[str, list[Descriptor]]:
        """Return the digest and the descriptors that a tag or digest has now. Known ones cost only a HEAD request."""
        digest = self.digest(reference)
        known = CACHE.get(digest) if digest else None
        return self._fetched(reference) if known is None else (digest, known)

    def descriptors(self, digest: str) -> list[Descriptor]:
        """Return what the manifest with a digest names."""
        known = CACHE.get(digest)
        return self._fetched(digest)[1] if known is None else known

    def referrers(self, digest: str) -> list[str]:
        """Return the digests of the manifests that refer to one, such as its signatures."""
        pages = list(pages_of(self._client, _REFERRERS, {"name": self.path, "digest": digest}, self.url(digest)))
        found = {str(row["digest"]) for page in pages for row in page.rows}
        if not all(map(DIGEST.fullmatch, found)):
            raise PermanentError(f"{self.url(digest)}: the list of its referrers is damaged")
        if not pages:  # without that API, clients keep an index of the referrers under a tag
            with suppress(NotThereError):
                algorithm, _, value = digest.partition(":")
                found.add(self.resolve(f"{algorithm}-{value[:64]}")[0])
        return sorted(found)

    def platform(self, configuration: str) -> str:
        """Return the platform in the configuration with a digest, or an empty string."""
        if (known := CACHE.get(f"platform-{configuration}")) is None:
            with closing(self.configuration(configuration)) as pieces:
                size = 0
                while size <= MANIFEST_BYTES_MAX and (piece := next(pieces, b"")):
                    size += len(piece)
            known = CACHE.get(f"platform-{configuration}")
        return known[0].platform if known else ""

    def configuration(self, digest: str, size: int = 0) -> Generator[bytes, None, None]:
        """Yield a blob like `blob`, and remember its platform, so that it need not be downloaded again for that."""
        start, platform = b"", ""
        with closing(self.blob(digest, size)) as pieces:
            for piece in pieces:
                start += piece[: MANIFEST_BYTES_MAX - len(start)]
                yield piece
        with suppress(ValueError, RecursionError):  # that of an artefact may be anything
            platform = platform_in(json.loads(start))
        CACHE.put(f"platform-{digest}", [Descriptor(CONFIGURATION, digest, size, platform)])

    def blob(self, digest: str, size: int = 0) -> Generator[bytes, None, None]:
        """Yield a blob in pieces. It fails after the last one if the digest is wrong, or once it exceeds its size."""
        hashed, read = hashlib.new(digest.partition(":")[0]), 0
        with closing(self._client.download(f"/v2/{self.path}/blobs/{digest}", self.url(digest))) as pieces:
            for piece in pieces:
                hashed.update(piece)
                yield piece
                if 0 < size < (read := read + len(piece)):
                    break
        if f"{hashed.name}:{hashed.hexdigest()}" != digest:
            raise RetryableError(_MISMATCH)

    def manifest(self, digest: str, _size: int = 0) -> Generator[bytes, None, None]:
        """Yield the text of a manifest."""
        body = self._client.send(self._request(digest)).body
        if _digest_of(body, digest) != digest:
            raise RetryableError(_MISMATCH)
        yield body

    def _request(self, reference: str) -> Request:
        path = f"/v2/{self.path}/manifests/{reference}"
        return Request(path, self.url(reference), elsewhere=True, bytes_max=MANIFEST_BYTES_MAX)

    def _fetched(self, reference: str) -> tuple[str, list[Descriptor]]:
        response, where = self._client.send(self._request(reference)), self.url(reference)
        stated = _stated_digest(reference, response)
        digest = _digest_of(response.body, stated)
        try:
            found = descriptors_of(response.json(where), stated or digest)
        except ValueError as err:
            raise PermanentError(f"{where}: the manifest is damaged, or of an unknown kind") from err
        if stated in ("", digest):
            CACHE.put(digest, found)
        elif found != [Descriptor(SCHEMA_1, stated)]:  # its digest leaves out its signatures
            raise RetryableError(f"{where}: the manifest does not match its digest")
        return stated or digest, found


def _stated_digest(reference: str, response: Response) -> str:
    return next(filter(DIGEST.fullmatch, (reference, response.headers.get("docker-content-digest", ""))), "")


def _digest_of(data: bytes, like: str) -> str:
    algorithm = like.partition(":")[0] or "sha256"
    return f"{algorithm}:{hashlib.new(algorithm, data).hexdigest()}"
