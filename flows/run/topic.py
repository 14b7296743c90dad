"""The topic that a scan or a watch sends its findings to, checked before anything is started."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.connectors.kafka.events import EventTopic
    from gossip.schemas.protocols import KnownSecrets


def pairs_of(texts: Iterable[str]) -> dict[str, str]:
    """Parse the KEY=VALUE arguments of `--kafka-option`. Raises MisuseError."""
    found = {}
    for text in texts:
        name, equals, value = text.partition("=")
        if not equals or not name:
            raise MisuseError(f"--kafka-option {name}: write KEY=VALUE")
        found[name] = value
    return found


def event_topic(
    url: str, options: Mapping[str, str], min_confidence: int, known: KnownSecrets | None = None
) -> EventTopic:
    """Open the topic at `url` for findings that are not `known`. Raises MisuseError, or GossipError if unreachable."""
    from gossip.connectors.kafka.address import parse_address
    from gossip.connectors.kafka.client import Client
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.kafka.security import security_of

    address = parse_address(url)
    client = Client(address, security_of(options, os.environ))
    return EventTopic(client, client.topic(address), min_confidence, known)
