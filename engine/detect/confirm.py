"""Confirmation of prefilter hits: a rule's pattern is matched in each window, then the gates judge the matches.

Rules with a scorer are confirmed line by line. Names such as `key` occur in every other line of a source file, and are
almost never followed by a secret. So these rules are run together on blocks of a few lines, and quiet blocks (in which
no candidate got past the scorer) are cached by their text: a file shares most lines with its other versions and with
other files.
"""

from __future__ import annotations

from array import array
from itertools import chain, islice, pairwise, takewhile
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.gates.table import Gate
from gossip.engine.detect.judge import Judge
from gossip.engine.detect.nested import inner_spans
from gossip.engine.detect.outcomes import Headings, Kept, Outcome, Outcomes, add_counts, matches_key, moved_headings
from gossip.engine.detect.windows import HIT_BITS, HIT_MASK
from gossip.engine.limits import LINE_CONTEXT_BYTES, QUIET_LINES_MAX, SCORED_BYTES_MAX
from gossip.engine.matching import LoosePattern, Pattern
from gossip.engine.native import in_c
from gossip.engine.structure.readers import READERS

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Generator, Iterable, Iterator, Sequence

    from gossip.engine.decode.segment import Segment
    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.gates.candidate import Candidate
    from gossip.engine.detect.walking import Walker
    from gossip.engine.matching import Found
    from gossip.engine.rules.model import RuleSet
    from gossip.engine.rules.program import Program, RulePlan

Block = tuple[int, int, bool, set[int]]
"""A few lines that contain hits and all matches that those can belong to: (start, end, whole, probes that were hit). A
whole block has complete lines and does not reach the end of the document, so its matches depend only on its text.
"""

_UNKNOWN, _NOT_QUIET = -1, -2
_REACH = "reader-reach"
"""The cause of dropped work if a structure goes on beyond the reach of its reader."""

Windows = dict[int, list[tuple[int, int]]]
"""The windows of each rule, disjoint and ascending."""


class Reach(NamedTuple):
    """The most line breaks that a match has before and after the end of a hit, and the most bytes on either side."""

    before: int
    after: int
    most: int = SCORED_BYTES_MAX


def reach_of(plans: Sequence[RulePlan]) -> tuple[frozenset[int], Reach]:
    """Return the indexes of the rules that are confirmed line by line, and how far their matches can reach."""
    found = {rule: plan.breaks for rule, plan in enumerate(plans) if plan.breaks is not None and not plan.everywhere}
    before, after = (max((each[side] for each in found.values()), default=0) for side in (0, 1))
    return frozenset(found), Reach(before, after)


@in_c
def sifted(
    data: bytes, hits: array[int], lined: bytes, reach: Reach, quiet: dict[bytes, int]
) -> tuple[bytes, list[Block], int]:
    """Group the hits of line-by-line rules into blocks, and drop the blocks that are known to be quiet.

    Returns the hits of all other rules, the remaining blocks, and the scorer's rejections in the dropped ones. `lined`
    is non-zero at the probes of line-by-line rules. A block is quiet if `quiet` maps its text to a count of 0 or more.
    Raises ValueError if the hits are unsorted or out of range.
    """
    if any(one > other for one, other in pairwise(hits)) or (hits and hits[-1] >> HIT_BITS > len(data)):
        raise ValueError("hits are out of order, or outside of their document")
    ours, others = array("Q"), array("Q")
    for hit in hits:
        (ours if hit & HIT_MASK < len(lined) and lined[hit & HIT_MASK] else others).append(hit)
    blocks, rejected = [], 0
    for block in _blocks(data, ours, reach):
        known = quiet.get(data[block[0] : block[1]], -1) if block[2] else -1
        if known < 0:
            blocks.append(block)
        else:
            rejected += known
    return others.tobytes(), blocks, rejected


