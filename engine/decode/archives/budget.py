"""Resource accounting for a root (outermost) archive, and the faults that abort an entry, an archive or the root."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from gossip.engine.decode.archives.model import ArchiveLimits

ENTRY, ARCHIVE, ROOT = 0, 1, 2
"""The scope of a fault: how much it aborts."""
HEADER_BYTES_MAX = 16 << 20
"""One header is held in memory, so it has this limit even where all together may be larger."""


class Fault(Exception):
    """Reading cannot continue. Raised at the point of failure, and again by every later attempt to read past it.

    `path` is set by the first handler that knows it. `reported` is set once a Problem has been yielded for the fault.
    """

    def __init__(self, reason: str, detail: str, scope: int = ENTRY) -> None:
        super().__init__(detail)
        self.reason = reason
        self.detail = detail
        self.scope = scope
        self.path: tuple[str, ...] | None = None
        self.reported = False


class NotAnArchiveError(Fault):
    """The content turned out not to be an archive. It is yielded raw, and no Problem is reported."""

    def __init__(self) -> None:
        super().__init__("", "")
        self.reported = True


class Budget:
    """The running totals of one root archive, checked against its limits."""

    def __init__(self, limits: ArchiveLimits, clock: Callable[[], float]) -> None:
        self.limits = limits
        self.halt: Fault | None = None
        self.held = 0
        self.windows = 0
        self._clock = clock
        self._deadline = clock() + limits.seconds_max
        self._entries = 0
        self._read = 0
        self._made = 0
        self._ceiling: int | None = None

    def stop(self, reason: str, detail: str) -> Fault:
        """Return the fault that aborts the root. Later calls return the same fault."""
        if self.halt is None:
            self.halt = Fault(reason, detail, ROOT)
        return self.halt

    def tick(self) -> None:
        """Raise Fault if the root has been aborted or the deadline has passed."""
        if self.halt is not None:
            raise self.halt
        if self._clock() > self._deadline:
            raise self.stop("timeout", f"more than {self.limits.seconds_max:g} s")

    def ceiling(self, root_bytes: int) -> None:
        """Record the size of the root, which caps the count of bytes read: rereading must not inflate it."""
        self._ceiling = root_bytes

    def took(self, count: int) -> None:
        """Record that `count` bytes of the root were read."""
        self._read += count
        if self._ceiling is not None and self._read > self._ceiling:
            self._read = self._ceiling

    def entry(self) -> None:
        """Count one entry. Raises Fault, with the scope of the root, if there are too many."""
        self.tick()
        self._entries += 1
        if self._entries > self.limits.entries_max:
            raise self.stop("too-many-entries", f"more than {self.limits.entries_max}")

    def made(self, count: int) -> Fault | None:
        """Count `count` bytes of output. Returns the fault that aborts the root if a limit is exceeded, else None."""
        self._made += count
        limits = self.limits
        if self._made > limits.root_bytes_max:
            return self.stop("too-large", f"more than {limits.root_bytes_max} bytes in all")
        if self._made > limits.ratio_floor_bytes and self._made > limits.ratio_max * max(self._read, 1):
            return self.stop("ratio", f"{self._made} bytes out of {self._read}")
        return None

    def window(self) -> int:
        """Return the bytes of memory that one more decoder may use."""
        return max(self.limits.window_bytes_max >> self.windows, 16 << 20)


class Layer:
    """The running totals of one archive, at any nesting level."""

    def __init__(self, budget: Budget, *, counted: bool = True) -> None:
        self.budget = budget
        self.limits = budget.limits
        self._counted = counted
        self._made = 0
        self._metadata = 0

    def entry(self, name_bytes: int = 0) -> None:
        """Count one entry whose headers hold `name_bytes` bytes beyond their fixed part."""
        self.budget.entry()
        self.metadata(name_bytes)

    def metadata(self, count: int) -> None:
        """Count header bytes before they are read. Raises Fault for this archive if there are too many."""
        self._metadata += count
        if count > HEADER_BYTES_MAX:
            raise Fault("too-large", f"more than {HEADER_BYTES_MAX} bytes of headers", ARCHIVE)
        if self._metadata > self.limits.metadata_bytes_max:
            raise Fault("too-large", f"more than {self.limits.metadata_bytes_max} bytes of headers", ARCHIVE)

    def charge(self, count: int) -> Fault | None:
        """Count `count` bytes of output. Returns the fault that aborts this archive or the root, or None."""
        if not self._counted:
            return None
        fault = self.budget.made(count)
        if fault is not None:
            return fault
        self._made += count
        if self._made > self.limits.archive_bytes_max:
            return Fault("too-large", f"more than {self.limits.archive_bytes_max} bytes in one archive", ARCHIVE)
        return None

    def drain(self, chunks: Iterator[bytes]) -> None:
        """Discard the unread rest of an entry to reach the next. Raises Fault if more than the entry is aborted."""
        try:
            for chunk in chunks:
                self.budget.tick()
                fault = self.charge(len(chunk))
                if fault is not None:
                    raise fault
        except Fault as fault:
            if fault.scope > ENTRY or fault.path is not None:
                raise
