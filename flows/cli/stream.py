"""`gossip stream`."""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, cast

import click

from gossip.flows.cli.options import detection_options
from gossip.flows.cli.service_options import lasting_options, logged, served
from gossip.flows.run.lake_names import STORAGE_HELP
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.kafka.channel import Start
    from gossip.connectors.kafka.security import Security
    from gossip.flows.run.session import Session
    from gossip.flows.stream.settings import StreamSettings
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import Reporter


@click.command()
@click.option(
    "--from", "source", metavar="URL", required=True, help="Topic to read: kafka://host[:port][,host2]/topic."
)
@click.option("--to", metavar="URL", help="Topic to send findings to, exactly once, instead of stdout.")
@click.option("--forward", metavar="TOPIC", help="Send each message on, its secrets replaced by their hashes.")
@click.option("--dead-letter", metavar="TOPIC", help="Send messages that cannot be read there.")
@click.option("--field", metavar="PATH", help="Messages are JSON; scan the text in this field, as log.message.")
@click.option("--group", default="gossip", show_default=True, help="Whose positions count: a consumer group.")
@click.option(
    "--start",
    type=click.Choice(["earliest", "latest"]),
    default="earliest",
    show_default=True,
    help="Where to begin where the group has no position.",
)
@click.option("--window", default="60s", show_default=True, help="How far apart messages of one key are still paired.")
@click.option("--once", is_flag=True, help="Stop at what is the end of the topic when it starts.")
@click.option(
    "--kafka-option", "kafka_options", multiple=True, metavar="KEY=VALUE", help="TLS, users: docs/use/stream.md."
)
@click.option("--state", metavar="DIR", help="Keep findings in DIR/lake too, exactly once.")
@click.option("--lake", metavar="URI", help="With --state: where findings are kept; default: DIR/lake.")
@click.option("--storage-option", "storage_options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
@click.option("-j", "--jobs", type=click.IntRange(1, 256), help="Processes; default: one a CPU or partition.")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), help="Format of stdout.")
@click.option("-o", "--output", "outputs", multiple=True, metavar="FILE", help="Write to FILE (.jsonl, .txt) too.")
@detection_options("stream")
@click.option("--tenant-key-file", metavar="FILE", help="32 bytes, or 64 hex digits, that key the secret hashes.")
@lasting_options
@click.option("--exit-zero", is_flag=True, help="With --once: exit with 0, not 1, when there are findings.")
@click.option("-q", "--quiet", is_flag=True, help="Only problems on stderr.")
@click.option("--debug", is_flag=True, help="Where errors come from.")
def stream(**values: object) -> None:
    """Scan the messages of a Kafka topic as they come, until stopped.

    Findings go to stdout, or with --to to a topic, exactly once for readers of committed messages. With --forward each
    message goes on without its secrets, in the order of its partition. Positions are stored together with what is
    sent, so it may be stopped and killed in any way, and goes on where it was.
    """
    options = StreamOptions(**values)  # type: ignore[arg-type]
    sys.exit(logged(lambda: run_stream(options), options.log_format, debug=options.debug))


@dataclass(frozen=True)
class StreamOptions(Detection):
    """One field an option; see `gossip stream --help`."""

    source: str
    to: str | None = None
    forward: str | None = None
    dead_letter: str | None = None
    field: str | None = None
    group: str = "gossip"
    start: str = "earliest"
    window: str = "60s"
    once: bool = False
    kafka_options: tuple[str, ...] = ()
    state: str | None = None
    lake: str | None = None
    storage_options: tuple[str, ...] = ()
    jobs: int | None = None
    fmt: str | None = None
    outputs: tuple[str, ...] = ()
    tenant_key_file: str | None = None
    metrics: str | None = None
    log_format: str = "text"
    exit_zero: bool = False
    quiet: bool = False
    debug: bool = False


def run_stream(options: StreamOptions) -> int:
    """Run a stream until a signal or the end; the exit code. Raises what `StreamRun.run` raises."""
    from gossip.flows.run.detector import build_detector
    from gossip.flows.scan.processes import usable_cpus
    from gossip.flows.stream.service import StreamPlan, StreamRun
    from gossip.flows.stream.settings import route_of

    security = _security(options)
    config = _config(options)
    detector = build_detector(config)
    with served(options.metrics, quiet=options.quiet) as board, _remembering(options) as session:
        if session is not None:
            config = replace(config, tenant_key=session.state.tenant_key)
        route, judging = route_of(_settings(options), security)
        plan = StreamPlan(
            config=config,
            route=route,
            judging=judging,
            processes=options.jobs or max(1, min(usable_cpus(), route.source.partitions)),
            once=options.once,
            quiet=options.quiet,
        )
        reporters = _reporters(options)
        run = StreamRun(plan, detector, reporters, session)
        run.board = board
        try:
            summary = run.run()
            for reporter in reporters:
                reporter.close(summary)
        except BrokenPipeError:
            return 0  # the reader has seen enough
        finally:
            for reporter in reporters:
                reporter.abort()
    return summary.exit_code(exit_zero=options.exit_zero) if options.once and not run.stopped else 0


def _reporters(options: StreamOptions) -> list[Reporter]:
    from gossip.connectors.report import open_reporter

    found: list[Reporter] = [open_reporter(None, path) for path in options.outputs]
    if options.fmt is not None or options.to is None:
        found.append(open_reporter(options.fmt, None, debug=options.debug))
    return found


def _config(options: StreamOptions) -> ScanConfig:
    from gossip.flows.run.cache_folder import default_cache_folder
    from gossip.flows.run.keys import given_key, open_tenant_key, tenant_key_of
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.units import Target

    return ScanConfig(
        targets=(Target("kafka", options.source, options.source),),
        tenant_key=given_key(tenant_key_of(options.tenant_key_file)) or open_tenant_key(),
        rules=options.rules,
        cache_folder=default_cache_folder(),
        min_confidence=options.min_confidence,
        decode=options.decode,
        decode_depth=options.decode_depth,
        archives=options.archives,
        scan_binary=True,
    )


def _security(options: StreamOptions) -> Security:
    from gossip.connectors.kafka.security import security_of
    from gossip.flows.run.topic import pairs_of

    return security_of(pairs_of(options.kafka_options), os.environ)


def _settings(options: StreamOptions) -> StreamSettings:
    from gossip.flows.service.durations import seconds_of
    from gossip.flows.stream.settings import StreamSettings

    try:
        window = float(cast("float", seconds_of(options.window)))
    except ValueError as err:
        raise MisuseError(f"--window {options.window}: {err}") from err
    return StreamSettings(
        source=options.source,
        to=options.to,
        forward=options.forward,
        dead_letter=options.dead_letter,
        group=options.group,
        start=cast("Start", options.start),
        field=options.field,
        pair_seconds=window,
        min_confidence=options.min_confidence,
        archives=options.archives,
        recorded=options.state is not None,
    )


@contextmanager
def _remembering(options: StreamOptions) -> Iterator[Session | None]:
    """Hold the state that the options name; None where they name none. Raises MisuseError."""
    if options.state is None:
        if options.lake is not None or options.storage_options:
            raise MisuseError("--lake and --storage-option are for a state: give --state DIR too")
        yield None
        return
    from gossip.flows.run.keys import tenant_key_of
    from gossip.flows.run.session import Session, held_state

    key = tenant_key_of(options.tenant_key_file)
    with held_state(options.state, key, options.lake, options.storage_options) as state:
        yield Session(state)