def _blocks(data: bytes, hits: Sequence[int], reach: Reach) -> Iterator[Block]:
    """Yield the disjoint blocks of sorted hits, in ascending order.

    Each match lies in the window of one of its hits, and overlapping windows share a block. So confirming block by
    block finds the same matches as one pass over the whole document.
    """
    size, find, rfind = len(data), data.find, data.rfind
    low = high = line_end = -1
    whole = True
    probes: set[int] = set()
    before, after, most = range(reach.before + 1), range(reach.after), reach.most
    for hit in hits:
        end = hit >> HIT_BITS
        if end > line_end:
            floor, ceiling = max(0, end - most), min(size, end + most)
            start = end
            for _ in before:
                start = rfind(b"\n", floor, start) if start >= 0 else start
            stop = own = find(b"\n", end, ceiling)
            for _ in after:
                stop = find(b"\n", stop + 1, ceiling) if stop >= 0 else stop
            complete = (start >= 0 or not floor) and stop >= 0
            # If the lines were cut off, the next hit's window may reach further even though it is on the same line.
            line_end = own if complete else -1
            start, stop = start + 1 if start >= 0 else floor, stop + 1 if stop >= 0 else ceiling
            if start >= high:
                if probes:
                    yield low, high, whole, probes
                low, whole, probes = start, True, set()
            high, whole = stop, whole and complete
        probes.add(hit & HIT_MASK)
    if probes:
        yield low, high, whole, probes


