"""The texts that Git keeps in commits and annotated tags: messages, and the names and addresses of their authors.

These texts are not files. A finding in one has a path in angle brackets, such as `<commit message>`, and the id of the
commit or tag as its `object_id`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator

    from gossip.schemas.summary import Loss
    from gossip.schemas.units import Place, ScanUnit

MESSAGES, UNREACHABLE_MESSAGES = "git-messages", "git-unreachable-messages"
"""The kinds of units that hold commits and tags. Their payload is the concatenated raw ids."""


def is_message(path: str) -> bool:
    """Whether the path of a finding names a text of a commit or a tag.

    >>> is_message("<commit author>"), is_message("<tag v1.0 message>"), is_message("docs/commit message")
    (True, True, False)
    """
    return path.startswith(("<commit ", "<tag ")) and path.endswith(">")


class Message(NamedTuple):
    """One text of a commit or a tag."""

    text: bytes
    object_id: str
    place: Place


class MessageBatch(NamedTuple):
    """The texts of many commits and tags. Few texts hold a secret, so their places are worked out on demand."""

    texts: list[bytes]
    """The distinct texts."""
    placed: Callable[[Container[bytes]], Iterable[Message]]
    """Returns every occurrence of the given texts."""


class MessageSource(Protocol):
    """A source that plans units of messages."""

    def messages(self, unit: ScanUnit) -> Iterator[MessageBatch | Loss]:
        """Yield the texts of a unit, and a loss for each object that cannot be read."""
