"""Names the typed options that have no effect on a command line.

They are not refused, because scripts rely on such command lines. An option that only asks for what is already the case,
such as `--no-progress` in a pipe, has no row here.
"""

from __future__ import annotations

import os
from contextlib import suppress
from types import MappingProxyType, SimpleNamespace
from typing import TYPE_CHECKING

from gossip.flows.process.stdio import tell
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    Row = tuple[str, Callable[[SimpleNamespace], object], str]
    """Flags, a test of the command's values that is true if these have no effect, and the reason."""

_WITH_SECRETS = frozenset({"csv", "json", "jsonl", "text"})
_USUAL_RETENTION_HOURS = 168
_ANY = "*"
_OF_REMOVAL = ("--remove", "--type", "--append", "--force")


def say_idle(command: str, typed: Mapping[str, str], values: Mapping[str, object]) -> None:
    """Print a line for each option without effect. `typed` maps the names of the typed options to their flags."""
    given = SimpleNamespace(**values)
    rows = _IDLE.get(command) or _IDLE.get(command.partition(" ")[0], ())
    for name, flags in typed.items():
        on, _, off = flags.partition("/")
        flag = off if off and not values[name] else next(word for word in on.split() if word.startswith("--"))
        if flag == _STORAGE and "unsafe_rename" in str(values[name]).lower():
            continue  # the Delta library reads this setting for local folders too
        if flag == _STORAGE and not all("=" in pair for pair in getattr(given, name)):
            continue  # it is refused
        if why := _reason(flag, rows, given):
            _say(f"{flag} has no effect: {why}", as_json=values.get("log_format") == "json")


def _reason(flag: str, rows: Iterable[Row], given: SimpleNamespace) -> str | None:
    with suppress(GossipError, ImportError, OSError):  # the command meets the same error, and reports it
        for flags, is_idle, why in rows:
            if (flag not in _OF_REMOVAL if flags == _ANY else flag in flags.split()) and is_idle(given):
                return why
    return None


def _say(text: str, *, as_json: bool) -> None:
    if as_json:
        from gossip.flows.service.log import log, log_as_json

        log_as_json()
        log(text, "warning")
    else:
        tell(f"gossip: {text}\n")


def _is_change(given: SimpleNamespace) -> bool:
    return getattr(given, "staged", False) or getattr(given, "since", None) is not None


def _kinds(given: SimpleNamespace) -> set[str]:
    """Return how the targets are read: as `worktree`, `history` (bare or remote), `folder` or `other`."""
    from gossip.connectors.git.detect import is_git_folder, is_repository
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.flows.targets.naming import is_organisation
    from gossip.flows.targets.urls import is_url

    def kind(name: str) -> str:
        if is_remote(name) or is_organisation(name):
            return "history"
        if name == "-" or is_url(name):
            return "other"
        if _is_change(given) or not given.history:
            return "worktree"
        os.lstat(name)  # a missing target is an error, and says nothing about the options
        if is_repository(name) and not getattr(given, "no_git", False):
            return "history" if is_git_folder(name) else "worktree"
        return "folder" if os.path.isdir(name) else "other"

    return set(map(kind, given.targets or (os.curdir,)))


def _has_no_repository(given: SimpleNamespace) -> bool:
    return _kinds(given) <= {"folder", "other"}


def _hides_secrets(given: SimpleNamespace) -> bool:
    from gossip.connectors.report.formats import format_of

    formats = {format_of(None, path) for path in given.outputs} | ({format_of(given.fmt, None)} if given.fmt else set())
    return bool(formats) and formats.isdisjoint(_WITH_SECRETS)


def _is_for_programs(given: SimpleNamespace) -> bool:
    from gossip.connectors.report.formats import format_of

    return (given.fmt is not None or "-" in given.outputs) and format_of(given.fmt, None) != "text"


def _is_local(state: str | None, uri: str | None, targets: Iterable[str] = ()) -> bool:
    """Whether the lake is a local folder and no target is in a store."""
    from gossip.flows.run.lake_names import lake_named
    from gossip.flows.targets.urls import is_url

    return not any(map(is_url, targets)) and lake_named(None if uri else state, uri, ()).local is not None


def _watches_locally(given: SimpleNamespace) -> bool:
    from gossip.flows.watch.settings import load_settings

    settings = load_settings(given.config)
    return _is_local(given.state, given.lake or settings.lake, (one.name for one in settings.config.targets))


def _verifies_locally(given: SimpleNamespace) -> bool:
    from gossip.flows.findings.status import read_status

    if not _is_local(given.state, None):
        return False
    return _is_local(given.state, None, (one["target"] for one in read_status(given.state, ())["targets"]))


def _is_run_by_hand() -> bool:
    """Whether a hook's options were typed. One `install-hook` writes the same options into hooks of several types."""
    return os.environ.keys().isdisjoint(("GIT_EXEC_PATH", "PRE_COMMIT_FROM_REF"))


def _has_no_baseline(given: SimpleNamespace) -> bool:
    from gossip.flows.settings import SETTINGS_NAME
    from gossip.flows.settings.choosing import repository_of

    root = repository_of(getattr(given, "repository", os.curdir)) or os.curdir
    return given.baseline is None and (given.no_settings or not os.path.lexists(os.path.join(root, SETTINGS_NAME)))


