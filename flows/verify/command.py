"""Implementation of `gossip verify`."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.liveness import MAY_WORK, LivenessTable, findings_of_secrets, has_target
from gossip.connectors.objects.access import use_options
from gossip.connectors.report.base import Output
from gossip.connectors.state.folder import State, is_state, open_state
from gossip.flows.process.stdio import is_terminal, say, say_compiling, silence
from gossip.flows.run.config import config_of
from gossip.flows.run.keys import given_key, tenant_key_of
from gossip.flows.run.lake_names import storage_options
from gossip.flows.run.tables import update_tables
from gossip.flows.verify.reading import Targets
from gossip.flows.verify.reopened import reopened_by, reopened_line
from gossip.flows.verify.run import Outcome, Run, Verifier
from gossip.flows.verify.session import verify_now
from gossip.flows.verify.text import next_step, outcome_pieces, plan_lines, plan_pieces, stderr_text, summary_lines
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.live import WORKING
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS, EXIT_INCOMPLETE, EXIT_SIGNAL
from gossip.schemas.triage import KNOWN_STATES

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.flows.verify.options import VerifyOptions

FORMATS = ("table", "jsonl")


def run_verify(options: VerifyOptions) -> int:
    """Verify and return the exit code. Raises MisuseError before anything is sent, and lake and output errors."""
    fmt = options.fmt or ("table" if is_terminal(sys.stdout) else "jsonl")
    if fmt not in FORMATS:
        raise MisuseError(f"--format {fmt}: must be table or jsonl; `gossip findings` and `gossip report` have more")
    state = _state(options)
    config = config_of(Detection(rules=options.rules), tenant_key=state.tenant_key)
    permits = replace(options, level="low") if options.secrets else options
    verifier = Verifier(
        config, permits, Targets.of_state(state.folder), nullcontext if options.quiet else say_compiling
    )
    candidates, left_out = verifier.candidates_in(state.lake, _wanted(options, state))
    _refuse_unmatched_filters(options, verifier, state, found=bool(candidates or left_out))
    out = Output(None)
    if options.dry_run:
        run = Run.on(LivenessTable(state.lake, verifier.tenant), verifier, again=options.again, dry=True)
        run.prepare(candidates)
        _write(out, plan_pieces(run, fmt, out.columns))
        say("" if options.quiet else stderr_text(plan_lines(run, left_out)))
        return EXIT_CLEAN
    to = _topic(options)
    run, stop = verify_now(verifier, candidates, state, to, again=options.again, quiet=options.quiet)
    update_tables(state.lake)
    outcomes = list(run.outcomes.values())
    _write(out, outcome_pieces(outcomes, left_out, fmt, out, everything=options.everything))
    again = [reopened_line(finding) for _, finding in reopened_by(run, state.lake, to)]
    if not options.quiet:
        then = next_step(outcomes, options.state) if out.is_terminal else ()
        say(stderr_text([*summary_lines(outcomes, left_out, run.paused_until), *again, *then]))
    return _exit_code(outcomes, exit_zero=options.exit_zero) if stop is None else EXIT_SIGNAL + stop.number


def _exit_code(outcomes: list[Outcome], *, exit_zero: bool) -> int:
    if any(outcome.said.failed for outcome in outcomes):
        return EXIT_INCOMPLETE
    works = any(outcome.liveness.live in WORKING for outcome in outcomes)
    return EXIT_FINDINGS if works and not exit_zero else EXIT_CLEAN


def _state(options: VerifyOptions) -> State:
    """Open the state without locking it: a scan or a watch may be using it."""
    if not is_state(options.state):
        raise MisuseError(f"{options.state}: no state there; `gossip scan TARGET --state DIR` makes one")
    stores = storage_options(options.storage_options)
    use_options(stores)
    return open_state(options.state, key=given_key(tenant_key_of(options.tenant_key_file)), options=stores)


def _wanted(options: VerifyOptions, state: State) -> Wanted:
    chosen = Wanted(rules=options.rule_globs, targets=options.targets, states=KNOWN_STATES)
    if options.secrets:
        return replace(chosen, ids=findings_of_secrets(state.lake, options.secrets))
    return replace(MAY_WORK, rules=chosen.rules, targets=chosen.targets)


def _refuse_unmatched_filters(options: VerifyOptions, verifier: Verifier, state: State, *, found: bool) -> None:
    """Raise MisuseError for a filter that matches nothing: a typo would otherwise look like "no secret works"."""
    for glob in options.rule_globs:
        if not any(fnmatchcase(name, glob) or name == glob for name in verifier.checks):
            raise MisuseError(f"--rule {glob}: no rule of that name has a check (docs/rules/checks.md)")
    if options.targets and not found and not has_target(state.lake, options.targets):
        raise MisuseError(
            f"--target {options.targets[0]}: no target of that name was scanned; `gossip status` names them"
        )


def _topic(options: VerifyOptions) -> EventTopic | None:
    from gossip.flows.run.topic import event_topic, pairs_of

    if options.to is None and options.kafka_options:
        raise MisuseError("--kafka-option is for a topic: give --to")
    return None if options.to is None else event_topic(options.to, pairs_of(options.kafka_options), 0)


def _write(out: Output, pieces: Iterable[bytes]) -> None:
    """Write to stdout. A closed pipe does not change the exit code, because the results are in the lake."""
    with suppress(BrokenPipeError):
        for piece in pieces:
            out.write(piece)
        out.commit()
        return
    silence(sys.stdout)
