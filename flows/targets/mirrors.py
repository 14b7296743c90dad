"""Fetches the remote targets of a bounded scan, several at once, so that they can be scanned like local ones.

Logins stay in this module: no target holds one, so no scanning process does.
"""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.urls import Remote, is_remote, parse_remote
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.connectors.git.remote.client import Progress
    from gossip.schemas.config import ScanConfig

REMOTE = "remote"
"""The option that marks a target as a URL that has not been fetched yet."""
MIRRORS_FOLDER = "mirrors"
"""Name of the mirrors' folder within the state folder."""
FETCHES_AT_ONCE = 4
_TEMPORARY = "gossip-mirrors-"
_LOCK = "lock"

Fetched = Target | BaseException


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
    show: Callable[[str, Progress | None], None] = lambda _name, _progress: None,
) -> Iterator[ScanConfig]:
    """Yield the configuration with mirrors in place of remote targets. Without a state they are removed afterwards.

    `typed`: the targets as the user gave them, with logins. `show` is called from any thread with a fetch's progress,
    and with None at its end. A remote that cannot be fetched becomes a loss of the scan. Raises MisuseError.
    """
    waiting = [target for target in config.targets if is_waiting(target)]
    if not waiting:
        yield config
        return
    with temporary_folder() if state is None else nullcontext(os.path.join(state, MIRRORS_FOLDER)) as folder:
        done = _fetch_all(waiting, remotes_of(config, typed), folder, show)
        yield replace(config, targets=tuple(done.get(target.index, target) for target in config.targets))


def _fetch_all(
    targets: list[Target],
    remotes: dict[int, Remote],
    folder: str,
    show: Callable[[str, Progress | None], None],
) -> dict[int, Target]:
    """Fetch in threads, so that a signal interrupts the caller at once. Returns after all threads have ended."""
    import queue

    todo: queue.SimpleQueue[Target] = queue.SimpleQueue()
    done: queue.SimpleQueue[tuple[int, Fetched]] = queue.SimpleQueue()
    stop = threading.Event()
    for target in targets:
        todo.put(target)

    def work() -> None:
        with suppress(queue.Empty):
            while not stop.is_set():
                target = todo.get_nowait()
                try:
                    done.put((target.index, _fetch(target, remotes[target.index], folder, show, stop)))
                except BaseException as err:
                    done.put((target.index, err))

    threads = [threading.Thread(target=work, daemon=True) for _ in range(min(FETCHES_AT_ONCE, len(targets)))]
    found: dict[int, Target] = {}
    try:
        for thread in threads:
            thread.start()
        for _ in targets:
            index, result = done.get()
            if isinstance(result, BaseException):
                raise result
            found[index] = result
    finally:
        stop.set()
    for thread in threads:
        thread.join()
    return found


def _fetch(
    target: Target,
    remote: Remote,
    folder: str,
    show: Callable[[str, Progress | None], None],
    stop: threading.Event,
) -> Target:
    from gossip.connectors.git.remote.lost import REASON
    from gossip.connectors.git.remote.mirror import Mirror

    options = {key: value for key, value in target.options if key != REMOTE}
    mirror = Mirror(
        remote,
        folder,
        RefSelection.of(target),
        progress=lambda progress: show(target.name, progress),
        cancelled=stop.is_set,
    )
    try:
        mirror.refresh()
    except MisuseError:
        raise
    except GossipError as err:
        reason = str(err).removeprefix(f"{remote.name}: ")
        return replace(target, kind="lost", options=tuple(sorted({**options, REASON: reason}.items())))
    finally:
        show(target.name, None)
    return replace(target, location=mirror.path, options=tuple(sorted(options.items())))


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