_STORAGE, _NO_STORE = "--storage-option", "no object store is used, and the findings are in a local folder"
_OF_PUSHES, _NO_PUSH = "--max-objects --max-mib --no-messages", "it is for pushes, not for the pre-commit hook"
_NO_BASELINE = "a hook needs the key only to read a baseline"
_READER: Row = (_STORAGE, lambda v: _is_local(v.state, v.uri), _NO_STORE)
_DEPTH: Row = ("--decode-depth", lambda v: v.decode == "off", "decoding is off")
_TARGETS: tuple[Row, ...] = (
    (
        "--staged --since --no-history --all-refs --whole-files --branch --ref --exclude-ref",
        lambda v: set(v.targets) == {"-"},
        "standard input is not a Git repository",
    ),
    ("--verify-packs --reachable-only --no-messages", _has_no_repository, "no target is scanned as a Git repository"),
    ("--no-messages", lambda v: getattr(v, "staged", False) or not v.history, "no commits are scanned"),
    (
        "--exclude --include --exclude-paths --max-file-size",
        lambda v: set(v.targets) == {"-"} and (v.quiet or not hasattr(v, "fmt")),  # the summary of a scan says so too
        "standard input has no path and no known size",
    ),
)
_IDLE: Mapping[str, tuple[Row, ...]] = MappingProxyType(
    {
        "baseline": (
            *_TARGETS,
            ("--hmac-key-file", lambda v: v.kind not in {"auto", "betterleaks"}, "it is for files of Betterleaks"),
        ),
        "eval": (
            ("--interval-waives --no-interval-waives", lambda v: v.baseline is None, "it needs --baseline"),
            ("--interval-waives", lambda v: v.kind == "counts" or not v.rounds, "no interval is computed"),
            ("--view --bootstrap", lambda v: v.kind == "counts", "--kind counts has no categories and no intervals"),
        ),
        "findings": (_READER, ("--all", lambda v: v.limit, "--limit sets the number of rows")),
        "hook": (
            (_OF_PUSHES, lambda v: v.kind == "pre-commit" and _is_run_by_hand(), _NO_PUSH),
            ("--tenant-key-file", lambda v: _is_run_by_hand() and _has_no_baseline(v), _NO_BASELINE),
        ),
        "install-hook": (
            (_ANY, lambda v: v.remove, "--remove installs no hook"),
            (_OF_PUSHES, lambda v: set(v.kinds) <= {"pre-commit"}, _NO_PUSH),
            ("--tenant-key-file", _has_no_baseline, _NO_BASELINE),
        ),
        "lake": (
            (_STORAGE, lambda v: _is_local(None, v.place), _NO_STORE),
            (
                "--force",
                lambda v: v.retention_hours >= _USUAL_RETENTION_HOURS,
                f"it only allows --retention-hours below {_USUAL_RETENTION_HOURS}",
            ),
        ),
        **dict.fromkeys(("query", "report", "serve", "status", "unpark"), (_READER,)),
        "scan": (
            *_TARGETS,
            _DEPTH,
            (
                "--branch --ref --exclude-ref",  # a local target without refs is refused
                lambda v: all("://" in name for name in v.targets) and _has_no_repository(v),
                "no target is a Git repository",
            ),
            (
                "--reachable-only --ignored",
                lambda v: _is_change(v) or not v.history,
                "it does not apply to --staged, --since or --no-history",
            ),
            ("--verify-packs", lambda v: not v.history, "--no-history reads the files on disk, not Git's packs"),
            ("--ignored", lambda v: _kinds(v) <= {"history", "other"}, "no target is a worktree or a folder in one"),
            ("--mirrors-max", lambda v: v.share, "it does not apply to --share"),
            ("--mirrors-max", lambda v: not v.state, "without a state, each mirror is deleted after its scan"),
            ("--gitignore", lambda v: "folder" not in _kinds(v), "no target is scanned as a plain folder"),
            ("--verbose --all", _is_for_programs, "it changes the list of secrets, and stdout has another format"),
            ("--show-secrets", _hides_secrets, "only the formats text, jsonl, json and csv can hold secrets"),
            (_STORAGE, lambda v: (v.state or v.share) and _is_local(v.state, v.lake, v.targets), _NO_STORE),
        ),
        "stream": (_DEPTH, (_STORAGE, lambda v: v.state and _is_local(v.state, v.lake), _NO_STORE)),
        "verify": (
            ("--to --kafka-option --ca", lambda v: v.dry_run, "--dry-run sends nothing"),
            ("--level", lambda v: v.secrets, "--secret and --finding choose a secret of any level"),
            (_STORAGE, _verifies_locally, _NO_STORE),
        ),
        "watch": (
            ("--level", lambda v: not v.verify and v.level == "high", "it needs --verify"),  # other levels are refused
            (_STORAGE, _watches_locally, _NO_STORE),
        ),
    }
)
"""Command -> its rows, of which the first that applies gives the reason. Subcommands use those of their group."""
