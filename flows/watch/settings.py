"""Parses the configuration file of `gossip watch`, and resolves its targets on this machine."""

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
from gossip.connectors.hosts.api import host_of
from gossip.connectors.hosts.listing import checked_name
from gossip.connectors.hosts.names import Name
from gossip.connectors.notify.routes import Route, parse_routes
from gossip.connectors.objects.access import logins_digest
from gossip.engine.durations import seconds_of
from gossip.engine.paths.options import bytes_of
from gossip.engine.usertext import read_text
from gossip.engine.yamltext import read_yaml
from gossip.flows.following.members import Organisation
from gossip.flows.run.baseline import known_secrets
from gossip.flows.run.config import scan_config
from gossip.flows.share.settings import LEASE_SECONDS, ShareSettings
from gossip.flows.targets.labels import Listed, checked_labels
from gossip.flows.targets.lists import read_list
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import STDIN, distinct, is_organisation, with_tags_joined
from gossip.flows.targets.urls import url_target
from gossip.operators.rounds import INTERVAL_SECONDS, INTERVAL_SECONDS_MIN
from gossip.operators.server_pool import SERVER_LIMIT
from gossip.schemas.config import ScanConfig
from gossip.schemas.credentials import without_credentials
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gossip.connectors.git.remote.urls import Remote
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.watch.options import WatchOptions
    from gossip.schemas.units import Target

CONFIG_BYTES_MAX = 1 << 20
Duration = Annotated[float, BeforeValidator(seconds_of), Field(ge=INTERVAL_SECONDS_MIN, allow_inf_nan=False)]
_GLOB = re.compile(r"[*?\[]")


def _false_as_off(value: object) -> object:
    return "off" if value is False else value  # YAML parses a bare `off` as a boolean


def _as_list(value: object) -> object:
    if isinstance(value, str | list):
        return [value] if isinstance(value, str) else value
    raise ValueError("must be a pattern or a list of patterns")


def _as_labels(value: object) -> dict[str, str]:
    try:
        if isinstance(value, dict):
            return checked_labels(value.items())
    except MisuseError as err:
        raise ValueError(str(err)) from err
    raise ValueError("must be a mapping, such as {team: payments}")


class _Strict(BaseModel):
    model_config = ConfigDict(extra="forbid")


class Entry(_Strict):
    """One item of `targets`: a path, glob or URL, or a file that lists one of these per line."""

    path: str | None = None
    file: str | None = None
    interval: Duration | None = None
    refs: list[str] = []
    exclude_refs: list[str] = []
    gitignore: bool = False
    ignored: bool = False
    labels: Annotated[dict[str, str], BeforeValidator(_as_labels)] = {}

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
    """Return the pydantic type and default for a field of `Detection`."""
    kind, (low, high) = get_type_hints(Detection)[name], one.bounds or (None, None)
    if one.default == ():
        return Annotated[kind, BeforeValidator(_as_list)], ()
    if one.metavar == "SIZE":
        return kind, Field(None, coerce_numbers_to_str=True)
    return Annotated[kind, BeforeValidator(_false_as_off)] if one.choices else kind, Field(one.default, ge=low, le=high)


_KEYS = {name: _key(name, one) for name, one in options_of(Detection, "watch").items()}
_DetectionKeys: Any = create_model("Detection", __base__=_Strict, **_KEYS)


class WatchFile(_DetectionKeys):
    """The schema of the configuration file."""

    targets: list[Entry] = Field(min_length=1)
    interval: Duration = INTERVAL_SECONDS
    baseline: str | None = None
    events: str | None = None
    listen: str | None = Field(None, coerce_numbers_to_str=True)
    to: str | None = None
    kafka: dict[str, str] = Field(default_factory=dict)
    lake: str | None = Field(None, min_length=1)
    share: str | None = Field(None, coerce_numbers_to_str=True)
    lease: Duration | None = None
    same_paths: bool = False
    notify: Any = None
    notify_unreadable_after: Annotated[float, BeforeValidator(seconds_of), Field(ge=0)] = 900.0
    mirrors_max: str | None = Field(None, coerce_numbers_to_str=True)
    server_limit: int = Field(SERVER_LIMIT, ge=1, le=64)

    def detection(self, **changed: Any) -> dict[str, Any]:
        """Return the detection settings, with `changed` overriding them."""
        return {name: getattr(self, name) for name in _KEYS} | changed


def read_watch_file(path: str) -> WatchFile:
    """Read and validate the file. Raises MisuseError, which names the location in the file."""
    text = read_text(path, most=CONFIG_BYTES_MAX)
    try:
        found = read_yaml(text, unique_keys=True)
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


