"""Resolves names to targets: paths, repositories, URLs and standard input."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.flows.targets.labels import Listed

STDIN = "-"
_MODE_OPTIONS = {"since": "--since", "staged": "--staged", "checkout": "--no-history"}


def is_organisation(name: str) -> bool:
    """Whether a name stands for the repositories of an organisation."""
    return name.lower().startswith(("org://", "org+http://", "org+https://"))


def with_tags_joined(paths: Iterable[str]) -> list[str]:
    """Return `paths`, in which the names of several tags of one image have become the same name. Raises MisuseError."""
    from gossip.flows.targets.urls import is_image

    given = list(paths)
    if not (images := list(filter(is_image, given))):
        return given
    from gossip.flows.targets.images import joined_names

    joined = joined_names(images)
    return [joined.get(path, path) for path in given]


def distinct(paths: Iterable[str]) -> list[str]:
    """Return `paths` without those that repeat an earlier one, in another spelling or through a link.

    Otherwise the path would be scanned twice, and each finding reported twice under the same id.
    """
    given = list(paths)
    if len(given) == 1:
        return given
    seen, first = set[str](), []
    for path in with_tags_joined(given):
        keys = _keys(path)
        if seen.isdisjoint(keys):
            first.append(path)
            seen.update(keys)
    return first


def by_target_name(targets: Iterable[Target], listed: Iterable[Listed]) -> dict[str, Listed]:
    """Return the entry of each listed target. Repeated entries are combined, and the first value of a label counts."""
    if not (entries := list(listed)):
        return {}
    names = {key: target.name for target in targets for key in _keys(target.location)}
    found: dict[str, Listed] = {}
    for one in entries:
        if (name := next((names[key] for key in _entry_keys(one.name) if key in names), None)) is not None:
            first = found[name] if name in found and found[name].labels else one
            found[name] = first._replace(labels={**one.labels, **first.labels})
    return found


def _entry_keys(name: str) -> list[str]:
    """Return the keys of a name, and those of the location that its target has, which lacks a login."""
    from gossip.flows.targets.sources import has_connector
    from gossip.flows.targets.urls import is_image, is_url, url_target

    if not is_url(name) or is_image(name):
        return _keys(name)
    if has_connector(name.partition("://")[0].lower()):
        return _keys(url_target(name, 0).location)
    from gossip.connectors.objects.names import parse_url

    return [key for exact in (True, False) for key in _keys(parse_url(name, exact=exact).location)]


def _keys(path: str) -> list[str]:
    """Return the keys of a target. Two spellings of it have at least one of them in common."""
    from gossip.connectors.git.remote.urls import is_remote, normal_url
    from gossip.flows.targets.urls import is_image, is_url, without_signature

    if path == STDIN:
        return [path]
    if is_image(path):
        from gossip.flows.targets.images import group_of

        return [f"image {group_of(path)}"]
    if is_url(path):
        return [f"url {without_signature(path).rstrip('/')}"]
    if not is_remote(path):
        return [os.path.realpath(path)]
    from gossip.connectors.git.remote.hosts import repository_key

    key = repository_key(path)
    return [f"remote {normal_url(path)}", *([f"hosted {key}"] if key else [])]


def targets_of(paths: Iterable[str], mode: str, options: dict[str, str]) -> tuple[Target, ...]:
    """Return the distinct targets for `paths`. Outside history mode, folders of one repository are one target."""
    from gossip.connectors.git.refs.selection import OPTION, OPTION_STRICT
    from gossip.connectors.git.remote.urls import organisation_advice
    from gossip.flows.targets.urls import alike

    found: dict[str, Target] = {}
    names = distinct(paths)
    exact = alike(names)
    if len(names) == 1 and "://" in names[0] and (advice := organisation_advice(names[0])):
        raise MisuseError(f"{names[0]}: {advice}")
    if len(names) == 1 and " " in options.get(OPTION, ""):
        options = {**options, OPTION_STRICT: "yes"}
    for name in names:
        target = _target(name, len(found), mode, options, exact=name in exact)
        found.setdefault(name if mode == "history" else os.path.realpath(target.location), target)
    return tuple(found.values())


def followed_targets(paths: Iterable[str]) -> tuple[Target, ...]:
    """Return targets that are polled without ever being resolved again.

    A local one need not exist yet, and may become a repository or stop being one.
    """
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.flows.targets.sources import FOLLOWED
    from gossip.flows.targets.urls import alike, is_url

    options = ((FOLLOWED, "yes"), ("mode", "history"))
    names = distinct(paths)
    exact = alike(names)
    return tuple(
        _target(name, index, "history", {}, exact=name in exact)
        if name == STDIN or is_remote(name) or is_url(name) or hides_login(name)
        else Target("git", name, name, options, index)
        for index, name in enumerate(names)
    )


def hides_login(path: str) -> bool:
    """Whether a path that does not exist is a URL with a login, which may be mistyped."""
    return without_credentials(path, message=True) != path and not os.path.lexists(path)


def _check_login(name: str) -> None:
    """Raise MisuseError if a login would stay in the name of a remote, or be sent to a part of itself as a host."""
    from gossip.connectors.git.remote.urls import parse_remote
    from gossip.connectors.objects.names import check_login

    check_login(name)
    if hides_login(shown := parse_remote(name).name):
        raise MisuseError(f"{shown}: Git takes a login only between https:// and the host; leave it out elsewhere")


def _refuse_bare_image(name: str, mode: str) -> None:
    """Raise MisuseError for the name of an image without `oci://`."""
    if ":" in name and "://" not in name and not os.path.lexists(name) and mode != "staged":
        from gossip.flows.targets.images import image_advice

        # Git would take `app@sha256:...` and `host:5000/app:1` for SSH addresses.
        if advice := image_advice(name):
            raise MisuseError(f"{name}: no such file or folder{advice}")


def _target(name: str, index: int, mode: str, options: dict[str, str], *, exact: bool) -> Target:
    from gossip.connectors.git.detect import is_repository
    from gossip.connectors.git.refs.selection import OPTION, OPTION_EXCLUDED
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.flows.targets.urls import is_url, url_target

    if name == STDIN:
        return Target("stdin", STDIN, STDIN, index=index)
    _refuse_bare_image(name, mode)
    if is_remote(name):
        from gossip.flows.targets.mirrors import remote_target

        if hides_login(name):
            _check_login(name)
        target = remote_target(name, index, {**options, "mode": mode})
        if mode in ("staged", "checkout") or "no_git" in options:
            raise MisuseError(f"{target.name}: a remote repository has no checkout; scan its history")
        return target
    if is_url(name):
        if mode != "history":
            raise MisuseError(f"{name}: {_MODE_OPTIONS[mode]} is for Git repositories")
        return url_target(name, index, exact=exact)
    if not os.path.lexists(name) and mode != "staged":  # the commit may delete the named file
        raise MisuseError(f"{name or repr(name)}: no such file or folder")
    if mode != "history":
        return _within_git(name, index, mode, options)
    if is_repository(name) and "no_git" not in options:
        return Target("git", name, name, tuple(sorted({**options, "mode": mode}.items())), index)
    if options.keys() & {OPTION, OPTION_EXCLUDED}:
        raise MisuseError(f"{name}: not a Git repository, and so without refs to choose (give the root of a worktree)")
    return Target("files", name, name, tuple(sorted(options.items())), index)


def _within_git(name: str, index: int, mode: str, options: dict[str, str]) -> Target:
    """Return the target for the repository that is or contains `name`.

    Git's variables for hooks (index, objects) apply; in checkout mode, only if no repository is found on disk.
    """
    from gossip.connectors.git.calling import meant

    found = (meant(name, {}) if mode == "checkout" else None) or meant(name, os.environ)
    if found is None:
        raise MisuseError(f"{name}: not a Git repository and in none, which {_MODE_OPTIONS[mode]} needs")
    named = {**options, **found.around.options(), "mode": mode}
    return Target("git", found.location, found.shown(name), tuple(sorted(named.items())), index)
