"""`github://org:repo@ref/path`, read through GitHub's Git database API: trees are folders and blobs are files.

The requests are built here, because fsspec mistakes a truncated tree for a complete one, and an inaccessible repository
for a missing file.
"""

from __future__ import annotations

import os
from collections.abc import Generator
from contextlib import suppress
from functools import cached_property
from typing import Any
from urllib.parse import quote

from gossip.connectors.objects.access import CONNECT_SECONDS, READ_SECONDS, storage_options
from gossip.connectors.objects.entries import STRONG, Entry
from gossip.connectors.objects.failures import ForeignError, GoneError, NotThereError, StatusError, lowered
from gossip.connectors.objects.github_limits import github_limit
from gossip.connectors.objects.retry_deadline import REQUESTS_AT_ONCE
from gossip.connectors.objects.stores import STREAM_BYTES, Children, Store, WholeOnlyError
from gossip.schemas.errors import PermanentError, RetryableError

API = "https://api.github.com"
SECONDARY_SECONDS = 60.0
"""Shortest wait that GitHub requires after a secondary rate limit whose response gives no time."""
_TYPES = {"blob": "file", "tree": "directory"}
_PAGE = "the answer is not GitHub's"


class GithubStore(Store):
    """One ref, as it was when its tree was first requested. Blobs are requested by id, so they cannot change."""

    @cached_property
    def _options(self) -> dict[str, Any]:
        from fsspec.utils import infer_storage_options

        url = infer_storage_options(self.place.url)
        named = {"org": url.get("username"), "repo": url.get("password"), "sha": url.get("host"), "path": url["path"]}
        if "username" not in url:
            named = {"path": self.place.url.partition("://")[2]}
        return {**named, **storage_options(self.place, REQUESTS_AT_ONCE)}

    @cached_property
    def _trees(self) -> dict[str, dict[str, dict[str, Any]]]:
        """Cache of trees by folder. None is evicted, because each one costs a rate-limited request."""
        return {}

    def _token(self) -> str | None:
        own = os.environ.get("GITHUB_SERVER_URL", "https://github.com") == "https://github.com"
        return self._options.get("token") or (own and (os.getenv("GITHUB_TOKEN") or os.getenv("GH_TOKEN"))) or None

    def _request(self, path: str, accept: str) -> Any:
        """Send a GET and return the response with its body unread. An error status raises."""
        import requests

        org, repo, token = self._options.get("org"), self._options.get("repo"), self._token()
        if not org or not repo:
            raise NotThereError(f"{self.place.shown}: name a repository, as in github://org:repo@main/")
        headers = {"Accept": accept} | ({"Authorization": f"Bearer {token}"} if token else {})
        url = f"{API}/repos/{quote(org)}/{quote(repo)}{path}"
        answer = requests.get(url, headers=headers, timeout=(CONNECT_SECONDS, READ_SECONDS), stream=True)
        received = lowered(answer.headers)
        if answer.status_code == 200 and not received.get("content-type", "").startswith("text/html"):
            return answer
        with answer:
            if answer.status_code == 200:
                raise ForeignError(f"{_PAGE} (a web page)")
            if answer.status_code == 404:  # also sent for an existing repository that the user may not see
                raise NotThereError(f"{self.place.shown}: no such repository or ref, or no token that may read it")
            if answer.status_code == 409:
                raise RetryableError(f"{self.place.shown}: the repository is empty, or is still being made")
            advice = "scan a clone, which has no such limit" if token else "a token in GITHUB_TOKEN raises it"
            limit = github_limit(answer.status_code, received, answer.content, advice, SECONDARY_SECONDS)
            raise limit or StatusError(answer.status_code, received)

    def _get_json(self, path: str, field: str) -> dict[str, Any]:
        with self._request(path, "application/vnd.github+json") as answer, suppress(ValueError):
            if isinstance(found := answer.json(), dict) and field in found:
                return found
        raise ForeignError(_PAGE)

    def _tree(self, folder: str, where: str) -> dict[str, dict[str, Any]]:
        """Return the entries of a folder by name; empty if there is no such folder."""
        if folder not in self._trees:
            above, _, name = folder.rpartition("/")
            node = self._tree(above, where).get(name, {}) if folder else {"type": "directory", "sha": self._ref()}
            if node.get("type") != "directory":
                return {}
            found = self.ask(where, lambda: self._get_json(f"/git/trees/{quote(node['sha'])}", "tree"))
            if found.get("truncated"):
                raise PermanentError(f"{self.shown(where)}: GitHub lists only a part of it; scan a clone")
            known = (one for one in found["tree"] if one["type"] in _TYPES)
            self._trees[folder] = {one["path"]: {**one, "type": _TYPES[one["type"]]} for one in known}
        return self._trees[folder]

    def _ref(self) -> str:
        return str(
            self._options.get("sha") or self.ask("", lambda: self._get_json("", "default_branch"))["default_branch"]
        )

    def _full(self, key: str) -> str:
        return f"{self._options['path'].strip('/')}/{key}".strip("/")

    def _children(self, folder: str) -> Children:
        tree = self._tree(self._full(folder), folder).items()
        found: Children = [
            (folder + name, one) if one["type"] == "file" else (f"{folder}{name}/", None) for name, one in tree
        ]
        return sorted(found, key=lambda one: one[0])

    def _info(self, key: str, *, listed: bool) -> dict[str, Any]:
        above, _, name = self._full(key).rpartition("/")
        found = self._tree(above, key).get(name) if name else {"type": "directory"}
        if found is None and listed:
            raise GoneError(f"{self.shown(key)}: gone since it was listed")
        if found is None:
            raise NotThereError(f"{self.shown(key)}: nothing there; check the name")
        return found

    def _get(self, entry: Entry, start: int, end: int) -> bytes:
        if (start, end) != (0, entry.size):
            raise WholeOnlyError(self.shown(entry.key))
        return b"".join(self._body(entry))

    def _body(self, entry: Entry) -> Generator[bytes, None, None]:
        with self._request(f"/git/blobs/{entry.version[len(STRONG) :]}", "application/vnd.github.raw+json") as answer:
            yield from answer.iter_content(STREAM_BYTES)
