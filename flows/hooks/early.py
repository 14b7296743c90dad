"""The early exit of the pre-commit hook, which lets most commits pass before the scanner is loaded.

It only ever proves that the whole hook would print nothing and exit with 0. Whatever it cannot prove, and whatever is
unusual or fails, is left to the whole hook. The `git` program says what is staged, because it starts much sooner than
our own readers are imported, and works while the databases are loaded.
"""

from __future__ import annotations

import os
from contextlib import ExitStack
from typing import TYPE_CHECKING, BinaryIO, NamedTuple

from gossip.flows.process.tuning import leave_no_core, settle_heap
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.settings import SETTINGS_NAME

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.engine.detect.screening import Screen

FILE_BYTES_MAX = 4 << 20
_SWITCHES = frozenset({"--accept-incomplete", "--no-messages", "--no-settings", "--report-only"}).union(
    f"--fail-on={level}" for level in ("low", "medium", "high")
)
"""The options that can neither add a finding nor be wrong. The whole hook has to check all others."""
_GIT = ("git", "--no-replace-objects", "-c", "core.useReplaceRefs=false", "-c", "core.fsmonitor=false")
"""Some versions of Git, such as 2.39, let the setting for replacement refs override the option."""
_NO_FETCH = {"GIT_ALLOW_PROTOCOL": "", "GIT_NO_LAZY_FETCH": "1"}
"""Keeps Git from fetching the objects that a partial clone lacks."""
_DIFF = ("diff", "--cached", "--raw", "-z", "--no-abbrev", "--no-renames", "--no-relative", "--no-color")
_SUBMODULE = b"160000"


class _UnprovenError(Exception):
    """The early exit cannot tell what the whole hook would do."""


class _Change(NamedTuple):
    """A staged file, with the ids of its content in HEAD (empty if it is new) and in the index."""

    path: bytes
    old: bytes
    new: bytes


def adds_no_secret(arguments: Sequence[str]) -> bool:
    """Return True if `gossip hook pre-commit ARGUMENTS` would find nothing and lose nothing. False is inconclusive."""
    try:
        if not (_scans_index(arguments) and _is_plain_call()):
            return False
        leave_no_core()
        settle_heap()
        with ExitStack() as stack:
            diff, objects = _Git(stack, *_DIFF), _Git(stack, "cat-file", "--batch")
            has_settings = "--no-settings" not in arguments and os.path.lexists(SETTINGS_NAME)
            if has_settings:
                from gossip.flows.hooks.checked_settings import are_remembered

                if not are_remembered(os.getcwd()):
                    return False
            from gossip.engine.detect.screening import load_screen

            screen = load_screen(default_cache_folder())
            # A moved file may come from a path that the settings exclude, and then its secrets are new.
            changes = _changes(diff.result(), with_moved=has_settings)
            return screen is not None and all(_is_quiet(one, screen, objects) for one in changes)
    except Exception:  # the whole hook meets the same error, if it matters, and reports it properly
        return False


def _scans_index(arguments: Sequence[str]) -> bool:
    """Whether the hook scans what is staged, or some of it, with the built-in rules. See `scope_of`."""
    options = [word for word in arguments if word.startswith("-")]
    if not _SWITCHES.issuperset(options) or any(map(os.path.lexists, options)):
        return False
    if "--report-only" in options and any(word.startswith("--fail-on") for word in options):
        return False
    by_hand = len(options) < len(arguments) or any(name.startswith("PRE_COMMIT") for name in os.environ)
    return "GIT_INDEX_FILE" in os.environ or not by_hand


def _is_plain_call() -> bool:
    """Whether Git's variables are as Git sets them for a hook. Otherwise Git and `calling` may disagree about them."""
    folder, index = os.environ.get("GIT_DIR", ".git"), os.environ.get("GIT_INDEX_FILE")
    if not os.path.samefile(os.environ.get("GIT_WORK_TREE", os.curdir), os.curdir):
        return False
    if index is None:
        return os.path.exists(".git") and "GIT_DIR" not in os.environ and "GIT_WORK_TREE" not in os.environ
    return os.path.exists(".git") and os.path.isfile(index) and os.path.samefile(os.path.dirname(index), folder)


