"""Gossip's description of Gitea agrees with the one that a real server publishes."""

import json
import urllib.request

from gossip.connectors.rest.pages import Pages, numbered
from tests.bench.host_apis import compared


def test_paths_parameters_and_fields_of_gitea(gitea):
    """The check also finds each kind of mistake."""
    with urllib.request.urlopen(f"{gitea.web}/swagger.v1.json") as response:
        published = [json.load(response)]

    def unconfirmed(*lists):
        return {(what, name) for (_, what, name), known in compared("gitea", published, lists).items() if not known}

    # Only Forgejo has that field, and the description leaves out the paging of artefacts.
    assert {name.partition("=")[0] for _, name in unconfirmed()} <= {"assets.type", "limit", "page"}
    fields = {"right": "user.login", "nested": "user.nick", "computed": lambda item: item.get("text")}
    wrong = Pages("{+api}/issues?state=any", fields, next=numbered("p")), Pages("{+api}/issues/notes", {})
    assert unconfirmed(*wrong) == {
        ("parameter", "state=any"),
        ("parameter", "p=2"),
        ("field", "user.nick"),
        ("field", "text"),
        ("path", ""),
    }
