"""Where compiled rules are kept."""

from __future__ import annotations

import os
import pwd
from typing import TYPE_CHECKING, Any

import pytest

from gossip.flows.run.cache_folder import default_cache_folder

if TYPE_CHECKING:
    from pathlib import Path


@pytest.fixture
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The temporary folder of a user without a home and without a name."""

    def nobody(_uid: int) -> Any:
        raise KeyError

    monkeypatch.setattr(pwd, "getpwuid", nobody)
    for name in ("GOSSIP_CACHE_DIR", "XDG_CACHE_HOME", "HOME"):
        monkeypatch.delenv(name, raising=False)
    folder = tmp_path / "tmp"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    return folder


def test_what_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """By the variable for it, then by that of all caches, then by the home."""
    home = tmp_path / "home"
    home.mkdir()
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.delenv("GOSSIP_CACHE_DIR")
    monkeypatch.delenv("XDG_CACHE_HOME")
    assert default_cache_folder() == f"{home}/.cache/gossip"
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "xdg"))
    assert default_cache_folder() == f"{tmp_path}/xdg/gossip"
    monkeypatch.setenv("GOSSIP_CACHE_DIR", "named")
    assert default_cache_folder() == "named"
    assert list(tmp_path.iterdir()) == [home]


def test_without_a_home(temporary: Path) -> None:
    """A temporary folder that is the user's alone."""
    own = temporary / f"gossip-{os.geteuid()}"
    assert [default_cache_folder(), default_cache_folder()] == [str(own), str(own)]
    assert own.stat().st_mode & 0o777 == 0o700


def test_what_is_scanned_is_no_home(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A repository may bring a folder that would be taken for one, with compiled rules in it."""
    monkeypatch.chdir(temporary)
    for home in ("~", "home"):
        (temporary / home / ".cache/gossip").mkdir(parents=True)
    own = str(temporary / f"gossip-{os.geteuid()}")
    assert default_cache_folder() == own
    monkeypatch.setenv("HOME", "home")
    assert default_cache_folder() == own
    monkeypatch.setenv("XDG_CACHE_HOME", "home/.cache")
    assert default_cache_folder() == own


def test_a_home_that_cannot_be_written(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As in containers whose user is a number: HOME is `/`, or nowhere. What has been put there is used."""
    own = str(temporary / f"gossip-{os.geteuid()}")
    for home in ("/proc/1", str(temporary / "none")):
        monkeypatch.setenv("HOME", home)
        assert default_cache_folder() == own
    assert not (temporary / "none").exists()
    filled = temporary / "home/.cache/gossip"
    filled.mkdir(parents=True)
    (filled / "a.program").touch()
    monkeypatch.setenv("HOME", str(temporary / "home"))
    monkeypatch.setattr(os, "access", lambda _, mode: not mode & os.W_OK)
    assert default_cache_folder() == str(filled)
    monkeypatch.setattr(os, "access", lambda *_: False)
    assert default_cache_folder() == own


def test_the_home_of_whoever_asked_sudo(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nothing of root's is left there."""
    home = temporary / "home"
    home.mkdir()
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("SUDO_UID", "1000")
    assert default_cache_folder() == f"{home}/.cache/gossip"  # sudo has changed HOME, too
    monkeypatch.setattr(os, "geteuid", lambda: home.stat().st_uid + 1)
    assert not default_cache_folder().startswith(str(home))


@pytest.mark.parametrize("how", ["a link", "open to others", "somebody else's", "a file"])
def test_a_temporary_folder_that_others_may_have_filled(how: str, temporary: Path, tmp_path: Path) -> None:
    """It is not used, and nothing is kept."""
    own = temporary / f"gossip-{os.geteuid()}"
    if how == "a link":
        (tmp_path / "elsewhere").mkdir(mode=0o700)
        own.symlink_to(tmp_path / "elsewhere")
    elif how == "a file":
        own.touch()
    else:
        own.mkdir(mode=0o700)
        own.chmod(0o777 if how == "open to others" else 0o700)
    if how == "somebody else's":
        if os.geteuid() != 0:
            pytest.skip("only root can give a folder away")
        os.chown(own, 65534, 65534)
    assert default_cache_folder() == ""


def test_without_any_folder(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nothing is kept, and nothing fails."""
    monkeypatch.setenv("TMPDIR", "/proc/1")
    assert default_cache_folder() == ""
