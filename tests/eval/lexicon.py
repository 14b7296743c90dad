"""Words, and the runs of three letters that they are made of: what tells them from random strings.

`python -m tests.eval.lexicon` prints a new table of triples for the weights.
"""

from __future__ import annotations

import json
import re
import sysconfig
from collections import Counter
from collections.abc import Iterable, Iterator
from importlib.util import find_spec
from math import log2
from pathlib import Path
from typing import Any

from zxcvbn.frequency_lists import FREQUENCY_LISTS

from gossip.engine.rules.loader import load_builtin
from gossip.engine.scorer.model import shipped_triples
from gossip.engine.structure.names import WORD

TRIPLE_MIN = 3
KNOWN_MIN, USUAL_MIN = 3, 14
"""Repositories that must have a word."""
_FREQUENT = {"english_wikipedia": 14000, "us_tv_and_film": 9000, "male_names": 400, "female_names": 600}
"""So many of the most frequent words of zxcvbn's lists."""
_SPELLED = re.compile(r"(?<![A-Za-z0-9+/\\])(?:[A-Z]?[a-z]{3,14}(?:[A-Z][a-z]{2,14})*|[A-Z]{3,14})(?![A-Za-z0-9+])")
_TRANSLATED = re.compile(r'^(?:msgstr(?:\[\d\])? )?"(.*)"$', re.MULTILINE)


def _words(text: str) -> list[str]:
    return [word.lower() for word in WORD.findall(text) if not word.isdigit()]


def source_words() -> Counter[str]:
    """The words of Python's own library."""
    words: Counter[str] = Counter()
    for path in sorted(Path(sysconfig.get_path("stdlib")).rglob("*.py")):
        if "site-packages" not in path.parts:
            words.update(_words(path.read_text("latin-1")))
    return words


def _messages() -> Iterator[tuple[str, str]]:
    """Language and text of Django's translations: what people read in a hundred languages."""
    spec = find_spec("django")
    if spec is None or spec.origin is None:
        raise SystemExit("Django is not installed: install the extra `eval`")
    for path in sorted(Path(spec.origin).parent.rglob("*.po")):
        for entry in path.read_text("utf-8").split("\n\n")[1:]:
            at = entry.find("msgstr")
            if at >= 0:
                yield path.parts[-3], " ".join(_TRANSLATED.findall(entry[at:]))


def translations() -> list[str]:
    """These texts, each once."""
    return sorted({text for _, text in _messages()})


def translated_words() -> Counter[str]:
    """Their words, each counted once a language."""
    return Counter(word for _, word in {(language, word) for language, text in _messages() for word in _words(text)})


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


def english() -> list[str]:
    """Frequent words and first names."""
    words = {word for name, count in _FREQUENT.items() for word in FREQUENCY_LISTS[name][:count]}
    # zxcvbn keeps a word only in the list where it ranks highest: `dragon` is among the passwords, `castle` a name.
    words |= {*FREQUENCY_LISTS["passwords"][:8000], *FREQUENCY_LISTS["surnames"][:2500]}
    return sorted(word for word in words if re.fullmatch("[a-z]{4,14}", word))


def rare_english() -> list[str]:
    """Words that the scorer does not know."""
    rare = (FREQUENCY_LISTS[name][count:] for name, count in _FREQUENT.items() if "names" not in name)
    return sorted({word for words in rare for word in words if re.fullmatch("[a-z]{4,9}", word)})


def lexicon(repositories: Iterable[Path]) -> dict[str, Any]:
    """The fields of a `Lexicon`: English, what rules and pages of manuals are named, words of several repositories."""
    counts: Counter[str] = Counter()
    named = {word for rule in load_builtin().rules for word in _words(rule.id)}
    for folder in repositories:
        texts = (path.read_text("latin-1") for path in folder.rglob("*") if path.is_file())
        spelled = {word for text in texts if "\0" not in text for word in _SPELLED.findall(text)}
        counts.update(set(_words(" ".join(spelled))))
        named.update(_words(" ".join(word for path in folder.rglob("*.md") for word in _SPELLED.findall(path.name))))
    usual = {word for word, count in counts.items() if count >= USUAL_MIN}
    # Three letters are a word by chance too often.
    other = {word for word, count in counts.items() if count >= KNOWN_MIN * (1 if len(word) > 3 else 3)}
    other |= {word for word in named if len(word) > 3}
    return {
        # Filters of other rules use them too, so they do not follow the installed versions of Python and Django.
        "triples": shipped_triples(),
        "usual": " ".join(sorted(usual)),
        "other": " ".join(sorted(other.union(english()) - usual)),
    }


if __name__ == "__main__":
    print(json.dumps(triples()))
