"""Which runs of three letters words are made of: what tells a word from a random string."""

from __future__ import annotations

import re
import sysconfig
from collections import Counter
from importlib.util import find_spec
from math import log2
from pathlib import Path

from gossip.engine.scorer.features import _WORD

TRIPLE_MIN = 3
_TRANSLATED = re.compile(r'^(?:msgstr(?:\[\d\])? )?"(.*)"$', re.MULTILINE)


def _words(text: str) -> list[str]:
    return [word.lower() for word in _WORD.findall(text) if not word.isdigit()]


def source_words() -> Counter[str]:
    """The words of Python's own library."""
    words: Counter[str] = Counter()
    for path in sorted(Path(sysconfig.get_path("stdlib")).rglob("*.py")):
        if "site-packages" not in path.parts:
            words.update(_words(path.read_text("latin-1")))
    return words


def translated_words() -> Counter[str]:
    """The words of Django's translations, each counted once a language: what people read in a hundred of them."""
    spec = find_spec("django")
    if spec is None or spec.origin is None:
        raise SystemExit("Django is not installed: install the extra `eval`")
    languages: dict[str, set[str]] = {}
    for path in sorted(Path(spec.origin).parent.rglob("*.po")):
        known = languages.setdefault(path.parts[-3], set())
        for entry in path.read_text("latin-1").split("\n\n")[1:]:
            at = entry.find("msgstr")
            if at >= 0:
                known.update(_words(" ".join(_TRANSLATED.findall(entry[at:]))))
    return Counter(word for known in languages.values() for word in known)


def triples() -> dict[str, int]:
    """How surprising each letter triple is in source code and in people's languages, in tenths of a bit."""
    counts: Counter[str] = Counter()
    pairs: Counter[str] = Counter()
    for word, times in (source_words() + translated_words()).items():
        if len(word) > 1:
            weight = log2(1 + times)
            framed = f"^{word}$"
            for at in range(len(framed) - 2):
                counts[framed[at : at + 3]] += weight  # type: ignore[assignment]
                pairs[framed[at : at + 2]] += weight  # type: ignore[assignment]
    common = {triple: count for triple, count in counts.items() if count >= TRIPLE_MIN}
    return {triple: round(-10 * log2(count / (pairs[triple[:2]] + 40))) for triple, count in sorted(common.items())}
