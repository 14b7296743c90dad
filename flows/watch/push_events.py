"""Reads push events from a Kafka topic, so that a repository is polled right after a push.

The reader is a separate process that starts and ends with the workers, because a Kafka client has threads and a process
that forks must have none. It signals the planners through shared memory.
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
    # Any server: SSH and HTTP use different ports.
    (re.compile(r"^([^/]*):\d+/"), r"\1/"),
    # Azure DevOps. Legacy hosts include the organisation; a repository named after its project may omit the project.
    (re.compile(r"^(?:ssh\.dev\.azure|vs-ssh\.visualstudio)\.com/v3/"), "dev.azure.com/"),
    (re.compile(r"^([^./]+)\.visualstudio\.com/"), r"dev.azure.com/\1/"),
    (re.compile(r"/defaultcollection/"), "/"),
    (re.compile(r"/_(?:git|ssh)/(?:_full/|_optimized/)?"), "/"),
    (re.compile(r"^(dev\.azure\.com/[^/]+)/([^/]+)$"), r"\1/\2/\2"),
    # Bitbucket Data Center: web pages, and HTTP URLs, which unlike SSH URLs may have a context path.
    (re.compile(r"/(?:[^/]+/)?projects/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/\1/\2"),
    (re.compile(r"/(?:[^/]+/)?users/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/~\1/\2"),
    (re.compile(r"/(?:[^/]+/)?scm/([^/]+/[^/]+)$"), r"/\1"),
)
RETRY_SECONDS = 10.0
UNKNOWN_LOG_SECONDS = 300.0


def one_spelling(identity: str) -> str:
    """Reduce a URL from `normal_url` to host/owner/name, which is the same for all URLs of a repository.

    It only matches events to targets, so a collision costs no more than an extra poll.

    >>> one_spelling("ada.visualstudio.com/DefaultCollection/My%20Project/_git/App")
    'dev.azure.com/ada/my project/app'
    >>> one_spelling("example.org/bitbucket/scm/KEY/app"), one_spelling("example.org:7999/key/app")
    ('example.org/key/app', 'example.org/key/app')
    """
    text = unquote(identity).lower()
    for pattern, replacement in _RESPELLINGS:
        text = pattern.sub(replacement, text, count=1)
    return text


class Directory:
    """Maps repositories to targets: by URL (a clone's origin), or by the last parts of a URL or path."""

    def __init__(self, targets: tuple[Target, ...], remotes: Mapping[int, Remote]) -> None:
        self._by_url: dict[str, set[int]] = {}
        self._paths: list[tuple[str, int]] = []
        for target in targets:
            if target.kind != "git":
                continue
            if target.index in remotes:
                self._add(remotes[target.index].identity, target.index)
                continue
            with suppress(GossipError, OSError):  # polling it will report the error
                self._add(os.fsdecode(open_source(target).instance), target.index)
            path = os.path.realpath(target.location).removesuffix("/.git").removesuffix(".git")
            self._paths.append((path.lower(), target.index))

    def _add(self, identity: str, index: int) -> None:
        spelled = one_spelling(identity)
        self._by_url.setdefault(spelled, set()).add(index)
        # Keep the original spelling too: on another server, a group may have the name of a part that was removed.
        self._paths += [("/" + path, index) for path in {spelled, identity.lower()}]

    def find(self, urls: tuple[str, ...], names: tuple[str, ...]) -> set[int]:
        """Return the indices of the matching targets. `names` are used only if no URL matches."""
        from gossip.connectors.git.remote.urls import normal_url

        found = {index for url in urls for index in self._by_url.get(one_spelling(normal_url(url)), ())}
        if found:
            return found
        ends = tuple("/" + name.lower().removesuffix(".git") for name in names if "/" in name)
        return {index for path, index in self._paths if ends and path.endswith(ends)}


def follow_pushes(settings: WatchSettings, targets: tuple[Target, ...], rounds: Rounds) -> None:
    """Request a poll of each target that an event names, forever. Run it in a child: the client has threads."""
    assert settings.events is not None, "else nobody reads"
    directory, last_error = Directory(targets, settings.remotes), ""
    while True:
        try:
            _follow(settings.events, dict(settings.kafka), rounds, directory)
        except Exception as err:  # polling continues without events
            if describe(err) != last_error:
                last_error = describe(err)
                log(f"events: {last_error}; targets are polled at their intervals; trying again")
            time.sleep(RETRY_SECONDS)


def _follow(url: str, kafka: dict[str, str], rounds: Rounds, directory: Directory) -> None:
    from gossip.connectors.kafka.address import parse_address
    from gossip.connectors.kafka.client import Client
    from gossip.connectors.kafka.following import bodies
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
            say_at = time.monotonic() + UNKNOWN_LOG_SECONDS
            log(f"events: {unknown:,} about no repository of this watch so far")
