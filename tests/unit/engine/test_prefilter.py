"""The choice between searching through the line cache and searching directly."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.detect import prefilter
from gossip.engine.detect.prefilter import Prefilter
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.model import RuleSet
from tests.unit.engine.detecting import TOKEN, token_rule

if TYPE_CHECKING:
    import pytest

MIB = 1024 * 1024


def _trials(missed: list[int]) -> list[int]:
    """Return which documents of 1 MiB go through the cache, given the percentage of each that it would miss."""
    payoff, tried = prefilter._Payoff(), []
    for number, percent in enumerate(missed):
        if not payoff.bypasses(MIB):
            payoff.note(MIB, MIB * percent // 100)
            tried.append(number)
    return tried


def test_cache_is_tried_less_often_while_lines_do_not_repeat() -> None:
    """The pause doubles up to its limit."""
    assert _trials([90] * 100) == [0, 4, 12, 28, 60, 92]


def test_cache_is_used_again_once_lines_repeat() -> None:
    """After a trial that has succeeded, the next pause is the shortest one."""
    assert _trials([90] * 12 + [50] * 3 + [90] * 5) == [0, 4, 12, 13, 14, 15, 19]


def test_hits_are_the_same_with_and_without_the_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first document is a trial that fails, so the same text is then searched directly."""
    monkeypatch.setattr(prefilter, "_TRIAL_BYTES", 1)
    search = Prefilter(compile_rules(RuleSet((token_rule(),), ()), decoration=False))
    data = b"".join(b"%d %s a%%41b\n" % (number, TOKEN) for number in range(50))
    cached = search.search(data)
    assert cached is not None
    assert (search.search(data), search._payoff.searched, len(cached)) == (cached, len(data), 100)
