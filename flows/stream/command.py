"""Runs `gossip stream`, from its options to its exit code."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from gossip.connectors.kafka.security import security_of
from gossip.connectors.report import open_reporter
from gossip.flows.run.config import config_of
from gossip.flows.run.detector import build_detector
from gossip.flows.run.keys import given_key, tenant_key_of
from gossip.flows.run.session import Session, held_state
from gossip.flows.run.topic import pairs_of
from gossip.flows.service.endpoint import served
from gossip.flows.stream.membership import why_alone
from gossip.flows.stream.options import StreamOptions
from gossip.flows.stream.service import StreamService
from gossip.flows.stream.settings import stream_plan
from gossip.schemas.errors import MisuseError
from gossip.schemas.protocols import Reporter
from gossip.schemas.units import Target


def run_stream(options: StreamOptions) -> int:
    """Run a stream until a signal or its end, and return the exit code. Raises what `StreamService.run` raises."""
    security = security_of(pairs_of(options.kafka_options), os.environ)
    target, key = Target("kafka", options.source, options.source), given_key(tenant_key_of(options.tenant_key_file))
    config = config_of(replace(options, scan_binary=True), target, tenant_key=key)
    detector = build_detector(config)
    with served(options.metrics, quiet=options.quiet) as page, _session(options) as session:
        if session is not None:
            config = replace(config, tenant_key=session.state.tenant_key)
        alone = None if options.once else why_alone(session, key_given=key is not None)
        plan = replace(stream_plan(options, config, security), alone=alone)
        reporters = _reporters(options)
        service = StreamService(plan, detector, reporters, session, page)
        try:
            summary = service.run()
            for reporter in reporters:
                reporter.close(summary)
        except BrokenPipeError:
            return 0  # the reader has seen enough
        finally:
            for reporter in reporters:
                reporter.abort()
    return summary.exit_code(exit_zero=options.exit_zero) if options.once and not service.stopped else 0


def _reporters(options: StreamOptions) -> list[Reporter]:
    found: list[Reporter] = [open_reporter(None, path) for path in options.outputs]
    if options.fmt is not None or options.to is None:
        found.append(open_reporter(options.fmt, None, debug=options.debug))
    return found


@contextmanager
def _session(options: StreamOptions) -> Iterator[Session | None]:
    """Lock the state folder that the options name and yield its session, or None without one. Raises MisuseError."""
    if options.state is None:
        if options.lake is not None or options.storage_options:
            raise MisuseError("--lake and --storage-option are for a state: give --state DIR too")
        yield None
        return

    key = tenant_key_of(options.tenant_key_file)
    with held_state(options.state, key, options.lake, options.storage_options) as state:
        yield Session(state)
