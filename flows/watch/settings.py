"""The settings of a watch: its file, with the targets looked up on this machine.

The file that `gossip watch` follows: what to watch, how often, and how to scan it.
"""

from __future__ import annotations

import glob
import os
import re
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, get_type_hints

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, ValidationError, create_model, model_validator

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.urls import is_remote, parse_remote
from gossip.engine.durations import seconds_of
from gossip.engine.usertext import read_text
from gossip.engine.yamltext import read_yaml
from gossip.flows.run.baseline import known_secrets
from gossip.flows.run.config import scan_config
from gossip.flows.share.settings import LEASE_SECONDS, ShareSettings
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import STDIN, distinct, names_in
from gossip.operators.rounds import INTERVAL_SECONDS
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gossip.connectors.git.remote.urls import Remote
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.schemas.units import Target

CONFIG_BYTES_MAX = 1 << 20
INTERVAL_SECONDS_MIN = 0.1
Duration = Annotated[float, BeforeValidator(seconds_of), Field(ge=INTERVAL_SECONDS_MIN, allow_inf_nan=False)]


def _spelled(value: object) -> object:
    return "off" if value is False else value  # YAML takes a bare `off` for a truth value


class _Strict(BaseModel):
    model_config = ConfigDict(extra="forbid")


class Entry(_Strict):
    """One item of `targets`: a path, which may be a glob, a URL, or a file with one of these a line."""

    path: str | None = None
    file: str | None = None
    interval: Duration | None = None
    refs: list[str] = []
    exclude_refs: list[str] = []
    gitignore: bool = False
    ignored: bool = False

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, value: object) -> object:
        return {"path": value} if isinstance(value, str) else value

    @model_validator(mode="after")
    def _one(self) -> Entry:
        if bool(self.path) == bool(self.file):
            raise ValueError("give either path (of a target; globs work) or file (with one target a line)")
        return self


def _key(name: str, one: Option) -> Any:
    """The type and the default of a field of `Detection`, as pydantic takes them."""
    kind, (low, high) = get_type_hints(Detection)[name], one.bounds or (None, None)
    return Annotated[kind, BeforeValidator(_spelled)] if one.choices else kind, Field(one.default, ge=low, le=high)


_KEYS = {name: _key(name, one) for name, one in options_of(Detection, "watch").items()}
_DetectionKeys: Any = create_model("Detection", __base__=_Strict, **_KEYS)


class WatchFile(_DetectionKeys):
    """The whole file."""

    targets: list[Entry] = Field(min_length=1)
    interval: Duration = INTERVAL_SECONDS
    baseline: str | None = None
    events: str | None = None
    to: str | None = None
    kafka: dict[str, str] = Field(default_factory=dict)
    lake: str | None = Field(None, min_length=1)
    share: str | None = Field(None, coerce_numbers_to_str=True)
    lease: Duration | None = None
    same_paths: bool = False

    def detection(self, **changed: Any) -> dict[str, Any]:
        """The values of the keys that say how to detect."""
        return {name: getattr(self, name) for name in _KEYS} | changed


def read_watch_file(path: str) -> WatchFile:
    """What a file says. Raises MisuseError, which names the place in the file."""
    text = read_text(path, most=CONFIG_BYTES_MAX)
    try:
        found = read_yaml(text)
    except ValueError as err:
        raise MisuseError(f"{path}: not YAML: {err}") from err
    if not isinstance(found, dict):
        raise MisuseError(f"{path}: must be a mapping with `targets`, as docs/use/watch.md shows")
    try:
        return WatchFile.model_validate(found)
    except ValidationError as err:
        first = err.errors(include_url=False, include_input=False)[0]
        where = ".".join(str(part) for part in first["loc"])
        raise MisuseError(f"{path}: {where}: {first['msg'].removeprefix('Value error, ')}") from err


_GLOB = re.compile(r"[*?\[]")


@dataclass(frozen=True, slots=True)
class WatchSettings:
    """What a file says, once looked up on this machine."""

    config: ScanConfig
    files: tuple[str, ...]
    """Files that decided it: a change in one of them may change it."""
    absent: tuple[str, ...]
    """Targets that are not there (yet)."""
    remotes: Mapping[int, Remote] = field(default_factory=dict, repr=False)
    """By index: the targets that are fetched, with the logins that their URLs carried."""
    events: str | None = None
    """Address of a topic with push events."""
    kafka: tuple[tuple[str, str], ...] = ()
    """How to reach the topics."""
    to: str | None = None
    """Address of a topic that findings are sent to."""
    known: KnownSecrets | None = field(default=None, repr=False)
    """What is not reported: the baseline."""
    lake: str | None = None
    share: ShareSettings | None = None
    """These two hold from the start of a watch to its end."""

    def plan(self) -> tuple[object, ...]:
        """Differs when a cluster that runs by it has to end for another one."""
        known = None if self.known is None else self.known.baseline
        return self.config, self.remotes, self.events, self.kafka, self.to, known

    def signature(self) -> tuple[object, ...]:
        """Differs when one of the files was changed."""
        return tuple(_stat(path) for path in self.files)


