"""The command that a message gives for installing a missing package."""

from __future__ import annotations

import json
import pickle
import sys
import tomllib
from importlib.metadata import PathDistribution
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from gossip.schemas import packages
from gossip.schemas.packages import EXTRAS, FULL_PYTHON, MissingPackageError, missing, require
from tests.support.cli import ROOT
from tests.support.packages import LEFT_OUT

GIT = {"vcs": "git", "commit_id": "0a088bb"}
RUN = "run: uv tool install --python 3.12"
IN_A_CLONE = "run this in a clone of its repository: uv tool install --python 3.12 ."
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]


@pytest.fixture
def origin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Pretend that Gossip is installed outside its checkout, without extras. Returns its `direct_url.json`."""
    monkeypatch.setattr(packages, "__file__", str(tmp_path / "gossip/schemas/packages.py"))
    monkeypatch.setattr("importlib.metadata.distribution", lambda _name: PathDistribution(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    for variable in ("UV_TOOL_BIN_DIR", "XDG_BIN_HOME"):
        monkeypatch.delenv(variable, raising=False)
    for module in EXTRAS:
        monkeypatch.setitem(sys.modules, module, None)
    (tmp_path / "my clone").mkdir()
    (tmp_path / "a-1-cp312-cp312-linux.whl").touch()
    (tmp_path / "a-1-cp313-cp313-linux.whl").touch()
    return tmp_path / "direct_url.json"


@pytest.mark.parametrize(
    ("recorded", "advice"),
    [
        ({"url": "file://TMP/my%20clone", "dir_info": {}}, f"{RUN} 'TMP/my clone'"),
        ({"url": "file://TMP/a-1-cp312-cp312-linux.whl", "archive_info": {}}, f"{RUN} TMP/a-1-cp312-cp312-linux.whl"),
        ({"url": "file://TMP/a-1-cp313-cp313-linux.whl", "archive_info": {}}, IN_A_CLONE),
        ({"url": "https://host/a-1-cp311-cp311-linux.whl", "archive_info": {}}, IN_A_CLONE),
        ({"url": "file://TMP/my%20clone", "vcs_info": GIT}, f"{RUN} git+file://TMP/my%20clone@0a088bb"),
        ({"url": "https://ada:word@git.example/g.git", "vcs_info": GIT}, f"{RUN} git+https://git.example/g.git@0a088bb"),
        ({"url": "https://ada:word@host:8443/g", "vcs_info": GIT}, f"{RUN} git+https://host:8443/g@0a088bb"),
        ({"url": "ssh://git@host:2222/g.git", "vcs_info": GIT}, f"{RUN} git+ssh://git@host:2222/g.git@0a088bb"),
        ({"url": "https://host/a.whl?token=word", "archive_info": {}}, IN_A_CLONE),
        ({"url": "https://host/g", "vcs_info": GIT, "subdirectory": "a"}, f"{RUN} 'git+https://host/g@0a088bb#subdirectory=a'"),
        ({"url": "file://TMP/gone", "dir_info": {}}, IN_A_CLONE),
        ({}, IN_A_CLONE),
        ([], IN_A_CLONE),
        (None, IN_A_CLONE),
    ],
)  # fmt: skip
def test_the_source_is_where_gossip_came_from(recorded: object, advice: str, origin: Path) -> None:
    """Never with a login, and never Gossip's name, also where nothing usable is recorded."""
    if recorded is not None:
        origin.write_text(json.dumps(recorded).replace("TMP", str(origin.parent)))
    wanted = f"--state needs the package bytewax, which is not installed. To install all of Gossip, {advice}"
    assert str(missing("--state", ["bytewax"])) == wanted.replace("TMP", str(origin.parent))


@pytest.mark.parametrize(("variable", "below"), [("HOME", ".local/bin"), ("UV_TOOL_BIN_DIR", ""), ("XDG_BIN_HOME", "")])
def test_the_new_installation_replaces_this_one(variable, below, origin, monkeypatch):
    """It keeps the extras that are there, and takes the place of a command that another installer has made."""
    origin.write_text(json.dumps({"url": "https://host/g", "vcs_info": GIT}))
    monkeypatch.setattr(packages, "is_installed", lambda module: module == "s3fs")
    monkeypatch.setenv(variable, str(origin.parent))
    (origin.parent / below).mkdir(parents=True, exist_ok=True)
    (origin.parent / below / "gossip").touch()
    with pytest.raises(MissingPackageError) as raised:
        require("it", "bytewax", "s3fs", "duckdb", "kafka")
    assert str(pickle.loads(pickle.dumps(raised.value))) == (
        "it needs the packages bytewax, duckdb and kafka-python, which are not installed. "
        f"To install all of Gossip, {RUN} --force 'git+https://host/g@0a088bb[kafka,s3]'"
    )


@pytest.mark.parametrize("python", ["3.11", "3.12", "3.13", "3.14"])
def test_the_markers(python: str) -> None:
    """Each Python gets one release of every package, except those that are left out together with Bytewax."""
    every = list(map(Requirement, PROJECT["dependencies"]))
    chosen = [one.name for one in every if one.marker is None or one.marker.evaluate({"python_version": python})]
    left_out = {one.name for one in every} - {*chosen, "backports.zstd"}
    assert (len(set(chosen)), left_out) == (len(chosen), set() if "bytewax" in chosen else set(LEFT_OUT))
    assert "bytewax" in chosen or python > FULL_PYTHON
    assert f"Programming Language :: Python :: {python}" in PROJECT["classifiers"]


def test_the_extras_install_their_modules() -> None:
    """The table of extras agrees with `pyproject.toml`."""
    for module, extra in EXTRAS.items():
        names = [Requirement(one).name for one in PROJECT["optional-dependencies"][extra]]
        assert packages._PACKAGES.get(module, module) in names
