"""Parts shared by the output formats: the output file or stream, and the base class that collects findings."""

from __future__ import annotations

import errno
import os
import stat
import sys
from abc import ABC, abstractmethod
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, BinaryIO, Final, NamedTuple

from gossip.connectors.report.display import visible
from gossip.connectors.report.terminal import columns_of
from gossip.schemas.errors import MisuseError, RetryableError
from gossip.schemas.finding import Finding, SecretKey

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from gossip.connectors.report.today import Today
    from gossip.schemas.errors import GossipError
    from gossip.schemas.excerpts import SourceLines
    from gossip.schemas.summary import Summary

STDOUT: Final = "-"
ADVICE: Final = (
    "Revoke the credential where it was issued and issue a new one; then take it out of the source. "
    "Deleting the line is not enough: the history and every copy of it keep the old value."
)
"""Remediation advice for any secret, for readers who see only the report."""
UPLOADED_MAX: Final = 25_000
"""Most findings in an uploaded file. GitHub accepts no more results, and GitLab no more than 30 MB of tests."""

_RETRYABLE: Final = frozenset(
    {
        errno.EAGAIN,
        errno.EBUSY,
        errno.EDQUOT,
        errno.EINTR,
        errno.EIO,
        errno.EMFILE,
        errno.ENFILE,
        errno.ENOMEM,
        errno.ENOSPC,
        errno.ESTALE,
        errno.ETIMEDOUT,
    }
)
"""Errors that can clear without a change to the command. Any other error calls for a different output."""

_TRY_SPACE: Final = "free some space and run again, or choose another place"
_TRY_ELSEWHERE: Final = "choose a place that you may write to"
_TRY: Final = {
    errno.EACCES: _TRY_ELSEWHERE,
    errno.EDQUOT: _TRY_SPACE,
    errno.EISDIR: "name a file inside it",
    errno.ENAMETOOLONG: "choose a shorter name",
    errno.ENOENT: "create its folder first, or choose another one",
    errno.ENOSPC: _TRY_SPACE,
    errno.ENOTDIR: "a part of the path is a file; choose another folder",
    errno.EPERM: _TRY_ELSEWHERE,
    errno.EROFS: _TRY_ELSEWHERE,
}


class Options(NamedTuple):
    """Settings for the content and appearance of a report."""

    color: bool | None = None
    """None means colour on a terminal, unless NO_COLOR is set or the terminal is dumb."""
    debug: bool = False
    """Show ids and offsets too."""
    rules: str | None = None
    """The scan's rule file, which supplies rotation advice; None for the built-in rules."""
    changes: bool = False
    """Whether the scan covered only what a change adds."""
    verified: bool = False
    """Whether the scan verifies secrets. Tables then have liveness columns, even if no finding fills them."""
    today: Callable[[Sequence[Finding], Summary], Mapping[SecretKey, Today]] | None = None
    """Returns the current state of the secrets of some findings, by their keys."""
    lines: Callable[[Sequence[Finding], Summary], SourceLines] | None = None
    """Makes a reader for the source lines of all findings of a scan."""

    def states(self, findings: Sequence[Finding], summary: Summary) -> Mapping[SecretKey, Today]:
        """Return the current state of each secret, by its key. Without `today`, it is unknown."""
        from gossip.connectors.report.today import Today

        return self.today(findings, summary) if self.today else {one.secret_key: Today("", ()) for one in findings}


