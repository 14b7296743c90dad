"""The error classes. A caller decides what to do next from the class alone, never from the message.

A message says what failed, where, with which value, and what to try. It never holds a secret or scanned content.
"""

from __future__ import annotations

from gossip.schemas.credentials import without_credentials


class GossipError(Exception):
    """Base of every error that Gossip raises on purpose. `str(error)` is one line, fit for a terminal."""

    loss_kind = "unreadable"
    """Kind of the loss that is reported if the error kept something from being scanned."""
    permanent = False

    def __init__(self, *args: object) -> None:
        """Remove logins from the message, because it often repeats what was typed or what a library said."""
        super().__init__(*(without_credentials(one, message=True) if isinstance(one, str) else one for one in args))


class Interruption(Exception):
    """A request to stop. A signal can raise it anywhere, so code that catches every exception must re-raise it."""


class RetryableError(GossipError):
    """The same call may succeed later: a network time-out, a locked repository, a full disk that may be cleared."""


class PermanentError(GossipError):
    """The same call will fail again on the same input: a damaged object, a denied permission, an unknown format."""

    permanent = True


class FencedError(PermanentError):
    """Another execution took over a shard or partition. This one must stop; the other redoes its uncommitted work."""


class MisuseError(GossipError):
    """The request cannot be carried out: a wrong option, a bad rule file, no such path. Exit code 2."""

    permanent = True


class MissingRefError(MisuseError):
    """A repository lacks the selected refs. In a list of targets this is only a loss."""


def is_permanent(err: BaseException) -> bool:
    """Whether a retry is pointless. Unforeseen errors (a full disk, no memory, a bug) count as transient."""
    return isinstance(err, GossipError) and err.permanent
