"""Targets that are URLs other than Git's: Kafka topics, plugin connectors, and everything that fsspec reads."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from gossip.flows.targets.sources import IMAGE, ORGANISATION_SCHEMES, has_connector
from gossip.schemas.credentials import split_url, without_credentials
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.schemas.config import ScanConfig

_LOCAL = frozenset({"files", "git", "lost", "stdin"})


def is_url(text: str) -> bool:
    """Return whether `text` is a URL of something other than local files or a Git repository."""
    if "://" not in text:
        return False
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.connectors.objects.names import has_scheme

    return has_scheme(text) and not is_remote(text)


def is_image(text: str) -> bool:
    """Return whether `text` names container images."""
    if not text.lower().startswith(("oci://", "oci+http://", "oci+https://")):
        return False
    from gossip.flows.targets.images import has_other_meaning

    return not has_other_meaning(text)


def url_target(text: str, index: int, *, exact: bool = False) -> Target:
    """Return the target for a URL. Credentials are removed from it and kept in this process. Raises MisuseError.

    `exact` is for a URL that `alike` has returned.
    """
    scheme = text.partition("://")[0].lower()
    if scheme == "kafka":
        from gossip.connectors.kafka.address import parse_address
        from gossip.schemas.packages import require

        address = str(parse_address(text))
        require("kafka://", "kafka")
        return Target("kafka", address, address, index=index)
    if scheme in ORGANISATION_SCHEMES:
        from gossip.connectors.content.target import content_target

        return content_target(text, index)
    if is_image(text):
        from gossip.connectors.images.names import parse_name

        parse_name(text)  # it refuses a name with a login
        return Target(IMAGE, text, text, index=index)
    if has_connector(scheme):
        return Target(scheme, text, without_credentials(text), index=index)
    from gossip.connectors.objects.access import remember_login
    from gossip.connectors.objects.names import check_protocol, parse_url

    place = parse_url(text, exact=exact)
    check_protocol(place)
    remember_login(place)
    return Target("objects", place.location, place.shown, index=index)


def without_signature(text: str) -> str:
    """Return a URL without the parameters that are certain to be a login, so that it stays when signed again."""
    from gossip.schemas.queries import Query

    scheme, _, rest = text.partition("://")
    query = split_url(scheme, rest).query
    return text.removesuffix(query) + Query(query, exact=True).identity()


def alike(names: Iterable[str]) -> set[str]:
    """Return the URLs that differ from another one only in what looks like a token. It may select different files."""
    groups: defaultdict[str, list[str]] = defaultdict(list)
    for name in (one for one in names if not is_image(one)):
        if ("?" in name or "#" in name) and is_url(name) and not has_connector(name.partition("://")[0].lower()):
            from gossip.connectors.objects.names import parse_url

            groups[parse_url(name).location].append(name)
        elif "://" in name:
            groups[name].append(name)
    return {name for group in groups.values() if len(group) > 1 for name in group}


def is_elsewhere(target: Target) -> bool:
    """Return whether a target's location is a URL rather than a path, so that its size is not known locally."""
    return target.kind not in _LOCAL


def use_storage_options(config: ScanConfig, options: Mapping[str, str]) -> bool:
    """Register the storage options if any target is an object store, and return whether one is."""
    if not any(target.kind == "objects" for target in config.targets):
        return False
    from gossip.connectors.objects.access import use_options

    use_options(options)
    return True
