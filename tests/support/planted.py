"""Texts with a secret for every built-in rule, and what becomes of them: by construction, it is known where it lies."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.content import Policy, Text, contents
from gossip.engine.detect.document import DocumentMatches
from gossip.engine.rules.examples import expand
from tests.support.scanning import builtin_detector

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.engine.detect.match import Match


FILLER = b"name: an example that says nothing\n" * 40


class Planted(NamedTuple):
    """One example of a rule, and its secret as the rule finds it in the example alone."""

    rule_id: str
    rule: int
    text: bytes
    match: Match

    @property
    def span(self) -> tuple[int, int]:
        """The secret in the text, half-open."""
        return self.match.start, self.match.end


@cache
def planted(examples: int, seed: str = "planted") -> tuple[Planted, ...]:
    """The first `examples` of each rule, drawn with a seed, less those that another rule says better."""
    detector = builtin_detector()
    found = []
    for number, rule in enumerate(detector.rule_set.rules):
        for index, template in enumerate(rule.examples[:examples]):
            text = expand(template, f"{rule.id}/{index}/{seed}").encode()
            matches = [match for match in detector.scan((text,)).matches if match.rule == number]
            if matches:
                found.append(Planted(rule.id, number, text, matches[0]))
    return tuple(found)


def document(ones: Iterable[Planted]) -> tuple[bytes, list[tuple[str, int, int]]]:
    """Their texts one after the other, far enough apart to know nothing of each other; rule and place of each secret."""
    data, places = bytearray(FILLER), []
    for one in ones:
        places.append((one.rule_id, len(data) + one.span[0], len(data) + one.span[1]))
        data += one.text + b"\n" + FILLER
    return bytes(data), places


def scanned(data: bytes) -> list[Match]:
    """All matches in a document, read as a scan reads it, at their places in its bytes."""
    found = DocumentMatches(builtin_detector())
    for item in contents("a.txt", (data,), Policy(), lambda: 0.0):
        if isinstance(item, Text):
            found.add(item, builtin_detector().scan(item.chunks).matches)
    return [match for match, _ in found.chosen()]
