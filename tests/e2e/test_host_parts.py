"""Scans of all parts of an organisation at the mocks of GitLab, Bitbucket and Azure DevOps."""

import re

import pytest

from tests.support.cli import TOKEN_RULES, scan
from tests.support.hosts.fixture import host, only
from tests.support.repo_base import RepoWriter

__all__ = ["host"]


@pytest.fixture
def scanned(host, tmp_path):
    """Scans the first repository of a mock, which has secrets in all its parts, and its empty fork."""
    (tmp_path / "rules.toml").write_text(TOKEN_RULES)
    del host.repos[2:]
    host.fill()
    RepoWriter.create(host.folder / host.git_path(host.repos[1]), bare=True)
    common = "--rules", str(tmp_path / "rules.toml"), "--show-secrets"
    return lambda parts, *options: scan(host.name(None, f"with={parts}"), *common, *options, cwd=tmp_path)


def test_every_secret_is_found_once_with_its_link(host, scanned):
    """A second run fetches no pack, and asks for no comments or files."""
    host.store.expired = int(host.kind != "azure")  # the others redirect to their stores
    first = scanned("all", "--state", "state")
    assert (first.code, first.summary["losses"]) == (1, {}), first.err
    assert sorted((one["secret"], (one["path"], one["link"])) for one in first.findings) == list(host.planted.items())
    assert {one["author"] for one in first.findings if not one["commit"]} == {"ada"}
    host.asked.clear()
    host.requests.clear()
    second = scanned("all", "--state", "state")
    assert (second.findings, second.summary["losses"]) == ([], {})
    details = re.compile(r"POST|/(notes|comments|activities|threads|trace|log|artifacts|uploads|downloads/|drop)")
    assert list(filter(details.search, host.asked + host.requests)) == []


@only("gitlab")
def test_a_forbidden_part_is_a_loss_unless_it_is_turned_off(host, scanned):
    """GitLab answers 403 in both cases."""
    for repo, level in zip(host.repos, ("private", "disabled"), strict=True):
        repo.fields = {"builds_access_level": level, "snippets_access_level": level}
        host.content |= {f"/projects/{repo.id}/{path}": (403, {}, b"") for path in ("jobs", "snippets")}
    ran = scanned("logs,snippets")
    assert (ran.code, ran.summary["losses"]) == (3, {"unreadable": 2})
    assert scanned("logs,snippets&forks=only").code == 0