@dataclass(frozen=True, slots=True)
class WatchSettings:
    """The configuration of a watch, with its targets resolved on this machine."""

    config: ScanConfig
    files: tuple[str, ...]
    """The files that the settings were read from. A change to any of them requires a reload."""
    absent: tuple[str, ...]
    """Targets that do not exist yet."""
    remotes: Mapping[int, Remote] = field(default_factory=dict, repr=False)
    """The targets that are fetched, by index, with the credentials from their URLs."""
    events: str | None = None
    """Address of a topic with push events."""
    kafka: tuple[tuple[str, str], ...] = ()
    """Kafka client options for both topics."""
    to: str | None = None
    """Address of a topic that findings are sent to."""
    known: KnownSecrets | None = field(default=None, repr=False)
    """The baseline: secrets that are not reported."""
    lake: str | None = None
    share: ShareSettings | None = None
    """`lake` and `share` cannot change while the watch runs."""
    logins: int = field(default=0, repr=False)
    """Changes with the logins of object URLs, which targets do not hold."""
    mirrors_max: int | None = None
    server_limit: int = SERVER_LIMIT
    rules_version: object = None
    """Changes with the file of rules."""
    has_paths: bool = False
    """Whether a target is a path or a glob, which may stand for something else without a change to any of `files`."""
    listen: str | None = None
    """The address for webhooks, which cannot change while the watch runs."""
    notify: tuple[Route, ...] = ()
    unreadable_after: float = 0.0
    listed: tuple[Listed, ...] = field(default=(), repr=False)
    """The entries of the targets, with their labels."""
    organisations: tuple[Organisation, ...] = field(default=(), repr=False)
    """The `org://` names. The settings that are loaded do not have their members yet."""

    def plan(self) -> tuple[object, ...]:
        """Return a value that changes whenever the running cluster must be restarted. Targets are not in it."""
        known = None if self.known is None else self.known.baseline
        detection = replace(self.config, targets=()), self.rules_version
        logins = (
            self.logins,
            {(one.name.host, one.name.path, one.name.login) for one in self.organisations if _workers_log_in(one.name)},
        )
        return *detection, self.events, self.kafka, self.to, known, logins, self.server_limit

    def target_list(self) -> tuple[object, ...]:
        """Return a value that changes with the targets, their logins and their labels."""
        return self.config.targets, self.remotes, self.absent, self.listed

    def signature(self) -> tuple[object, ...]:
        """Return a value that changes whenever one of `files` does."""
        return tuple(_stat(path) for path in self.files)


def load_settings(path: str, *, tenant_key: bytes | None = None, given: WatchOptions | None = None) -> WatchSettings:
    """Read the file and resolve its targets. Raises MisuseError, which names the location in the file."""
    file = read_watch_file(path)
    base = os.path.dirname(os.path.abspath(path))
    files = [path]
    rules = None
    if file.rules is not None:
        rules = os.path.join(base, os.path.expanduser(file.rules))
        files.append(rules)
    filters = _filters(file, base, files, given)
    known = _known(file, base, files, tenant_key)
    given_names = [(entry, one) for entry in file.targets for one in _listed(entry, path, base, files)]
    organisations = [_organisation(path, file, entry, one) for entry, one in given_names if is_organisation(one.name)]
    options, listed = _resolved([pair for pair in given_names if not is_organisation(pair[1].name)], base)
    names, absent = distinct(options), [one.name for one in listed if one.absent]
    options |= reversed(list(zip(with_tags_joined(options), options.values(), strict=True)))  # the first entry counts
    if not given_names:
        raise MisuseError(f"{path}: its lists are empty, and a watch needs at least one target")
    if not (names or organisations):
        raise MisuseError(
            f"{path}: none of its targets is there: {', '.join(absent[:3]) or 'no glob matches anything'}"
        )
    config = scan_config(names, tenant_key=tenant_key, may_be_empty=True, **file.detection(rules=rules, **filters))
    targets = [_with_options(path, one, options[names[one.index]], file.interval) for one in config.targets]
    remotes = {target.index: parse_remote(names[target.index]) for target in targets if is_waiting(target)}
    for name, address in (("events", file.events), ("to", file.to)):
        if address is not None:
            _check_topic(f"{path}: {name}", address, file.kafka)
    return WatchSettings(
        replace(config, targets=tuple(targets)),
        tuple(files),
        tuple(absent),
        remotes,
        file.events,
        tuple(sorted(file.kafka.items())),
        file.to,
        known,
        file.lake if file.lake is None or "://" in file.lake else os.path.join(base, os.path.expanduser(file.lake)),
        _share(path, file, targets),
        logins_digest(target.location for target in targets),
        mirrors_max=None if file.mirrors_max is None else bytes_of(file.mirrors_max, f"{path}: mirrors_max"),
        server_limit=file.server_limit,
        rules_version=rules and _stat(rules),
        has_paths=not all(_is_url(one.name) for _, one in given_names),
        listen=file.listen if given is None or given.listen is None else given.listen,
        notify=parse_routes(file.notify, f"{path}: notify") + parse_routes(given and given.notify, "--notify"),
        unreadable_after=file.notify_unreadable_after,
        listed=tuple(listed),
        organisations=tuple(organisations),
    )


