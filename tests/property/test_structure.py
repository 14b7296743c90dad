"""Readers of structure see lines around a match: what they find must not depend on how a document is read."""

from __future__ import annotations

from dataclasses import replace

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from gossip.engine.detect.detector import Detector
from gossip.engine.limits import READ_AHEAD_BYTES, READ_BEHIND_BYTES, overlap_bytes
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.examples import expand
from gossip.engine.rules.loader import load_builtin
from gossip.engine.structure.readers import READERS
from tests.golden.test_forms import FORMS, LOOKALIKES
from tests.property.test_segments import chunked
from tests.unit.engine.test_tables import FORMS as TABLES

BUILTIN = load_builtin()
RULES = replace(BUILTIN, rules=tuple(rule for rule in BUILTIN.rules if rule.scorer))
PROGRAM = compile_rules(RULES, "off")
WHOLE, REMEMBERING = Detector(RULES, PROGRAM), Detector(RULES, PROGRAM)
OVERLAP = overlap_bytes(max(plan.width + plan.ahead for plan in PROGRAM.plans) + READ_BEHIND_BYTES)
TEXTS = [expand(text.replace("§", "<an:20>"), name).encode() for name, text in (FORMS | LOOKALIKES).items()]
TEXTS += [text.encode() for text in TABLES.values()]
LONG = [
    expand("secret_key = <an:5000>\n", "long").encode(),
    b"user,password\n" + b"".join(expand("jane,<an:90>\n", str(row)).encode() for row in range(200)),
    b"kind: Secret\ndata:\n" + b"  host: db\n" * 1100 + expand("  signer: <an:24>\n", "far").encode(),
    b"-" * READ_AHEAD_BYTES,
    b"\n" * READ_BEHIND_BYTES,
    b"word " * 110,
]
MARKS = [bytes((mark,)) for mark in b"\"'`\\\n\r ,;:=()[]{}<>|#\xff"]
lines = st.sampled_from([line for text in TEXTS for line in text.splitlines(keepends=True)])
piece = st.one_of(st.sampled_from(TEXTS), lines, st.sampled_from(MARKS), lines.map(lambda line: line[: len(line) // 2]))
documents = st.lists(st.one_of(piece, piece, st.sampled_from(LONG)), max_size=24).map(b"".join)
SLOW = settings(max_examples=100, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])


@SLOW
@given(documents, st.integers(1500, 9000), st.integers(300, 6000))
def test_segments_change_nothing(data: bytes, extra: int, size: int) -> None:
    """Wherever they are cut."""
    cut = Detector(RULES, PROGRAM, segment_bytes=OVERLAP + extra)
    assert cut.scan(chunked(data, [size])).matches == WHOLE.scan([data]).matches


@SLOW
@given(documents, piece, st.floats(0, 1))
def test_what_is_remembered_changes_nothing(data: bytes, new: bytes, where: float) -> None:
    """A document, then the same with an edit."""
    at = int(len(data) * where)
    for version in (data, data[:at] + new + data[at:]):
        assert REMEMBERING.confirm(version, REMEMBERING.search(version)) == WHOLE.scan([version])


@SLOW
@given(st.lists(piece, min_size=1, max_size=8).map(b"".join), st.data())
def test_readers_take_any_match(text: bytes, data: st.DataObject) -> None:
    """Rules of users may hand them anything; what they give lies in the text."""
    first, start, end, last = sorted(data.draw(st.integers(0, len(text))) for _ in range(4))
    for reader in READERS.values():
        for _, _, (low, high) in reader.entries(text, (first, last), (start, end))[0]:
            assert 0 <= low < high <= len(text)
