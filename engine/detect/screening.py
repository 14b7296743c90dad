"""A quick test which proves that a new version of a file has no secret of the built-in rules that the old one lacked.

It needs only Vectorscan's hits, and neither rules nor a detector. Every match has a hit. The outcome of a hit depends
only on the text around it: its window, the rest of those lines, the line before them and a margin, which are the bytes
by which `outcomes` caches it. Such surroundings are merged where they touch, so matches that compete for a place are
in the same one. If all surroundings of the new version are also in the old one, so are all its secrets.

Nothing is proved for a file with a hit whose outcome can depend on distant text or can be a loss: a hit of encoded or
decorated text, of a table or another structure of several lines, or of a rule with several parts.
"""

from __future__ import annotations

import os
from array import array
from contextlib import suppress
from typing import TYPE_CHECKING

import hyperscan

from gossip.engine.limits import KEYWORD_RADIUS_BYTES
from gossip.engine.rules import stored
from gossip.engine.rules.databases import preload_database
from gossip.engine.rules.patterns import checked_form, compile_bytes

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.rules.program import Program

Window = tuple[int, int, int]
"""The offsets between which the matches of a hit lie, and the number of its expression."""
Surroundings = tuple[bytes, tuple[Window, ...]]
"""A part of a text, and the windows in it. These also show whether the text ends before the margin does."""

HITS_MAX = 1000
"""A file with more hits is not screened. It could hold more findings than a scan reports, which is a loss."""
_MARGIN_BYTES = KEYWORD_RADIUS_BYTES + 4
_UNBOUNDED = -1
"""The reach of a hit that has no surroundings."""
_SOURCES = ("../detect/screening.py",)


class Screen:
    """The built-in program's databases, and how far the text that matters to each of their hits extends."""

    def __init__(self, databases: list[hyperscan.Database], reaches: array[int], paths: bytes) -> None:
        self._databases = databases
        self._reaches = reaches
        """For each expression of a rule, the bytes before and after the end of a hit in which its matches lie."""
        self._paths = compile_bytes(paths) if paths else None

    def reports_path(self, path: bytes) -> bool:
        """Whether a rule may report a file for its path alone."""
        return self._paths is not None and self._paths.search(path) is not None

    def surroundings(self, data: bytes) -> set[Surroundings] | None:
        """Return the parts of a plain text that decide what is found in it, or None if all of it may matter."""
        windows = self._windows(data)
        if windows is None:
            return None
        spans: list[tuple[int, int, list[Window]]] = []
        for low, high, number in sorted(windows):
            first, last, inside = spans[-1] if spans else (0, 0, [])
            # A window that is covered already is skipped here, so that a long line is searched for its ends once.
            if high + _MARGIN_BYTES > last < len(data):
                line = data.rfind(b"\n", first, max(first, low))
                start = max(first, min(low - _MARGIN_BYTES, data.rfind(b"\n", first, max(first, line))))
                end = data.find(b"\n", high + _MARGIN_BYTES) + 1 or len(data)
                if spans and start <= last:
                    spans.pop()
                else:
                    first, inside = start, []
                spans.append((first, end, inside))
            inside.append((low - first, high - first, number))
        return {(data[start:end], tuple(inside)) for start, end, inside in spans}

    def _windows(self, data: bytes) -> list[Window] | None:
        windows: list[Window] = []

        def add(number: int, _start: int, end: int, _flags: int, _context: object) -> bool:
            back, ahead = self._reaches[2 * number : 2 * number + 2] or (_UNBOUNDED, _UNBOUNDED)
            windows.append((end - back, end + ahead, number))
            return back == _UNBOUNDED or len(windows) > HITS_MAX

        try:
            for database in self._databases:
                database.scan(data, add)
        except hyperscan.ScanTerminated:
            return None
        return windows


def load_screen(folder: stored.Folder) -> Screen | None:
    """Return the screen of the built-in rules, or None if neither the package nor the cache has them compiled."""
    outline = next(stored.copies(_entry(), folder), None) or _stored_outline(folder)
    if outline is None:
        return None
    key, reaches, paths = outline
    entry = stored.Entry(key, "program")
    for parts in stored.copies(entry, folder):
        with suppress(hyperscan.error):
            databases = list(filter(None, map(preload_database, parts[1:])))
            stored.keep(entry, parts)  # for the scan that follows if the screen proves nothing
            return Screen(databases, array("q", reaches), paths)
    return None


def store_in_package() -> None:
    """Compile the built-in rules into the package's own folder, and remove what an earlier build has left there."""
    from gossip.engine.rules.cache import builtin_entry, cached_builtin, cached_program, program_entry

    rules = cached_builtin(stored.SHIPPED)
    cached_program(rules, stored.SHIPPED)
    _stored_outline(stored.SHIPPED)
    current = {entry.name for entry in (builtin_entry(), program_entry(rules), _entry())}
    for name in current:
        os.chmod(os.path.join(stored.SHIPPED, name), 0o644)
    for name in set(os.listdir(stored.SHIPPED)) - current:
        os.unlink(os.path.join(stored.SHIPPED, name))


def _entry() -> stored.Entry:
    sources = stored.rules_digest(), stored.compiler_digest(), stored.source_digest(_SOURCES)
    return stored.Entry(stored.digest_of(*sources), "outline")


def _stored_outline(folder: stored.Folder) -> stored.Parts | None:
    """Make and store what a screen needs to know of the built-in rules, if they are compiled."""
    from gossip.engine.rules.cache import cached_builtin, program_entry, stored_program

    rules = cached_builtin(folder)
    entry = program_entry(rules)
    program = stored_program(entry, folder)
    if program is None or any(plan.everywhere for plan in program.plans):
        return None
    outline = entry.key, reaches_of(rules, program).tobytes(), paths_of(rules)
    stored.write(_entry(), folder, outline)
    return outline


def reaches_of(rule_set: RuleSet, program: Program) -> array[int]:
    """Return two numbers for each expression of a rule: how far before and after the end of a hit its matches lie."""
    from gossip.engine.structure.readers import READERS

    components = {component.rule for rule in rule_set.rules for component in rule.components}
    reaches = array("q")
    for probe in program.probes:
        if probe.rule < 0:
            break
        rule = rule_set.rules[probe.rule]
        is_local = READERS[rule.reader].lined and not (rule.context or rule.components or rule.id in components)
        reaches.extend((probe.back, probe.ahead) if is_local else (_UNBOUNDED, _UNBOUNDED))
    return reaches


def paths_of(rule_set: RuleSet) -> bytes:
    """Return one pattern for the paths of all rules that report a file for its path alone."""
    paths = [rule.path for rule in rule_set.rules if rule.regex is None and rule.path is not None]
    return b"|".join(b"(?:%s)" % checked_form(path) for path in paths)
