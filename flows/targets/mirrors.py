"""Fetches the remote targets of a bounded scan, several at once, so that they can be scanned like local ones.

Logins stay in this module: no target holds one, so no scanning process does.
"""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.urls import Remote, is_remote, organisation_advice, parse_remote
from gossip.flows.targets.copies import has_copy, with_copy
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.connectors.git.remote.client import Progress
    from gossip.schemas.config import ScanConfig

    Show = Callable[[str, Progress | None], None]

REMOTE = "remote"
"""The option that marks a target as a URL that has not been fetched yet."""
MIRRORS_FOLDER = "mirrors"
"""Name of the mirrors' folder within the state folder."""
FETCHES_AT_ONCE = 8
"""Most fetches from one server at once. Without a state, also the most mirrors of that server on disk, apart from
those that they borrow from.
"""
_TEMPORARY = "gossip-mirrors-"
_LOCK = "lock"


def remote_target(text: str, index: int, options: dict[str, str]) -> Target:
    """The target of a URL, without its login. Raises MisuseError."""
    remote = parse_remote(text)
    return Target("git", remote.url, remote.name, tuple(sorted({**options, REMOTE: "yes"}.items())), index)


def is_waiting(target: Target) -> bool:
    """Whether a target has to be fetched first."""
    return bool(target.option(REMOTE))


def remotes_of(config: ScanConfig, typed: Iterable[str]) -> dict[int, Remote]:
    """The remotes to fetch, by target index, with the logins from the URLs in `typed`."""
    named: dict[str, Remote] = {}
    for remote in map(parse_remote, filter(is_remote, typed)):
        named.setdefault(remote.identity, remote)
    return {t.index: named[parse_remote(t.location).identity].of(t) for t in config.targets if is_waiting(t)}


@contextmanager
def fetched(
    config: ScanConfig,
    typed: Iterable[str],
    state: str | None,
    show: Show = lambda _name, _progress: None,
) -> Iterator[ScanConfig]:
    """Yield the configuration with mirrors in place of remote targets. Without a state they are removed afterwards.

    `typed`: the targets as the user gave them, with logins. `show` is called from any thread with a fetch's progress,
    and with None at its end. A remote that cannot be fetched becomes a loss of the scan. Raises MisuseError.
    """
    waiting = [target for target in config.targets if is_waiting(target)]
    if not (waiting or any(map(has_copy, config.targets))):
        yield config
        return
    from gossip.connectors.git.remote.mirror import mirror_name
    from gossip.operators.server_pool import ServerPool

    remotes, targets = remotes_of(config, typed), list(config.targets)
    pool, stop = ServerPool(FETCHES_AT_ONCE), threading.Event()
    with mirror_folder(state) as folder:
        # Even a single fetch runs on a thread, so that a signal interrupts the caller at once.
        one = partial(fetch, folder=folder, show=show, stop=stop, alone=len(targets) == 1)
        try:
            for indexes in _generations(waiting):
                tasks = {i: pool.submit(remotes[i].host, partial(one, targets[i], remotes[i])) for i in indexes}
                for index, task in tasks.items():
                    failure, path = task.result(), os.path.join(folder, mirror_name(remotes[index]))
                    targets[index] = as_lost(targets[index], failure) if failure else as_mirrored(targets[index], path)
        finally:
            stop.set()
        pool.join()  # the caller may fork
        yield replace(config, targets=tuple(with_copy(target, folder) for target in targets))


def _generations(targets: list[Target]) -> Iterator[list[int]]:
    """Yield the indexes of the targets in groups, each fork in a later one than its lender."""
    if not any(target.option("ancestry") for target in targets):
        yield [target.index for target in targets]
        return
    from gossip.flows.targets.fetch_order import FetchOrder

    order = FetchOrder(targets)
    ready = [target.index for target in targets if not order.waits(target.index)]
    while ready:
        yield ready
        ready = [fork for index in ready for fork in order.ready_after(index, failed=False)]


def fetch(
    target: Target, remote: Remote, folder: str, show: Show, stop: threading.Event, *, alone: bool = False
) -> str:
    """Refresh the mirror of a target. Returns the reason if that fails, and otherwise an empty string.

    A selected ref that is missing raises MisuseError only if the target is `alone` in its scan.
    """
    from gossip.connectors.git.remote.mirror import Mirror
    from gossip.connectors.git.remote.wikis import RENAMED_SINCE_LISTED, leads_to_code

    if stop.is_set():
        return "the scan was stopped"
    if advice := organisation_advice(remote.url):
        return advice
    if leads_to_code(remote):
        return RENAMED_SINCE_LISTED
    mirror = Mirror(remote, folder, RefSelection.of(target), progress=partial(show, target.name), cancelled=stop.is_set)
    try:
        mirror.refresh(borrowing_of(target))
    except GossipError as err:
        if alone and isinstance(err, MisuseError):
            raise
        return str(err).removeprefix(f"{remote.name}: ") or "it could not be fetched"
    finally:
        show(target.name, None)
    return ""


def borrowing_of(target: Target) -> Callable[[str], list[bytes]] | None:
    """The argument for `Mirror.refresh`. A scan with `--since` does not borrow: it would find a relative's commits."""
    if not target.option("ancestry") or target.option("mode", "history") != "history":
        return None
    from gossip.connectors.git.forks.borrowing import borrow
    from gossip.schemas.forks import ancestry_of

    return partial(borrow, ancestry_of(target))


def as_mirrored(target: Target, path: str) -> Target:
    """A remote target as the local repository at `path`."""
    return replace(target, location=path, options=tuple(pair for pair in target.options if pair[0] != REMOTE))


def as_lost(target: Target, reason: str) -> Target:
    """A remote target as one whose scan is a loss."""
    from gossip.connectors.git.remote.lost import REASON

    options = (*(pair for pair in target.options if pair[0] != REMOTE), (REASON, reason))
    return replace(target, kind=target.kind if has_copy(target) else "lost", options=tuple(sorted(options)))


@contextmanager
def mirror_folder(state: str | None) -> Iterator[str]:
    """Yield the folder for the mirrors of a scan, which is temporary without a state. Raises MisuseError."""
    if state is None:
        with temporary_folder() as folder:
            yield folder
        return
    folder = os.path.join(state, MIRRORS_FOLDER)
    try:
        os.makedirs(folder, mode=0o700, exist_ok=True)
    except OSError as err:
        raise MisuseError(f"mirror folder {folder}: {err.strerror or err}") from err
    yield folder


@contextmanager
def temporary_folder() -> Iterator[str]:
    """Yield a folder for the mirrors of a run without a state, and remove it afterwards."""
    import shutil
    import tempfile

    from gossip.connectors.locks import locked

    remove_abandoned()
    folder = tempfile.mkdtemp(prefix=_TEMPORARY)
    try:
        with locked(os.path.join(folder, _LOCK)):
            yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def remove_abandoned() -> None:
    """Remove temporary mirrors of processes that were killed: those whose lock nobody holds."""
    import shutil
    import tempfile
    from pathlib import Path

    from gossip.connectors.locks import locked

    for folder in Path(tempfile.gettempdir()).glob(f"{_TEMPORARY}*"):
        with suppress(OSError), locked(folder / _LOCK, 0, create=False):
            shutil.rmtree(folder, ignore_errors=True)
