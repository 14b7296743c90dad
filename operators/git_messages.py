"""Scans the messages and author fields of commits and tags."""

from __future__ import annotations

import re
from bisect import bisect_left
from itertools import accumulate
from typing import TYPE_CHECKING, cast

from gossip.engine.detect.windows import HIT_BITS
from gossip.engine.findings import display_path
from gossip.operators.content import times
from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import MessageBatch, MessageSource
from gossip.schemas.observer import READ
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Loss, Totals

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.detect.delta import DeltaDetector
    from gossip.engine.detect.detector import Detector, Scanned
    from gossip.operators.worker import Tools
    from gossip.schemas.git_messages import Message
    from gossip.schemas.units import ScanUnit

_ANCHOR = r"(?<!\[)\^|\$|\\[Az]"
"""Finds, with some false hits, what may match only at the start or the end of a text."""


def scan_messages(tools: Tools, unit: ScanUnit) -> UnitResult:
    """Scan a unit of commits and tags. Their texts are not counted as documents."""
    result = UnitResult(unit.target, totals=Totals(units=1))
    before = tools.detector.suppressed.copy()
    detector = tools.detector if unit.again is None else tools.delta(unit.again)
    apart = detector.everywhere or _has_anchored_rules(tools)
    try:
        source = cast("MessageSource", tools.source(unit.target))
        for batch in tools.observer.iterated(READ, source.messages)(unit):
            if not isinstance(batch, MessageBatch):
                result.losses.append(batch)
                continue
            scans = ((text, detector.scan((text,))) for text in (batch.texts if apart else _hit(detector, batch.texts)))
            found = {text: scanned for text, scanned in scans if scanned.matches or scanned.dropped}
            for message in batch.placed(found) if found else ():
                _report(tools, message, found[message.text], result)
    except (GossipError, OSError) as err:
        kind = err.loss_kind if isinstance(err, GossipError) else GossipError.loss_kind
        result.losses.append(Loss(kind, f"{tools.name(unit.target)}: commit messages", str(err)))
    result.totals.suppressed = tools.detector.suppressed - before
    return result


def _has_anchored_rules(tools: Tools) -> bool:
    """Whether a rule may match a text on its own but not between line breaks. No built-in rule does."""
    rules = tools.detector.rule_set.rules
    return bool(tools.config.rules) and any(re.search(_ANCHOR, rule.regex or "") for rule in rules)


def _hit(detector: Detector | DeltaDetector, texts: list[bytes]) -> Iterable[bytes]:
    """The texts in which a rule may match. They are searched as one buffer, since most are shorter than a line."""
    hits = detector.search(b"\n".join(texts))
    if hits is None:
        return texts
    ends = list(accumulate(len(text) + 1 for text in texts)) if hits else []
    return [texts[number] for number in sorted({bisect_left(ends, hit >> HIT_BITS) for hit in hits})]


def _report(tools: Tools, message: Message, scanned: Scanned, result: UnitResult) -> None:
    place, target = message.place, result.target
    for cause, count in sorted(scanned.dropped.items()):
        where = f"{display_path(place.path)} ({message.object_id})"
        result.losses.append(Loss(f"budget-{cause}", where, f"{times(count)}; the rest of the text was scanned"))
    version = bytes.fromhex(message.object_id) + place.path
    for match in scanned.matches:
        redacted = tools.maker.redacted(match, version, message.object_id)
        finding = tools.finding(target, redacted, place)
        if finding is not None:
            result.findings.append(finding)
