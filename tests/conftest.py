"""Selects the tier of tests, and gives every test an empty home, a cache of compiled rules and repeatable examples."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import hypothesis
import pygit2
import pytest
from hypothesis.internal.conjecture import providers

from gossip.engine.rules import compiler
from gossip.flows.process.tuning import settle_heap, usable_cpus
from tests import tiers
from tests.support import databases
from tests.support.broker import apache, kafka
from tests.support.cli import environment
from tests.support.packages import pytest_pycollect_makemodule, pytest_runtest_call, pytest_runtest_setup
from tests.support.warm import PARENT

if TYPE_CHECKING:
    from collections.abc import Iterator

# Every run draws the same examples, so that a test fails only because of a change. `--hypothesis-profile=random` draws
# new ones. Neither profile limits the time of an example, which depends on the load of the machine.
_UNTIMED = hypothesis.settings(deadline=None, suppress_health_check=[hypothesis.HealthCheck.too_slow], print_blob=True)
hypothesis.settings.register_profile("repeatable", _UNTIMED, derandomize=True, database=None)
hypothesis.settings.register_profile("random", _UNTIMED, derandomize=False)
hypothesis.settings.load_profile("repeatable")

# Without bytecode on disk, every worker and every command that a test starts would compile the sources again.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# Fixtures and hooks of all tests.
__all__ = ["apache", "kafka", "pytest_pycollect_makemodule", "pytest_runtest_call", "pytest_runtest_setup"]

_LEAKS = ("GIT_", "XDG_", "GOSSIP_")
"""Prefixes of variables that would let the caller's machine decide what a test sees."""
_TESTS = Path(__file__).resolve().parent
_ALL = "all"


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options that select a tier."""
    group = parser.getgroup(
        "tiers", "tiers of tests (default: the quick tier, or all tests of the paths that are named)"
    )
    for tier, text in (
        (tiers.QUICK, "run only the quick tier"),
        (tiers.SLOW, "run only the slow tier: servers, browser, chaos, simulation and most end-to-end tests"),
        (_ALL, "run both tiers"),
    ):
        group.addoption(f"--{tier}", action="store_const", const=tier, dest="tier", help=text)


def _selected_tier(config: pytest.Config) -> str:
    """Return the tier to run. A folder, file or test that is named on the command line runs whatever its tier is."""
    paths = {(config.invocation_params.dir / argument).resolve() for argument in config.args}
    return config.getoption("tier") or (tiers.QUICK if paths <= {_TESTS, _TESTS.parent} else _ALL)


def _name(path: Path) -> str:
    """Return a path as the table of tiers spells it."""
    return os.path.relpath(path.resolve(), _TESTS)


def pytest_report_header(config: pytest.Config) -> str:
    """Say which tier runs."""
    tier = _selected_tier(config)
    return "tiers: quick and slow" if tier == _ALL else f"tier: {tier} (--all runs both tiers)"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Keep the quick tier from importing slow files, which takes every worker many seconds."""
    return (_selected_tier(config) == tiers.QUICK and tiers.is_wholly_slow(_name(collection_path))) or None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    """Deselect the tests of the other tier."""
    if (selected := _selected_tier(config)) == _ALL:
        return
    files = {path: _name(path) for path in {item.path for item in items}}
    by_tier: dict[str, list[pytest.Function]] = {tiers.QUICK: [], tiers.SLOW: []}
    for item in items:
        name = f"{files[item.path]}::{item.nodeid.split('::')[1]}"
        marked = item.get_closest_marker("slow") is not None
        by_tier[tiers.tier_of(name, item.fixturenames, marked_slow=marked)].append(item)
    items[:] = by_tier.pop(selected)
    config.hook.pytest_deselected(items=by_tier.popitem()[1])


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Return more workers than processors, because tests also wait. Slow tests wait most: for brokers, leases, signals."""
    return usable_cpus() + (1 if _selected_tier(config) == tiers.QUICK else 2)


def pytest_sessionstart() -> None:
    """Look for garbage as seldom as a scan does."""
    settle_heap()


def pytest_collection_finish() -> None:
    """Spare the collector of garbage the thousands of tests, which stay to the end."""
    settle_heap()


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Limit the size of the cache of compiled rules, once all workers have ended."""
    if not hasattr(session.config, "workerinput") and (folder := _kept_databases(session.config)):
        databases.prune(folder)


def _kept_databases(config: pytest.Config) -> Path | None:
    """Return the folder that keeps compiled rules between runs, or None if pytest's cache is off or read-only."""
    with suppress(AttributeError, OSError):
        folder = config.cache.mkdir("databases")
        return folder if os.access(folder, os.W_OK) else None
    return None


def _session_root(factory: pytest.TempPathFactory) -> Path:
    """The temporary folder of the whole session: the same for all xdist workers, which have one subfolder each."""
    base = factory.getbasetemp()
    return base.parent if "PYTEST_XDIST_WORKER" in os.environ else base


@pytest.fixture(autouse=True, scope="session")
def sealed_environment(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Give the session an empty home, no Git settings, and caches in which rules are compiled once."""
    root = _session_root(tmp_path_factory)
    home, cache = root / "home", root / "gossip-cache"
    compiled = _kept_databases(pytestconfig) or root / "databases"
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
        if hypothesis.settings().derandomize:
            # Hypothesis also draws literals of the modules that are imported, which depend on the tests that ran before.
            patch.setattr(providers, "_get_local_constants", lambda: providers._local_constants, raising=False)
        # libgit2 read HOME when it was imported; without this the caller's Git settings would still apply.
        levels = (pygit2.enums.ConfigLevel.SYSTEM, pygit2.enums.ConfigLevel.XDG, pygit2.enums.ConfigLevel.GLOBAL)
        before = {level: pygit2.settings.search_path[level] for level in levels}
        for level in levels:
            pygit2.settings.search_path[level] = str(home)
        with PARENT.serving(environment()):
            yield
        for level, path in before.items():
            pygit2.settings.search_path[level] = path


@pytest.fixture(scope="session")
def running_gitea(tmp_path_factory):
    from tests.support.gitea import gitea_server

    with gitea_server(tmp_path_factory.mktemp("gitea")) as server:
        yield server


@pytest.fixture
def gitea(running_gitea, monkeypatch):
    """A real Gitea, whose token is in the environment."""
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", running_gitea.token)
    return running_gitea
