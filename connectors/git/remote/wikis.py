"""After a rename, Gitea redirects the old URL of a wiki to the repository's code, and libgit2 follows in silence."""

from __future__ import annotations

import os
from contextlib import closing

from gossip.connectors.git.remote.logins import http_logins
from gossip.connectors.git.remote.urls import Remote
from gossip.schemas.errors import GossipError

RENAMED_SINCE_LISTED = "its repository was renamed after it was listed; the next listing has the new name"


def leads_to_code(remote: Remote) -> bool:
    """Return whether a remote is a listed wiki whose fetch would get the code instead."""
    if remote.kind != "gitea" or not remote.url.endswith(".wiki.git"):
        return False
    from urllib3.exceptions import HTTPError

    from gossip.connectors.objects.failures import ForeignError
    from gossip.connectors.rest.connections import connections_to, server_of

    url, headers = f"{remote.url}/info/refs?service=git-upload-pack", {"User-Agent": "git/2.0 (gossip)"}
    try:
        if first := next(http_logins(remote, os.environ), None):
            headers["Authorization"] = first[1].basic()
        with closing(connections_to(server_of(url)).send("GET", url, headers, None)) as response:
            path = response.headers.get("location", "").partition("?")[0]
    except (ForeignError, GossipError, HTTPError, OSError):  # the fetch will report it
        return False
    return path.endswith("/info/refs") and not path.endswith((".wiki/info/refs", ".wiki.git/info/refs"))
