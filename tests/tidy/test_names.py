"""Nothing sends people to a package, tag or image that the project does not have."""

from __future__ import annotations

import re
import subprocess

import pytest

from tests.support.cli import ROOT

_NAME = r"gossip(?:[-_.]scan)?"
BY_NAME = re.compile(
    # A word of an installer's command line; the name of the distribution after "install"; or the default of a variable.
    rf"""\b(?:(?:pip3?|pipx|uv tool|poetry|uv) (?:install|add|run)|uvx) (?:[^\s`;&|]+ ){{0,4}}?['"]?{_NAME}(?![\w/.:-]| @ )"""
    r"""|\binstall ['"`]?gossip[-_.]scan\b|\bgossip[-_.]scan\[|(?:value|default|GOSSIP_PACKAGE): ['"]?gossip[-_.]scan\b"""
)
TAG = re.compile(r"(?:^ *rev: *|/gossip(?:\.git|/deploy/github-action)?@)(v?\d+\.[\w.-]+)", re.MULTILINE)
PUBLISHED_IMAGE = re.compile(r"\b(?:ghcr|docker|quay)\.io/\S*gossip|docker pull \S*gossip")
_FOLDERS = ("connectors", "deploy", "docs", "engine", "flows", "operators", "schemas")
_SUFFIXES = frozenset({"", ".md", ".py", ".sh", ".yaml", ".yml"})


@pytest.fixture(scope="module")
def texts() -> dict[str, str]:
    """The text of all that users read or run, by path."""
    paths = [ROOT / "README.md", ROOT / ".pre-commit-hooks.yaml"]
    paths += [path for name in _FOLDERS for path in (ROOT / name).rglob("*") if path.suffix in _SUFFIXES]
    return {str(path.relative_to(ROOT)): path.read_text("utf-8") for path in paths if path.is_file()}


def found(pattern: re.Pattern[str], texts: dict[str, str]) -> list[tuple[str, str]]:
    """Every match of the pattern, with the path of its file."""
    return [(path, match) for path, text in texts.items() if "gossip" in text for match in pattern.findall(text)]


@pytest.mark.parametrize(
    ("text", "by_name"),
    [
        ("pip install gossip", True),
        ("pipx install --python python3.12 'gossip-scan[s3]'", True),
        ("uv tool install --python 3.12 gossip_scan==0.1.0", True),
        ("uvx gossip-scan", True),
        ("it needs botocore; install gossip-scan[s3], or give keys", True),
        ("    value: gossip-scan", True),
        ("pip install . && gossip scan demo", False),
        ("pip install ./gossip", False),
        ("uv tool install git+https://host/gossip.git", False),
    ],
)
def test_installing_by_name_is_recognised(text: str, by_name: bool) -> None:
    """The check knows the usual installers, and tells a name from a path or a URL."""
    assert bool(BY_NAME.search(text)) == by_name


def test_nothing_installs_gossip_by_name(texts: dict[str, str]) -> None:
    """The project has no name in the package index and no published image, so a stranger's code would be installed."""
    assert (found(BY_NAME, texts), found(PUBLISHED_IMAGE, texts)) == ([], [])


def test_named_tags_exist(texts: dict[str, str]) -> None:
    """A page or template may name a tag only if the repository has it."""
    for path, tag in found(TAG, texts):
        asked = subprocess.run(["git", "-C", ROOT, "rev-parse", "-q", "--verify", f"refs/tags/{tag}"], check=False)
        assert asked.returncode == 0, f"{path} names the tag {tag}"
