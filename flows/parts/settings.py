"""`Scan`: the targets, rules and state that the parts of one dataflow share."""

from __future__ import annotations

import math
import os
import time
import weakref
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from blake3 import blake3

from gossip.connectors.state.folder import LOCK_WAIT_SECONDS, State, is_state, open_state
from gossip.engine.durations import option_seconds
from gossip.engine.identity import tenant_key_id
from gossip.flows.library import library_config
from gossip.flows.process.launcher import check_recovery, peers
from gossip.flows.run import scan as runs
from gossip.flows.run.baseline import known_secrets
from gossip.flows.run.catalog import catalogued
from gossip.flows.run.config import scan_config
from gossip.flows.run.identities import with_identities
from gossip.flows.run.keys import given_key
from gossip.flows.run.session import Session, held_state
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.settings import check_incremental, use_stores
from gossip.flows.targets.mirrors import fetched, is_waiting, remotes_of, temporary_folder
from gossip.flows.targets.naming import followed_targets, is_organisation
from gossip.flows.targets.poller import Poller
from gossip.operators.compare import Settings
from gossip.operators.rounds import INTERVAL_SECONDS_MIN, Polled, Rounds
from gossip.operators.target_list import SPARE_TARGETS
from gossip.operators.units import Once
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.options import options_of

if TYPE_CHECKING:
    from gossip.connectors.git.remote.urls import Remote
    from gossip.flows.following.members import Organisation
    from gossip.flows.parts.organisations import FlowOrganisations
    from gossip.schemas.units import Target

PathName = str | os.PathLike[str]

_SETTINGS = options_of(Detection, "library")


class Scan:
    """The targets and settings of a scan in a dataflow of one's own. It compiles the rules, and scans nothing itself.

    Every process of a cluster builds its own, with the same arguments.
    """

    organisations: FlowOrganisations | None = None

    def __init__(  # noqa: PLR0913 - one keyword for each option
        self,
        targets: PathName | Iterable[PathName],
        *,
        interval: float | str | timedelta | None = None,
        state: PathName | None = None,
        lake: PathName | None = None,
        storage_options: Mapping[str, str] | None = None,
        kafka_options: Mapping[str, str] | None = None,
        rules: PathName | None = None,
        tenant_key: bytes | None = None,
        enable_rules: Iterable[str] = (),
        disable_rules: Iterable[str] = (),
        baseline: PathName | None = None,
        **settings: Any,
    ) -> None:
        """Check the settings, and list the organisations. Raises GossipError.

        `targets` are named as for `gossip scan`. With an `interval` (seconds, a timedelta, or a text such as `5m`) they
        are polled without end. `state` is a state folder, which `LakeSink` needs, and `lake` the place of its lake.
        `storage_options` and `kafka_options` are those of `--storage-option` and `--kafka-option`. The other keywords
        are those of `Scanner`.
        """
        check_recovery()
        if unknown := sorted(settings.keys() - _SETTINGS.keys()):
            raise MisuseError(f"Scan: no such keyword: {', '.join(unknown)}")
        names, seconds = _names(targets), None if interval is None else _seconds(interval)
        detection = library_config(rules, tenant_key, enable_rules, disable_rules, baseline, settings)
        organisations = _organisations(names, seconds)
        config = replace(detection, targets=_named_targets(names, seconds))
        _check_targets(config)
        stores = options_dict("storage_options", storage_options)
        options = ScanOptions(
            targets=names,
            state=None if state is None else os.path.abspath(os.path.expanduser(path_or_url("state", state))),
            lake=None if lake is None else path_or_url("lake", lake),
            storage_options=tuple(f"{key}={value}" for key, value in stores.items()),
            quiet=True,
        )
        use_stores(config, options)
        _use_kafka(config, options_dict("kafka_options", kafka_options))
        opened = _opened_state(options, config, tenant_key)
        config = config if opened is None else replace(config, tenant_key=opened.tenant_key)
        self._known = None if baseline is None else known_secrets(os.fspath(baseline))
        if self._known is not None:
            self._known.check_key(config.tenant_key)
        config = self._identified(config, names, organisations, opened)
        names = self.organisations.names if self.organisations else names
        self._held = ExitStack()
        weakref.finalize(self, self._held.close)
        self.poller = None if seconds is None else self._polling(config, names, options.state)
        self.unfetched: dict[int, Remote] | None = None
        """The remotes that the source fetches while the flow runs; None if it fetches nothing."""
        if self.poller is not None:
            here = self.poller.config
        elif (
            opened is None and self.organisations and any(self.organisations.is_member(t.name) for t in config.targets)
        ):
            here, self.unfetched = config, remotes_of(config, names)
        else:
            here = self._held.enter_context(fetched(config, names, options.state))
        self.assembled = runs.Scan(here, None if opened is None else Session(opened))
        """The scan as Gossip's commands assemble it. No attribute is part of the public interface."""
        if self.poller is not None and organisations:
            self.assembled.worker.config = replace(here, targets=self.poller.targets)

    def _identified(
        self, config: ScanConfig, names: tuple[str, ...], organisations: tuple[Organisation, ...], state: State | None
    ) -> ScanConfig:
        """Add the members of the organisations, and give all targets their ids in the state."""
        if organisations:
            from gossip.flows.parts.organisations import FlowOrganisations

            self.organisations = FlowOrganisations(organisations, config, names, state)
            return self.organisations.config
        if state is None:
            return config
        return catalogued(with_identities(config, state, forks=False), state, forks=False).config

    def _polling(self, config: ScanConfig, names: Iterable[str], state: str | None) -> Poller:
        remotes, spare = remotes_of(config, names), SPARE_TARGETS + len(config.targets) if self.organisations else 0
        mirrors = state or (self._held.enter_context(temporary_folder()) if remotes or spare else "")
        return Poller(config, remotes, mirrors, spare=spare)

    def schedule(self) -> tuple[Once | Polled, Rounds]:
        """A new schedule of the targets, and its rounds."""
        if self.poller is not None:
            schedule = replace(self.poller.schedule(), grows=self.organisations is not None)
            return schedule, schedule.rounds
        return Once(), Rounds(len(self.assembled.config.targets))

    def reports(self, finding: Finding) -> bool:
        """Whether a finding passes `min_confidence` and is not in the baseline."""
        confident = finding.confidence >= self.assembled.config.min_confidence
        return confident and (self._known is None or not self._known.covers(finding))

    def reporting(self) -> str:
        """A text that differs whenever `reports` may give other answers."""
        hashes = () if self._known is None else sorted({known.secret_hash for known in self._known.baseline.entries})
        return f"{self.assembled.config.min_confidence} {blake3(' '.join(hashes).encode()).hexdigest(16)}"

    def compared(self) -> Settings:
        """The settings that must be the same in all processes."""
        config, session = self.assembled.config, self.assembled.session
        return {
            "their targets": config.targets,
            "their tenant key": tenant_key_id(config.tenant_key),
            "their rules or options": (self.assembled.worker.scope.split()[0], self.reporting()),
            "their lake": session and session.state.lake.uri,
        }


