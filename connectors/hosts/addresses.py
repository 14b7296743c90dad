"""Finds the owner and the repository in the addresses of a host's web pages, which people copy from their browsers."""

from __future__ import annotations

import re
from itertools import takewhile
from typing import NamedTuple

from gossip.connectors.hosts.names import Name
from gossip.schemas.errors import MisuseError

AZURE_CLOUD = re.compile(r"https://(?:[^/]*[@.])?(?:dev\.azure|visualstudio)\.com(?:/|$)")
_DATA_CENTER = re.compile(r"(?:projects|(users))/([^/]+)(?:/repos/([^/]+))?(?:/.*)?|(?:scm/)?([^/]+)(?:/([^/]+))?")


class Scope(NamedTuple):
    """The owner or repository that an address selects. An empty field selects all."""

    owner: str = ""
    project: str = ""
    repository: str = ""


def gitlab_path(name: Name) -> str:
    """Return the path of a group, a user or a project. GitLab reserves the words that are removed here."""
    match list(takewhile("-".__ne__, name.components)):
        case ["users", user, *_]:
            return user
        case ["dashboard", *_]:
            return ""
        case ["groups", first, *rest] | [first, *rest]:
            return "/".join([first, *rest])
    return name.path


def bitbucket_scope(name: Name) -> Scope:
    """Return the scope of an address at Bitbucket Cloud, whose owner is a workspace."""
    match name.components:
        case [owner, "workspace", "projects", project, *_]:
            return Scope(owner, project)
        case [owner, "workspace", *_]:
            return Scope(owner)
        case [owner, repository, *_]:
            return Scope(owner, "", repository)
    return Scope(name.path)


def data_center_scope(name: Name) -> Scope:
    """Return the scope of an address at Bitbucket Data Center. A user's project is `~USER`. Raises MisuseError."""
    if name.path in ("", "projects", "repos", "dashboard"):
        return Scope()
    if (found := _DATA_CENTER.fullmatch(name.path)) is None:
        raise MisuseError(f"{name.shown}: write /projects/KEY or /users/NAME; a server below a path needs root=/PATH")
    return Scope("", ("~" if found[1] else "") + (found[2] or found[4]), found[3] or found[5] or "")


def azure_scope(name: Name) -> Scope:
    """Return the scope of an address at Azure DevOps, whose owner is an organisation or a collection.

    The owner is empty if the name of the host has it. Raises MisuseError.
    """
    components, legacy = name.components, name.host.endswith(".visualstudio.com")
    first = name.path.partition("/")[0].lower()
    # Azure DevOps Server usually lies below /tfs.
    count = int(first == "defaultcollection") if legacy else 1 + (first == "tfs" and name.host != "dev.azure.com")
    owner = "" if legacy else "/".join(components[:count])
    names = list(takewhile(lambda one: not one.startswith("_"), components))  # the rest names a page
    if not count <= len(names) <= count + 2:
        advice = "write /ORGANISATION or /COLLECTION, perhaps with /PROJECT; a server below a path needs root=/PATH"
        raise MisuseError(f"{name.shown}: {advice}")
    match components[len(names) :]:
        case ["_git", repository, *_]:  # a project with the name of its repository may be left out
            return Scope(owner, [*names, repository][count], repository)
    return Scope(owner, *names[count:])
