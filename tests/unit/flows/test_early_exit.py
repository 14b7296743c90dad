"""When the pre-commit hook ends early, and that the whole hook would then pass too."""

from __future__ import annotations

import base64
import gzip
import os
from pathlib import Path

import pytest

from gossip.engine.detect import screening
from gossip.engine.rules.examples import expand
from gossip.flows.baseline import BaselineOptions, create
from gossip.flows.cli.init import TEMPLATE
from gossip.flows.hooks import early
from gossip.flows.hooks.early import adds_no_secret
from gossip.flows.hooks.options import HookOptions
from gossip.flows.hooks.run import warm_up
from gossip.schemas.errors import MisuseError
from tests.bench.early_exit import compare, whole_hook_passes
from tests.support.cli import TOKEN_RULES
from tests.support.hooks import git, needs_git

pytestmark = needs_git

TOKEN = expand("glpat-<an:20>", "early").encode()
LINE = b'token = "%s"\n' % TOKEN
FAR = b"".join(b"line %d\n" % number for number in range(400))
TABLE = b"user,password\n" + b"".join(b"user%d,\n" % number for number in range(3000))
BEFORE = {
    "clean.txt": b"hello\n",
    "old.py": FAR + LINE + FAR,
    "allowed.py": FAR + LINE[:-1] + b" " * 1500 + b"# gossip:allow\n" + FAR,
    "users.csv": TABLE,
}
EARLY, LATE, REFUSED = (True, True), (False, True), (False, False)
"""Whether a change passes the early exit, and the whole hook."""


def stage(files):
    """Write files, delete those whose content is None, and stage everything."""
    for name, data in files.items():
        os.unlink(name) if data is None else Path(name).write_bytes(data)
    git(Path(), "add", "-A")


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    """The current folder is a repository with one commit. The early exit leaves the settings of this process alone."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(early, "settle_heap", lambda: None)
    monkeypatch.setattr(early, "leave_no_core", lambda: None)
    git(tmp_path, "init", "-q")
    stage(BEFORE)
    git(tmp_path, "commit", "-q", "-m", "first")
    warm_up(HookOptions())


CHANGES = {
    "nothing": ({}, EARLY),
    "a line without a hit": ({"clean.txt": b"hello\nworld\n"}, EARLY),
    "an unusual name": ({os.fsdecode(b'a "b"\n\xff.txt'): b"text\n"}, EARLY),
    "a line far from an old secret": ({"old.py": b"new\n" + BEFORE["old.py"] + b"new\n"}, EARLY),
    "a renamed file": ({"old.py": None, "new.py": BEFORE["old.py"]}, EARLY),
    "a deleted file": ({"old.py": None}, EARLY),
    "a line beside an old secret": ({"old.py": FAR + LINE + b"new\n" + FAR}, LATE),
    "a picture": ({"a.png": b"\x89PNG\r\n\x1a\n\0\0\0"}, LATE),
    "too many hits": ({"many.py": b"secret_key = None\n" * (screening.HITS_MAX + 1)}, LATE),
    "a large file": ({"large.txt": b"\n" * (early.FILE_BYTES_MAX + 1)}, LATE),
    "a secret": ({"clean.txt": b"hello\n" + LINE}, REFUSED),
    "an old secret in another file": ({"new.py": BEFORE["old.py"] + b"new\n"}, REFUSED),
    "a distant row of a table": ({"users.csv": TABLE + expand("ada,<an:20>\n", "row").encode()}, REFUSED),
    "base64": ({"a.txt": base64.b64encode(LINE)}, REFUSED),
    "UTF-16": ({"a.txt": LINE.decode().encode("utf-16")}, REFUSED),
    "gzip": ({"a.txt": gzip.compress(LINE * 9)}, REFUSED),
    "a damaged document": ({"a.txt": b"%PDF-1.7\nnothing\n"}, REFUSED),
    "a file that is reported for its name": ({"store.P12": b"text\n"}, REFUSED),
    "a removed allow comment": ({"allowed.py": BEFORE["allowed.py"].replace(b"gossip:allow", b"")}, LATE),
}


@pytest.mark.parametrize("name", CHANGES)
def test_changes(name):
    """Only a change that has no hit near it passes early."""
    files, expected = CHANGES[name]
    stage(files)
    assert (adds_no_secret([]), whole_hook_passes()) == expected


CALLS = {
    "by Git": ([], {"GIT_INDEX_FILE": ".git/index"}, True),
    "by pre-commit for a commit": (["clean.txt"], {"GIT_INDEX_FILE": ".git/index", "PRE_COMMIT": "1"}, True),
    "with switches": (["--report-only", "--accept-incomplete"], {}, True),
    "by pre-commit for all files": ([], {"PRE_COMMIT": "1"}, False),
    "by pre-commit for a range": ([], {"PRE_COMMIT_FROM_REF": "a", "PRE_COMMIT_TO_REF": "b"}, False),
    "for named files": (["old.py"], {}, False),
    "for whole files": (["--whole-files"], {}, False),
    "with other rules": (["--rules=own.toml"], {}, False),
    "with a missing index": ([], {"GIT_INDEX_FILE": ".git/other"}, False),
    "with a file outside the repository as index": ([], {"GIT_INDEX_FILE": "./clean.txt"}, False),
    "with a wrong Git directory": ([], {"GIT_DIR": "nowhere"}, False),
    "without the git program": ([], {"PATH": "/nowhere"}, False),
}


@pytest.mark.parametrize("name", CALLS)
def test_calls(name, monkeypatch):
    """Only a call that scans the index with the built-in rules can end early."""
    arguments, variables, expected = CALLS[name]
    stage({"clean.txt": b"changed\n"})
    for variable, value in variables.items():
        monkeypatch.setenv(variable, value)
    assert adds_no_secret(arguments) == expected


def test_settings_of_diff_hide_nothing(tmp_path):
    """The user's attributes and settings change what `git diff` shows, but not what is committed."""
    for setting in ("diff.external=true", "diff.renames=copies", "color.ui=always", "diff.hide.textconv=true"):
        git(tmp_path, "config", *setting.split("="))
    stage({".gitattributes": b"* diff=hide -text\n", "clean.txt": LINE})
    assert (adds_no_secret([]), whole_hook_passes()) == REFUSED


