"""The engine's twins in C, which get their texts from whoever wrote what is scanned."""

from __future__ import annotations

from tests.fuzz.harness import target
from tests.native.engine_cases import CHECKS


@target("engine-twins", lambda: [("letters", bytes(range(64)) * 2)], 256)
def check_twins(data: bytes) -> None:
    """They answer as the functions in Python do."""
    for check in CHECKS.values():
        check(data)
