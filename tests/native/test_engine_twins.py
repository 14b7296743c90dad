"""The engine's C implementations against the functions in Python, and against a search of every byte."""

from __future__ import annotations

import shutil
import sysconfig
from array import array
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from random import Random
from unittest.mock import Mock

import pytest

from gossip.engine.decode.transforms import TRANSFORMS
from gossip.engine.detect.prefilter import Bounds, Searcher, line_memory, searched
from gossip.engine.limits import LINED_BREAKS_MAX
from gossip.engine.matching import matcher, re2_matcher
from gossip.engine.native import ENGINE, IN_PYTHON, extension
from gossip.engine.rules.syntax.forms import breaks
from gossip.engine.rules.syntax.parser import parse
from tests.native.engine_cases import CHECKS, LETTERS, LINED, OTHER, answers, scan, whole

built = pytest.mark.skipif(extension(ENGINE) is None, reason="the engine's extension is not built, or not wanted")
NO_BASE = array("Q"), b"", 0


@pytest.mark.parametrize("name", [ENGINE, "gossip.connectors.git.native._git"])
def test_an_extension_is_built_where_it_can_be(name: str) -> None:
    """An error of the compiler does not stop an installation, and would else only make tests skip. Nor may it be older
    than its sources: `pip install -e .` builds it anew.
    """
    compiler = sysconfig.get_config_var("CC").split()[0]
    if not (shutil.which(compiler) and Path(sysconfig.get_path("include"), "Python.h").exists()):
        pytest.skip("needs a C compiler and Python's headers")
    spec = find_spec(name)
    assert spec is not None
    library = Path(spec.origin or "")
    assert [path.name for path in library.parent.glob("*.[ch]") if path.stat().st_mtime > library.stat().st_mtime] == []


@built
def test_every_twin_is_compared() -> None:
    """What the extension has, Python has, and there are cases for it."""
    in_c = {name for name in vars(extension(ENGINE)) if not name.startswith("_")}
    assert in_c == {name for where, name in IN_PYTHON if where == ENGINE} == set(CHECKS)


@pytest.mark.parametrize(
    ("name", "count"),
    [
        ("extended_stretch", 2000),
        ("has_sign", 2000),
        ("hit_collector", 50),
        ("matcher", 2000),
        ("searched", 400),
        ("shannon_bits", 200),
        ("sifted", 5000),
        ("simple_entries", 1000),
        ("summation", 60),
        ("with_shortcut", 5000),
    ],
)
def test_twins_answer_alike(name: str, count: int) -> None:
    """For random texts, sound calls and others."""
    for seed in range(count):
        rng = Random(seed)
        CHECKS[name](rng.randbytes(rng.choice((0, 3, 40, 200))))


@built
@pytest.mark.parametrize(
    ("pattern", "text"),
    [(rb"(a+)+b", b"a" * 60), (rb"(a|ab|b)*c", b"ab" * 2000 + b"c"), (rb"b", b"a" * 40_000 + b"b")],
    ids=["steps", "depth", "window"],
)
def test_backtracking_leaves_costly_searches_to_re2(pattern: bytes, text: bytes) -> None:
    """The answer is then RE2's, and a later cheap search is again done without it."""
    reference = Mock(wraps=re2_matcher(pattern))
    ours = matcher(pattern, reference)
    calls = [(text, 0, len(text), False), (b"abc", 0, 3, False)]
    assert [ours(*call) for call in calls] == [re2_matcher(pattern)(*call) for call in calls]
    assert [call.args for call in reference.call_args_list] == calls[:1]


def counting(seen: list[bytes], **bounds: int) -> Searcher:
    """A searcher that notes what its first database is shown."""

    def lined(text: bytes) -> array[int]:
        seen.append(text)
        return scan(LINED, 0, text)

    return Searcher(lined, partial(scan, OTHER, len(LINED)), line_memory(), Bounds(**bounds))


@built
def test_lines_are_searched_once() -> None:
    """Of a text with one other line: that line, two on each side, and a byte more; the line before ends otherwise."""
    seen: list[bytes] = []
    searcher = counting(seen)
    text = b"".join(b"%d ab\n" % number for number in range(20))
    changed = text.replace(b"10 ab", b"c")
    for each in (text, text, changed):
        assert searched(searcher, each, *NO_BASE) == whole(each).tobytes()
    assert seen == [text, b"\n7 ab\n8 ab\n9 ab\nc\n11 ab\n12 ab\n1"]


@built
def test_a_long_line_is_searched_again_only_around_a_change() -> None:
    """An insertion shifts the rest of the line, whose pieces are recognised all the same."""
    seen: list[bytes] = []
    searcher, text = counting(seen), Random(1).randbytes(20_000).hex().encode()
    for each in (text, text[:9000] + b" ab " + text[9000:]):
        seen.clear()
        assert searched(searcher, each, *NO_BASE) == whole(each).tobytes()
    assert sum(map(len, seen)) < len(text) // 10


def test_a_long_document_is_searched_in_parts() -> None:
    """More lines and bytes than are searched at once, and one line that is longer than that."""
    text = Random(1).randbytes(9000).translate(LETTERS) + b"ab " * 7000 + b"\nc\n"
    assert answers(searched, counting([]), text, *NO_BASE) == whole(text).tobytes()


@pytest.mark.parametrize(("most", "held"), [(299, False), (300, True)])
def test_too_many_hits(most: int, *, held: bool) -> None:
    """Whether they are found, remembered, or carried over."""
    text, searcher = b" ab \n" * 300, counting([], hits=most)
    wanted = whole(text).tobytes() if held else None
    copy = array("q", (0, 0, len(text))).tobytes()
    for base in (NO_BASE, NO_BASE, (whole(text), copy, len(text))):
        assert answers(searched, searcher, text, *base) == wanted


def test_a_search_that_fails_leaves_nothing_behind() -> None:
    """Its error comes through, and its lines are not taken for searched."""

    def failing(_text: bytes) -> None:
        raise KeyboardInterrupt

    searcher = counting([])
    with pytest.raises(KeyboardInterrupt):
        searched(searcher._replace(lined=failing), b"ab\n", *NO_BASE)
    assert searched(searcher._replace(lined=lambda _text: None), b"ab\n", *NO_BASE) is None
    assert searched(searcher, b"ab\n", *NO_BASE) == whole(b"ab\n").tobytes()


def test_forms_say_how_many_line_breaks_they_have() -> None:
    """What is remembered of a line is right only then. All are in one database, so that their hits come in order."""
    forms = [form for transform in TRANSFORMS for form in transform.forms + transform.thorough]
    assert [form.breaks for form in forms] == [breaks(parse(form.expression.decode()).node) for form in forms]
    assert max(form.breaks for form in forms) <= LINED_BREAKS_MAX
