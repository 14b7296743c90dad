"""Scans Kafka messages, and redacts them for forwarding."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.archives.kinds import archive_kind
from gossip.engine.decode.content import Left, Policy, Text, contents
from gossip.engine.decode.documents.recognise import binary_kind
from gossip.engine.detect.document import DocumentMatches
from gossip.engine.identity import unit_id
from gossip.engine.stream.fields import field_text, places, text_span
from gossip.engine.stream.redact import Span, redacted
from gossip.engine.stream.window import PAIR_SECONDS, MessageText, PairWindow
from gossip.operators.content import times
from gossip.schemas import lazy
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.results import UnitResult
from gossip.schemas.stream import JudgedMessages, Message, Outgoing, Polled, Position, date_text, dead_letter
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import Place

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector
    from gossip.engine.detect.match import Match
    from gossip.engine.findings import FindingMaker
    from gossip.schemas.finding import Finding

KIND_MESSAGES = "messages"
"""The `kind` of ledger rows for messages. A row's version says which messages it covers."""

_WIDE = lazy.regex(rb"\xff\xfe.\0|\xfe\xff\0.|(?:[\t-~]\0){6}|(?:\0[\t-~]){6}")
"""The start of UTF-16 text. Other NULs do not count, because Avro and Protobuf have them."""
_QUIET_KEYS_MAX = 10_000
"""Most message keys cached as free of secrets, so that they are not scanned again. Most topics have few keys."""


@dataclass(frozen=True, slots=True)
class Judging:
    """Settings for scanning and forwarding the messages of a topic."""

    target: str
    topic: str
    item: bytes
    field_path: tuple[str, ...] = ()
    """Path of the text within a JSON message. If empty, the whole message is scanned."""
    min_confidence: int = 0
    """Lowest confidence that is reported. Findings below it are still redacted, and stored in a lake."""
    pair_seconds: float = PAIR_SECONDS
    archives: bool = True
    forward: bool = False
    dead: bool = False
    recorded: bool = False
    """True if ledger records are needed."""


class _Place(NamedTuple):
    """The part of a message in which a finding lies."""

    message: Message
    part: str
    """Empty for the value, else `#key`, `#header.NAME`, or `#` and the field's path."""


@dataclass(slots=True)
class _Outcome:
    """The result of scanning one message."""

    spans: dict[str, list[Span]] = field(default_factory=dict)
    """The spans to redact, by part."""
    poison: str = ""
    """The reason why the message is malformed; empty if it is not."""


