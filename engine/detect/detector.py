"""The detector, which finds the matches of a rule set in a document.

The result does not depend on chunking. For each rule it is the leftmost-first, non-overlapping matches of its regex
over the whole document that are no longer than its width and that no gate rejects; and likewise for all text decoded
from the document. Everything else here is for speed: Vectorscan finds possible positions, RE2 runs only there, and a
document is read segment by segment.

Segments cannot change the result. A match is taken from a segment only if its longest possible extent, and all the
context that a gate may read, lie inside it. Otherwise it is left to the next segment, which starts early enough to hold
it whole. Each rule's first undecided offset is carried over, as is the offset up to which hits were decoded. Readers
that follow a structure to its end are carried over too (see `walking`).
"""

from __future__ import annotations

from array import array
from collections import Counter
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.segment import Segment, segments
from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.confirm import Confirmer
from gossip.engine.detect.decoration import without_decorated
from gossip.engine.detect.descent import Descent
from gossip.engine.detect.gates.allowlist import Parts
from gossip.engine.detect.judge import Judge, Witness
from gossip.engine.detect.match import Match, by_place, without_shadowed
from gossip.engine.detect.nested import Budget
from gossip.engine.detect.outcomes import Headings, Kept, Outcomes, add_counts
from gossip.engine.detect.parts import Joiner
from gossip.engine.detect.prefilter import Prefilter
from gossip.engine.detect.walking import Walker
from gossip.engine.detect.windows import windows_of
from gossip.engine.limits import (
    DECODE_DEPTH_MAX,
    DECODE_REACH_BYTES,
    FINDINGS_PER_DOCUMENT_MAX,
    READ_BEHIND_BYTES,
    SEGMENT_BYTES,
    check_segment_bytes,
    overlap_bytes,
)
from gossip.engine.matching import Found, Pattern
from gossip.engine.rules.model import GENERIC_TAG
from gossip.engine.rules.patterns import checked_pattern
from gossip.schemas.observer import MATCH, UNOBSERVED, Observer

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.engine.detect.confirm import Windows
    from gossip.engine.detect.descent import Encoded
    from gossip.engine.detect.prefilter import Copy
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.rules.program import Program


class Scanned(NamedTuple):
    """The result of scanning one document."""

    matches: list[Match]
    dropped: Counter[str]
    """Counts of work that a budget prevented, by cause. Empty if everything was scanned."""


class Base(NamedTuple):
    """An earlier document from which a new one copies ranges, such as the base of a Git delta."""

    hits: array[int]
    """The hits of the base, as returned by `Detector.search`."""
    size: int
    """The length of the base in bytes."""
    copies: Iterable[Copy] | bytes
    """The copied ranges, in the order of the new document, in which they do not overlap."""


_NOTHING = Scanned([], Counter())
"""The result for most documents. It is shared, so it must not be modified."""


