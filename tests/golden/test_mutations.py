"""What is done to a text with a secret, and whether it must still be found, must not, or may: for every built-in rule."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

import pytest

from gossip.engine.matching import Pattern
from gossip.engine.rules.patterns import byte_form, read_pattern
from gossip.engine.rules.syntax.forms import widths
from gossip.engine.rules.syntax.nodes import Alternate, Concat, Group, Node, Repeat
from gossip.engine.structure.readers import READERS
from tests.support import encodings as e
from tests.support.planted import Planted, planted, scanned
from tests.support.scanning import builtin_detector

if TYPE_CHECKING:
    from collections.abc import Iterator

LINE = b"name: an example that says nothing\n"
CHECKED = frozenset({"age", "extended-key", "github", "grafana", "matrix", "netbird", "nostr", "npm"})
"""Validators that know a wrong character anywhere in a secret."""


def coded(*steps: e.Encoder, shift: int = 0) -> e.Encoder:
    """A text amid others, encoded."""

    def way(text: e.Coded) -> e.Coded:
        text = text.within(b"#" * shift + b"\n" + LINE, b"\n")
        for step in steps:
            text = step(text)
        return text.within(b"data: ", b"\n")

    return way


def wide(codec: str) -> e.Encoder:
    """UTF-16 or UTF-32 with its mark."""
    return lambda text: e.characters(text, lambda one: one.encode(codec)).within("\ufeff".encode(codec), b"")


MUST: dict[str, e.Encoder] = {
    "moved": lambda text: text.within(LINE * 99, b"\n" + LINE * 99),
    "beside bytes that are no UTF-8": lambda text: text.within(b"\xe9\xff\n", b"\n\xe9"),
    "CRLF": lambda text: e.units(text, lambda byte: b"\r\n" if byte == 10 else bytes((byte,))).within(b"\r\n", b"\r\n"),
    "UTF-16": wide("utf-16-le"),
    "UTF-16, big-endian": wide("utf-16-be"),
    "UTF-32": wide("utf-32-le"),
    "base64": coded(e.b64),
    "base64, one later": coded(e.b64, shift=1),
    "base64, two later": coded(e.b64, shift=2),
    "base64 for URLs": coded(e.b64url),
    "base64 over lines": coded(lambda text: e.broken(e.b64(text), 76)),
    "base64 twice": coded(e.b64, e.b64),
    "gzip in base64": coded(e.gz, e.b64),
    "hex": coded(e.hexed),
    "percent": coded(e.percent),
    "backslash u": coded(lambda text: e.characters(text, lambda one: b"\\u%04x" % ord(one))),
    "entities": coded(lambda text: e.characters(text, lambda one: b"&#%d;" % ord(one))),
}
"""Ways to write a text after which the secret is found at its place."""

EXCEPT = {
    ("base64, one later", "authorization-value"): "no literal gives it away",
    ("base64, one later", "nkey-seed"): "no literal gives it away",
    ("base64, one later", "generic-translated-name"): "a translated name alone does not start decoding",
    ("base64, two later", "authorization-value"): "no literal gives it away",
    ("base64, two later", "nkey-seed"): "no literal gives it away",
    ("base64, two later", "generic-translated-name"): "a translated name alone does not start decoding",
    ("hex", "authorization-value"): "no literal gives it away",
    ("hex", "nkey-seed"): "no literal gives it away",
    ("hex", "generic-translated-name"): "a translated name alone does not start decoding",
    ("glued to a word", "libpq-connection-string"): "what follows its first word is one, too",
    ("wrong character", "github-refresh-token"): "of the long ones only a checksum that holds says something",
}
"""By way and rule: why it is otherwise."""


def place(text: e.Coded, span: tuple[int, int]) -> tuple[int, int]:
    """Where the bytes of a span went."""
    return text.spans[span[0]][0], text.spans[span[1] - 1][1]


@pytest.mark.parametrize("way", MUST)
def test_must_be_found(way: str) -> None:
    """The same secret, by the same rule, exactly where it was put."""
    missed = []
    for one in planted(1):
        text = MUST[way](e.plain(one.text))
        found = {(m.rule, m.secret.replace(b"\r", b""), m.start, m.end) for m in scanned(text.data)}
        if (one.rule, one.match.secret.replace(b"\r", b""), *place(text, one.span)) not in found:
            missed.append((way, one.rule_id))
    assert missed == [each for each in EXCEPT if each[0] == way]


def parts(node: Node) -> Iterator[Node]:
    """A pattern's node, and all that are in it."""
    yield node
    inner = (
        node.items if isinstance(node, Concat | Alternate) else [node.item] if isinstance(node, Group | Repeat) else []
    )
    for item in inner:
        yield from parts(item)


@cache
def fixed_length(one: Planted) -> bool:
    """Whether the rule's secrets all have the length of this one."""
    rule = builtin_detector().rule_set.rules[one.rule]
    if (regex := rule.regex) is None or rule.scorer:
        return False
    node = read_pattern(regex).node
    found = Pattern(byte_form(regex)).search(one.text, one.match.full_start, len(one.text))
    assert found is not None
    groups = [each for each in parts(node) if isinstance(each, Group)]
    taken = next((group for group, span in zip(groups, found.spans[1:], strict=True) if span == one.span), node)
    return widths(taken) == (one.span[1] - one.span[0],) * 2


def cut_short(one: Planted) -> Iterator[bytes]:
    """Without the last character of the secret."""
    end = one.span[1]
    if fixed_length(one):
        yield one.text[: end - 1] + one.text[end:]


def too_long(one: Planted) -> Iterator[bytes]:
    """With one more letter, or its last character twice: it is part of a longer word."""
    end = one.span[1]
    if fixed_length(one) and one.text[end - 1 : end].isalnum():
        yield one.text[:end] + b"Z" + one.text[end:]
        yield one.text[:end] + one.text[end - 1 : end] + one.text[end:]


def glued(one: Planted) -> Iterator[bytes]:
    """With a letter before it, where the rule asks for the beginning of a word."""
    rule, start = builtin_detector().rule_set.rules[one.rule], one.match.full_start
    if READERS[rule.reader].lined and (rule.regex or "").startswith(r"\b") and one.text[start : start + 1].isalnum():
        yield one.text[:start] + b"Z" + one.text[start:]


def wrong_character(one: Planted) -> Iterator[bytes]:
    """With one of its last characters replaced by another of its kind, where a validator knows a checksum."""
    validator = builtin_detector().rule_set.rules[one.rule].validator.strip('"')
    if validator in CHECKED and one.match.validation == "valid":
        start, end = one.span
        for at in range((start + end) // 2, end):
            old = one.text[at : at + 1]
            new = {b"9": b"0", b"z": b"a", b"Z": b"A"}.get(old, bytes((old[0] + 1,)))
            if old.isalnum():
                yield one.text[:at] + new + one.text[at + 1 :]


MUST_NOT = {"cut short": cut_short, "too long": too_long, "glued to a word": glued, "wrong character": wrong_character}


@pytest.mark.parametrize("way", MUST_NOT)
def test_must_not_be_found(way: str) -> None:
    """By the rule, where the secret was: what is left is none. Each way is tried on many rules."""
    tried, wrong = 0, []
    for one in planted(1):
        for text in MUST_NOT[way](one):
            tried += 1
            if any(m.rule == one.rule and m.start < one.span[1] and one.span[0] < m.end for m in scanned(text)):
                wrong.append((way, one.rule_id))
    assert (list(dict.fromkeys(wrong)), tried > 100) == ([each for each in EXCEPT if each[0] == way], True)
