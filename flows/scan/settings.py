"""Checks a scan's options before it starts, and resolves them to targets, stores, baseline, topic and state."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.display import visible
from gossip.flows.process.errors import keeping_misuse
from gossip.flows.process.stdio import say
from gossip.flows.run.config import scan_config
from gossip.flows.run.keys import tenant_key_of
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.naming import by_target_name, is_organisation
from gossip.flows.targets.sources import IMAGE
from gossip.flows.targets.urls import is_elsewhere, use_storage_options
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.notify.scan import ScanNotifier
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.catalog import Catalogued
    from gossip.flows.run.session import Session
    from gossip.flows.scan.options import ScanOptions
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding


def config_of_scan(options: ScanOptions) -> ScanConfig:
    """The scan's configuration: its targets and detection settings. Raises MisuseError."""
    chosen = [name for name, on in (("staged", options.staged), ("since", options.since is not None)) if on]
    if not options.history:
        chosen.append("checkout")
    if len(chosen) > 1:
        raise MisuseError("--staged, --since and --no-history exclude each other")
    config = scan_config(
        options.names,
        mode=chosen[0] if chosen else "history",
        since=options.since,
        refs=(*(f"refs/heads/{name}" for name in options.branches), *options.refs),
        excluded_refs=options.excluded_refs,
        all_refs=options.all_refs,
        whole_files=options.whole_files,
        gitignore=options.gitignore,
        ignored=options.ignored,
        verify_packs=options.verify_packs,
        tenant_key=tenant_key_of(options.tenant_key_file),
        no_git=options.no_git,
        may_be_empty=options.expansion is not None,
        **options.detection(),
    )
    if options.expansion is None:
        return config
    from gossip.flows.targets.organisations import with_member_options

    return replace(config, targets=with_member_options(config.targets, options.listed))


def with_organisations(options: ScanOptions) -> ScanOptions:
    """List the organisations among the targets, if there are any. Raises GossipError."""
    if not any(map(is_organisation, options.targets)):
        return options
    from gossip.flows.scan.organisations import listings_for, with_listings

    return with_listings(options, listings_for(options))


def use_stores(config: ScanConfig, options: ScanOptions) -> None:
    """Apply the storage options to the targets in object stores. Raises MisuseError if nothing would use them."""
    from gossip.flows.run.lake_names import storage_options

    used = use_storage_options(config, storage_options(options.storage_options))
    if (used or any(is_waiting(target) or target.kind == IMAGE for target in config.targets)) and not options.quiet:
        from gossip.flows.targets.waits import say_waits

        say_waits()
    if options.storage_options and options.state is None and not used:
        raise MisuseError("--storage-option is for object stores: scan one, or give --state DIR and --lake URI too")


def baseline_of(options: ScanOptions) -> KnownSecrets | None:
    """The secrets of `--baseline`. Raises MisuseError."""
    if options.baseline is None or (options.is_supplied("baseline") and not os.path.exists(options.baseline)):
        return None
    from gossip.flows.run.baseline import known_secrets

    return known_secrets(options.baseline)


def notifier_of(options: ScanOptions) -> ScanNotifier | None:
    """Return the notifier of `--notify`, if that is given. Raises MisuseError."""
    if not options.notify:
        return None
    from gossip.flows.notify.scan import ScanNotifier

    return ScanNotifier(options.notify, change=options.staged or options.since is not None, quiet=options.quiet)


def topic_of(config: ScanConfig, options: ScanOptions, known: KnownSecrets | None) -> EventTopic | None:
    """The topic for events, if `--to` is given. Raises MisuseError, and GossipError if Kafka does not answer."""
    read = any(target.kind == "kafka" for target in config.targets)
    if options.to is None and not options.kafka_options and not read:
        return None
    from gossip.flows.run.topic import event_topic, pairs_of

    pairs = pairs_of(options.kafka_options)
    if read:
        from gossip.connectors.kafka.security import use_options

        use_options(pairs)
    elif options.to is None and pairs:
        raise MisuseError("--kafka-option is for a topic: scan one, or give --to")
    if options.to is None:
        return None
    if options.show_secrets:
        raise MisuseError("--show-secrets and --to exclude each other: events never hold secrets")
    return event_topic(options.to, pairs, options.min_confidence, _Unsent(options.roles, known))


class _Unsent(NamedTuple):
    """A `KnownSecrets` for the topic, which an incremental scan writes to without going through its report."""

    roles: tuple[str, ...]
    known: KnownSecrets | None

    def covers(self, finding: Finding) -> bool:
        """Whether `--role` or the baseline leaves the finding out."""
        if self.roles and finding.role not in self.roles:
            return True
        return self.known is not None and self.known.covers(finding)


@contextmanager
def open_session(options: ScanOptions, config: ScanConfig, to: EventTopic | None = None) -> Iterator[Session | None]:
    """Lock the state folder and yield a session on it, or None without `--state`. Raises MisuseError."""
    if options.state is None:
        if options.lake is not None:
            raise MisuseError("--lake is for an incremental scan: give --state DIR too")
        yield None
        return
    check_incremental(options, config)
    from gossip.flows.run.session import Session, held_state

    key = config.tenant_key if options.tenant_key_file is not None else None
    with held_state(options.state, key, options.lake, options.storage_options) as state:
        yield Session(state, to)


def catalog_of(config: ScanConfig, options: ScanOptions, state: State) -> Catalogued:
    """Give the targets their ids in a state's lake, and record their labels there. Raises GossipError."""
    from gossip.flows.run.catalog import catalogued
    from gossip.flows.run.identities import with_identities

    with keeping_misuse():
        if options.expansion is None:
            found = catalogued(with_identities(config, state, shared=options.share is not None), state, options.listed)
        else:
            from gossip.flows.scan.member_catalog import catalog_with_members

            found = catalog_with_members(config, options, state)
    for warning in () if options.quiet else found.warnings:
        say(f"gossip: {visible(warning)}\n")
    # Whoever types the name of a retired target must learn that it cannot be read.
    return found if options.lists or options.expansion else found._replace(retired=frozenset())


def listed_labels(config: ScanConfig, options: ScanOptions) -> dict[str, dict[str, str]]:
    """Return the labels that the lists give the targets, by name. A scan without a state has no others."""
    listed = by_target_name(config.targets, options.listed)
    return {name: {label: value for label, value in one.labels.items() if value} for name, one in listed.items()}


def check_incremental(options: ScanOptions, config: ScanConfig) -> None:
    """Raise MisuseError for options and targets that an incremental scan does not support."""
    assert options.state is not None
    flag = "--state" if options.share is None else "--share"
    for wrong, name in ((options.staged, "--staged"), (options.since is not None, "--since")):
        if wrong:
            raise MisuseError(f"{flag} and {name} exclude each other: an incremental scan knows itself what is new")
    for target in config.targets:
        if target.kind == "stdin":
            raise MisuseError(
                "--state: standard input cannot be told apart from run to run; name files or repositories"
            )
        if not is_waiting(target) and not is_elsewhere(target) and _within(options.state, target.location):
            raise MisuseError(
                f"--state {options.state}: lies in the target {target.name}; choose a folder elsewhere, or --no-state"
            )


def _within(folder: str, target: str) -> bool:
    """Whether a folder is inside a target, in which case every run would find the target changed."""
    inner, outer = os.path.realpath(folder), os.path.realpath(target)
    return inner == outer or inner.startswith(outer.rstrip(os.sep) + os.sep)