def load_settings(path: str, *, tenant_key: bytes | None = None) -> WatchSettings:
    """Read the file, and look up what its targets are. Raises MisuseError, which names the place in the file."""
    said = read_watch_file(path)
    base = os.path.dirname(os.path.abspath(path))
    files = [path]
    rules = None
    if said.rules is not None:
        rules = os.path.join(base, os.path.expanduser(said.rules))
        files.append(rules)
    known = _known(said, base, files, tenant_key)
    options: dict[str, Entry] = {}
    absent: list[str] = []
    for entry in said.targets:
        for name in _names(entry, base, files):
            if "://" in name or is_remote(name) or os.path.lexists(name):
                options.setdefault(name, entry)
            else:
                absent.append(name)
    names = distinct(options)
    if not names:
        raise MisuseError(
            f"{path}: none of its targets is there: {', '.join(absent[:3]) or 'no glob matches anything'}"
        )
    config = scan_config(names, tenant_key=tenant_key, **said.detection(rules=rules))
    typed, targets = list(names), []
    remotes: dict[int, Remote] = {}
    for target in config.targets:
        entry = options[typed[target.index]]
        selection = RefSelection(tuple(entry.refs), tuple(entry.exclude_refs))
        selection.check()
        if not selection.everything and target.kind != "git":
            raise MisuseError(f"{path}: {target.name}: not a Git repository, and so without refs to choose")
        if is_waiting(target):
            remotes[target.index] = parse_remote(typed[target.index])
        more = {"interval": repr(entry.interval or said.interval), **selection.options()}
        more |= {"gitignore": "yes"} if entry.gitignore else {}
        more |= {"ignored": "yes"} if entry.ignored else {}
        targets.append(replace(target, options=tuple(sorted({**dict(target.options), **more}.items()))))
    for name, address in (("events", said.events), ("to", said.to)):
        if address is not None:
            _check_topic(f"{path}: {name}", address, said.kafka)
    return WatchSettings(
        replace(config, targets=tuple(targets)),
        tuple(files),
        tuple(absent),
        remotes,
        said.events,
        tuple(sorted(said.kafka.items())),
        said.to,
        known,
        said.lake if said.lake is None or "://" in said.lake else os.path.join(base, os.path.expanduser(said.lake)),
        _share(path, said, targets),
    )


def _share(path: str, said: WatchFile, targets: list[Target]) -> ShareSettings | None:
    if said.share is None:
        if said.lease is not None or said.same_paths:
            raise MisuseError(f"{path}: lease and same_paths are for a watch on several machines: give share too")
        return None
    try:
        share = ShareSettings(said.share, said.lease or LEASE_SECONDS, said.same_paths)
        share.check(targets, "same_paths: true")
    except MisuseError as err:
        raise MisuseError(f"{path}: {err}") from err
    return share


def _known(said: WatchFile, base: str, files: list[str], tenant_key: bytes | None) -> KnownSecrets | None:
    if said.baseline is None:
        return None
    files.append(os.path.join(base, os.path.expanduser(said.baseline)))
    known = known_secrets(files[-1])
    if tenant_key is not None:
        known.check_key(tenant_key)
    return known


def _check_topic(where: str, address: str, kafka: dict[str, str]) -> None:
    """Raise MisuseError unless the address and its options can be used; nobody is asked."""
    from gossip.connectors.kafka.address import parse_address
    from gossip.connectors.kafka.security import security_of

    try:
        parse_address(address)
        security_of(kafka, os.environ)
    except MisuseError as err:
        raise MisuseError(f"{where}: {err}") from err


def _names(entry: Entry, base: str, files: list[str]) -> Iterator[str]:
    if entry.path is not None:
        yield from _expanded(entry.path, base)
        return
    listed = os.path.join(base, os.path.expanduser(entry.file or ""))
    files.append(listed)
    for name in names_in(listed):
        yield from _expanded(name, base)


def _expanded(name: str, base: str) -> Iterator[str]:
    """What a name stands for, relative to the file's folder. A glob is one unless it exists."""
    if name == STDIN:
        raise MisuseError("targets: standard input cannot be watched; use `gossip scan -`")
    if is_remote(name) or "://" in name:
        yield name
        return
    path = os.path.join(base, os.path.expanduser(name))
    if _GLOB.search(path) and not os.path.lexists(path):
        yield from sorted(glob.iglob(path, recursive=True))
    else:
        yield path


def _stat(path: str) -> tuple[Any, ...] | None:
    try:
        found = Path(path).stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino
