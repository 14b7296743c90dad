"""Finds the repository and the commits that the body of a webhook names.

Supports GitHub, GitLab, Gitea, Forgejo, Bitbucket Cloud and Data Center, and Azure DevOps, without using headers.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any, NamedTuple
from urllib.parse import unquote_plus

BODY_BYTES_MAX = 25 << 20
"""Largest body that GitHub sends."""
_TIPS_MAX, _TEXT_MAX = 1024, 2048
_REPOSITORIES = (
    "repository",
    "project",  # GitLab
    "pullRequest.fromRef.repository",  # Bitbucket Data Center; a pull request may come from a fork
    "pullRequest.toRef.repository",
    "resource.repository",  # Azure DevOps
    "resource.forkSource.repository",
    "resource.pullRequest.repository",
)
_URLS = (
    *("clone_url", "ssh_url", "git_http_url", "git_ssh_url", "html_url", "web_url", "git_url", "http_url", "url"),
    *("links.html.href", "links.clone.href", "remoteUrl", "sshUrl"),
)
_NAMES = (("full_name",), ("path_with_namespace",), ("project.key", "slug"), ("project.name", "name"))
"""Sets of fields that form a full name; the first set that a repository has completely is used."""
_UPDATES = (
    ("", "ref", "before", "after"),  # GitHub, GitLab, Gitea and Forgejo
    ("changes", "ref", "before", "after"),  # GitLab's system hooks
    ("changes", "ref.id", "fromHash", "toHash"),  # Bitbucket Data Center
    ("changes", "refId", "fromHash", "toHash"),
    ("resource.refUpdates", "name", "oldObjectId", "newObjectId"),  # Azure DevOps
)
"""Where a body lists the refs that have moved, and the fields with the name, the old tip and the new tip of each."""
_COMMIT = re.compile("(?!0+$)(?:[0-9a-f]{40}|[0-9a-f]{64})")
_FORM = re.compile(r"(?:\w+=[^&]*&)*payload=([^&]*)")
"""A form-encoded body: the alternative to JSON in GitHub and Gitea, and the default for hooks made by GitHub's API."""


Tips = tuple[tuple[str, str], ...]
"""Pairs of a commit's id and the full name of the ref that points or pointed to it."""


class Event(NamedTuple):
    """The URLs and full names of a repository, and the commits that were pushed to it. A ping may have none of them."""

    urls: tuple[str, ...]
    names: tuple[str, ...]
    tips: Tips


def read_event(body: bytes) -> Event | None:
    """Return what a body names, or None if it does not hold a JSON object.

    >>> read_event(b'{"repository": {"full_name": "a/b", "clone_url": "https://h/a/b.git"}}')
    Event(urls=('https://h/a/b.git',), names=('a/b',), tips=())
    """
    value = _parsed(body) if len(body) <= BODY_BYTES_MAX else None
    if not isinstance(value, dict):
        return None
    about = [each for path in _REPOSITORIES for each in _at(value, path)]
    urls = tuple(dict.fromkeys(url for each in about for path in _URLS for url in _texts(each, path)))
    names = tuple(dict.fromkeys(name for each in about if (name := _full_name(each))))
    return Event(urls, names, tuple(islice(dict.fromkeys(_tips(value)), _TIPS_MAX)))


def _tips(value: Any) -> Iterator[tuple[str, str]]:
    for update, ref, old, new in _updates(value):
        if ref.startswith("refs/"):
            # Only GitHub and Bitbucket Cloud say whether the new tip still leads to the old one.
            fast_forward = update.get("forced") is False and _COMMIT.fullmatch(new)
            yield from ((commit, ref) for commit in filter(_COMMIT.fullmatch, (new,) if fast_forward else (new, old)))


def _updates(value: Any) -> Iterator[tuple[Any, str, str, str]]:
    """Yield each update of a ref with the ref's name, its old tip and its new tip. A missing field is empty."""
    for path, ref, old, new in _UPDATES:
        for update in _at(value, path) if path else [value]:
            yield update, _text(update, ref), _text(update, old), _text(update, new)
    for update in _at(value, "push.changes"):  # Bitbucket Cloud has short names
        kind, name = (_text(update, f"new.{field}") or _text(update, f"old.{field}") for field in ("type", "name"))
        if name:
            ref = f"refs/tags/{name}" if kind.endswith("tag") else f"refs/heads/{name}"
            yield update, ref, _text(update, "old.target.hash"), _text(update, "new.target.hash")


def _parsed(body: bytes) -> Any:
    # A relay may re-encode the body with a BOM or as UTF-16, and a commit message may not be valid in any encoding.
    text = body.decode(json.detect_encoding(body), "replace")
    form = _FORM.match(text)
    try:
        return json.loads(unquote_plus(form[1]) if form else text)
    except (ValueError, RecursionError):
        return None


def _at(value: Any, path: str) -> Iterable[Any]:
    """Return the values at a dotted path of fields. A list along the path is followed into each item."""
    found = [value]
    for field in path.split("."):
        values = [each[field] for each in found if isinstance(each, dict) and field in each]
        found = [item for each in values for item in (each if isinstance(each, list) else [each])]
    return found


def _texts(value: Any, path: str) -> Iterator[str]:
    """Yield the printable strings at a path. A name that is not a URL is used as a file path, where a NUL raises."""
    return (
        text for text in _at(value, path) if isinstance(text, str) and 0 < len(text) <= _TEXT_MAX and text.isprintable()
    )


def _text(value: Any, path: str) -> str:
    return next(_texts(value, path), "")


def _full_name(repository: Any) -> str | None:
    for paths in _NAMES:
        parts = [_text(repository, path) for path in paths]
        if all(parts):
            return "/".join(parts)
    return None
