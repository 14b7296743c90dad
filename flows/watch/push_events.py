"""Push events on a topic: a repository that was pushed to is looked at at once, not when its interval is over.

They are read in a process of their own, forked with the workers and ended with them: a client has threads, which a
process that forks must not have. What is told to the planners lies in the memory that all of them share.

One name for the URLs that a server has for the same repository.

Only to match push events with targets: two repositories that come to one name here cost a look, and nothing else.
"""

from __future__ import annotations

import os
import re
import time
from contextlib import suppress
from typing import TYPE_CHECKING
from urllib.parse import unquote

from gossip.flows.process.errors import describe
from gossip.flows.service.log import log
from gossip.flows.targets.sources import open_source
from gossip.flows.watch.settings import WatchSettings
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.connectors.git.remote.urls import Remote
    from gossip.operators.rounds import Rounds
    from gossip.schemas.units import Target

_RESPELLINGS = (
    # Whichever server: SSH and HTTP have ports of their own.
    (re.compile(r"^([^/]*):\d+/"), r"\1/"),
    # Azure DevOps. The former hosts name the organisation; a repository that is called as its project may omit that.
    (re.compile(r"^(?:ssh\.dev\.azure|vs-ssh\.visualstudio)\.com/v3/"), "dev.azure.com/"),
    (re.compile(r"^([^./]+)\.visualstudio\.com/"), r"dev.azure.com/\1/"),
    (re.compile(r"/defaultcollection/"), "/"),
    (re.compile(r"/_(?:git|ssh)/(?:_full/|_optimized/)?"), "/"),
    (re.compile(r"^(dev\.azure\.com/[^/]+)/([^/]+)$"), r"\1/\2/\2"),
    # Bitbucket Data Center: the pages of a repository, and HTTP, which may lie below a context path as SSH does not.
    (re.compile(r"/(?:[^/]+/)?projects/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/\1/\2"),
    (re.compile(r"/(?:[^/]+/)?users/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/~\1/\2"),
    (re.compile(r"/(?:[^/]+/)?scm/([^/]+/[^/]+)$"), r"/\1"),
)


def one_spelling(identity: str) -> str:
    """host/owner/name, of a URL as `normal_url` gives it.

    >>> one_spelling("ada.visualstudio.com/DefaultCollection/My%20Project/_git/App")
    'dev.azure.com/ada/my project/app'
    >>> one_spelling("example.org/bitbucket/scm/KEY/app"), one_spelling("example.org:7999/key/app")
    ('example.org/key/app', 'example.org/key/app')
    """
    text = unquote(identity).lower()
    for pattern, replacement in _RESPELLINGS:
        text = pattern.sub(replacement, text, count=1)
    return text


RETRY_SECONDS = 10.0
UNKNOWN_SAID_SECONDS = 300.0


class Directory:
    """Which targets a repository is: by its URL, as clones name their origin, or by the end of that or of a path."""

    def __init__(self, targets: tuple[Target, ...], remotes: Mapping[int, Remote]) -> None:
        self._by_url: dict[str, set[int]] = {}
        self._paths: list[tuple[str, int]] = []
        for target in targets:
            if target.kind != "git":
                continue
            if target.index in remotes:
                self._add(remotes[target.index].identity, target.index)
                continue
            with suppress(GossipError, OSError):  # looking at it will say why
                self._add(os.fsdecode(open_source(target).instance), target.index)
            path = os.path.realpath(target.location).removesuffix("/.git").removesuffix(".git")
            self._paths.append((path.lower(), target.index))

    def _add(self, identity: str, index: int) -> None:
        spelled = one_spelling(identity)
        self._by_url.setdefault(spelled, set()).add(index)
        # As it is too: on another server a group may be called as one of the parts that are left out.
        self._paths += [("/" + path, index) for path in {spelled, identity.lower()}]

    def find(self, urls: tuple[str, ...], names: tuple[str, ...]) -> set[int]:
        """Indices of targets. URLs decide; names only where no URL is known."""
        from gossip.connectors.git.remote.urls import normal_url

        found = {index for url in urls for index in self._by_url.get(one_spelling(normal_url(url)), ())}
        if found:
            return found
        ends = tuple("/" + name.lower().removesuffix(".git") for name in names if "/" in name)
        return {index for path, index in self._paths if ends and path.endswith(ends)}


def follow_pushes(settings: WatchSettings, targets: tuple[Target, ...], rounds: Rounds) -> None:
    """Call the targets that the settings' topic of events names, for ever. For a child: a client has threads."""
    assert settings.events is not None, "else nobody reads"
    directory, last_error = Directory(targets, settings.remotes), ""
    while True:
        try:
            _follow(settings.events, dict(settings.kafka), rounds, directory)
        except Exception as err:  # looks go on without it
            if describe(err) != last_error:
                last_error = describe(err)
                log(f"events: {last_error}; targets are looked at in their intervals; trying again")
            time.sleep(RETRY_SECONDS)


def _follow(url: str, kafka: dict[str, str], rounds: Rounds, directory: Directory) -> None:
    from gossip.connectors.kafka.address import parse_address
    from gossip.connectors.kafka.client import Client
    from gossip.connectors.kafka.lookout import bodies
    from gossip.connectors.kafka.security import security_of
    from gossip.connectors.kafka.webhooks import repository_names

    client = Client(parse_address(url), security_of(kafka, os.environ))
    unknown, say_at = 0, 0.0
    for body in bodies(client):
        names = repository_names(body)
        found = directory.find(*names) if names else set()
        for index in found:
            rounds.call(index)
        unknown += not found
        if unknown and time.monotonic() >= say_at:
            say_at = time.monotonic() + UNKNOWN_SAID_SECONDS
            log(f"events: {unknown:,} about no repository of this watch so far")
