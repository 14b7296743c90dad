"""URLs are merged where their host treats them alike, and nowhere else."""

from __future__ import annotations

import pytest

from gossip.connectors.git.remote.hosts import repository_key
from gossip.flows.targets.naming import distinct


@pytest.fixture(autouse=True)
def hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Names some hosts."""
    named = "lab.test=gitlab,tea.test:3000=gitea,two.test:1=gitea,two.test:2=gitea,github-copy.test=other"
    monkeypatch.setenv("GOSSIP_GIT_HOSTS", named)


@pytest.mark.parametrize(
    "urls",
    [
        "https://github.com/Acme/App.GIT git@github.com-work:acme/app ssh://git@ssh.github.com:443/ACME/app.git",
        "ssh://git@gitlab.example.org:2222/A/B/C https://gitlab.example.org/a/b/c.git",
        "https://lab.test/A/b ssh://lab.test:2222/a/B",
        "http://tea.test:3000/A/b ssh://tea.test:2222/a/B git@tea.test:a/b",
        "https://bitbucket.example.org/scm/KEY/app.git ssh://git@bitbucket.example.org:7999/key/app.git",
        "https://dev.azure.com/O/P/_git/R git@ssh.dev.azure.com:v3/o/p/r https://o.visualstudio.com/p/_git/r",
        "https://example.org/A/b git@example.org:A/b.git",
    ],
)
def test_one_repository(urls: str) -> None:
    """The first spelling stays in a list."""
    assert distinct(urls.split()) == urls.split()[:1]


@pytest.mark.parametrize(
    "urls",
    [
        "https://example.org/a/b https://example.org/A/b ssh://example.org:2222/a/b",
        "https://example.org/scm/a/b https://example.org/scm/a/B git@example.org:_git/b git@example.org:_git/B",
        "https://lab.test/a/b https://lab.test:8443/a/b https://lab.test/scm/a/b https://lab.test/a/_git/b",
        "http://tea.test:3000/a/b http://tea.test:3001/a/b http://tea.test:3001/A/b https://tea.test/a/b",
        "http://two.test:1/a/b http://two.test:2/a/b ssh://two.test:3/a/b ssh://two.test:4/a/b",
        "https://github-copy.test/a/b https://github-copy.test/A/b",
        "file:///github/a file:///github/A",
    ],
)
def test_different_repositories(urls: str) -> None:
    """None is dropped from a list."""
    assert distinct(urls.split()) == urls.split()


def test_no_key_holds_a_login() -> None:
    """Keys are stored."""
    urls = ("https://ada@lab.test/a/b", "https://lab.test/a/b?t=x", "https://gitlab:1/x@lab.test/a/b")
    assert [*map(repository_key, urls)] == ["lab.test/a/b", "", ""]
