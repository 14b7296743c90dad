"""The shortcut for bare entries of a dotenv file, against the reader of single entries."""

from random import Random

from gossip.engine.decode.documents import dotenv
from gossip.engine.decode.documents.registry import extract

PIECES = (*b"A b.c export = = # ' \" \\ 1;".split(), b" ", b"\t", b"\r", b"\f", b"\xff", *[b"\n", b"\n A = 1"] * 3)


def test_bare_entries_are_read_like_any_other(monkeypatch):
    """Also between quoted values of several lines, comments and other line ends."""
    texts = [b"".join(Random(seed).choices(PIECES, k=20)) for seed in range(3000)] + [b"A = 1\n" * 600]
    quick = [extract("dotenv", "", text) for text in texts]
    monkeypatch.setattr(dotenv, "simple_entries", lambda _data, position: (b"", position))
    assert quick == [extract("dotenv", "", text) for text in texts]
