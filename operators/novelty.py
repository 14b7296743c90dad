"""Finds the secrets that a change introduces: those that were not there before it.

A change is judged by its secrets, not its files: editing, renaming or merging a file with an old secret adds none.
The exception is a value that was only in files that made it `low`, and comes to one that does not.
Content from before the change is read only if something was found.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache, cached_property, lru_cache
from typing import TYPE_CHECKING, cast

from gossip.engine.decode.transforms.escapes import BackslashEscape
from gossip.engine.findings import display_path
from gossip.engine.placement import lowering
from gossip.operators.content import scan_unit
from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import is_message
from gossip.schemas.protocols import BEFORE, Document
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.engine.detect.values import ValueSearch
    from gossip.engine.rules.model import Rule
    from gossip.operators.worker import Tools, Worker
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Before, ChangeSource
    from gossip.schemas.results import UnitResult
    from gossip.schemas.units import Target

_MODES = frozenset({"since", "staged"})
_ESCAPES = BackslashEscape()
_COMPARED_BYTES_MAX = 64 << 20
"""Largest file that is held in memory to search for a secret's text."""
_CONTENTS_KEPT = 1
"""Number of file contents cached for the next secret."""


def is_change(target: Target) -> bool:
    """Return whether a target is a change, of which only new secrets are reported."""
    return (target.kind == "pushed" or target.option("mode") in _MODES) and not target.option("whole_files")


def new_secrets(worker: Worker, target: int, findings: Sequence[Finding]) -> tuple[list[Finding], list[Loss]]:
    """Return the findings whose secrets are new, in order, and losses for the missing files needed to judge others."""
    secrets: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        if not is_message(finding.path):  # a message is always new
            secrets[_key(finding)].append(finding)
    if not secrets:
        return list(findings), []
    try:
        comparison = _Comparison(worker.tools, target, [found[0] for found in secrets.values()])
        new = {id(finding) for found in secrets.values() for finding in comparison.new(found)}
    except GossipError:  # what cannot be compared counts as new
        return list(findings), []
    return [finding for finding in findings if id(finding) in new or is_message(finding.path)], comparison.losses


def _key(finding: Finding) -> str:
    """Return a key for the secret that is independent of the rule; for a finding by path, the rule's id."""
    return (finding.unix_hash or finding.secret_hash) if finding.end > finding.start else finding.rule_id