class Detector:
    """Scans documents with one compiled rule set. One instance per thread: it owns a Vectorscan scratch space.

    `suppressed` counts rejected candidates by gate, over the life of the detector.
    """

    def __init__(
        self,
        rule_set: RuleSet,
        program: Program,
        *,
        segment_bytes: int = SEGMENT_BYTES,
        decode_depth: int = DECODE_DEPTH_MAX,
        observer: Observer = UNOBSERVED,
        witness: Witness | None = None,
    ) -> None:
        self.rule_set = rule_set
        self.suppressed: Counter[str] = Counter()
        self.program = program
        self._prefilter = Prefilter(program, observer)
        self._search = observer.timed(MATCH, self._prefilter.search)
        self._paths: dict[int, Pattern | None] = {}
        self.joiner = Joiner(rule_set)
        """Joins the parts of multi-part rules."""
        self.judge = Judge(rule_set, self._specific, witness)
        self._confirmer = Confirmer(rule_set, program, self.suppressed, self.joiner.components, self.judge)
        self._texts = Outcomes(rule_set)
        self.generic = frozenset(i for i, rule in enumerate(rule_set.rules) if GENERIC_TAG in rule.tags)
        """The generic rules, whose matches are shadowed by those of specific rules."""
        self._silent = frozenset(i for i, rule in enumerate(rule_set.rules) if rule.skip_report)
        self._decode_depth = decode_depth
        self._decodes = bool(program.probes) and program.probes[-1].transform >= 0  # those of rules come first
        self._widest = max(
            (plan.width + (plan.ahead and plan.ahead + READ_BEHIND_BYTES) for plan in program.plans), default=0
        )
        self._segment_bytes = segment_bytes
        check_segment_bytes(segment_bytes, self._overlap())
        self.path_rules = tuple(i for i, rule in enumerate(rule_set.rules) if rule.regex is None)
        """Rules without a regex: they report a document by its path alone."""
        self.wordless = frozenset(i for i, plan in enumerate(program.plans) if not plan.worded)
        """Rules without a literal. They see encoded text only if another rule's literal causes it to be decoded."""

    def _overlap(self) -> int:
        return overlap_bytes(self._widest, 2 * DECODE_REACH_BYTES if self._decodes else 0)

    def quiet(self, data: bytes) -> bool:
        """Return True if a document has no prefilter hit, and so no match. False is inconclusive.

        For small documents this costs a quarter of `scan`.
        """
        return not self.everywhere and self._prefilter.quiet(data)

    @property
    def everywhere(self) -> bool:
        """Whether some rule must be run on every document, whatever `search` finds."""
        return self._confirmer.everywhere

    def scan(self, chunks: Iterable[bytes]) -> Scanned:
        """Return the matches of one document in order of position, given its content in chunks of any size."""
        found, dropped = self.candidates(chunks)
        return Scanned(self._joined(found) if found else found, dropped)

    def candidates(self, chunks: Iterable[bytes]) -> Scanned:
        """Like `scan`, but before multi-part rules are joined, so unreported components are among the matches."""
        found: list[Match] = []
        budget = Budget(self._decode_depth)
        decided: dict[int, int] = {}
        followed, walker = 0, Walker()
        for segment in segments(chunks, self._segment_bytes, self._overlap()):
            root = Buffer(segment.data)
            budget.advance(segment.base + len(segment.data))
            windows, encoded = self._read(root.data)
            new = [
                _placed(kept, segment)
                for kept in self._confirmer.decided_matches(root, windows, segment, decided, walker)
            ]
            self._confirmer.count_lost(budget.dropped)
            limit = len(segment.data) if segment.last else len(segment.data) - DECODE_REACH_BYTES
            if encoded:
                followed_here = followed - segment.base
                encoded = {t: [h for h in hs if followed_here < h.end <= limit] for t, hs in encoded.items()}
                descent = Descent(root, budget, self._confirmer, self._read, self.suppressed)
                new.extend(_placed(kept, segment) for kept in descent.matches(encoded))
                self._confirmer.queue(descent.headings, segment, walker)
            if wide := walker.widened(segment):
                walked = self._confirmer.walked_matches(Buffer(wide.data), wide, walker, budget.dropped)
                new.extend(_placed(kept, wide) for kept in walked)
            followed = segment.base + limit
            _add(found, new, budget)
        return Scanned(self._unshadowed(found) if found else found, budget.refused)

    def search(self, data: bytes, base: Base | None = None) -> array[int] | None:
        """Return the prefilter hits of a document, or None if too many. With `base`, only changes are searched."""
        if base is None:
            return self._search(data)
        copies = base.copies if isinstance(base.copies, bytes) else array("q", chain(*base.copies)).tobytes()
        return self._search(data, base.hits, copies, base.size)

    def confirm(self, data: bytes, places: array[int] | None) -> Scanned:
        """Return the result of `scan`, given the hits from `search`. Reuses outcomes cached from earlier documents."""
        if places is None:
            return self.scan((data,))
        others, blocks = self._confirmer.sift(data, places)
        if not others and not blocks and not self.everywhere:
            return _NOTHING
        root, (windows, encoded) = Buffer(data), self._read(data, others)
        lost: dict[str, int] = {}
        headings: Headings = []
        kept = list(self._confirmer.known_matches(root, windows, blocks, lost, headings))
        if not kept and not encoded and not lost and not headings:
            return _NOTHING
        budget = Budget(self._decode_depth)
        budget.advance(len(data))
        add_counts(budget.dropped, lost)
        if encoded:
            descent = Descent(root, budget, self._confirmer, self._read_known, self.suppressed)
            kept += descent.known_matches(encoded, self._texts)
            headings += descent.headings
        if headings:
            kept += self._confirmer.headed(root, headings, root, budget.dropped)
        if not kept:
            return Scanned([], budget.refused)
        segment = Segment(data, 0, 0, 0, last=True)
        found: list[Match] = []
        _add(found, [_placed(one, segment) for one in kept], budget)
        return Scanned(self._joined(self._unshadowed(found)), budget.refused)

    def _unshadowed(self, found: list[Match]) -> list[Match]:
        found = without_decorated(found, self.rule_set)
        unsure = [match for match in found if match.rule in self.joiner.unsure]
        if unsure:
            found = [match for match in found if match.rule not in self.joiner.unsure]
        kept, shadowed = without_shadowed(found, self.generic)
        if unsure:
            others, repeated = without_shadowed(unsure, frozenset())
            kept, shadowed = sorted(kept + others, key=by_place), shadowed + repeated
        if shadowed:
            self.suppressed["shadowed"] += shadowed
        return kept

    def _joined(self, kept: list[Match]) -> list[Match]:
        joined, alone = self.joiner.join(kept)
        if alone:
            self.suppressed["component-missing"] += alone
        reported = self.joiner.unshadowed(joined)
        if len(reported) < len(joined):
            self.suppressed["shadowed"] += len(joined) - len(reported)
        return reported

    def _read(self, data: bytes, places: array[int] | None = None) -> tuple[Windows, Encoded]:
        """Return the windows by rule and the hits by transform. Without `places`, every byte is searched for them."""
        hits = self._prefilter.streamed(data) if places is None else self._prefilter.read(places)
        return windows_of(hits.windows, self.program.probes, len(data)), hits.encoded

    def _read_known(self, data: bytes) -> tuple[Windows, Encoded]:
        """Like `_read`, but through the line cache: a window that has changed still has most of its lines."""
        return self._read(data, self._search(data))

    def _specific(self, text: bytes) -> Iterator[tuple[int, Found]]:
        """Yield the ungated matches of rules that are not generic, are reported and need no components."""
        for rule in sorted(self._read(text)[0].keys() - self.generic - self.joiner.unsure):
            yield from ((rule, found) for found in self._confirmer.found(rule, text, (0, len(text)), len(text)))

    def place_rejects(
        self, rule: int, pending: tuple[int, ...], path: bytes, commit: str, container: tuple[str, ...] = ()
    ) -> bool:
        """Whether a match is rejected at this location, by its rule's `path` or by an allowlist.

        For a file in an archive, both the archive's path and the full path, such as `a.zip!b/c.ini`, are tested.
        """
        paths = [path]
        if container:
            paths.append(b"!".join((path, *(name.encode("utf-8", "surrogateescape") for name in container))))
        if self.rule_set.rules[rule].path is not None and not any(self.path_matches(rule, each) for each in paths):
            self.suppressed["path"] += 1
            return True
        allowlists = self.judge.instruments.allowlists
        if pending and any(allowlists.place_allowed(pending, each, commit) for each in paths):
            self.suppressed["allowlist"] += 1
            return True
        return False

    def path_matches(self, rule: int, path: bytes) -> bool:
        """Whether the rule's `path` regex is found in a path. False for a rule without one."""
        if rule not in self._paths:
            wanted = self.rule_set.rules[rule].path
            self._paths[rule] = None if wanted is None else checked_pattern(wanted)
        pattern = self._paths[rule]
        return pattern is not None and pattern.holds(path)

    def path_findings(self, path: bytes) -> list[tuple[int, tuple[int, ...]]]:
        """Return (rule, pending allowlists) for each path rule that reports a document at this path."""
        found = []
        for rule in self.path_rules:
            if rule not in self._silent and self.path_matches(rule, path):
                pending = self.judge.instruments.allowlists.judge(rule, Parts(b"", b"", b""))
                if pending is not None:
                    found.append((rule, pending))
        return found


def _placed(kept: Kept, segment: Segment) -> Match:
    """Return a Match with offsets, lines and columns in the document. The spans of `kept` refer to the segment."""
    judged, base = kept.judged, segment.base
    (start, end), (full_start, full_end) = kept.span, kept.full
    spot = segment.spot(start, end)
    return Match(
        rule=kept.rule,
        start=base + start,
        end=base + end,
        full_start=base + full_start,
        full_end=base + full_end,
        secret=kept.secret,
        line=spot.line,
        column=spot.column,
        end_line=spot.end_line,
        end_column=spot.end_column,
        pending=judged.pending,
        confidence=judged.confidence,
        validation=judged.validation,
        facts=judged.facts,
        decode_path=kept.steps,
        escaped=kept.escaped,
        inner=kept.inner,
        characters=spot.characters,
        name=judged.name,
        expression=judged.expression,
    )


def _add(found: list[Match], new: list[Match], budget: Budget) -> None:
    """Add matches to a document's list, up to FINDINGS_PER_DOCUMENT_MAX, and count the rest as dropped."""
    room = FINDINGS_PER_DOCUMENT_MAX - len(found)
    found.extend(new[:room])
    if len(new) > room:
        budget.dropped["findings"] += len(new) - room