class Output:
    """Destination of a report: standard output, a file that is replaced atomically, or a file written in place.

    - No path, or `-`: standard output. It is flushed, never closed.
    - A path: content goes to a temporary file in the same folder, which replaces the file (keeping its mode) in
      `commit`. A reader sees the old file or the whole new one. The temporary file does not exist before the first
      write, so a scan of that folder does not find its own unfinished report.
    - A path with `streamed`, or one that is not a regular file (`/dev/null`, a named pipe: renaming over it would break
      it): written in place.

    The constructor checks that the file can be created, so that a long scan does not fail at its end. An OSError is
    raised as RetryableError or MisuseError, except BrokenPipeError, which passes unchanged.
    """

    def __init__(self, path: str | None = None, *, streamed: bool = False, stream: BinaryIO | None = None) -> None:
        self._path = None if path == STDOUT else path
        self._final: str | None = None
        """Path that the temporary file is renamed to; None if no temporary file is used."""
        self._temporary: str | None = None
        self._stream: BinaryIO | None = None
        if self._path is None:
            self._stream = stream or self._standard()
        else:
            with self._guard("open"):
                self._open(self._path, streamed=streamed)

    @property
    def is_terminal(self) -> bool:
        """Whether the output is a terminal."""
        return self._stream is not None and self._stream.isatty()

    @property
    def columns(self) -> int | None:
        """The width of a terminal; None for any other output."""
        return columns_of(self._stream)

    def write(self, data: bytes) -> None:
        """Append `data`; it may stay in a buffer until `flush` or `commit`."""
        with self._guard("write"):
            if self._stream is None:
                self._stream = self._make_temporary()
            self._stream.write(data)

    def flush(self) -> None:
        """Flush the buffer, so that the reader of a streamed output sees what was written."""
        with self._guard("write"):
            if self._stream is not None:
                self._stream.flush()

    def commit(self) -> None:
        """Flush everything and move the file into place. If nothing was written, the file is empty."""
        self.write(b"")
        self.flush()
        if self._path is None or self._stream is None:
            return
        with self._guard("write"):
            if self._temporary is not None and self._final is not None:
                # Some file systems report a full disk only here; after the rename it would be too late.
                os.fsync(self._stream.fileno())
                self._stream.close()
                # os.replace, because both paths are strings and `Path.replace` would add nothing.
                os.replace(self._temporary, self._final)
                self._temporary = None
            else:
                self._stream.close()

    def abort(self) -> None:
        """Delete the temporary file; a file written in place keeps its content. Never raises."""
        if self._path is None:
            return
        if self._stream is not None:
            with suppress(OSError):
                self._stream.close()
        if self._temporary is not None:
            with suppress(OSError):
                os.unlink(self._temporary)
            self._temporary = None

    @staticmethod
    def _standard() -> BinaryIO:
        if sys.stdout is None:
            raise MisuseError("cannot open standard output: it is closed; open it, or choose a file")
        return sys.stdout.buffer

    def _silence(self) -> None:
        """Redirect a failed stdout to /dev/null, or Python would report the error again when it flushes at exit."""
        if sys.stdout is not None and self._stream is sys.stdout.buffer:
            with suppress(OSError, ValueError):
                os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())

    def _open(self, path: str, *, streamed: bool) -> None:
        try:
            info = os.stat(path)
        except FileNotFoundError:
            info = None
        if info is not None and stat.S_ISDIR(info.st_mode):
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if streamed or (info is not None and not stat.S_ISREG(info.st_mode)):
            self._stream = open(path, "wb")  # noqa: SIM115 - closed by commit and abort
            return
        # If the path is a symlink, the link stays and the file it points to is replaced.
        self._final = os.path.realpath(path)
        # The rename would succeed over a file that its owner has protected.
        if info is not None and not os.access(self._final, os.W_OK):
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES))
        self._make_temporary().close()
        if self._temporary is not None:
            os.unlink(self._temporary)
            self._temporary = None

    def _make_temporary(self) -> BinaryIO:
        final = self._final
        assert final is not None
        # Not the file's name with a suffix: that could be too long. Not `tempfile`: its mode ignores the umask.
        temporary = os.path.join(os.path.dirname(final), f".gossip-{os.urandom(8).hex()}.tmp")
        self._temporary = temporary  # set first: a signal may arrive as soon as the file exists
        handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o666)
        with suppress(OSError):
            os.fchmod(handle, stat.S_IMODE(os.stat(final).st_mode))
        return os.fdopen(handle, "wb")

    @contextmanager
    def _guard(self, doing: str) -> Iterator[None]:
        try:
            yield
        except BrokenPipeError:
            self._silence()
            self.abort()
            raise
        except OSError as error:
            self._silence()
            self.abort()
            raise self._explained(doing, error) from error
        except SystemExit:  # a signal ends the command
            self.abort()
            raise

    def _explained(self, doing: str, error: OSError) -> GossipError:
        code = error.errno or 0
        where = "standard output" if self._path is None else f"the output '{visible(self._path)}'"
        why = (error.strerror or type(error).__name__).lower()
        message = f"cannot {doing} {where}: {why}; {_TRY.get(code, 'choose another output')}"
        return RetryableError(message) if code in _RETRYABLE else MisuseError(message)


def foremost(findings: list[Finding], summary: Summary, options: Options) -> list[Finding]:
    """Return at most UPLOADED_MAX findings in their original order. The best place of each secret is preferred, and
    then the most urgent secrets.
    """
    if len(findings) <= UPLOADED_MAX:
        return findings
    from gossip.connectors.report.merging import best_place
    from gossip.connectors.report.rows import row_of, urgency
    from gossip.connectors.report.today import by_secret

    secrets, states = by_secret(findings), options.states(findings, summary)
    best = {key: best_place(found) for key, found in secrets.items()}
    order = {key: urgency(row_of(found, states[key])) for key, found in secrets.items()}
    ranks = ((one is not best[one.secret_key], order[one.secret_key], index) for index, one in enumerate(findings))
    return [findings[index] for index in sorted(index for *_, index in sorted(ranks)[:UPLOADED_MAX])]


class CollectingReporter(ABC):
    """Base of formats that are one document: findings are kept, sorted and written in `close`.

    Memory grows with the findings (about 2 KiB each), not with what was scanned; the document itself is written piece
    by piece. The order of the findings does not depend on the order of their arrival.
    """

    def __init__(self, output: Output, options: Options | None = None) -> None:
        self._output = output
        self._options = options or Options()
        self._findings: list[Finding] = []

    def finding(self, finding: Finding, /) -> None:
        """Keep the finding."""
        self._findings.append(finding)

    def close(self, summary: Summary) -> None:
        """Sort the findings, write the document and move it into place."""
        self._findings.sort(key=Finding.sort_key)
        for piece in self.pieces(self._findings, summary):
            self._output.write(piece)
        self._output.commit()
        self._findings.clear()

    def abort(self) -> None:
        """Forget the findings; a file that was there stays as it was."""
        self._findings.clear()
        self._output.abort()

    @abstractmethod
    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the document in pieces. `findings` are sorted and must not be changed."""
