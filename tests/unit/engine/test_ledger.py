"""The statuses and codes that the ledger stores."""

from __future__ import annotations

import pytest

from gossip.schemas.errors import MisuseError
from gossip.schemas.ledger import CODE_CHARS_MAX, Status, UnitRecord


def test_ranks_do_not_change() -> None:
    """Rows of a unit join by the highest rank."""
    assert [(one.name, int(one)) for one in Status] == [
        ("FAILED_RETRYABLE", 1),
        ("FAILED_PERMANENT", 2),
        ("SKIPPED", 3),
        ("SCANNED_CLEAN", 10),
        ("SCANNED_WITH_FINDINGS", 11),
    ]


@pytest.mark.parametrize("code", ["a", "HTTP 503: a_b-c.d/e", "x" * CODE_CHARS_MAX])
def test_codes(code: str) -> None:
    """Short, of harmless characters."""
    assert UnitRecord("unit", "target", "id", "files", outcome="skipped", code=code).code == code


@pytest.mark.parametrize("code", ["", " ", "a\nb", "\u00e9", "x" * (CODE_CHARS_MAX + 1)])
def test_bad_codes(code: str) -> None:
    """A unit that was not scanned says why, in a code that any log can hold."""
    with pytest.raises(MisuseError, match="code"):
        UnitRecord("unit", "target", "id", "files", outcome="skipped", code=code)
