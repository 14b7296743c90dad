"""The target for the issues and other content of one repository.

Its name is the `org://` name of the repository with the chosen parts, and its options say what the listing knew. Its
id depends only on the host and on the repository's id there, so it survives a rename and another choice of parts.
"""

from __future__ import annotations

import os
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import quote, unquote

from gossip.connectors.git.remote.urls import FORGES, Login
from gossip.connectors.hosts.names import PARTS, SINCE_SECONDS, Name, parse_name
from gossip.engine.findings import item_of
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Repository
from gossip.schemas.units import HOST_CONTENT, Target

CONNECTOR = "content"
CONTENT_PARTS = ("issues", "pulls", "releases", "logs", "artefacts")
EXPIRING_PARTS = frozenset({"logs", "artefacts"})
"""The parts that the option `since` limits, and that hosts delete after some time."""
FETCHED = "fetched"
"""The option that says that a fetch or a poll updates the local copy before each plan."""
LOGIN_OF = "login_of"
"""The option that has the path of the organisation whose typed login a target uses. Workers know it from the start."""
NOT_LISTED = "an org:// name cannot be used here; use gossip scan, gossip watch or gossip.dataflow"

_logins: dict[tuple[str, str], Login | None] = {}
"""The logins that were typed in names, by server and path. Targets must not hold them."""


class Address(NamedTuple):
    """The repository at its host. The fields are options of the target, and names in the templates of `Content`."""

    repository_id: str
    api: str
    web: str
    path: str

    @classmethod
    def of(cls, name: Name, repository: Repository) -> Address:
        """Return the address of a listed repository."""
        web = repository.web or f"{name.web}/{quote(repository.path)}"
        return cls(repository.id, repository.api, web, repository.path)


def address_of(target: Target) -> Address:
    """Return the address in the options of a target. Raises MisuseError if it does not come from a listing."""
    address = Address(*map(target.option, Address._fields))
    if not address.repository_id:
        raise MisuseError(NOT_LISTED)
    return address


def content_name(name: Name, address: Address) -> str:
    """Return the name of the target for one repository of `name`, with its login but without its filters."""
    below = address.web.removeprefix(f"{name.web}/").removesuffix("/browse" if name.kind == "bitbucket-dc" else "")
    path = unquote(below) if address.web.startswith(f"{name.web}/") else address.path
    limited = name.since != SINCE_SECONDS and name.parts & EXPIRING_PARTS
    options = {
        "kind": "" if name.host in FORGES or name.host == "dev.azure.com" else name.kind,
        "root": name.root,
        "with": ",".join(part for part in PARTS if part in name.parts),
        "since": limited and (f"{name.since:.0f}s" if name.since % 86400 else f"{name.since / 86400:.0f}d"),
    }
    login = "" if name.login is None else ":".join(quote(part, safe="") for part in name.login) + "@"
    query = "&".join(f"{key}={value}" for key, value in options.items() if value)
    return f"{name.shown.partition('://')[0]}://{login}{name.host}{name.root}/{quote(path)}?{query}"


def content_target(text: str, index: int) -> Target:
    """Return the target for a name. Its login is kept in this process. Raises MisuseError."""
    name = parse_name(text)
    if name.login is not None:
        _logins[name.web, name.path] = name.login
    return Target(HOST_CONTENT, name.shown, name.shown, index=index)


def name_of(target: Target) -> Name:
    """Return the parsed name of a target, with its login."""
    name = parse_name(target.name)
    paths = name.path, target.option(LOGIN_OF, name.path)
    return replace(name, login=next(filter(None, (_logins.get((name.web, path)) for path in paths)), None))


def instance_of(name: Name, address: Address) -> bytes:
    """Return the `instance` of the source."""
    return f"{name.host}{name.root} {address.repository_id}".encode()


def copy_path(target: Target, folder: str, target_id: str = "") -> str:
    """Return the path of a target's local copy in a folder of mirrors."""
    target_id = target_id or item_of(CONNECTOR, instance_of(name_of(target), address_of(target))).hex()
    return os.path.join(folder, f"repository-{target_id[:16]}.content")


def as_copied(target: Target, folder: str, *, fetched: bool = False) -> Target:
    """Return a target with its local copy as its location."""
    options = {**dict(target.options), **({FETCHED: "yes"} if fetched else {})}
    return replace(target, location=copy_path(target, folder), options=tuple(sorted(options.items())))
