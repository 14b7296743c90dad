"""Repetitions that are written as several mean what they meant."""

from __future__ import annotations

import re
from random import Random

import pytest

from gossip.engine.rules.formats import translate
from gossip.engine.rules.formats.translate import split_repetitions
from gossip.engine.rules.patterns import byte_form, compile_bytes


def drawn(rng: Random) -> str:
    """A pattern with one repetition, of up to twelve copies."""
    least = rng.randint(0, 7)
    most = rng.choice((None, least + rng.randint(0, 5)))
    count = f"{{{least}}}" if least == most and rng.random() < 0.5 else f"{{{least},{'' if most is None else most}}}"
    item = rng.choice(("a", "[ab]", ".", r"\w", "(?:ab|a)", "(?:a|ab)", "(?:a|b|ba)", "(?:b|a{2})"))
    return rng.choice(("", "b", "(a)")) + item + count + rng.choice(("", "?")) + rng.choice(("", "b", "(b?)", "$"))


def test_the_same_matches(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a limit of three copies, so that short texts tell. Python's own expressions are the judge."""
    monkeypatch.setattr(translate, "_COPIES_MAX", 3)
    rng, changed = Random(1), 0
    for _ in range(30_000):
        pattern, text = drawn(rng), "".join(rng.choices("ab", k=rng.randint(0, 14)))
        split = split_repetitions(pattern)
        changed += split != pattern
        before, after = re.search(pattern, text), re.search(split, text)
        assert (before and (before.span(), before.groups())) == (after and (after.span(), after.groups())), pattern
    assert changed > 5_000


@pytest.mark.parametrize(
    ("pattern", "split"),
    [
        ("[a-z]{20,1024}", "[a-z]{20,1000}[a-z]{0,24}"),
        ("x{1500}", "x{1000,1000}x{500,500}"),
        ("x{1500,}?y", "x{1000,1000}?x{500,}?y"),
        ("(?:[0-9]{4}){1,300}", "(?:[0-9]{4}){1,300}"),
        ("(?:[0-9]{4}){1,1001}", "(?:[0-9]{4}){1,250}" + "(?:[0-9]{4}){0,250}" * 3 + "(?:[0-9]{4}){0,1}"),
        (r"\x{41}{3,1001}", r"\x{41}{3,1000}\x{41}{0,1}"),
        ("[a{2000}]{1,5}", "[a{2000}]{1,5}"),
        ("(a){2000}", "(a){2000}"),
    ],
)
def test_how_it_is_written(pattern: str, split: str) -> None:
    """Item by item; what captures stays as it is."""
    assert split_repetitions(pattern) == split
    if pattern != split:
        compile_bytes(byte_form(split))