@pytest.mark.parametrize("replaced", ["blob", "commit"])
def test_replacement_refs_hide_nothing(tmp_path, replaced):
    """In some versions of Git, the setting overrides the option that turns replacements off."""
    git(tmp_path, "config", "core.useReplaceRefs", "true")
    stage({"new.txt": LINE})
    if replaced == "blob":
        git(tmp_path, "replace", ":new.txt", ":clean.txt")
    else:
        git(tmp_path, "commit", "-q", "--amend", "-m", "with the secret")
        git(tmp_path, "reset", "--soft", "HEAD@{1}")
        git(tmp_path, "replace", "HEAD", "ORIG_HEAD")
    assert (adds_no_secret([]), whole_hook_passes()) == REFUSED


def test_a_missing_blob_is_left_to_the_whole_hook(tmp_path):
    """The whole hook reports the loss."""
    git(tmp_path, "update-index", "--add", "--info-only", "--cacheinfo", f"100644,{'1' * 40},lost.txt")
    assert (adds_no_secret([]), whole_hook_passes()) == REFUSED


def test_the_settings_of_a_repository_run_no_program(tmp_path):
    """Git would run the monitor to read the index, and the transport to fetch a blob that a partial clone lacks."""
    git(tmp_path, "update-index", "--add", "--info-only", "--cacheinfo", f"100644,{'1' * 40},lost.txt")
    settings = {
        "core.fsmonitor": "touch .git/ran #",
        "remote.origin.url": str(tmp_path),
        "remote.origin.uploadpack": "touch .git/ran #",
        "remote.origin.promisor": "true",
    }
    for name, value in settings.items():
        git(tmp_path, "config", name, value)
    assert (adds_no_secret([]), os.path.exists(".git/ran")) == (False, False)


def test_a_history_is_compared_commit_by_commit(tmp_path):
    """The comparison of the benchmark, on a history with a commit of each kind."""
    for name in ("a line without a hit", "a picture", "base64"):
        stage(CHANGES[name][0])
        git(tmp_path, "commit", "-q", "-m", name)
    assert compare(tmp_path) == ({"early": 1, "passed": 1, "refused": 2}, [])


@pytest.fixture
def settings():
    """The file that `gossip init` writes, with an exclude and a baseline, after one run of the whole hook."""
    Path(".gossip.toml").write_text(f'{TEMPLATE}exclude = "old.py"\nbaseline = "known"\n')
    create(BaselineOptions(baseline="known", quiet=True))
    assert (adds_no_secret([]), whole_hook_passes(), adds_no_secret([])) == (False, True, True)


@pytest.mark.usefixtures("settings")
@pytest.mark.parametrize("old", [None, b"other\n", BEFORE["old.py"]], ids=["moved", "replaced", "copied"])
def test_a_file_that_leaves_an_excluded_path(old):
    """Its secrets were never reported, so the whole hook decides."""
    git(Path(), "add", "-A")
    git(Path(), "commit", "-qm", "settings")
    stage({"old.py": old, "new.py": BEFORE["old.py"]})
    assert not adds_no_secret([])


@pytest.mark.usefixtures("settings")
@pytest.mark.parametrize("name", [".gossip.toml", "known"])
def test_broken_settings(name):
    """The whole hook reports the error every time."""
    Path(name).write_text("broken")
    with pytest.raises(MisuseError):
        whole_hook_passes()
    assert (adds_no_secret([]), adds_no_secret(["--no-settings"])) == (False, True)


def test_settings_with_rules():
    """The early exit knows only the built-in rules."""
    Path("rules.toml").write_text(TOKEN_RULES)
    Path(".gossip.toml").write_text('rules = "rules.toml"')
    assert (whole_hook_passes(), adds_no_secret([])) == (True, False)
