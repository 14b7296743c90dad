"""Links from findings to the pages of Git hosts."""

from __future__ import annotations

import pytest

from gossip.connectors.git.remote.links import links_of, named_hosts
from gossip.schemas.errors import MisuseError
from tests.unit.report.examples import finding

ID = "cd" * 20
GITHUB = f"/blob/{ID}/src/app.py#L3"
GITLAB = f"/-{GITHUB}"
GITEA = f"/src/commit/{ID}/src/app.py#L3"
SERVER = f"/repos/app/browse/src/app.py?at={ID}#3"
AZURE_LINE = "&line=3&lineEnd=4&lineStartColumn=1&lineEndColumn=1&_a=contents"
AZURE = f"/_git/app?path=/src/app.py&version=GC{ID}{AZURE_LINE}"
HOME = "https://github.com/team/app"
REMOTES = {
    HOME + GITHUB: (
        HOME,
        "https://GitHub.com:443/team/app.git/",
        "http://www.github.com/team/app",
        "git+https://github.com/team/app.git",
        "git://github.com/team/app.git",
        "git@github.com:team/app.git",
        "github.com:/team/app",
        "git@github.com-work:team/app.git",
        "ssh://git@ssh.github.com:443/team/app.git",
    ),
    f"https://github.com/team/_git{GITHUB}": ("git@github.com:team/_git.git",),
    f"https://shop.ghe.com/team/app{GITHUB}": ("shop@shop.ghe.com:team/app.git",),
    f"https://gitlab.com/scm/team/app{GITLAB}": (
        "https://gitlab.com/scm/team/app.git",
        "git@gitlab.com:scm/team/app.git",
        "ssh://git@altssh.gitlab.com:443/scm/team/app.git",
    ),
    f"https://gitlab.example.org/team/app{GITLAB}": ("ssh://git@gitlab.example.org:2222/team/app.git",),
    f"https://codeberg.org/team/app{GITEA}": ("git@codeberg.org:team/app.git", "https://codeberg.org/team/app.git"),
    f"http://forgejo:3000/git/team/app{GITEA}": ("http://forgejo:3000/git/team/app.git",),
    f"https://bitbucket.org/team/app/src/{ID}/src/app.py#lines-3": (
        "https://ada@bitbucket.org/team/app.git",
        "git@bitbucket.org:team/app.git",
    ),
    f"https://example.org/projects/TEAM{SERVER}": (
        "https://example.org/scm/team/app.git",
        "ssh://git@example.org:7999/team/app.git",
    ),
    f"https://bitbucket.example.org/code/users/ada{SERVER}": (
        "https://bitbucket.example.org/code/scm/~ada/app.git",
        "https://bitbucket.example.org/code/~ada/app.git",
    ),
    f"https://dev.azure.com/shop/My%20Team{AZURE}": (
        "https://shop@dev.azure.com/shop/My%20Team/_git/app",
        "git@ssh.dev.azure.com:v3/shop/My%20Team/app",
        "git@ssh.dev.azure.com:v3/shop/My Team/app",
        "shop@vs-ssh.visualstudio.com:v3/shop/My%20Team/app",
    ),
    f"https://shop.visualstudio.com/team{AZURE}": ("https://shop.visualstudio.com/team/_git/app",),
    f"https://example.org/v3/team{AZURE}": ("ssh://example.org:22/v3/team/_git/app",),
    "": (
        "",
        "../github.com/app",
        "file:///srv/github.com/team/app.git",
        "https://example.org/team/app.git",
        "https://github.com",
        "https://github.com/team/app\n",
        "javascript://github.com/team/app",
        "github-work:team/app.git",
        "https://gist.github.com/1234.git",
        "https://github.com/team/app.wiki.git",
        "ssh://shop@vs-ssh.visualstudio.com:22/team/_ssh/app",
    ),
}