class PartitionJudge:
    """Scans the messages of one partition in order, so that pairs can be found across messages."""

    def __init__(
        self,
        judging: Judging,
        partition: int,
        detector: Detector,
        maker: FindingMaker,
        decided: Callable[[], frozenset[str]] = frozenset,
        marked: Callable[[list[Finding]], list[Finding]] = list,
    ) -> None:
        """`decided` returns the hashes of triaged secrets, which are not reported again. `marked` marks new ones."""
        self._judging = judging
        self._partition = partition
        self._detector = detector
        self._maker = maker
        self._decided, self._marked = decided, marked
        self._window = PairWindow(detector.joiner, judging.pair_seconds)
        self._policy = Policy(archives=judging.archives, binary=True)
        self._quiet_keys: set[bytes] = set()

    def judge(self, polled: Polled, *, silent: bool = False) -> JudgedMessages:
        """Scan a batch. With `silent`, it only refills the pair window, and nothing is reported or forwarded."""
        started = datetime.now(UTC)
        result = UnitResult(0, totals=Totals(units=1 if polled.messages else 0))
        result.losses = list(polled.lost)
        before = self._detector.suppressed.copy()
        forwards: list[Outgoing] = []
        dead: list[Outgoing] = []
        for message in polled.messages:
            value = message.value
            if value is not None:
                result.totals.bytes += len(value)
            outcome = self._scan_message(message, result)
            if silent:
                continue
            if self._judging.forward or (outcome is not None and outcome.poison):
                self._forward(message, outcome, forwards, dead)
        result.totals.documents = len(polled.messages)
        result.totals.suppressed = self._detector.suppressed - before + self._window.suppressed
        self._window.suppressed = Counter()
        rewind = self._window.rewind
        end = polled.end
        position = Position(polled.partition, end, end if rewind is None else min(rewind, end))
        if silent:
            return JudgedMessages(position, polled.start, UnitResult(0))
        found = result.findings
        if self._judging.recorded:
            result.record = self._record(polled, result, started)
        decided = self._decided() if found else frozenset()
        least = self._judging.min_confidence
        result.findings = [one for one in found if one.confidence >= least and one.secret_hash not in decided]
        if result.findings:
            result.findings = self._marked(result.findings)
        latest = polled.messages[-1].timestamp if polled.messages else 0
        return JudgedMessages(position, polled.start, result, forwards, dead, latest)

    def _scan_message(self, message: Message, result: UnitResult) -> _Outcome | None:
        """Scan one message. Returns None if no part of it needs a full scan, which is the usual case."""
        quiet = self._detector.quiet
        texts: list[tuple[str, bytes]] = []
        key, value = message.key, message.value
        poison = ""
        if key and key not in self._quiet_keys:
            if quiet(key):
                if len(self._quiet_keys) >= _QUIET_KEYS_MAX:
                    self._quiet_keys.clear()
                self._quiet_keys.add(key)
            else:
                texts.append(("#key", key))
        if message.headers:
            texts.extend((f"#header.{name}", data) for name, data in message.headers if data and not quiet(data))
        if value:
            if not self._judging.field_path:
                if not quiet(value) or _is_file(value):
                    texts.append(("", value))
            else:
                poison = self._field(value, texts, result)
        if not texts and not poison:
            return None
        outcome = _Outcome(poison=poison)
        if poison:
            result.losses.append(Loss("poison", self._where(message), poison))
        self._scan(message, texts, outcome, result)
        return outcome

    def _field(self, value: bytes, texts: list[tuple[str, bytes]], result: UnitResult) -> str:
        """Add the field's text to `texts`. If the message is not JSON, add all of it and return the reason."""
        path = self._judging.field_path
        try:
            text = field_text(value, path)
        except ValueError:
            texts.append(("", value))
            return "not JSON in UTF-8; it was scanned as it is"
        if text is None:
            result.totals.skipped["no-field"] += 1
        elif not self._detector.quiet(text):
            texts.append(("#" + ".".join(path), text))
        return ""

    def _scan(self, message: Message, texts: list[tuple[str, bytes]], outcome: _Outcome, result: UnitResult) -> None:
        for part, data in texts:
            seen = MessageText(message.offset, message.timestamp, message.key, _Place(message, part))
            if _is_file(data):
                self._scan_archive(seen, data, outcome, result)
                continue
            matches, dropped = self._detector.candidates([data])
            self._note(dropped, message, result)
            for match, where in self._window.add(seen, matches) if matches else ():
                finding = self._finding(match, where.source, result)
                if finding is not None and where is seen:
                    span = Span(match.start, match.end, finding.secret_hash)
                    outcome.spans.setdefault(part, []).append(span)

    def _scan_archive(self, seen: MessageText, data: bytes, outcome: _Outcome, result: UnitResult) -> None:
        """Scan compressed content. A secret cannot be redacted inside it, so the whole part is replaced."""
        part = seen.source.part
        found = DocumentMatches(self._detector)
        for item in contents("", iter([data]), self._policy, time.monotonic, None):
            if isinstance(item, Left):
                result.totals.skip(item.reason, self._where(seen.source.message), item.detail)
                continue
            if not isinstance(item, Text):
                result.losses.append(Loss(item.reason, self._where(seen.source.message), "inside the message"))
                continue
            matches, dropped = self._detector.scan(item.chunks)
            self._note(dropped, seen.source.message, result)
            found.add(item, matches)
        for match, container in found.chosen():
            finding = self._finding(match, seen.source, result, container)
            if finding is not None:
                outcome.spans.setdefault(part, []).append(Span(0, len(data), finding.secret_hash))

    def _note(self, dropped: Counter[str], message: Message, result: UnitResult) -> None:
        for cause, count in sorted(dropped.items()):
            detail = f"{times(count)}; the rest of the message was scanned"
            result.losses.append(Loss(f"budget-{cause}", self._where(message), detail))

    def _finding(
        self, match: Match, source: _Place, result: UnitResult, container: tuple[str, ...] = ()
    ) -> Finding | None:
        place = f"{self._partition}/{source.message.offset}{source.part}".encode()
        version = self._judging.topic.encode() + b"/" + place
        hashed = self._maker.redacted(match, version, "", container)
        where = Place(place, date=date_text(source.message.timestamp))
        finding = self._maker.finding(hashed, where, self._judging.target, self._judging.item)
        if finding is not None:
            result.findings.append(finding)
        return finding

    def _where(self, message: Message) -> str:
        return f"{self._judging.topic}/{self._partition}/{message.offset}"

    def _forward(
        self, message: Message, outcome: _Outcome | None, forwards: list[Outgoing], dead: list[Outgoing]
    ) -> None:
        if outcome is None:
            forwards.append(Outgoing(message.key, message.value, message.headers, message.timestamp, message.offset))
        elif outcome.poison and self._judging.dead:
            dead.append(dead_letter(self._redacted(message, outcome.spans), self._where(message), outcome.poison))
        elif self._judging.forward:
            forwards.append(self._redacted(message, outcome.spans))

    def _redacted(self, message: Message, spans: dict[str, list[Span]]) -> Outgoing:
        key, value = message.key, message.value
        if "#key" in spans and key is not None:
            key = redacted(key, spans["#key"])
        headers = [
            (name, redacted(data, spans.get(f"#header.{name}", ())) if data else data) for name, data in message.headers
        ]
        path = self._judging.field_path
        inside = spans.get("#" + ".".join(path)) if path else None
        if value is not None and inside:
            value = redacted(value, _outer(value, path, inside))
        elif value is not None and "" in spans:
            value = redacted(value, spans[""])
        return Outgoing(key, value, headers, message.timestamp, message.offset)

    def _record(self, polled: Polled, result: UnitResult, started: datetime) -> UnitRecord:
        """Return the batch's ledger record. The channel adds version and outcome, as it knows of more losses."""
        name = f"{self._judging.topic}/{polled.partition}/{polled.start}".encode()
        return UnitRecord(
            unit_id=unit_id(self._judging.item, KIND_MESSAGES, name).hex(),
            target=self._judging.target,
            target_id=self._judging.item.hex(),
            kind=KIND_MESSAGES,
            findings=list(result.findings),
            documents=result.totals.documents,
            bytes=result.totals.bytes,
            skipped=result.totals.skipped,
            suppressed=result.totals.suppressed,
            losses=list(result.losses),
            started_at=started,
        )


def _is_file(data: bytes) -> bool:
    """Whether a message is opened like a file: an archive, a document in a binary format, or UTF-16 text."""
    if data.isascii() and 0 not in data and not data.startswith(b"%PDF-"):  # most messages
        return False
    return bool(archive_kind("", data) or binary_kind("", data) or _WIDE.match(data))


def _outer(value: bytes, path: tuple[str, ...], spans: Iterable[Span]) -> Iterator[Span]:
    """Map spans in a field's text to spans in the message."""
    found = text_span(value, path)
    if found is None:  # unreachable: the text was read from there
        yield from (Span(0, len(value), span.secret_hash) for span in spans)
        return
    at = places(value[found[0] : found[1]])
    for span in spans:
        yield Span(found[0] + at[span.start], found[0] + at[span.end], span.secret_hash)
