"""Finds the repository that the body of a push webhook refers to.

Supports GitHub, GitLab, Gitea, Forgejo, Bitbucket Cloud and Data Center, and Azure DevOps, without using headers.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any
from urllib.parse import unquote_plus

BODY_BYTES_MAX = 25 << 20
"""Largest body that GitHub sends."""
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
_FORM = re.compile(r"(?:\w+=[^&]*&)*payload=([^&]*)")
"""A form-encoded body: the alternative to JSON in GitHub and Gitea, and the default for hooks made by GitHub's API."""


def repository_names(body: bytes) -> tuple[tuple[str, ...], tuple[str, ...]] | None:
    """Return (URLs, full names) of the repository in a webhook's body, or None if it names none.

    >>> repository_names(b'{"repository": {"full_name": "a/b", "clone_url": "https://h/a/b.git"}}')
    (('https://h/a/b.git',), ('a/b',))
    """
    value = _parsed(body) if len(body) <= BODY_BYTES_MAX else None
    about = [each for path in _REPOSITORIES for each in _at(value, path)]
    urls = tuple(dict.fromkeys(url for each in about for path in _URLS for url in _texts(each, path)))
    names = tuple(dict.fromkeys(name for each in about if (name := _full_name(each))))
    return (urls, names) if urls or names else None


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
    return (text for text in _at(value, path) if isinstance(text, str) and text and text.isprintable())


def _full_name(repository: Any) -> str | None:
    for paths in _NAMES:
        parts = [next(_texts(repository, path), "") for path in paths]
        if all(parts):
            return "/".join(parts)
    return None
