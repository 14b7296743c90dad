"""Parses the `oci://` names of container images.

>>> name = parse_name("oci://docker.io/alpine:3?platform=linux/arm64")
>>> name.api, name.repository, name.tags, name.platforms
('https://registry-1.docker.io', 'library/alpine', ('3',), ('linux/arm64',))
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from fnmatch import fnmatchcase
from urllib.parse import unquote

from gossip.schemas.credentials import split_url
from gossip.schemas.errors import MisuseError

DOCKER_HUB = "docker.io"
NO_PLATFORM = "unknown/unknown"
"""The platform that an index gives to an attestation."""
DIGEST = re.compile(r"sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128}")
TAG = re.compile(r"\w[\w.-]{0,127}", re.ASCII)
REPOSITORY = re.compile(r"(?=.{1,255}\Z)\w[\w.-]*(?:/\w[\w.-]*)*", re.ASCII)
_HOST = re.compile(r"(?:(?:[\w-]{1,63}\.)*[\w-]{1,63}|\[[0-9a-f:.]+\])(?::(\d{1,5}))?", re.ASCII)
_TAG_GLOB = re.compile(r"[\w.*?!\[\]-]{1,128}", re.ASCII)
_PLATFORM = re.compile(r"\*|[\w*]+(?:/[\w.*]+){1,2}", re.ASCII)
_PORT_MAX = 65535


@dataclass(frozen=True)
class ImageName:
    """Some images of one repository, or of all repositories below a prefix."""

    scheme: str
    """`https` or `http`."""
    host: str
    repository: str
    """For a prefix, it ends with `*`."""
    tags: tuple[str, ...]
    """Tags, globs of tags, and digests."""
    platforms: tuple[str, ...] = ()
    referrers: bool = False

    def __str__(self) -> str:
        """Return a text from which `parse_name` makes an equal name."""
        return f"{self.url(self.repository)}?{self._query(self.tags)}"

    def of_tag(self, repository: str, tag: str) -> str:
        """Return the name of one of the images, with the other options of this name."""
        return f"{self.url(repository, tag)}?{self._query(())}".removesuffix("?")

    def _query(self, tags: tuple[str, ...]) -> str:
        options = {"tags": tags, "platform": self.platforms, "with": ("referrers",) * self.referrers}
        return "&".join(f"{key}={','.join(values)}" for key, values in options.items() if values)

    @property
    def api(self) -> str:
        """The URL of the registry."""
        return f"{self.scheme}://{'registry-1.docker.io' if self.host == DOCKER_HUB else self.host}"

    @property
    def is_prefix(self) -> bool:
        """Whether the repositories have to be listed."""
        return self.repository.endswith("*")

    def url(self, repository: str, reference: str = "") -> str:
        """Return the name of a repository of this registry, or of a tag or a digest in it."""
        return f"{'oci' if self.scheme == 'https' else 'oci+http'}://{self.host}/{image_of(repository, reference)}"

    def chooses_tag(self, tag: str) -> bool:
        """Whether a tag or a digest is among the chosen ones. No glob matches a digest."""
        return tag in self.tags or (":" not in tag and any(fnmatchcase(tag, glob) for glob in self.tags))

    def chooses_platform(self, platform: str) -> bool:
        """Whether a platform is chosen. Content without one always is, and a variant counts only if both have one."""
        if not self.platforms or platform in ("", NO_PLATFORM):
            return True
        return any(all(map(fnmatchcase, platform.split("/"), glob.split("/"))) for glob in self.platforms)


def image_of(repository: str, reference: str) -> str:
    """Return `repository:tag` or `repository@digest`."""
    return f"{repository}{'@' if ':' in reference else ':'}{reference}" if reference else repository


def normal_host(host: str, scheme: str = "https") -> str:
    """Return the one spelling of a registry's host and port."""
    host = host.lower().removesuffix(":443" if scheme == "https" else ":80")
    return DOCKER_HUB if host in ("index.docker.io", "registry-1.docker.io", "registry.hub.docker.com") else host


def parse_name(text: str) -> ImageName:
    """Parse a name. Raises MisuseError."""
    given, _, rest = text.partition("://")
    url, scheme = split_url(given, rest), "http" if given.lower() == "oci+http" else "https"
    if url.login is not None:
        raise MisuseError(f"{given}://{url.place}: the name of an image holds no login; use `docker login`")
    place, _, query = rest.partition("?")
    host, _, path = place.rstrip("/").partition("/")
    found = _HOST.fullmatch(host := normal_host(host, scheme))
    if not path or found is None or int(found[1] or 0) > _PORT_MAX:
        shown = f"{given}://..." if url.lacks_at else text  # a password may stand in the place of the port
        raise MisuseError(f"{shown}: name the registry and the image, as in oci://docker.io/alpine:3")
    try:
        repository, reference = _split(path)
        options = _options(query)
        if reference and options["tags"]:
            raise MisuseError("give either a tag or a digest, or the option tags")
    except MisuseError as err:
        raise MisuseError(f"{text}: {err}") from None
    if host == DOCKER_HUB and "/" not in repository:
        repository = f"library/{repository}"
    tags = tuple(sorted(options["tags"])) or (reference or "latest",)
    return ImageName(scheme, host, repository, tags, tuple(sorted(options["platform"])), bool(options["with"]))


def _split(path: str) -> tuple[str, str]:
    """Return the repository, and the digest or else the tag."""
    tagged, at, digest = path.partition("@")
    repository, colon, tag = tagged.partition(":")
    if repository != "*" and not REPOSITORY.fullmatch(repository.removesuffix("/*")):
        raise MisuseError("a repository is named like team/app, and all below a prefix like team/*")
    if colon and not TAG.fullmatch(tag):
        raise MisuseError("a tag has letters, digits and `_.-`; choose several with the option tags")
    if at and (not DIGEST.fullmatch(digest) or repository.endswith("*")):
        raise MisuseError("a digest is sha256: and 64 hex digits, after the name of one repository")
    return repository, digest or tag


def _options(query: str) -> dict[str, set[str]]:
    options: dict[str, set[str]] = {"tags": set(), "platform": set(), "with": set()}
    for pair in filter(None, query.split("&")):
        key, _, value = pair.partition("=")
        if key not in options:
            raise MisuseError("the options of an image are tags, platform and with")
        options[key].update(unquote(value).split(","))
    if not all(_TAG_GLOB.fullmatch(one) or DIGEST.fullmatch(one) for one in options["tags"]):
        raise MisuseError("the option tags takes tags or globs, such as v1.*")
    if not all(map(_PLATFORM.fullmatch, options["platform"])):
        raise MisuseError("a platform is written like linux/arm64 or linux/arm/v7")
    if options["with"] - {"referrers"}:
        raise MisuseError("the option with takes only referrers")
    return options
