"""What a store's error means: whether to ask again, what is lost, and one line for people.

Only an answer that says so means "not there"; every other failure leaves that unknown. Libraries word their errors with
URLs, signatures and answers of servers, so nothing of their texts is shown: the line is made of the status, the store's
error code and the kind of the error.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass

from gossip.connectors.objects.traces import Traces, seconds_asked, traces_of
from gossip.schemas.errors import GossipError, PermanentError, RetryableError

_TRANSIENT_STATUS = frozenset({408, 425, 429, *range(500, 600)}) - {501, 505, 511}
_TRANSIENT_CODES = frozenset(
    {"InternalError", "RequestTimeout", "ServiceUnavailable", "SlowDown", "Throttling", "ThrottlingException"}
    | {"TooManyRequests", "OperationTimedOut", "ServerBusy"}
)
_EXPIRED = frozenset({"ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired", "RequestExpired"})
_REFUSED = frozenset(
    {"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "AuthorizationHeaderMalformed"}
    | {"AuthenticationFailed", "InvalidClientTokenId", "AuthenticationException", "BadHostKeyException"}
)
_NO_BUCKET = frozenset({"ContainerNotFound", "InvalidBucketName", "NoSuchBucket"})
_CHANGED = frozenset({"PreconditionFailed", "ConditionNotMet", "InvalidRange"})
_ARCHIVED = frozenset({"BlobArchived", "InvalidObjectState"})
_NO_LOGIN = frozenset(
    {"NoCredentialsError", "PartialCredentialsError", "CredentialRetrievalError", "TokenRetrievalError"}
    | {"DefaultCredentialsError", "ProfileNotFound", "SSOTokenLoadError", "UnauthorizedSSOTokenError", "RefreshError"}
)
_TRANSIENT_TYPES = frozenset(
    {"ClientConnectionError", "ClientPayloadError", "ConnectionError", "EOFError", "HTTPClientError", "IncompleteRead"}
    | {"IncompleteReadError", "ProtocolError", "ResponseParserError", "ServiceRequestError", "ServiceResponseError"}
    | {"SSHException", "Timeout", "TimeoutError", "TransportError", "error_temp"}
)
_UNREACHABLE = frozenset(
    {"ClientConnectorError", "ConnectTimeout", "ConnectTimeoutError", "ConnectionRefusedError", "NewConnectionError"}
    | {"ConnectionTimeoutError", "EndpointConnectionError", "NoValidConnectionsError", "gaierror"}
    | {"ProxyConnectionError"}
)
_CERTIFICATE = frozenset({"ClientConnectorCertificateError", "SSLCertVerificationError"})
_MISSING = frozenset({"FileNotFoundError", "NotADirectoryError"})
CHANGED = "changed while it was read; the next scan reads it anew"


class ChangedError(RetryableError):
    """An object became another one while it was read."""

    loss_kind = "changed"


class GoneError(RetryableError):
    """An object that was listed is not there any more."""

    loss_kind = "vanished"


class NotThereError(PermanentError):
    """What a target names does not exist."""


class DeniedError(PermanentError):
    """The credentials may not do that."""


class StatusError(Exception):
    """An answer with the status of an error, to a request that no library has judged."""

    def __init__(self, status: int, headers: Mapping[str, str], code: str | None = None) -> None:
        super().__init__(status)
        self.status, self.headers, self.error_code = status, headers, code


class CutShortError(Exception):
    """Less came than there is. Its text is ours."""


class ForeignError(Exception):
    """The answer is not the store's: a login page, an error page, another service's. Its text is ours."""


class RateLimitError(Exception):
    """A service takes no more requests for so many seconds. `name`: of the limit."""

    def __init__(self, name: str, seconds: float, advice: str) -> None:
        super().__init__(name)
        self.seconds, self.advice = seconds, advice


@dataclass(frozen=True, slots=True)
class Problem:
    """An error of a library, judged."""

    kind: type[GossipError]
    cause: str
    advice: str = ""
    transient: bool = False
    """The same request may succeed in a moment."""
    wait: float | None = None
    """Seconds after which the server wants to be asked again."""
    of_all: bool = False
    """That holds for all requests to it."""
    unreachable: bool = False

    def error(self, where: str) -> GossipError:
        """As an error of ours. `where` is shown, and holds no login."""
        return self.kind(f"{where}: {self.cause}" + (f"; {self.advice}" if self.advice else ""))


def judged(err: BaseException, *, listed: bool = True) -> Problem:
    """What an error of a store means. `listed`: it is about an object that a listing named."""
    if isinstance(err, CutShortError):
        return Problem(RetryableError, str(err), "try again", transient=True)
    if isinstance(err, ForeignError):
        return Problem(PermanentError, str(err), "check the address, the login and what stands before the server")
    if isinstance(err, RateLimitError):
        cause = f"{err} is reached until {_clock(err.seconds)}"
        return Problem(RetryableError, cause, err.advice, transient=True, wait=err.seconds, of_all=True)
    traces = traces_of(err)
    problem = _of_object(traces) or _of_access(traces) or _of_connection(traces) or _of_load(traces)
    if problem is not None:
        return problem
    if traces.status in (404, 410) or (traces.status is None and _says_missing(traces)):
        gone = Problem(GoneError, "gone since it was listed")
        return gone if listed else Problem(NotThereError, "nothing there", "check the name")
    return Problem(PermanentError, f"cannot be read ({traces.said})")


def _says_missing(traces: Traces) -> bool:
    """Whether a file system says so itself, and not of whatever error it met. Some look a name up to know it."""
    own = isinstance(traces.chain[-1], FileNotFoundError | NotADirectoryError | LookupError)
    return bool(traces.names & _MISSING) and (own or "StopIteration" in traces.names)


def _of_object(traces: Traces) -> Problem | None:
    if traces.status in (412, 416) or traces.code in _CHANGED:
        return Problem(ChangedError, CHANGED)
    if traces.code in _NO_BUCKET:
        return Problem(NotThereError, "no such bucket", "check its name and the endpoint")
    if traces.code in _ARCHIVED:
        return Problem(PermanentError, "archived", "restore it to have it scanned")
    if traces.code == "BlobBeingRehydrated":
        return Problem(PermanentError, "archived, and being restored", "scan it when that is done")
    if "TooManyRedirects" in traces.names:
        return Problem(PermanentError, "its redirects have no end")
    if "ContentEncodingError" in traces.names:
        return Problem(PermanentError, "it is not packed as its Content-Encoding says")
    return None


def _of_access(traces: Traces) -> Problem | None:
    said = traces.said
    if traces.code in _EXPIRED:
        return Problem(PermanentError, f"the credentials have expired ({said})", "log in again")
    if traces.code in _REFUSED or traces.names & _REFUSED or traces.status == 401:
        return Problem(PermanentError, f"the credentials are not accepted ({said})", "check which ones are used")
    if traces.names & _NO_LOGIN or (traces.status is None and "ClientAuthenticationError" in traces.names):
        return Problem(PermanentError, f"no usable credentials ({said})", "log in, or set the provider's variables")
    if traces.code == "RequestTimeTooSkewed":
        return Problem(PermanentError, f"the clocks differ too much ({said})", "set this machine's")
    denied = traces.status == 403 or (traces.status is None and "PermissionError" in traces.names)
    if denied and traces.code not in _TRANSIENT_CODES and not _limited(traces):
        return Problem(DeniedError, f"permission denied ({said})", "check what the credentials may read")
    return None


def _of_connection(traces: Traces) -> Problem | None:
    if traces.names & _CERTIFICATE:
        return Problem(
            PermanentError, "the server's certificate is not trusted", "check the address, and who signed it"
        )
    if traces.status is None and traces.names & _UNREACHABLE:
        said = "no such host" if "gaierror" in traces.names else traces.said
        cause = f"the server cannot be reached ({said})"
        return Problem(RetryableError, cause, "is it up?", transient=True, unreachable=True)
    return None


def _of_load(traces: Traces) -> Problem | None:
    broken = traces.status is None and traces.names & _TRANSIENT_TYPES
    if not (broken or traces.status in _TRANSIENT_STATUS or traces.code in _TRANSIENT_CODES or _limited(traces)):
        return None
    wait = seconds_asked(traces.headers)
    advice = f"try again after {_clock(wait)}" if wait else "try again"
    return Problem(RetryableError, traces.said, advice, transient=True, wait=wait, of_all=_limited(traces))


def _limited(traces: Traces) -> bool:
    """Whether an answer says that there were too many requests."""
    return traces.status == 429 or (traces.status == 403 and seconds_asked(traces.headers) is not None)


def _clock(seconds: float) -> str:
    """The time of day in so many seconds."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(time.time() + seconds))
