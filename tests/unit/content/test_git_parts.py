"""The refs and the links of the parts of a repository that are in Git."""

from __future__ import annotations

import pytest

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.links import links_for
from gossip.schemas.finding import Finding
from gossip.schemas.units import Target

REFS = ("heads/main", "heads/next", "tags/v1", "pull/1/head", "pull/1/merge")
PULLS = {"pull_refs": "refs/pull/*/head"}


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (PULLS, "heads/main heads/next tags/v1 pull/1/head"),
        (PULLS | {"only_pull_refs": "yes"}, "pull/1/head"),
        (PULLS | {"refs": "next"}, "heads/next pull/1/head"),
        (PULLS | {"refs_excluded": "refs/pull/1/* v1"}, "heads/main heads/next"),
        ({"attached": "wiki", "refs": "release"}, "heads/main heads/next tags/v1"),
    ],
)
def test_the_refs_that_are_fetched(options, expected):
    """Pull refs are added to any selection, and none has to exist."""
    selection = RefSelection.of(Target("git", "", "", tuple(options.items())))
    assert [ref for ref in REFS if selection.mirrors(f"refs/{ref}", "refs/heads/main")] == expected.split()
    selection.verify("one without pull requests", ["refs/heads/next"], "refs/heads/next")


@pytest.mark.parametrize(
    ("server", "attached", "path", "expected"),
    [
        ("gitlab/git", "", "a b.env", "/scm/team/app/-/blob/c0/a%20b.env#L3"),
        ("bitbucket-dc", "", "a.env", "/projects/TEAM/repos/app/browse/a.env?at=c0#3"),
        ("github", "wiki", "ops/C#.md", "/page/C%23/c0"),
        ("github", "wiki", "a.env", "/page/_compare/c0"),
        ("gitlab", "wiki", "ops/home.md", "/page/ops/home?version_id=c0"),
        ("github", "snippets", "My_app.env", "/page/c0#file-my_app-env-L3"),
        ("gitlab", "snippets", "a.md", "/page"),
    ],
)
def test_links_on_a_host_whose_name_does_not_tell_its_kind(server, attached, path, expected):
    """Wikis and snippets have pages of their own."""
    options = ("server", server), ("attached", attached), ("web", "https://example.org/page")
    fields = dict.fromkeys(Finding._fields, "") | {"path": path, "commit": "c0", "line": 3, "start": 0, "end": 1}
    links = links_for(Target("git", "", "", options), "https://example.org/scm/team/app.git")
    assert links.of(Finding(**fields)) == f"https://example.org{expected}"