class Confirmer:
    """Confirms one rule set's candidates. `suppressed` counts what gates reject."""

    def __init__(
        self, rule_set: RuleSet, program: Program, suppressed: Counter[str], components: frozenset[int], judge: Judge
    ) -> None:
        self._plans = program.plans
        self._suppressed = suppressed
        self._patterns: dict[int, Pattern] = {}
        self._everywhere = [i for i, plan in enumerate(program.plans) if plan.everywhere]
        # The matches of an unreported rule are needed only if it is a component of another rule.
        self._unneeded = frozenset(i for i, r in enumerate(rule_set.rules) if r.skip_report and i not in components)
        self._judge = judge
        self._walks = {i: walk for i, r in enumerate(rule_set.rules) if r.scorer and (walk := READERS[r.reader].walk)}
        self._outcomes = Outcomes(rule_set)
        self._probes = program.probes
        lined, self._reach = reach_of(program.plans)
        self._lined = bytes(probe.rule in lined for probe in takewhile(lambda one: one.rule >= 0, program.probes))
        self._quiet: dict[bytes, int] = {}
        """Maps a block's text to the number of candidates that the scorer rejects in it, or to _NOT_QUIET."""

    @property
    def everywhere(self) -> bool:
        """Whether some rule must be run on the whole of every document."""
        return bool(self._everywhere)

    def matches(
        self, buffer: Buffer, windows: Windows, top: Buffer, dropped: dict[str, int], headings: Headings
    ) -> Iterator[Kept]:
        """Yield the matches in a whole buffer, by rule and then by position. Their spans refer to `top`."""
        for rule in self._rules_to_run(buffer, windows):
            if rule in self._walks:
                spans = self._spans(rule, buffer, windows[rule])
                if (yield from self._walked(rule, buffer, spans, top, dropped)) and buffer.excerpt:
                    headings += ((rule, stored) for span in spans if (stored := buffer.hidden(*span)))
                continue
            for window in windows[rule]:
                for found in self.found(rule, buffer.data, window, len(buffer.data)):
                    yield from self._kept(rule, found, buffer, top, self._suppressed)
        self.count_lost(dropped)

    def count_lost(self, dropped: dict[str, int]) -> None:
        """Add to `dropped` how often a reader's reach has ended too early since the last call."""
        if self._judge.lost:
            dropped[_REACH] = dropped.get(_REACH, 0) + self._judge.lost
            self._judge.lost = 0

    def _spans(self, rule: int, buffer: Buffer, windows: list[tuple[int, int]]) -> list[tuple[int, int]]:
        size = len(buffer.data)
        return [found.spans[0] for window in windows for found in self.found(rule, buffer.data, window, size)]

    def _walked(
        self, rule: int, buffer: Buffer, matches: list[tuple[int, int]], top: Buffer, dropped: dict[str, int]
    ) -> Generator[Kept, None, bool]:
        """Yield the matches in a whole buffer of a rule whose reader follows its structures to their ends.

        Returns whether there was such a structure.
        """
        if not matches:
            return False
        walk = self._walks[rule]()
        entries = walk.through(buffer.data, matches, len(buffer.data))
        first = list(islice(entries, 1))
        yield from self._judged(self._judge.walked(rule, chain(first, entries), buffer), top, self._suppressed)
        if walk.lost:
            dropped[_REACH] = dropped.get(_REACH, 0) + walk.lost
        return bool(first) or walk.unfinished

    def headed(self, buffer: Buffer, headings: Headings, top: Buffer, dropped: dict[str, int]) -> Iterator[Kept]:
        """Yield the matches in the structures of a whole buffer that begin at these headings."""
        for rule in sorted({rule for rule, _ in headings}):
            yield from self._walked(rule, buffer, sorted(span for one, span in headings if one == rule), top, dropped)

    def queue(self, headings: Headings, segment: Segment, walker: Walker) -> None:
        """Let the walks of a document read the structures whose beginnings were found in excerpts of a segment."""
        for rule, (start, end) in headings:
            walker.add(rule, self._walks[rule], (segment.base + start, segment.base + end))

    def walked_matches(self, root: Buffer, wide: Segment, walker: Walker, dropped: dict[str, int]) -> Iterator[Kept]:
        """Yield the matches that the walks of a document can decide in the result of `Walker.widened`."""
        for rule, walk in sorted(walker.walks.items()):
            yield from self._judged(self._judge.walked(rule, walker.entries(rule, wide), root), root, self._suppressed)
            if wide.last and walk.lost:
                dropped[_REACH] = dropped.get(_REACH, 0) + walk.lost

    def sift(self, data: bytes, hits: array[int]) -> tuple[array[int], list[Block]]:
        """Return the hits of rules not confirmed by line, and the other rules' blocks except known quiet ones."""
        others, blocks, rejected = sifted(data, hits, self._lined, self._reach, self._quiet)
        self._count_quiet(rejected)
        return array("Q", others), blocks

    def _count_quiet(self, rejected: int) -> None:
        if rejected:
            self._suppressed["scorer"] += rejected

    def known_matches(
        self, root: Buffer, windows: Windows, blocks: Iterable[Block], dropped: dict[str, int], headings: Headings
    ) -> Iterator[Kept]:
        """Like `matches` for a whole document, but reuses the outcomes of identical bytes in earlier documents.

        Matches that need a walk are added to `headings`: a walk takes them in order with those that excerpts show.
        """
        for rule in self._rules_to_run(root, windows):
            if rule in self._walks:
                for window in windows[rule]:
                    headings += self._known_headings(rule, window, root)
                continue
            for low, high in windows[rule]:
                yield from self._known(rule, low, high, root)
        for low, high, whole, probes in blocks:
            text = root.data[low:high] if whole else b""
            rejected = self._quiet.get(text, _UNKNOWN)
            if rejected >= 0:  # seen earlier in this document
                self._count_quiet(rejected)
                continue
            rules = sorted({self._probes[number].rule for number in probes} - self._unneeded)
            if text and rejected == _UNKNOWN:
                yield from self._first_seen(text, rules, low, root)
            else:
                for rule in rules:
                    yield from self._known(rule, low, high, root)
        self.count_lost(dropped)

    def _known_headings(self, rule: int, window: tuple[int, int], root: Buffer) -> Headings:
        """Return the matches of a walking rule in one window of a document, from the cache if possible."""
        key = matches_key(rule, root.data, window)
        if outcome := self._outcomes.find(key):
            return moved_headings(outcome.headings, window[0])
        headings = [(rule, span) for span in self._spans(rule, root, [window])]
        self._outcomes.keep(key, Outcome([], {}, headings=moved_headings(headings, -window[0])))
        return headings

    def _first_seen(self, text: bytes, rules: Sequence[int], low: int, root: Buffer) -> Iterator[Kept]:
        """Yield the matches in a block that was not seen before, and cache it. `low` is the offset of its text."""
        seen: list[Outcome] = []
        high, quiet, rejected = low + len(text), True, 0
        for rule in rules:
            seen.append(outcome := self._confirm_window(rule, low, high, root))
            quiet = quiet and outcome.quiet
            rejected += outcome.suppressed.get("scorer", 0)
        if len(self._quiet) >= QUIET_LINES_MAX:
            self._quiet.clear()
        self._quiet[text] = rejected if quiet else _NOT_QUIET
        if not quiet:
            for rule, outcome in zip(rules, seen, strict=True):
                self._outcomes.keep(self._outcomes.window_key(rule, root.data, low, high), outcome)
                yield from outcome.found(low)

    def _known(self, rule: int, low: int, high: int, root: Buffer) -> Iterable[Kept]:
        """Return the matches in one window of a document, from the cache if possible."""
        outcomes = self._outcomes
        near = outcomes.glance_key(rule, root.data, low, high)
        outcome, key = outcomes.find(near), None
        if outcome is None:
            key = outcomes.window_key(rule, root.data, low, high)
            outcome = outcomes.find(key)
        if outcome is None:
            full_reads = self._judge.full_reads
            outcome = self._confirm_window(rule, low, high, root)
            outcomes.keep(near if near and outcome.quiet and full_reads == self._judge.full_reads else key, outcome)
        elif outcome.suppressed:
            add_counts(self._suppressed, outcome.suppressed)
        return outcome.found(low)

    def _confirm_window(self, rule: int, low: int, high: int, root: Buffer) -> Outcome:
        """Confirm one window and return its outcome, with matches relative to `low`."""
        outcome = Outcome([], {})
        for found in self.found(rule, root.data, (low, high), len(root.data)):
            for one in self._kept(rule, found, root, root, outcome.suppressed):
                outcome.kept.append(one.moved(-low))
        if outcome.suppressed:
            add_counts(self._suppressed, outcome.suppressed)
        return outcome

    def decided_matches(
        self, root: Buffer, windows: Windows, segment: Segment, decided: dict[int, int], walker: Walker
    ) -> Iterator[Kept]:
        """Yield the matches in a segment, except those that belong to a neighbouring segment. `decided` holds, for each
        rule, the offset up to which earlier segments are final, and is advanced. Matches that need a walk go to
        `walker`.
        """
        size = len(root.data)
        for rule in self._rules_to_run(root, windows):
            floor = decided.get(rule, 0) - segment.base
            # Matches that start at or past this offset are the next segment's.
            plan = self._plans[rule]
            limit = size if segment.last else size - plan.width - plan.ahead - LINE_CONTEXT_BYTES
            for low, high in windows[rule]:
                for found in self.found(rule, root.data, (max(low, floor), high), limit):
                    floor = found.end()
                    if rule in self._walks:
                        walker.add(rule, self._walks[rule], (segment.base + found.spans[0][0], segment.base + floor))
                    else:
                        yield from self._kept(rule, found, root, root, self._suppressed)
            decided[rule] = max(decided.get(rule, 0), segment.base + floor)
        if not segment.last:
            for rule, plan in enumerate(self._plans):
                final = segment.base + size - plan.width - plan.ahead - LINE_CONTEXT_BYTES
                decided[rule] = max(decided.get(rule, 0), final)

    def _rules_to_run(self, buffer: Buffer, windows: Windows) -> list[int]:
        for rule in self._everywhere:
            windows[rule] = [(0, len(buffer.data))]
        return [rule for rule in sorted(windows) if rule not in self._unneeded]

    def found(self, rule: int, data: bytes, window: tuple[int, int], limit: int) -> Iterator[Found]:
        """Yield the RE2 matches in a window that start before `limit`."""
        pattern = self._patterns.get(rule)
        if pattern is None:
            pattern = self._patterns[rule] = pattern_of(self._plans[rule])
        width = self._plans[rule].width
        position, high = window
        last = min(high, limit)
        while position < last and (found := pattern.search(data, position, high)):
            start, position = found.spans[0]
            if start >= limit:
                return
            if position - start > width:
                found = pattern.match(data, start, min(high, start + width))
                position = found.end() if found else start + 1
            if found:
                yield found

    def _kept(self, rule: int, found: Found, buffer: Buffer, top: Buffer, rejected: dict[str, int]) -> list[Kept]:
        candidates = self._judge.candidates(rule, found, buffer, rejected)
        return self._judged(candidates, top, rejected) if candidates else []

    def _judged(self, candidates: Iterable[Candidate], top: Buffer, rejected: dict[str, int]) -> list[Kept]:
        kept = []
        for one in candidates:
            if not (buffer := one.buffer).reveals(*one.full):
                continue
            judged = self._judge.judge(one)
            if isinstance(judged, Gate):
                rejected[judged.name] = rejected.get(judged.name, 0) + 1
            else:
                span, full = buffer.outer(*one.span, top), buffer.outer(*one.full, top)
                inner = inner_spans(buffer, one.span)
                kept.append(Kept(one.number, span, full, judged, one.secret, buffer.steps, buffer.escaped, inner))
        return kept


def pattern_of(plan: RulePlan) -> Pattern:
    """Return the compiled pattern that confirms a rule's matches."""
    pattern = plan.pattern.encode()
    return LoosePattern(pattern, plan.loose.encode(), plan.most) if plan.loose else Pattern(pattern)