@pytest.fixture(autouse=True)
def _outside_ci(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("GOSSIP_GIT_HOSTS", "GITHUB_SERVER_URL", "CI_SERVER_URL", "GITEA_ACTIONS", "FORGEJO_ACTIONS"):
        monkeypatch.delenv(name, raising=False)


def link(url: str, **fields: object) -> str:
    """Return the link of a finding in the repository at `url`."""
    links = links_of(url)
    return links.of(finding(1, **{"commit": ID, **fields})) if links else ""


@pytest.mark.parametrize(("url", "expected"), [(url, page) for page, urls in REMOTES.items() for url in urls])
def test_remotes(url: str, expected: str) -> None:
    """Every spelling of a remote leads to the same page, and an unknown one to none."""
    assert link(url) == expected


@pytest.mark.parametrize(
    ("fields", "route"),
    [
        ({"path": "a b/#?%&+(é){line}.py"}, f"/blob/{ID}/a%20b/%23%3F%25%26%2B%28%C3%A9%29%7Bline%7D.py#L3"),
        ({"path": "caf\\xe9\n\x1b"}, f"/blob/{ID}/caf%E9%0A%1B#L3"),
        ({"path": "<tag list.txt"}, f"/blob/{ID}/%3Ctag%20list.txt#L3"),
        ({"path": "a.zip", "container_path": ("b.md",)}, f"/blob/{ID}/a.zip"),
        ({"path": "a.p12", "start": 0, "end": 0}, f"/blob/{ID}/a.p12"),
        ({"path": "../../../../other"}, f"/commit/{ID}"),
        ({"path": "\\x2e\\x2e/../other"}, f"/commit/{ID}"),
        ({"path": "<commit author>"}, f"/commit/{ID}"),
        ({"path": "<tag v1 message>"}, ""),
        ({"commit": ""}, ""),
        ({"unreachable": True}, ""),
    ],
)
def test_places(fields: dict[str, object], route: str) -> None:
    """Paths are encoded, and a link has a line only if the host's page has that line."""
    assert link(HOME, **fields) == (route and HOME + route)


@pytest.mark.parametrize(
    ("home", "commit", "source"),
    [
        (HOME, "commit", f"/blob/{ID}/A.MD?plain=1#L3"),
        ("https://gitlab.com/team/app", "-/commit", f"/-/blob/{ID}/A.MD?plain=1#L3"),
        ("https://gitea.com/team/app", "commit", f"/src/commit/{ID}/A.MD?display=source#L3"),
        ("https://bitbucket.org/team/app", "commits", f"/src/{ID}/A.MD#lines-3"),
        ("https://dev.azure.com/shop/team/_git/app", "commit", f"?path=/A.MD&version=GC{ID}{AZURE_LINE}"),
    ],
)
def test_messages_and_rendered_files(home: str, commit: str, source: str) -> None:
    """A message leads to its commit, and Markdown to its source."""
    assert [link(home, path=path) for path in ("<commit message>", "A.MD")] == [f"{home}/{commit}/{ID}", home + source]


@pytest.mark.parametrize("login", ["word", "ada:word", "ada:wo@rd", "gitlab:1/word", "gitlab:1/wo?rd", "gitlab:/wo#rd"])
@pytest.mark.parametrize("scheme", ["https", "ssh"])
def test_no_login_is_in_a_link(scheme: str, login: str) -> None:
    """A login with a slash cannot be told from a host with a path, so it gives no link."""
    assert link(f"{scheme}://{login}@github.com/team/app?key=word#word") == ("" if "/" in login else HOME + GITHUB)


@pytest.mark.parametrize(
    ("variables", "route"),
    [
        ({"GOSSIP_GIT_HOSTS": "other.org=azure, Example.org=GitLab"}, GITLAB),
        ({"GOSSIP_GIT_HOSTS": "https://ada@example.org:8443/=forgejo"}, GITEA),
        ({"GOSSIP_GIT_HOSTS": "example.org=gitea", "CI_SERVER_URL": "https://example.org"}, GITEA),
        ({"CI_SERVER_URL": "https://example.org"}, GITLAB),
        ({"GITHUB_SERVER_URL": "https://example.org"}, GITHUB),
        ({"GITHUB_SERVER_URL": "https://example.org", "GITEA_ACTIONS": "true"}, GITEA),
    ],
)
def test_named_hosts(variables: dict[str, str], route: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The user or the CI job names the kind of a host, and the user wins."""
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert link("git@example.org:team/app.git") == f"https://example.org/team/app{route}"


@pytest.mark.parametrize("value", ["example.org", "=gitlab", "example.org=svn", "*.example.org=gitlab", "a;b=gitea"])
def test_wrong_hosts(value: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """An entry that could have no effect is refused."""
    monkeypatch.setenv("GOSSIP_GIT_HOSTS", value)
    with pytest.raises(MisuseError, match=r"^GOSSIP_GIT_HOSTS: write HOST=KIND for each host"):
        named_hosts()
