"""Every test is in exactly one tier, the tables of tiers name what exists, and the options select what they say."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests import tiers
from tests.support.cli import ROOT, environment

TESTS = ROOT / "tests"


def test_every_test_file_has_a_tier() -> None:
    """A new folder of tests has to be entered in the table."""
    files = [str(path.relative_to(TESTS)) for pattern in ("test_*.py", "*_test.py") for path in TESTS.rglob(pattern)]
    assert len(files) > 100
    assert [file for file in files if tiers.listed_tier(file) not in {tiers.QUICK, tiers.SLOW}] == []


def exists(name: str) -> bool:
    """Return whether an entry of the table names a folder with tests, a file, or a test of a file."""
    path, _, function = name.partition("::")
    if (TESTS / path).is_dir():
        return any((TESTS / path).rglob("test_*.py"))
    return (TESTS / path).is_file() and (not function or f"\ndef {function}(" in (TESTS / path).read_text("utf-8"))


def test_the_table_names_what_exists() -> None:
    """A test that is renamed or moved does not change its tier unnoticed."""
    assert [name for name in tiers.TIERS if not exists(name)] == []
    assert not any(map(exists, ("nowhere", "tidy/test_nothing.py", "tidy/test_tiers.py::test_the_table")))


def test_the_slow_fixtures_exist() -> None:
    """A fixture that is renamed does not bring its tests into the quick tier."""
    fixture = re.compile(r"^@pytest\.fixture.*\ndef (\w+)\(", re.MULTILINE)
    defined = {name for path in TESTS.rglob("*.py") for name in fixture.findall(path.read_text("utf-8"))}
    assert tiers.SLOW_FIXTURES - defined == set()


SAMPLE = {
    "unit/test_a.py": """
import pytest
def test_plain(): pass
def test_listed(): pass
def test_with_a_broker(apache): pass
@pytest.mark.parametrize("size", ["small", pytest.param("large", marks=pytest.mark.slow)])
def test_sizes(size): pass
""",
    "e2e/test_b.py": "def test_chosen(): pass\ndef test_other(): pass\n",
    "chaos/test_c.py": "print('chaos was imported')\ndef test_chaos(): pass\n",
    "unlisted/test_d.py": "def test_unlisted(): pass\n",
}
SAMPLE_TIERS = {
    "chaos": tiers.SLOW,
    "e2e": tiers.SLOW,
    "e2e/test_b.py::test_chosen": tiers.QUICK,
    "unit": tiers.QUICK,
    "unit/test_a.py::test_listed": tiers.SLOW,
}
QUICK = {"test_plain", "test_sizes[small]", "test_chosen", "test_unlisted"}
SLOW = {"test_listed", "test_with_a_broker", "test_sizes[large]", "test_other", "test_chaos"}


@pytest.fixture(scope="module")
def sample(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a small project with our pytest settings, our `conftest.py`, and a test of each kind."""
    root = tmp_path_factory.mktemp("sample")
    for name, text in SAMPLE.items():
        (root / "tests" / name).parent.mkdir(parents=True)
        (root / "tests" / name).write_text(text)
    shutil.copy(ROOT / "pyproject.toml", root)
    shutil.copy(TESTS / "conftest.py", root / "tests")
    (root / "tests" / "support").symlink_to(TESTS / "support")
    (root / "tests" / "tiers.py").write_text(f"{(TESTS / 'tiers.py').read_text()}\nTIERS = {SAMPLE_TIERS!r}\n")
    return root


def collected(root: Path, *arguments: str) -> str:
    """Return what pytest prints when it collects tests."""
    line = [sys.executable, "-m", "pytest", "--collect-only", "-qs", "-p", "xdist.plugin", *arguments]
    variables = {name: value for name, value in environment().items() if not name.startswith("PYTEST_")}
    variables["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    return subprocess.run(line, cwd=root, env=variables, stdout=subprocess.PIPE, text=True, check=True).stdout


def test_the_quick_tier_is_the_default(sample: Path) -> None:
    """It does not even import the files of a slow folder."""
    said = collected(sample)
    assert (set(re.findall(r"::(\S+)", said)), "chaos was imported" in said) == (QUICK, False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("--all", QUICK | SLOW),
        ("--slow", SLOW),
        ("--quick -p no:cacheprovider", QUICK),
        ("tests", QUICK),
        ("tests/chaos", {"test_chaos"}),
        ("tests/e2e/test_b.py tests/unit/test_a.py::test_listed", {"test_chosen", "test_other", "test_listed"}),
        ("--quick tests/unit", {"test_plain", "test_sizes[small]"}),
    ],
)
def test_options_and_paths_select_tests(sample: Path, arguments: str, expected: set[str]) -> None:
    """What is named on the command line runs whatever its tier is, unless an option says otherwise."""
    assert set(re.findall(r"::(\S+)", collected(sample, *arguments.split()))) == expected


@pytest.mark.slow
def test_the_two_tiers_add_up_to_all_tests() -> None:
    """No test of this project is in neither tier, and none is in both."""
    quick, slow, both = (
        re.findall(r"(?m)^tests/.+::.+", collected(ROOT, tier)) for tier in ("--quick", "--slow", "--all")
    )
    assert min(len(quick), len(slow)) > 1000
    assert sorted(quick + slow) == sorted(both)