class _Comparison:
    """Compares the findings of a change with the content before it."""

    def __init__(self, tools: Tools, target: int, examples: list[Finding]) -> None:
        """`examples` holds one occurrence of each secret."""
        self._examples = examples
        self._tools = tools
        self._target = target
        self._source = cast("ChangeSource", tools.source(target))
        self._secrets: dict[tuple[bytes, bytes], frozenset[str]] = {}
        """The secrets of each file scanned so far."""
        self._lowered: dict[tuple[str, str], bool] = {}
        """By secret and path: whether all its findings in the earlier files there were lowered."""
        # A file may have thousands of secrets, and is opened once for all of them.
        self._bytes = lru_cache(_CONTENTS_KEPT)(self._read)
        self._texts_in = cache(self._searched)
        self._lost: dict[bytes, Loss] = {}
        """Missing files that may have held a secret, by blob."""

    @cached_property
    def _before(self) -> Before:
        return self._source.before()

    @cached_property
    def _gone(self) -> dict[str, set[tuple[str, str]]]:
        """The (path, id) of the files that the change removed or replaced, by the secrets in them.

        Computed only once a secret appears at a new path.
        """
        found = defaultdict(set)
        for finding in self._scanned(self._before.gone).findings:
            found[_key(finding)].add((finding.path, finding.object_id))
        for file in self._before.gone:
            for key in self._texts_in(file):
                found[key].add((display_path(file[0]), file[1].hex()))
        return found

    @cached_property
    def _search(self) -> ValueSearch:
        """A search for the secrets as they are written in their files, without escapes and unless they are encoded."""
        from gossip.engine.detect.values import ValueSearch, forms_of

        forms = {}
        for one in self._examples:
            if one.end > one.start and not (one.container_path or one.decode_path):
                content = self._bytes((b"", bytes.fromhex(one.object_id)))
                forms[_key(one)] = forms_of(_plain(content[one.start : one.end]))
        return ValueSearch(forms)

    @cached_property
    def _rules(self) -> dict[str, Rule]:
        return {rule.id: rule for rule in self._tools.detector.rule_set.rules}

    @cached_property
    def _came(self) -> list[dict[str, set[str]]]:
        """For each tip of the change, the paths of the files that it added, by object id."""
        ends: list[dict[str, set[str]]] = []
        for came in self._before.came:
            paths: dict[str, set[str]] = defaultdict(set)
            for path, name in came:
                paths[name].add(path)
            ends.append(paths)
        return ends

    def new(self, found: list[Finding]) -> list[Finding]:
        """Return the occurrences that make one secret new; none if it is in no more files than before."""
        objects = {finding.object_id for finding in found}
        paths = {finding.path for finding in found}.union(*self._paths(objects))
        held = {path for path in paths if self._was_at(path, found[0])}
        if held == paths:
            return self._raised(found, held)
        gone = self._gone.get(_key(found[0]), set())
        held.update(path for path, _ in gone)
        now = max(map(len, self._paths(objects.union(name for _, name in gone))), default=0)
        if held and now <= len(held):
            return self._raised(found, held)
        return [finding for finding in found if finding.path not in held] or found

    def _raised(self, found: list[Finding], held: set[str]) -> list[Finding]:
        """Return the occurrences that are not lowered, if the secret was lowered at all the paths that `held` it."""
        raised = [finding for finding in found if not finding.lowered]
        return raised if raised and all(self._was_lowered(raised[0], path) for path in held) else []

    def _was_lowered(self, finding: Finding, path: str) -> bool:
        """Return whether the secret was lowered at `path`, or would have been if its rule had matched it there."""
        known = self._lowered.get((_key(finding), path))
        if known is not None:
            return known
        return bool(lowering(self._rules[finding.rule_id], path, (), expression=False))

    def _paths(self, objects: set[str]) -> list[set[str]]:
        """Return the paths of `objects` at each tip of the change."""
        return [set().union(*(paths[name] for name in objects if name in paths)) for paths in self._came]

    def _was_at(self, path: str, finding: Finding) -> bool:
        """Return whether the secret was already in the file at `path`, whatever text surrounded it."""
        key = _key(finding)
        return any(
            key in self._secrets_of(file) or file[1] in self._lost or key in self._texts_in(file)
            for file in self._before.at(path)
        )

    @property
    def losses(self) -> list[Loss]:
        """Files that a partial clone lacks, and that may have held a secret."""
        return list(self._lost.values())

    def _secrets_of(self, file: tuple[bytes, bytes]) -> frozenset[str]:
        path, blob = file
        if file not in self._secrets:
            result = self._scanned((file,))
            self._secrets[file] = frozenset(map(_key, result.findings))
            if any(loss.kind == "missing-object" for loss in result.losses):
                why = f"{display_path(path)} as it was before; whether its secrets are new is not known"
                self._lost[blob] = Loss("missing-object", blob.hex(), why)
        return self._secrets[file]

    def _unit(self, files: Iterable[tuple[bytes, bytes]]) -> ScanUnit:
        return ScanUnit(self._target, BEFORE, tuple((blob, path, b"") for path, blob in files))

    def _scanned(self, files: Iterable[tuple[bytes, bytes]]) -> UnitResult:
        result = scan_unit(self._tools, self._unit(files))
        for finding in result.findings:
            place = _key(finding), finding.path
            self._lowered[place] = self._lowered.get(place, True) and finding.lowered
        return result

    def _searched(self, file: tuple[bytes, bytes]) -> frozenset[str]:
        """Return the secrets whose text is in a file."""
        return frozenset(self._search.first_in(_plain(self._read(file))))

    def _read(self, file: tuple[bytes, bytes]) -> bytes:
        """Return the bytes of a file; empty if it is unreadable or too large."""
        parts: list[bytes] = []
        size = 0
        try:
            for opened in self._source.open(self._unit((file,))):
                for part in opened.chunks if isinstance(opened, Document) else ():
                    size += len(part)
                    if size > _COMPARED_BYTES_MAX:
                        return b""
                    parts.append(part)
        except GossipError:
            return b""
        return b"".join(parts)


def _plain(text: bytes) -> bytes:
    """Normalise line ends to LF and remove backslash escapes, since a rewrite of the file may change both."""
    return _ESCAPES.replaced(text.replace(b"\r\n", b"\n"))
