"""What docs/run/security.md claims of the whole source, and that each of its claims has the tests that it names."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

from gossip.engine.yamltext import read_yaml
from tests.tidy.test_tidy import PRODUCT, ROOT

RUNS_CODE = frozenset({"cloudpickle", "dill", "jsonpickle", "marshal", "pickle", "shelve"})
"""Modules whose readers run what they read."""
SNAPSHOT_CHECK = ROOT / "connectors" / "state" / "recovery.py"
"""Loads snapshots with an unpickler that refuses every class, before Bytewax loads them with one that does not."""
OWN_PICKLES = ROOT / "connectors" / "conformance.py"
"""A suite for connectors: it pickles units that it was given, and reads them back at once."""
SAFE_YAML = ROOT / "engine" / "yamltext.py"
"""Its loader makes plain values only."""
CALLS = frozenset({"eval", "exec", "compile", "__import__"})
METHODS = frozenset({"os.system", "os.popen", "yaml.load", "yaml.load_all", "yaml.full_load", "yaml.unsafe_load"})
SEARCHES = frozenset({"compile", "findall", "finditer", "fullmatch", "match", "search", "split", "sub", "subn"})
COMPILING = frozenset({"lazy.regex", *(f"re.{name}" for name in SEARCHES)})
LAZY = ROOT / "schemas" / "lazy.py"
"""It compiles what `lazy.regex` was given, which is checked there."""
GLOBS = ROOT / "connectors" / "git" / "refs" / "selection.py"
"""The user's own --branch, which `fnmatch` translates."""
PREFIXES = ROOT / "engine" / "decode" / "transforms" / "prefixes.py"
"""The prefix of a line becomes a bounded sequence of escaped literals and possessive classes."""


def runs_code(tree: ast.Module) -> list[str]:
    """What could run content."""
    found = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import | ast.ImportFrom):
            names = [alias.name for alias in node.names] if isinstance(node, ast.Import) else [node.module or ""]
            found += [name for name in names if name.split(".")[0] in RUNS_CODE]
        elif isinstance(node, ast.Call):
            called = ast.unparse(node.func)
            shell = any(word.arg == "shell" for word in node.keywords)
            found += [called] if called in CALLS | METHODS or shell else []
    return found


def foreign_patterns(tree: ast.Module) -> list[str]:
    """Patterns for Python's backtracking engine that are made of more than the module's own constants."""
    found = []
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module == "re":
            found.append("from re import")
        elif isinstance(node, ast.Call) and ast.unparse(node.func) in COMPILING:
            names = [part.id for part in ast.walk(node.args[0]) if isinstance(part, ast.Name)]
            found += [ast.unparse(node) for name in names if not name.isupper()]
    return found


@pytest.fixture(scope="module")
def findings() -> dict[Path, tuple[list[str], list[str]]]:
    """Return the results of both checks for each source file, which is parsed once."""
    trees = ((path, ast.parse(path.read_text("utf-8"))) for path in PRODUCT)
    return {path: (runs_code(tree), foreign_patterns(tree)) for path, tree in trees}


def test_nothing_that_is_read_is_run(findings: dict[Path, tuple[list[str], list[str]]]) -> None:
    """No pickle, no marshal, no `eval`, no shell, no YAML that makes objects."""
    found = {path: code for path, (code, _) in findings.items() if code}
    assert found == {OWN_PICKLES: ["pickle"], SNAPSHOT_CHECK: ["pickle"], SAFE_YAML: ["yaml.load"]}
    with pytest.raises(ValueError, match="could not determine a constructor"):
        read_yaml("!!python/object/apply:os.getpid []")


def test_no_pattern_of_others_meets_a_backtracking_engine(findings: dict[Path, tuple[list[str], list[str]]]) -> None:
    """Rules, allowlists and ignore files go to RE2 and Vectorscan, whose time is bounded."""
    found = {path for path, (_, patterns) in findings.items() if patterns}
    assert found == {GLOBS, LAZY, PREFIXES}


@pytest.mark.parametrize(
    "sample",
    [
        "import marshal",
        "from pickle import loads",
        "eval(text)",
        "yaml.load(text)",
        "subprocess.run(text, shell=True)",
        "re.compile(rule.regex)",
        "lazy.regex(rule.regex)",
        "from re import compile",
    ],
)
def test_both_checks_can_fail(sample: str) -> None:
    """Each sample is found by one of them."""
    tree = ast.parse(sample)
    assert runs_code(tree) + foreign_patterns(tree)


def test_a_crash_leaves_no_memory_behind() -> None:
    """No core file, whatever the limit was."""
    limit = "import resource; print(resource.getrlimit(resource.RLIMIT_CORE)[0])"
    code = f"from gossip.flows.cli.main import leave_no_core; leave_no_core(); {limit}"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, check=True, cwd=ROOT).stdout == b"0\n"


@pytest.mark.parametrize("page", ["run/security.md", "inside/correctness.md"])
def test_every_claim_has_its_tests(page: str) -> None:
    """The tests that a page names are there."""
    text = (ROOT / "docs" / page).read_text("utf-8")
    named = re.findall(r"`(tests/[\w/]+\.py)(?:::(\w+))?`", text)
    assert named
    missing = [
        (file, test)
        for file, test in named
        if not (ROOT / file).exists() or f"def {test}" not in Path(ROOT / file).read_text("utf-8")
    ]
    assert missing == []


def test_every_guard_is_in_the_table() -> None:
    """The page lists the guards that the searches take out, and no others."""
    from tests.models.test_commit import FAULTS as COMMIT_FAULTS
    from tests.models.test_splits import FAULTS as SPLIT_FAULTS

    text = (ROOT / "docs/inside/correctness.md").read_text("utf-8")
    listed = re.findall(r"(?m)^\| ([^|]+) \| [^|]+ \|$", text[text.index("| without this guard") :].split("\n\n")[0])
    names = [fault.guard for fault in (*(guard for guard, _ in COMMIT_FAULTS), *SPLIT_FAULTS)]
    assert listed[1:] == names
