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
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from mmap import mmap
from types import UnionType
from typing import Any, BinaryIO, cast

from blake3 import blake3

from gossip.connectors.disk.reading import open_file
from gossip.connectors.files.spellings import excludes_file
from gossip.connectors.git.detect import is_repository
from gossip.engine.findings import display_path
from gossip.flows.run.baseline import Collected, known_secrets
from gossip.flows.run.config import config_of, scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.sources import OpenedSources
from gossip.operators.content import scan_unit
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.options import keywords, options_of
from gossip.schemas.protocols import Document, Opened, Skip
from gossip.schemas.selection import EXCLUDED, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, Place, PlanReport, ScanUnit, Target

_TARGET = "memory"
_READ_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class Scanned:
    """The result of one call of a `Scanner`."""

    findings: tuple[Finding, ...]
    """The findings, ordered by location."""
    losses: tuple[Loss, ...]
    """Content that should have been scanned but was not, with the reasons. A loss never quotes a document."""
    documents: int
    bytes: int
    """The number of bytes read, before archives were unpacked and encodings decoded."""
    skipped: tuple[str, ...] = ()
    """The kinds of content that were skipped on purpose: `binary`, `excluded` or `oversized`, for example."""

    @property
    def complete(self) -> bool:
        """Whether everything except `skipped` content was scanned. If not, secrets may have been missed."""
        return not self.losses


_EXCLUDED = Scanned((), (), 0, 0, (EXCLUDED,))


class Scanner:
    """Finds secrets in bytes, text, streams, files, folders and repositories. It is thread-safe.

    Creating one takes about 50 ms if the compiled rules are cached, and seconds otherwise. The first call in each
    additional thread takes up to 50 ms more. Finding ids equal those of `gossip scan` under the same tenant key.
    Content other than a folder or a repository belongs to a target named `memory`.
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
        """Compile the rules. Raises MisuseError.

        `rules` is a rule file that replaces the built-in rules. `tenant_key` is the 32-byte key for hashing secrets.
        `show_secrets` fills `Finding.secret`. The other arguments match the options of `gossip scan`.
        """
        self._config = library_config(rules, tenant_key, enable_rules, disable_rules, baseline, settings)
        self._known = None if baseline is None else known_secrets(os.fspath(baseline))
        if self._known is not None:
            self._known.check_key(self._config.tenant_key)
        self._worker = Scan(self._config, sources=lambda _target: _PayloadSource()).worker

    def scan_bytes(self, data: bytes | bytearray | memoryview | mmap, name: str = "") -> Scanned:
        """Scan bytes as one document. `name` hints at the document's type, and path rules are applied to it."""
        return self._scan_stream((data,), name, memoryview(data).nbytes if self._config.max_file_size else None)

    def scan_text(self, text: str, name: str = "") -> Scanned:
        """Scan text. Offsets refer to its UTF-8 encoding."""
        return self.scan_bytes(text.encode("utf-8", "surrogateescape"), name)

    def scan_stream(
        self, stream: BinaryIO | Iterable[bytes | bytearray | memoryview | mmap], name: str = ""
    ) -> Scanned:
        """Scan a binary stream, or an iterable of chunks of any size, in bounded memory.

        An error of the stream is reported as a loss, and the content before it is still scanned.
        """
        return self._scan_stream(stream, name, None)

    def _scan_stream(self, stream: BinaryIO | Iterable[Any], name: str, size: int | None) -> Scanned:
        if name and self._worker.tools.selection.excludes(os.fsencode(os.path.normpath(name)).lstrip(b"/")):
            return _EXCLUDED
        # When `read` fails, it may drop bytes that it has buffered; `read1` returns them first.
        read = getattr(stream, "read1", None) or getattr(stream, "read", None)
        chunks = iter(partial(read, _READ_BYTES), b"") if read else iter(cast("Iterable[bytes]", stream))
        path = os.fsencode(name)
        digest = blake3()
        failed: list[Loss] = []

        def hashed() -> Iterator[bytes]:
            try:
                for chunk in chunks:
                    data = bytes(memoryview(chunk))  # rejects an int, which `bytes` would turn into zeros
                    digest.update(data)
                    yield data
            except Exception as err:  # the caller's stream may raise anything
                failed.append(Loss("unreadable", name or "-", f"{type(err).__name__}: {err}".rstrip(": ")))

        document = Document(name or "-", hashed(), digest.digest, place=lambda: Place(path), path=path, size=size)
        return self._scanned(chain((document,), failed))

    def scan_file(self, path: str | os.PathLike[str]) -> Scanned:
        """Scan one regular file, following symbolic links. A missing file, or any other kind of file, is a loss."""
        raw = os.fsencode(path)
        if excludes_file(self._worker.tools.selection, raw):
            return _EXCLUDED
        opened = open_file(os.path.realpath(raw), raw)
        other = Loss("unreadable", display_path(raw), "not a regular file")
        return self._scanned(other if isinstance(each, Skip) else each for each in opened)

    def scan_folder(self, path: str | os.PathLike[str]) -> Scanned:
        """Scan all files below a folder, as `gossip scan --no-git` does. Raises MisuseError if it is not a folder."""
        return self._scan_target(path, no_git=True)

    def scan_repository(self, path: str | os.PathLike[str], *, since: str | None = None) -> Scanned:
        """Scan a local Git repository's history and uncommitted files.

        With `since`, scan only what HEAD adds to that revision. Raises MisuseError for a wrong path or revision.
        """
        if is_organisation(os.fsdecode(path)):
            raise MisuseError("a Scanner reads local repositories; give an org:// name to gossip.dataflow.Scan")
        if not is_repository(os.fspath(path)):
            raise MisuseError(f"{os.fspath(path)}: not the root of a Git repository; scan_folder reads plain files")
        return self._scan_target(path, mode="history" if since is None else "since", since=since)

    def _scan_target(self, path: str | os.PathLike[str], **choice: Any) -> Scanned:
        """Scan in this thread. Signals, standard streams and the heap are left as the program has set them."""
        name = os.fspath(path)
        if not os.path.isdir(name):
            raise MisuseError(f"{name}: no such folder")
        # An absolute path is never mistaken for a URL or for standard input.
        (target,) = scan_config([os.path.abspath(name)], **choice).targets
        config = replace(self._config, targets=(replace(target, name=name),))
        with closing(OpenedSources(config.targets)) as sources:
            scan = Scan(config, sources=sources, detector=self._worker.tools.detector)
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


