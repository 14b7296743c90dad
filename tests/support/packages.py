"""Skips the tests that need a package which `pyproject.toml` leaves out on this Python.

A test is skipped if it, its fixtures or its module import such a package, or if a command that it runs with
`tests.support.cli` is refused for lack of one. Any other test that needs one says so with `needs`. Only packages that are
really absent count, so nothing is skipped in a full installation.
"""

from __future__ import annotations

import re
from collections.abc import Generator

import pytest

from gossip.schemas.packages import STATE, is_installed

LEFT_OUT = (*STATE, "jinja2", "pydantic")
"""The packages that have Bytewax's marker."""
ABSENT = frozenset(name for name in LEFT_OUT if not is_installed(name))
# "this command" is the subject if an import failed that no check foresaw. That is a bug, and no reason to skip.
_REFUSAL = re.compile(r"(?<!this command) needs the packages? ([\w, -]+), which (?:is|are) not installed")


def _reason(name: str) -> str:
    return f"needs {name}, which is not installed"


def needs(*names: str) -> pytest.MarkDecorator:
    """A mark that skips a test unless these packages are installed."""
    absent = [name for name in names if name in ABSENT]
    return pytest.mark.skipif(bool(absent), reason=_reason(absent[0] if absent else ""))


def skip_if_refused(stderr: bytes) -> None:
    """Skip the running test if its command has said that it needs an absent package."""
    __tracebackhide__ = True
    if ABSENT and (refusal := _REFUSAL.search(stderr.decode("utf-8", "replace"))):
        for name in sorted(ABSENT.intersection(re.findall(r"\w+", refusal[1]))):
            pytest.skip(_reason(name))


def _skip_if_caused_by_absence(err: BaseException | None, module: str = "") -> None:
    __tracebackhide__ = True  # so that the summary names the test, and not this file
    while err is not None:
        if isinstance(err, ModuleNotFoundError) and (name := (err.name or "").partition(".")[0]) in ABSENT:
            pytest.skip(f"{module} {_reason(name)}".lstrip(), allow_module_level=bool(module))
        err = err.__cause__ or err.__context__


class _Module(pytest.Module):
    def collect(self) -> list[pytest.Item | pytest.Collector]:
        try:
            return list(super().collect())
        except self.CollectError as err:
            _skip_if_caused_by_absence(err, self.nodeid)
            raise


def pytest_pycollect_makemodule(module_path, parent) -> pytest.Module | None:
    """Skip a module that imports an absent package."""
    return _Module.from_parent(parent, path=module_path) if ABSENT else None


def _skipping() -> Generator[None, object, object]:
    __tracebackhide__ = True
    try:
        return (yield)
    except Exception as err:
        _skip_if_caused_by_absence(err)
        raise


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup() -> Generator[None, object, object]:
    """Skip a test whose fixture imports an absent package."""
    __tracebackhide__ = True
    return (yield from _skipping())


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None, object, object]:
    """Skip a test that imports an absent package."""
    __tracebackhide__ = True
    return (yield from _skipping())
