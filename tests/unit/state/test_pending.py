"""The cache of matches that wait for their place."""

from __future__ import annotations

import json
from collections import Counter
from typing import TYPE_CHECKING

from gossip.connectors.state.pending import Pending
from gossip.schemas.finding import Part
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import RedactedMatch

if TYPE_CHECKING:
    from pathlib import Path


def made(**changes: object) -> UnitResult:
    """A result with a redacted match of every field."""
    redacted = RedactedMatch(
        3, b"\1" * 32, "GSPT...(20)", 1, 21, 2, 3, 4, 5, b"\2" * 32, "ab" * 20, (7, 8), 9, "valid",
        (("account", "x"),), ("base64",), ("a\udcff.zip", "b"), (Part("other", "cd" * 32, "", 1, 2, 3, 4),),
    )  # fmt: skip
    values: dict[str, object] = {
        "redacted_matches": [redacted],
        "totals": Totals(units=1, documents=2, bytes=3, skipped=Counter(binary=1), suppressed=Counter(entropy=4)),
    }
    return UnitResult(5, **(values | changes))  # type: ignore[arg-type]


def test_what_is_kept_is_found(tmp_path: Path) -> None:
    """All of it, under its unit and policy only, until it is cleared."""
    pending = Pending(str(tmp_path), "policy")
    pending.keep("unit", made())
    assert pending.find("unit", 5) == made()
    assert (pending.find("other", 5), Pending(str(tmp_path), "newer").find("unit", 5)) == (None, None)
    pending.clear()
    assert (pending.find("unit", 5), list(tmp_path.iterdir())) == (None, [])


def test_secrets_and_losses_are_not_kept(tmp_path: Path) -> None:
    """A secret is never written; what was lost is tried again."""
    pending = Pending(str(tmp_path), "policy")
    (redacted,) = made().redacted_matches
    pending.keep("unit", made(redacted_matches=[redacted._replace(secret=b"x")]))
    pending.keep("unit", made(losses=[Loss("unreadable", "a")]))
    assert list(tmp_path.iterdir()) == []


def test_damage_is_a_miss(tmp_path: Path) -> None:
    """A file that was cut short, or is something else, costs a scan and nothing more."""
    pending = Pending(str(tmp_path), "policy")
    pending.keep("unit", made())
    file = tmp_path / "pending" / "policy" / "unit"
    whole = file.read_bytes()
    for text in (b"", whole[:-9], b"[]", b"{}", whole.replace(b"secret_hash", b"secret_hush"), b"\xff"):
        file.write_bytes(text)
        assert pending.find("unit", 5) is None


def test_one_form_in_all_versions(tmp_path: Path) -> None:
    """What only reports of the same run need is not kept: an older or newer version reads the same fields."""
    pending = Pending(str(tmp_path), "policy")
    (redacted,) = made().redacted_matches
    pending.keep("unit", made(redacted_matches=[redacted._replace(characters=(7, 8))]))
    (stored,) = json.loads((tmp_path / "pending" / "policy" / "unit").read_bytes())["sightings"]
    assert list(stored) == [
        "rule", "secret_hash", "preview", "start", "end", "line", "column", "end_line", "end_column", "version_id",
        "object_id", "pending", "confidence", "validation", "facts", "decode_path", "container_path", "parts", "secret",
    ]  # fmt: skip
    assert pending.find("unit", 5) == made()