def _changes(diff: bytes, *, with_moved: bool) -> Iterator[_Change]:
    """Yield the staged files whose content is not known to be in HEAD, given the output of `git diff --raw -z`."""
    fields = diff.split(b"\0")[:-1]
    rows = [(path, *line.split()) for line, path in zip(fields[::2], fields[1::2], strict=True)]
    origins = {} if with_moved else {old: path for path, _, _, old, _, _ in rows}
    for path, old_mode, mode, old, new, status in rows:
        if status not in {b"A", b"D", b"M", b"T"}:
            raise _UnprovenError
        if status != b"D" and mode != _SUBMODULE and (new not in origins or _leaves_samples(origins[new], path)):
            yield _Change(path, b"" if status != b"M" or old_mode.endswith(_SUBMODULE) else old, new)


def _leaves_samples(old: bytes, new: bytes) -> bool:
    """Whether a file moves out of the tests, the documentation or the like, where its secrets may have been `low`."""
    from gossip.engine.roles import role_of
    from gossip.schemas.roles import SAMPLE_ROLES

    return role_of(os.fsdecode(old)) in SAMPLE_ROLES and role_of(os.fsdecode(new)) not in SAMPLE_ROLES


def _is_quiet(change: _Change, screen: Screen, objects: _Git) -> bool:
    """Whether a staged file has no finding, or only those that it had before."""
    if screen.reports_path(change.path):
        return False
    new = screen.surroundings(_plain_text(change.path, objects.blob(change.new)))
    if not new or not change.old:
        return new == set()
    return new <= (screen.surroundings(_plain_text(change.path, objects.blob(change.old))) or set())


def _plain_text(path: bytes, data: bytes) -> bytes:
    """Return content that is scanned as it is stored."""
    from gossip.engine.decode.plain import Policy, is_plain

    if not is_plain(os.fsdecode(os.path.basename(path)), data, Policy()):
        raise _UnprovenError
    return data


class _Git:
    """A running Git command, which is ended when `stack` is closed. The subprocess module takes too long to import."""

    def __init__(self, stack: ExitStack, *arguments: str) -> None:
        (their_input, our_input), (our_output, their_output) = os.pipe(), os.pipe()
        self._process = 0
        stack.callback(self._wait)
        self._input: BinaryIO = stack.enter_context(os.fdopen(our_input, "wb", buffering=0))
        self._output: BinaryIO = stack.enter_context(os.fdopen(our_output, "rb"))
        streams = [
            (os.POSIX_SPAWN_DUP2, their_input, 0),
            (os.POSIX_SPAWN_DUP2, their_output, 1),
            (os.POSIX_SPAWN_OPEN, 2, os.devnull, os.O_WRONLY, 0),
        ]
        try:
            self._process = os.posix_spawnp("git", (*_GIT, *arguments), os.environ | _NO_FETCH, file_actions=streams)
        finally:
            os.close(their_input)
            os.close(their_output)

    def result(self) -> bytes:
        """Return all output of a command that succeeds."""
        output = self._output.read()
        if self._wait():
            raise _UnprovenError
        return output

    def blob(self, name: bytes) -> bytes:
        """Return the content of a blob, from `git cat-file --batch`."""
        self._input.write(name + b"\n")
        _, kind, size = self._output.readline().split()
        data = self._output.read(int(size)) if kind == b"blob" and int(size) <= FILE_BYTES_MAX else None
        if data is None or len(data) != int(size) or self._output.read(1) != b"\n":
            raise _UnprovenError
        return data

    def _wait(self) -> int:
        process, self._process = self._process, 0
        return os.waitpid(process, 0)[1] if process else 0
