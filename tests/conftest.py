"""What every test runs under: no trace of the caller's Git or home, one cache of compiled rules, repeatable draws."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import hypothesis
import pygit2
import pytest

from gossip.engine.rules import compiler
from gossip.flows.process.tuning import settle_heap, usable_cpus
from tests.support import databases
from tests.support.broker import apache, kafka
from tests.support.cli import environment
from tests.support.warm import PARENT

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

# A run in CI is judged by its result, so it draws the same examples every time and keeps no database of failures.
hypothesis.settings.register_profile("ci", derandomize=True, deadline=None, database=None, print_blob=True)
hypothesis.settings.register_profile("dev", deadline=None)
hypothesis.settings.load_profile("ci" if os.environ.get("CI", "").lower() in {"1", "true"} else "dev")

__all__ = ["apache", "kafka"]  # fixtures of all tests

_LEAKS = ("GIT_", "XDG_", "GOSSIP_")
"""Prefixes of variables that would let the caller's machine decide what a test sees."""


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers() -> int:
    """One more than there are processors: a fifth of the time, tests wait for brokers, timers and signals."""
    return usable_cpus() + 1


def pytest_sessionstart() -> None:
    """Look for garbage as seldom as a scan does."""
    settle_heap()


def pytest_collection_finish() -> None:
    """Spare the collector of garbage the thousands of tests, which stay to the end."""
    settle_heap()


def _session_root(factory: pytest.TempPathFactory) -> Path:
    """The temporary folder of the whole session: the same for all xdist workers, which have one subfolder each."""
    base = factory.getbasetemp()
    return base.parent if "PYTEST_XDIST_WORKER" in os.environ else base


@pytest.fixture(autouse=True, scope="session")
def sealed_environment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Empty home, no Git settings, and a rule cache that lives as long as the session, so that rules compile once."""
    root = _session_root(tmp_path_factory)
    home, cache, compiled = root / "home", root / "gossip-cache", root / "databases"
    for folder in (home, cache, compiled):
        folder.mkdir(exist_ok=True)
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith(_LEAKS)]:
            patch.delenv(name)
        patch.setenv("HOME", str(home))
        patch.setenv("XDG_CONFIG_HOME", str(home / ".config"))
        patch.setenv("XDG_CACHE_HOME", str(home / ".cache"))
        patch.setenv("GIT_CONFIG_NOSYSTEM", "1")
        patch.setenv("GOSSIP_CACHE_DIR", str(cache))
        patch.setenv(databases.VARIABLE, str(compiled))
        patch.setattr(compiler, "_compile", databases.shared_compiler())
        # libgit2 read HOME when it was imported; without this the caller's Git settings would still apply.
        levels = (pygit2.enums.ConfigLevel.SYSTEM, pygit2.enums.ConfigLevel.XDG, pygit2.enums.ConfigLevel.GLOBAL)
        before = {level: pygit2.settings.search_path[level] for level in levels}
        for level in levels:
            pygit2.settings.search_path[level] = str(home)
        with PARENT.serving(environment()):
            yield
        for level, path in before.items():
            pygit2.settings.search_path[level] = path
