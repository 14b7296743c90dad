"""Parses manifests and indexes, in the formats of both OCI and Docker."""

from __future__ import annotations

import re
from typing import Any, NamedTuple

from gossip.connectors.images.names import DIGEST, NO_PLATFORM
from gossip.connectors.rest.pages import at
from gossip.schemas.credentials import without_credentials
from gossip.schemas.images import ANNOTATIONS, ATTESTATION, CONFIGURATION, LAYER

MANIFEST, ATTESTATIONS, FOREIGN, SCHEMA_1 = "manifest", "attestations", "foreign-layer", "schema-1"
"""The kinds of descriptors beside those of blobs. The first two are entries of an index."""
ENCRYPTED = "encrypted"
"""The kind of the descriptor of a layer that cannot be read without a key."""
_PLATFORM = re.compile(r"[\w.-]{1,32}(?:/[\w.-]{1,32}){1,2}", re.ASCII)
_EMPTY = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"
"""The digest of `{}`, which artefacts name as their configuration and which a registry need not store."""
_GENERATED_KEY = re.compile(
    r"org\.opencontainers\.image\.(?:base\.\w+|created|enc\..+|ref\.name|revision|source|url|version)"
    r"|(?:vnd\.docker\.reference|com\.docker\.official-images)\..+|in-toto\.io/predicate-type"
)
"""The annotations that build tools write by themselves."""


class Descriptor(NamedTuple):
    """One thing that a manifest names. It has no free text, so it can be stored."""

    kind: str
    digest: str
    size: int = 0
    """0 if it is not known."""
    platform: str = ""
    position: int = 0


def descriptors_of(body: Any, digest: str) -> list[Descriptor]:
    """Return what a manifest or an index names. Raises ValueError."""
    try:
        if body.get("schemaVersion") == 1:
            return [Descriptor(SCHEMA_1, digest)]
        if body.keys().isdisjoint(("manifests", "layers", "blobs", "config")):
            raise ValueError(digest)
        children, layers = body.get("manifests") or [], body.get("layers") or body.get("blobs") or []
        platforms = {one["digest"]: platform_in(one.get("platform")) for one in children}
        found = [_child(one, platforms) for one in children]
        found += [_descriptor(CONFIGURATION, body["config"])] if body.get("config") else []
        found += [_descriptor(_kind(one), one)._replace(position=number) for number, one in enumerate(layers, 1)]
        if any(map(_has_own_text, (body, body.get("config") or {}, *children, *layers))):
            found.append(Descriptor(ANNOTATIONS, digest))
    except (AttributeError, LookupError, OverflowError, TypeError) as err:
        raise ValueError(digest) from err
    return [one for one in found if one.digest != _EMPTY]


def platform_in(value: Any) -> str:
    """Return the platform of a configuration or of an index's entry, such as `linux/arm/v7`, or an empty string."""
    text = "/".join(str(part) for key in ("os", "architecture", "variant") if (part := at(value, key)))
    return text if _PLATFORM.fullmatch(text) else ""


def _descriptor(kind: str, item: Any) -> Descriptor:
    size = int(item.get("size") or 0)
    if not DIGEST.fullmatch(item["digest"]) or size >> 50 > 0:
        raise ValueError(kind)
    return Descriptor(kind, item["digest"], max(size, 0))


def _kind(layer: Any) -> str:
    if layer.get("urls"):
        return FOREIGN
    media_type = str(layer.get("mediaType"))
    return ENCRYPTED if media_type.endswith("+encrypted") else ATTESTATION if "in-toto" in media_type else LAYER


def _child(item: Any, platforms: dict[str, str]) -> Descriptor:
    """Return an entry of an index. An attestation gets the platform of the image that it describes."""
    if (platform := platform_in(item.get("platform"))) != NO_PLATFORM:
        return _descriptor(MANIFEST, item)._replace(platform=platform)
    subject = (item.get("annotations") or {}).get("vnd.docker.reference.digest", "")
    return _descriptor(ATTESTATIONS, item)._replace(platform=platforms.get(subject) or platform)


def _has_own_text(item: Any) -> bool:
    """Whether annotations are worth requesting the manifest again to scan it, which Docker Hub counts as a pull."""
    pairs = (item.get("annotations") or {}).items()
    return any(not _GENERATED_KEY.fullmatch(key) or without_credentials(str(text)) != text for key, text in pairs)
