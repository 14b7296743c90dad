"""Whenever the screen says that an edit adds no secret, the detector agrees."""

from __future__ import annotations

from random import Random

from gossip.engine.detect.screening import load_screen
from gossip.engine.rules.examples import expand
from gossip.flows.run.cache_folder import default_cache_folder
from tests.golden.test_forms import FORMS, LOOKALIKES
from tests.support.planted import planted
from tests.support.scanning import builtin_detector

PIECES = (
    b"",
    b"\n",
    b"x",
    b" ",
    b'"',
    b"\r",
    b" # gossip:allow",
    b"\n# pragma: allowlist nextline secret\n",
    b"example",
)


def filler(random):
    """Text without a hit: short lines, or one that is longer than any margin."""
    if random.random() < 0.2:
        return b"word " * random.randrange(700) + random.choice((b"", b"\n"))
    return b"".join(b"line %d\n" % number for number in range(random.randrange(300)))


def edited(data, random):
    """The text with one range replaced, which may reach to either end."""
    start = random.choice((0, *random.choices(range(len(data) + 1), k=9)))
    size = random.choice((0, 0, 1, 20, random.randrange(1000), len(data)))
    return data[:start] + random.choice(PIECES) + data[start + size :]


def secrets(data):
    """The rule and secret of each match, and the work that was dropped."""
    scanned = builtin_detector().scan((data,))
    return {(match.rule, match.secret) for match in scanned.matches}, scanned.dropped


def test_an_edit_that_the_screen_accepts_adds_no_secret():
    """Texts of every rule and form are edited at any distance, in both directions. Most edits must be accepted."""
    builtin_detector()
    screen, random = load_screen(default_cache_folder()), Random(1)
    value = expand("<an:24>", "value")
    texts = [one.text for one in planted(1)]
    texts += [text.replace("§", value).encode() for text in (*FORMS.values(), *LOOKALIKES.values())]
    accepted, wrong = 0, []
    for number, text in enumerate(texts):
        for _ in range(4):
            one = filler(random) + random.choice(PIECES) + text + random.choice(PIECES) + filler(random)
            old, new = random.sample((one, edited(one, random)), 2)
            around = screen.surroundings(new)
            if around is not None and around <= (screen.surroundings(old) or set()):
                accepted += 1
                found, dropped = secrets(new)
                wrong += [number] if dropped or not found <= secrets(old)[0] else []
    assert (wrong, accepted > len(texts)) == ([], True)
