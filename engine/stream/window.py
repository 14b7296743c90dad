"""Multi-part rules across messages: a key id now, its secret three messages later.

Within a document, parts are near by lines and bytes. Across messages they need the same message key and timestamps
within a time window; messages without a key are never paired. Memory is bounded: the oldest parts are dropped first,
and counted. The state need not be stored, since reading again from the offset `rewind` rebuilds it.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.engine.detect.match import Match
    from gossip.engine.detect.parts import Joiner, Lone

PAIR_SECONDS = 60.0
PARTS_PER_KEY_MAX = 64
PARTS_MAX = 10_000
"""Most parts kept for one partition, over all keys."""


class MessageText(NamedTuple):
    """The fields of a message that are needed to pair its matches later."""

    offset: int
    time_ms: int
    key: bytes | None
    source: Any
    """An opaque value that is returned with the message's matches."""


@dataclass(slots=True)
class _Part:
    """A match that may serve as a component, or (with `lone`) one that waits for its components."""

    seen: MessageText
    match: Match
    lone: Lone | None = None


class PairWindow:
    """Pairs the parts of rules across the messages of one partition. Messages must be added in order."""

    def __init__(
        self,
        joiner: Joiner,
        seconds: float = PAIR_SECONDS,
        *,
        per_key: int = PARTS_PER_KEY_MAX,
        total: int = PARTS_MAX,
    ) -> None:
        self.suppressed: Counter[str] = Counter()
        """Dropped matches by reason: `component-missing` (expired), `pair-window-full`, `shadowed`."""
        self._joiner = joiner
        self._reach_ms = seconds * 1000
        self._per_key = per_key
        self._total = total
        self._parts: OrderedDict[int, _Part] = OrderedDict()
        """The parts that are kept, by ascending serial number."""
        self._by_key: dict[bytes, list[int]] = {}
        self._next = 0
        self._found: deque[tuple[MessageText, int]] = deque(maxlen=total)
        """Messages completed by an earlier one, with that one's offset. A restart between the two would wait for the
        component again, and report the match twice.
        """

    @property
    def rewind(self) -> int | None:
        """The offset from which to read again to rebuild the window; None if the window is empty."""
        if not self._parts:
            return None
        oldest = next(iter(self._parts.values())).seen.offset
        for offset, needed in sorted(((seen.offset, needed) for seen, needed in self._found), reverse=True):
            if offset >= oldest:
                oldest = min(oldest, needed)
        return oldest

    def pass_time(self, time_ms: int) -> None:
        """Drop everything outside the time window around `time_ms`. Call it before adding a message's matches."""
        while self._found and abs(time_ms - self._found[0][0].time_ms) > self._reach_ms:
            self._found.popleft()
        while self._parts:
            number, part = next(iter(self._parts.items()))
            if abs(time_ms - part.seen.time_ms) <= self._reach_ms:
                return
            self._drop(number, "component-missing")

    def add(self, seen: MessageText, matches: Sequence[Match]) -> list[tuple[Match, MessageText]]:
        """The complete matches of a message, and the earlier ones that a component in this message completes."""
        joined, alone = self._joiner.split(matches)
        found = [(match, seen) for match in self._joiner.unshadowed(joined)]
        if len(found) < len(joined):
            self.suppressed["shadowed"] += len(joined) - len(found)
        if seen.key is None or not self._joiner.components:
            self.suppressed["component-missing"] += len(alone)
            return found
        self.pass_time(seen.time_ms)
        for match in matches:
            if match.rule in self._joiner.components:
                self._keep(seen.key, _Part(seen, match))
        for lone in alone:
            whole = self._completed(seen, lone)
            if whole is None:
                self._keep(seen.key, _Part(seen, lone.match, lone))
            else:
                found.append((whole, seen))
        found.extend(self._awaited(seen))
        return found

    def _awaited(self, seen: MessageText) -> list[tuple[Match, MessageText]]:
        """The earlier matches of the same key that are complete now."""
        found = []
        for number in tuple(self._by_key.get(seen.key or b"", ())):
            part = self._parts[number]
            if part.lone is None or part.seen.offset == seen.offset:
                continue
            whole = self._completed(part.seen, part.lone)
            if whole is not None:
                self._drop(number)
                found.append((whole, part.seen))
        return found

    def _completed(self, seen: MessageText, lone: Lone) -> Match | None:
        """The match completed from other messages (the nearest; on a tie the earlier), or None if still incomplete."""
        parts = list(lone.parts)
        held = [self._parts[number] for number in self._by_key.get(seen.key or b"", ())]
        others = [p for p in held if p.lone is None and p.seen.offset != seen.offset]
        needed = seen.offset
        for index, (rule, _) in enumerate(self._joiner.wanted(lone.match.rule)):
            if parts[index] is None:
                near = [p for p in others if p.match.rule == rule and self._near(p.seen, seen)]
                if near:
                    nearest = min(near, key=lambda p: (abs(p.seen.offset - seen.offset), p.seen.offset))
                    parts[index] = nearest.match
                    needed = min(needed, nearest.seen.offset)
        whole = self._joiner.whole(lone.match, parts)
        if whole is not None and needed < seen.offset:
            self._found.append((seen, needed))
        return whole

    def _near(self, one: MessageText, other: MessageText) -> bool:
        return abs(one.time_ms - other.time_ms) <= self._reach_ms

    def _keep(self, key: bytes, part: _Part) -> None:
        numbers = self._by_key.setdefault(key, [])
        numbers.append(self._next)
        self._parts[self._next] = part
        self._next += 1
        if len(numbers) > self._per_key:
            self._drop(numbers[0], "pair-window-full")
        if len(self._parts) > self._total:
            self._drop(next(iter(self._parts)), "pair-window-full")

    def _drop(self, number: int, why: str = "") -> None:
        part = self._parts.pop(number)
        key = part.seen.key or b""
        self._by_key[key].remove(number)
        if not self._by_key[key]:
            del self._by_key[key]
        if why and (part.lone is not None or why != "component-missing"):
            self.suppressed[why] += 1
