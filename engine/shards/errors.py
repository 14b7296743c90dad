"""Coordination errors, one class per condition. The base class tells the caller what to do.

RetryableError: retry at the time `at`. StopShardError: abandon the shard. EscalateError: alert an operator, since state
or routing is wrong. MisuseError: fix the caller. InvariantBrokenError: stop the process before anything is stored.
Messages hold ids, counts and lengths, but never another tenant, a lease's owner, a payload's hash or a byte of a key.
"""

from __future__ import annotations

from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError


class StopShardError(PermanentError):
    """The caller no longer owns this shard, and must stop at once without writing anything more for it."""


class EscalateError(PermanentError):
    """A logic error or damaged state, which a correct caller of a consistent book never sees."""


class InvariantBrokenError(GossipError):
    """An invalid record was about to be stored. Nothing was stored, and the process must end."""


class _TimedError(RetryableError):
    def __init__(self, message: str, at: int | None = None) -> None:
        super().__init__(message, at)
        self.at = at
        """The logical time at which a retry can succeed, or None if that is unknown."""

    def __str__(self) -> str:
        return str(self.args[0])


class AlreadyLeasedError(_TimedError):
    """Another worker holds the shard until `at`."""


class LeaseExpiredError(_TimedError):
    """The deadline has passed: acquire again."""


class ResourceExhaustedError(_TimedError):
    """A store has no room just now. Raised by stores, never by the pure transitions."""


class NoneAvailableError(_TimedError):
    """Nothing to claim before `at`; None if nothing is being worked on either."""


class ThrottledError(_TimedError):
    """The worker's last claim was too recent. It may claim again at `at`."""


class StaleFenceError(StopShardError):
    """The lease was superseded by a newer one, of another worker or of the same."""


class ShardTerminalError(StopShardError):
    """The shard is done, split or parked, or its run has ended."""


class TenantMismatchError(EscalateError):
    """The record belongs to another tenant. The message names the caller's alone."""


class ShardNotFoundError(EscalateError):
    """No such shard of this tenant."""


class RunNotFoundError(EscalateError):
    """No such run of this tenant."""


class OpIdConflictError(MisuseError):
    """The operation id was already used with other arguments."""


class ClockError(MisuseError):
    """The logical time is zero or negative."""


class CheckpointMissingKeyError(MisuseError):
    """A checkpoint has a cursor without a key."""


class CursorRegressionError(MisuseError):
    """The cursor would go back."""


class CursorOutOfBoundsError(MisuseError):
    """The key is not in the shard's range."""


class CursorKeyTooLargeError(MisuseError):
    """The key is longer than any key may be."""


class CursorTokenTooLargeError(MisuseError):
    """The token is longer than any token may be."""


class SplitInvalidError(MisuseError):
    """The parts of a split do not cover the shard exactly, or there are too many or too few of them."""


class RangeInvalidError(MisuseError):
    """The bounds of a key range are equal, swapped or too long."""


class HintInvalidError(MisuseError):
    """A hint is malformed, or does not fit its range."""


class ManifestInvalidError(MisuseError):
    """The list of a run's initial shards is invalid."""


class RunConfigError(MisuseError):
    """A run's settings are invalid."""


class RunExistsError(MisuseError):
    """The run was created before."""


class RunConfigMismatchError(MisuseError):
    """The run was created before, with other settings."""


class RunTerminalError(StopShardError):
    """The run has ended."""


class RunStatusError(MisuseError):
    """The run's status does not allow this operation."""


class NotParkedError(MisuseError):
    """Only a parked shard can be unparked."""


class ShardLimitError(MisuseError):
    """The operation would make more shards than `scope` may have: run, tenant or book."""

    def __init__(self, message: str, scope: str) -> None:
        super().__init__(message, scope)
        self.scope = scope

    def __str__(self) -> str:
        return str(self.args[0])
