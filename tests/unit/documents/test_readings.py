"""A secret that is found both in the raw bytes and in the extracted text of a document is reported once, exactly."""

from __future__ import annotations

import pytest

from gossip.engine.detect.match import Match
from gossip.engine.detect.readings import located, without_repeats

GENERIC = frozenset({0, 1})
SECRET = b"Zq9Xw8&u=7Ts6"  # gossip:allow


def match(secret: bytes, start: int, end: int, *steps: str, rule: int = 0) -> Match:
    """A match of the bytes [start, end)."""
    return Match(rule, start, end, start, end, secret, 1, 1, 1, 1, decode_path=steps)


@pytest.mark.parametrize(
    "raw",
    [b"Zq9Xw8", b"Zq9Xw8&amp;u=7Ts6", rb"Zq9Xw8\u0026u=7Ts6", b"Zq9Xw8&u=3D7T=", rb"Zq9Xw8\'26u=7Ts6", rb"Zq9X}{\i"],
)
def test_an_escaped_or_interrupted_secret(raw: bytes) -> None:
    """The raw match is dropped only if it lies in the bytes that the extracted one came from."""
    read, elsewhere = match(SECRET, 0, 100, "xml-text"), match(raw, 200, 220)
    assert without_repeats([match(raw, 10, 30), read, elsewhere], GENERIC) == [read, elsewhere]


def test_the_end_of_a_split_secret() -> None:
    """In the lines of a notebook, `"sb_secret_a", "b"` looks like a name with its value."""
    read = match(SECRET, 0, 100, "ipynb", rule=2)
    assert without_repeats([match(SECRET[6:], 20, 27), read], GENERIC) == [read]


def test_a_secret_that_begins_another_is_kept() -> None:
    """It is in the extracted text too, or a specific rule has found it."""
    raw, longer = match(SECRET[:6], 10, 16), match(SECRET, 0, 100, "xml-text")
    assert without_repeats([raw, match(SECRET[:6], 10, 16, "xml-text"), longer], GENERIC) == [raw, longer]
    assert without_repeats([raw._replace(rule=2), longer], GENERIC) == [raw._replace(rule=2), longer]


def test_two_generic_rules_find_one_secret() -> None:
    """One reads the line of a PDF, and the other the same text as cells."""
    line = match(SECRET, 0, 100, "pdf")
    assert without_repeats([line, line._replace(rule=1)], GENERIC) == [line]


def test_a_place_without_a_label_gets_no_other() -> None:
    """The same secret stands in the outputs of a state and in a resource."""
    output, resource = match(SECRET, 10, 23), match(SECRET, 50, 63)
    read = [output._replace(decode_path=("tfstate",)), located(resource._replace(decode_path=("tfstate",)), "db.main")]
    assert without_repeats([output, resource, *read], GENERIC) == [output, located(resource, "db.main")]


def test_an_encoded_secret_gets_the_location_of_the_part_around_it() -> None:
    """Each body of a recording is in base64, so its matches have the span of the whole body."""
    first, second = match(SECRET, 11, 29, "base64"), match(SECRET, 51, 69, "base64")
    read = [located(match(SECRET, 10, 30, "har"), "entry 1"), located(match(SECRET, 50, 70, "har"), "entry 2")]
    assert without_repeats([first, second, *read], GENERIC) == [located(first, "entry 1"), located(second, "entry 2")]


@pytest.mark.parametrize("markup", [rb"}{\cf4\b", rb"\cf0\b0}", rb"}{\rtlch\fcs1\af0}{"])
def test_rtf_markup_is_no_secret(markup: bytes) -> None:
    """In highlighted XML, it stands where the value would."""
    read, password = match(SECRET, 40, 53, "rtf"), match(rb"Zq9}{\b7Ts6", 200, 211)
    assert without_repeats([match(markup, 10, 30), read, password], GENERIC) == [read, password]