def checked_scan(taker: str, run: object) -> Scan:
    """The argument of `taker`, which must be a Scan. Raises MisuseError."""
    if not isinstance(run, Scan):
        raise MisuseError(f"{taker} takes a Scan, not a {type(run).__name__}: {taker}(Scan([...]))")
    return run


def _names(targets: PathName | Iterable[PathName]) -> tuple[str, ...]:
    many = isinstance(targets, Iterable) and not isinstance(targets, str | bytes | os.PathLike)
    return tuple(path_or_url("targets", each) for each in (targets if many else (targets,)))  # type: ignore[union-attr]


def _organisations(names: tuple[str, ...], seconds: float | None) -> tuple[Organisation, ...]:
    if not any(map(is_organisation, names)):
        return ()
    from gossip.flows.parts.organisations import organisations_among

    return organisations_among(names, seconds or 0.0)


def _named_targets(names: tuple[str, ...], seconds: float | None) -> tuple[Target, ...]:
    """The targets that are not organisations. Raises MisuseError."""
    own = [name for name in names if not is_organisation(name)]
    if not (seconds and own):
        return tuple(scan_config(own, may_be_empty=bool(names)).targets)
    interval = ("interval", repr(seconds))
    return tuple(replace(one, options=tuple(sorted((*one.options, interval)))) for one in followed_targets(own))


def path_or_url(keyword: str, value: object) -> str:
    """The value of an argument as text. Raises MisuseError, which names the `keyword`."""
    if not isinstance(value, str | bytes | os.PathLike):
        raise MisuseError(f"{keyword}: must be a path or a URL, not a {type(value).__name__}")
    if not (name := os.fsdecode(value)):
        raise MisuseError(f"{keyword}: must be a path or a URL, not an empty text (is a variable unset?)")
    return name


def options_dict(keyword: str, value: object) -> dict[str, Any]:
    """The value of an argument as a dict, which is empty for None. Raises MisuseError, which names the `keyword`."""
    if not isinstance(value, Mapping | None):
        raise MisuseError(f"{keyword}: must be a dict, not a {type(value).__name__}")
    return dict(value or {})


def _seconds(interval: object) -> float:
    seconds = interval.total_seconds() if isinstance(interval, timedelta) else interval
    if isinstance(seconds, str):
        seconds = option_seconds("interval", seconds)
    if (
        isinstance(seconds, bool)
        or not isinstance(seconds, int | float)
        or not INTERVAL_SECONDS_MIN <= seconds < math.inf
    ):
        raise MisuseError(f"interval={interval!r}: must be a duration of at least {INTERVAL_SECONDS_MIN} seconds")
    return float(seconds)


def _check_targets(config: ScanConfig) -> None:
    for target in config.targets:
        if target.kind == "stdin":
            raise MisuseError("standard input is no target of a dataflow; pass its content to `detect`")
        if is_waiting(target) and peers().processes > 1:
            raise MisuseError(f"{target.name}: several processes cannot share the mirror of a remote; clone it first")


def _use_kafka(config: ScanConfig, options: dict[str, str]) -> None:
    if any(target.kind == "kafka" for target in config.targets):
        from gossip.connectors.kafka.security import use_options

        use_options(options)
    elif options:
        raise MisuseError("kafka_options: no target is a topic; TopicSink takes options of its own")


def _opened_state(options: ScanOptions, config: ScanConfig, key: bytes | None) -> State | None:
    """Open the state, creating it if need be. It is not locked here, so the processes of a cluster can share it."""
    if options.state is None:
        if options.lake is not None:
            raise MisuseError("lake: belongs to a state; give state= too")
        return None
    check_incremental(options, config)
    key, deadline = None if key is None else bytes(key), time.monotonic() + LOCK_WAIT_SECONDS
    while not is_state(options.state):
        try:
            with held_state(options.state, key, options.lake, options.storage_options) as state:
                return state
        except MisuseError as err:
            if not isinstance(err.__cause__, BlockingIOError) or time.monotonic() > deadline:
                raise
            time.sleep(0.05)  # another process is creating it
    from gossip.flows.run.lake_names import storage_options

    stores = storage_options(options.storage_options)
    return open_state(options.state, key=given_key(key), lake=options.lake, options=stores)