def library_config(
    rules: str | os.PathLike[str] | None,
    tenant_key: bytes | None,
    enable_rules: Iterable[str],
    disable_rules: Iterable[str],
    baseline: str | os.PathLike[str] | None,
    settings: dict[str, Any],
) -> ScanConfig:
    """The configuration for the keywords of `Scanner`, with content in memory as its target. Raises MisuseError."""
    _check_type(bytes | bytearray | memoryview | None, "32 bytes", tenant_key=tenant_key)
    _check_type(str | os.PathLike | None, "the path of a file", rules=rules, baseline=baseline)
    for name, value in settings.items():
        _check_setting(name, value)
    settings = settings | _filter_settings(**settings)
    path = os.fspath(rules) if rules else None
    detection = Detection(
        rules=path, enabled_rules=_names(enable_rules), disabled_rules=_names(disable_rules), **settings
    )
    return config_of(detection, Target(_TARGET, _TARGET, _TARGET), tenant_key=tenant_key)


def _filter_settings(
    exclude: Any = (), include: Any = (), exclude_paths: Any = None, max_file_size: Any = None, **_others: Any
) -> dict[str, Any]:
    """The keywords that select files, with the types that `Detection` has for them. Raises MisuseError."""
    _check_type(str | os.PathLike | None, "the path of a file", exclude_paths=exclude_paths)
    _check_type(str | None, 'a text with a unit, such as "10MB"', max_file_size=max_file_size)
    found: dict[str, Any] = {"exclude_paths": None if exclude_paths is None else os.fsdecode(exclude_paths)}
    for name, patterns in (("exclude", exclude), ("include", include)):
        _check_type(str | list | tuple | None, "a pattern or a list of patterns", **{name: patterns})
        found[name] = () if patterns is None else _names(patterns)
        for pattern in found[name]:
            _check_type(str, "a text", **{f"each pattern of {name}": pattern})
    return found


def _check_setting(name: str, value: Any) -> None:
    """Raise MisuseError if the option of this name does not accept the value."""
    one = DETECTION_OPTIONS[name]
    low, high = one.bounds or (None, None)
    if isinstance(one.default, bool):
        _check_type(int | None, "True or False", **{name: value})
    elif one.choices and value not in one.choices:
        raise MisuseError(f"{name}={value!r}: must be one of {', '.join(one.choices)}")
    elif low is not None and high is not None and value != one.default and value not in range(low, high + 1):
        raise MisuseError(f"{name}={value!r}: must be a number from {low} to {high}")


def _check_type(kind: UnionType | type, wanted: str, **settings: object) -> None:
    """Raise MisuseError for a setting of the wrong type: the string "false" from a config file would count as true."""
    for name, value in settings.items():
        if not isinstance(value, kind):
            raise MisuseError(f"{name}: must be {wanted}, not a {type(value).__name__}")


def _names(rules: Iterable[str]) -> tuple[str, ...]:
    """Rule names or patterns as a tuple. A single string is one item, not a sequence of letters."""
    return (rules,) if isinstance(rules, str) else tuple(rules)


class _PayloadSource:
    """A source whose units carry the content to scan as their payload."""

    connector = "memory"
    instance = b""

    def select(self, selection: Selection) -> None:
        """Do nothing: the scanner's methods check a name before they create its unit."""

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """An empty plan: the scanner's methods create the units."""
        yield PlanReport(0, 0, 0, 0)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The documents in the unit's payload."""
        return cast("Iterator[Opened]", unit.payload)
