"""Scanning from a program: `from gossip import Scanner`.

>>> from gossip import Scanner
>>> scanned = Scanner().scan_text("key = 'AKIA" + "Z7QXM2LT4WBN6RKD'", name="settings.py")
>>> [(found.rule_id, found.path, found.line, found.preview) for found in scanned.findings]
[('aws-access-key-id', 'settings.py', 1, 'AKIA...(20)')]
>>> scanned.complete
True
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from mmap import mmap
from types import UnionType
from typing import Any, BinaryIO, cast

from blake3 import blake3

from gossip.connectors.disk.reading import open_file
from gossip.connectors.git.detect import is_repository
from gossip.engine.findings import display_path
from gossip.flows.run.baseline import Collected, known_secrets
from gossip.flows.run.config import config_of, scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.targets.sources import OpenedSources
from gossip.operators.content import scan_unit
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.options import keywords, options_of
from gossip.schemas.protocols import Document, Opened, Skip
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, Place, PlanReport, ScanUnit, Target

_TARGET = "memory"
_READ_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class Scanned:
    """What one call found."""

    findings: tuple[Finding, ...]
    """By place."""
    losses: tuple[Loss, ...]
    """What was not scanned, though it should have been, and why. Never a byte of a document."""
    documents: int
    bytes: int
    """Content that was read, before archives and encodings were opened."""
    skipped: tuple[str, ...] = ()
    """What was left out by choice: `binary` content, unless `scan_binary` is set."""

    @property
    def complete(self) -> bool:
        """Whether everything was scanned but for what was `skipped`: only then no finding means that there is none."""
        return not self.losses


class Scanner:
    """Finds secrets in what a program has in memory or names. Safe to use from several threads at once.

    Building one takes about 50 ms if the compiled rules are cached, and seconds if they are not. The first call in
    each further thread takes up to 50 ms more. Ids of findings are those of `gossip scan`
    under the same tenant key; what is no folder or repository belongs to a target named `memory`.
    """

    @keywords(options_of(Detection, "library"))
    def __init__(
        self,
        *,
        rules: str | os.PathLike[str] | None = None,
        tenant_key: bytes | None = None,
        enable_rules: Iterable[str] = (),
        disable_rules: Iterable[str] = (),
        baseline: str | os.PathLike[str] | None = None,
        **settings: Any,
    ) -> None:
        """`rules`: a rule file instead of the built-in rules. `show_secrets` fills `Finding.secret`. `tenant_key`: 32
        bytes that key the secret hashes. Everything else is as the option of `gossip scan`. Raises MisuseError.
        """
        _check_kind(bytes | bytearray | memoryview | None, "32 bytes", tenant_key=tenant_key)
        _check_kind(str | os.PathLike | None, "the path of a file", rules=rules, baseline=baseline)
        for name, value in settings.items():
            _check_setting(name, value)
        path = None if rules is None else os.fspath(rules)
        detection = Detection(
            rules=path, enabled_rules=_names(enable_rules), disabled_rules=_names(disable_rules), **settings
        )
        self._config = config_of(detection, Target(_TARGET, _TARGET, _TARGET), tenant_key=tenant_key)
        self._known = None if baseline is None else known_secrets(os.fspath(baseline))
        if self._known is not None:
            self._known.check_key(self._config.tenant_key)
        self._worker = Scan(self._config, sources=lambda _target: _Given()).worker

    def scan_bytes(self, data: bytes | bytearray | memoryview | mmap, name: str = "") -> Scanned:
        """Scan bytes as the content of a document. Its name tells what kind it may be, and counts for path rules."""
        return self.scan_stream((data,), name)

    def scan_text(self, text: str, name: str = "") -> Scanned:
        """Scan text; offsets are those of its UTF-8."""
        return self.scan_bytes(text.encode("utf-8", "surrogateescape"), name)

    def scan_stream(
        self, stream: BinaryIO | Iterable[bytes | bytearray | memoryview | mmap], name: str = ""
    ) -> Scanned:
        """Scan what a binary stream, or chunks of any size, hold. Memory does not grow with it. What fails is a loss,
        and what came before is scanned.
        """
        # `read` may lose what it has already when it fails; `read1` gives that first.
        read = getattr(stream, "read1", None) or getattr(stream, "read", None)
        chunks = iter(partial(read, _READ_BYTES), b"") if read else iter(cast("Iterable[bytes]", stream))
        path = os.fsencode(name)
        digest = blake3()
        failed: list[Loss] = []

        def hashed() -> Iterator[bytes]:
            try:
                for chunk in chunks:
                    data = bytes(memoryview(chunk))  # no number, of which `bytes` would make zeros
                    digest.update(data)
                    yield data
            except Exception as err:  # a stream is whatever a program has, and fails in its own ways
                failed.append(Loss("unreadable", name or "-", f"{type(err).__name__}: {err}".rstrip(": ")))

        document = Document(name or "-", hashed(), version=digest.digest, place=lambda: Place(path), path=path)
        return self._scanned(chain((document,), failed))

    def scan_file(self, path: str | os.PathLike[str]) -> Scanned:
        """Scan one regular file, also by a link. Whatever else is there, or is not, is a loss."""
        raw = os.fsencode(path)
        opened = open_file(os.path.realpath(raw), raw)
        other = Loss("unreadable", display_path(raw), "not a regular file")
        return self._scanned(other if isinstance(each, Skip) else each for each in opened)

    def scan_folder(self, path: str | os.PathLike[str]) -> Scanned:
        """Scan all files below a folder, as `gossip scan --no-git` does. Raises MisuseError for what is no folder."""
        return self._scan_target(path, no_git=True)

    def scan_repository(self, path: str | os.PathLike[str], *, since: str | None = None) -> Scanned:
        """Scan the history of a Git repository on this machine, and the files that no commit holds; with `since`, what
        HEAD has and that revision has not. Raises MisuseError for what is no repository, or no revision.
        """
        if not is_repository(os.fspath(path)):
            raise MisuseError(f"{os.fspath(path)}: not the root of a Git repository; scan_folder reads plain files")
        return self._scan_target(path, mode="history" if since is None else "since", since=since)

    def _scan_target(self, path: str | os.PathLike[str], **choice: Any) -> Scanned:
        """Scan in this thread. Signals, standard streams and the heap are left as the program has set them."""
        name = os.fspath(path)
        if not os.path.isdir(name):
            raise MisuseError(f"{name}: no such folder")
        # By its absolute path, a folder is never taken for a URL, or for standard input.
        (target,) = scan_config([os.path.abspath(name)], **choice).targets
        config = replace(self._config, targets=(replace(target, name=name),))
        scan = Scan(config, sources=OpenedSources(config.targets), detector=self._worker.tools.detector)
        summary = scan.run(collected := Collected(), self._known)
        found = tuple(sorted(collected.findings, key=Finding.sort_key))
        skipped = tuple(sorted(summary.skipped))
        return Scanned(found, tuple(summary.losses_named), summary.documents, summary.bytes, skipped)

    def _scanned(self, opened: Iterator[Opened]) -> Scanned:
        result = scan_unit(self._worker.tools, ScanUnit(0, _TARGET, opened))
        found = [finding for finding in result.findings if finding.confidence >= self._config.min_confidence]
        if self._known is not None:
            found = [finding for finding in found if not self._known.covers(finding)]
        found.sort(key=lambda finding: (finding.start, finding.end, finding.rule_id, finding.occurrence_id))
        return Scanned(
            tuple(found),
            tuple(result.losses),
            result.totals.documents,
            result.totals.bytes,
            tuple(sorted(result.totals.skipped)),
        )


def _check_setting(name: str, value: Any) -> None:
    """Raises MisuseError for a value that the option of this name does not take."""
    one = DETECTION_OPTIONS[name]
    low, high = one.bounds or (None, None)
    if isinstance(one.default, bool):
        _check_kind(int | None, "True or False", **{name: value})
    elif one.choices and value not in one.choices:
        raise MisuseError(f"{name}={value!r}: must be one of {', '.join(one.choices)}")
    elif low is not None and high is not None and value != one.default and value not in range(low, high + 1):
        raise MisuseError(f"{name}={value!r}: must be a number from {low} to {high}")


def _check_kind(kind: UnionType | type, wanted: str, **settings: object) -> None:
    """Raises MisuseError for a setting of another kind: the text "false" of a configuration file would mean true."""
    for name, value in settings.items():
        if not isinstance(value, kind):
            raise MisuseError(f"{name}: must be {wanted}, not a {type(value).__name__}")


def _names(rules: Iterable[str]) -> tuple[str, ...]:
    """Names of rules; a text by itself is one name, not its letters."""
    return (rules,) if isinstance(rules, str) else tuple(rules)


class _Given:
    """The source of units whose payload is what is to be scanned."""

    connector = "memory"
    instance = b""

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Nothing: units come from calls."""
        yield PlanReport(0, 0, 0, 0)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """What the call was given."""
        return cast("Iterator[Opened]", unit.payload)