def _resolved(given: list[tuple[Entry, Listed]], base: str) -> tuple[dict[str, Entry], list[Listed]]:
    """Expand globs. Returns the first entry of each target that exists, and the labels of all."""
    options: dict[str, Entry] = {}
    listed: list[Listed] = []
    for entry, pattern in given:
        for name in _expanded(pattern.name, base):
            if _is_url(name) or os.path.lexists(name):
                options.setdefault(name, entry)
                listed.append(pattern._replace(name=name))
            else:
                listed.append(pattern._replace(name=without_credentials(name, message=True), absent=True))
    return options, listed


def _organisation(path: str, file: WatchFile, entry: Entry, listed: Listed) -> Organisation:
    """An organisation with the options of its entry. Sends no request. Raises MisuseError."""
    selection = RefSelection(tuple(entry.refs), tuple(entry.exclude_refs))
    try:
        selection.check()
        if _workers_log_in(name := checked_name(listed.name)):
            url_target(listed.name, 0)  # keeps the login for workers that are forked before the first listing
        return Organisation(name, listed, entry.interval or file.interval, selection.options())
    except MisuseError as err:
        raise MisuseError(f"{path}: {err}") from err


def _workers_log_in(name: Name) -> bool:
    """Whether the workers need the login in an organisation's name, because they read issues and the like."""
    return name.login is not None and not name.parts.isdisjoint(host_of(name.kind).content)


def _with_options(path: str, target: Target, entry: Entry, interval: float) -> Target:
    """A target with the options of its entry in the file at `path`. Raises MisuseError."""
    selection = RefSelection(tuple(entry.refs), tuple(entry.exclude_refs))
    selection.check()
    if not selection.everything and target.kind != "git":
        raise MisuseError(f"{path}: {target.name}: not a Git repository, and so without refs to choose")
    more = {"interval": repr(entry.interval or interval), **selection.options()}
    more |= {"gitignore": "yes"} if entry.gitignore else {}
    more |= {"ignored": "yes"} if entry.ignored else {}
    return replace(target, options=tuple(sorted({**dict(target.options), **more}.items())))


def _filters(file: WatchFile, base: str, files: list[str], given: WatchOptions | None) -> dict[str, Any]:
    """The settings that select files. Patterns of the command line follow the file's, and its other values win."""
    found = {"exclude_paths": file.exclude_paths and os.path.join(base, os.path.expanduser(file.exclude_paths))}
    if given is not None:
        found |= {"exclude": file.exclude + given.exclude, "include": file.include + given.include}
        single = {"exclude_paths": given.exclude_paths, "max_file_size": given.max_file_size}
        found |= {name: value for name, value in single.items() if value is not None}
    if found["exclude_paths"]:
        files.append(found["exclude_paths"])
    return found


def _share(path: str, file: WatchFile, targets: list[Target]) -> ShareSettings | None:
    if file.share is None:
        if file.lease is not None or file.same_paths:
            raise MisuseError(f"{path}: lease and same_paths are for a watch on several machines: give share too")
        return None
    try:
        share = ShareSettings(file.share, file.lease or LEASE_SECONDS, file.same_paths)
        share.check(targets, "same_paths: true")
    except MisuseError as err:
        raise MisuseError(f"{path}: {err}") from err
    return share


def _known(file: WatchFile, base: str, files: list[str], tenant_key: bytes | None) -> KnownSecrets | None:
    if file.baseline is None:
        return None
    files.append(os.path.join(base, os.path.expanduser(file.baseline)))
    known = known_secrets(files[-1])
    if tenant_key is not None:
        known.check_key(tenant_key)
    return known


def _check_topic(where: str, address: str, kafka: dict[str, str]) -> None:
    """Raise MisuseError if the address or its options are invalid. No broker is contacted."""
    from gossip.connectors.kafka.address import parse_address
    from gossip.connectors.kafka.security import security_of

    try:
        parse_address(address)
        security_of(kafka, os.environ)
    except MisuseError as err:
        raise MisuseError(f"{where}: {err}") from err


def _listed(entry: Entry, path: str, base: str, files: list[str]) -> list[Listed]:
    if entry.path is not None:
        return [Listed(entry.path, entry.labels, os.path.basename(path))]
    files.append(os.path.join(base, os.path.expanduser(entry.file or "")))
    return [one._replace(labels={**entry.labels, **one.labels}) for one in read_list(files[-1], base)]


def _is_url(name: str) -> bool:
    return "://" in name or is_remote(name)


def _expanded(name: str, base: str) -> Iterator[str]:
    """Expand a name relative to the folder `base`. It is treated as a glob unless such a path exists."""
    if name == STDIN:
        raise MisuseError("targets: standard input cannot be watched; use `gossip scan -`")
    if _is_url(name):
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
