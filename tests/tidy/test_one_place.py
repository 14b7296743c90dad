"""Mechanisms of the failure path exist once: copies of them have disagreed before."""

from __future__ import annotations

import re

import pytest

from tests.tidy.test_tidy import PRODUCT, ROOT

HOMES = {
    r"\b(?:flock|lockf)\(": "connectors/locks.py",
    r"""(?i)["'](?:retry-after|x-ratelimit-reset)["']""": "engine/retry.py",
    r"\bclass FencedError\b": "schemas/errors.py",
}


@pytest.mark.parametrize(("pattern", "home"), HOMES.items(), ids=HOMES.values())
def test_only_one_module_has_it(pattern: str, home: str) -> None:
    """Other modules use that one."""
    found = [path for path in PRODUCT if re.search(pattern, path.read_text("utf-8"))]
    assert [path.relative_to(ROOT).as_posix() for path in found] == [home]
