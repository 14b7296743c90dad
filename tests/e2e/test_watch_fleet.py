"""A watch of many repositories on servers, whose list changes."""

import json
import shutil
from contextlib import ExitStack

import pytest

from tests.bench.soak import Soak
from tests.support.cli import TOKEN_RULES
from tests.support.forge import Forge
from tests.support.repo_base import body
from tests.support.repos import plain_token
from tests.support.watching import Watching

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("git"), reason="needs Git")]


@pytest.fixture
def forge(tmp_path):
    """A server without repositories."""
    with Forge(tmp_path / "served") as server:
        yield server


def leak(forge, name, number):
    """Push a secret in a file that is named by its number, and return the repository's URL."""
    forge.push(name, {b"%d" % number: body(plain_token(number))})
    return forge.url(name)


def configured(folder, urls, **more):
    """Write the settings, and return their file."""
    if not (folder / "rules.toml").exists():
        (folder / "rules.toml").write_text(TOKEN_RULES)
    (folder / "watch.yaml").write_text(json.dumps({"interval": "1s", "rules": "rules.toml", "targets": urls, **more}))
    return folder / "watch.yaml"


def mirrors(folder):
    """The names of the repositories that have mirrors."""
    return sorted(path.name.split("-")[-2] for path in (folder / "state" / "mirrors").glob("*.git"))


@pytest.mark.parametrize("more", [{}, {"share": "team", "lake": "lake"}], ids=["alone", "shared"])
def test_the_list_changes_during_a_fetch(tmp_path, forge, more):
    """The fetch goes on, the new target is scanned meanwhile, and the one that left loses its mirror and its polls."""
    large, leaving, new = (leak(forge, name, number) for number, name in enumerate(("large", "leaving", "new")))
    forge.silent = ("POST /large",)
    with Watching(tmp_path, configured(tmp_path, [large, leaving], **more), "-j", "2") as watch:
        watch.until(lambda w: w.paths == ["1"] and "POST /large.git/git-upload-pack" in forge.requests)
        configured(tmp_path, [new, large], **more)
        watch.until(lambda w: w.paths == ["1", "2"])
        forge.silent = ()
        leak(forge, "leaving", 3)
        watch.until(lambda w: len(w.paths) > 2 and mirrors(tmp_path) == ["large", "new"])
        assert (watch.paths, forge.requests.count("POST /large.git/git-upload-pack")) == (["0", "1", "2"], 1)
        configured(tmp_path, [new, large, leaving], **more)
        watch.until(lambda w: w.paths == ["0", "1", "2", "3"])
        assert watch.stop() == 0


@pytest.mark.parametrize("more", [{}, {"share": "team", "lake": "lake"}], ids=["alone", "shared"])
def test_a_silent_server_delays_only_its_own_targets(tmp_path, forge, more):
    """It gets no more requests at once than its limit."""
    with Forge(tmp_path / "other") as silent:
        silent.silent = ("",)
        urls = [*(silent.url(f"r{number}") for number in range(20)), leak(forge, "app", 0)]
        with Watching(tmp_path, configured(tmp_path, urls, server_limit=4, **more), "-j", "1") as watch:
            watch.until(lambda w: w.paths == ["0"])
            leak(forge, "app", 1)
            watch.until(lambda w: w.paths == ["0", "1"])
            assert (len(silent.requests), watch.stop()) == (3, 0)


def test_a_size_limit_for_mirrors(tmp_path, forge):
    """A repository without a mirror is fetched again only when it has changed, also after a restart."""
    config = configured(tmp_path, [leak(forge, "one", 0), leak(forge, "two", 1)], mirrors_max="1KB")
    with Watching(tmp_path, config, "-j", "1") as watch:
        watch.until(lambda w: w.paths == ["0", "1"] and not mirrors(tmp_path))
        assert watch.stop() == 0
    forge.requests.clear()
    with Watching(tmp_path, config, "-j", "1") as watch:
        watch.until(lambda _w: forge.requests.count("GET /one.git/info/refs") > 2)
        leak(forge, "two", 2)
        watch.until(lambda w: w.paths == ["2"] and not mirrors(tmp_path))
        assert {line for line in forge.requests if "POST" in line} == {"POST /two.git/git-upload-pack"}


def test_a_short_soak(tmp_path):
    """Each secret is stored and announced once, despite kills, a silent server, an expired token and a changing list."""
    with ExitStack() as stack:
        soak = Soak(stack, tmp_path, repositories=60, seconds=45, interval=10)
        soak.run(pushes=40)
        assert (soak.faults(), len(soak.pushes)) == ({}, 40)
