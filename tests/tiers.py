"""The two tiers of tests, and the tables that say which tier a test is in.

The quick tier is what `pytest -n auto` runs: it takes about two minutes and needs no network, Java or browser. The slow
tier holds all other tests. `tests/conftest.py` applies these tables, and `tests/tidy/test_tiers.py` checks them.
"""

from __future__ import annotations

from collections.abc import Collection

QUICK, SLOW = "quick", "slow"

TIERS = {
    "chaos": SLOW,
    "conformance": SLOW,
    "e2e": SLOW,
    "e2e/test_commands.py": QUICK,
    "fuzz": SLOW,
    "golden": QUICK,
    "models": SLOW,
    "native": SLOW,
    "property": SLOW,
    "released": QUICK,
    "simulation": SLOW,
    "tidy": QUICK,
    "unit": QUICK,
}
"""The tier of a folder, a file, or a test function (`file::function`) below `tests/`. The longest name that applies wins.

A test of a quick folder belongs in the slow tier if it takes over two seconds of CPU time, compiles another variant of
the built-in rules, or depends on how fast the machine is. List it here, or mark it with `@pytest.mark.slow`.
"""

SLOW_FIXTURES = frozenset({"browser", "dist", "kafka"})
"""A test that uses one of these fixtures is slow wherever it is: they start a browser, a build or a Kafka broker."""


def enclosing(name: str) -> list[str]:
    """Return the name of a test, file or folder and the names of all that contain it, innermost first."""
    path, _, function = name.partition("::")
    parts = path.split("/")
    paths = ["/".join(parts[:count]) for count in range(len(parts), 0, -1)]
    return [f"{path}::{function.partition('[')[0]}", *paths] if function else paths


def listed_tier(name: str) -> str | None:
    """Return the tier that TIERS gives to a test, file or folder, or None if no entry applies."""
    return next((TIERS[one] for one in enclosing(name) if one in TIERS), None)


def tier_of(name: str, fixtures: Collection[str] = (), *, marked_slow: bool = False) -> str:
    """Return the tier of a test. One that no entry applies to is quick, so that it cannot go unnoticed."""
    slow = marked_slow or listed_tier(name) == SLOW or not SLOW_FIXTURES.isdisjoint(fixtures)
    return SLOW if slow else QUICK


def is_wholly_slow(path: str) -> bool:
    """Return whether a file or folder holds no quick test, so that the quick tier need not import it."""
    quick_inside = any(tier == QUICK and path in enclosing(name) for name, tier in TIERS.items())
    return listed_tier(path) == SLOW and not quick_inside
