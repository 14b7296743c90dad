"""`gossip watch --verify`: a background process verifies new secrets, and those whose result has expired."""

from __future__ import annotations

import math
import os
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.state.unreported import Unreported
from gossip.engine.durations import option_seconds
from gossip.flows.service.background import Background
from gossip.flows.service.log import log
from gossip.flows.targets.urls import is_elsewhere
from gossip.flows.verify.reading import Targets
from gossip.flows.verify.reopened import reopened_by, reopened_line
from gossip.flows.verify.run import Run, Verifier
from gossip.flows.verify.session import open_recorder
from gossip.flows.verify.text import summary_lines
from gossip.schemas.live import NOT_READ, WORKING

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.poller import Poller
    from gossip.flows.watch.options import WatchOptions
    from gossip.operators.rounds import Rounds
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding

Topic = Callable[[], "EventTopic | None"]
"""Opens the topic for results, if any. It is called in the background process."""

_REOPENED = "reopened"
"""The folder of the state in which a round leaves the findings that it has opened again, for the watch to report."""
EVERY_SECONDS = 600.0
GATHER_SECONDS = 10.0
"""Shortest time between two rounds for new findings. Each round reads the lake."""


class BackgroundVerifier:
    """Starts a round of verification when there are new findings, and at regular intervals."""

    def __init__(self, options: WatchOptions, config: ScanConfig) -> None:
        """Validate the options. Raises MisuseError."""
        Verifier(config, options, Targets.of_run(()))
        self._options = options
        every = options.verify_every
        self._every = EVERY_SECONDS if every is None else option_seconds("--verify-every", every)
        self._round = Background()
        self._began, self._found = -math.inf, 0
        self._was_running = False
        self.report: Callable[[Finding], None] = lambda _finding: None
        """Gets the finding of each fixed secret that a round has found to work."""

    def tick(self, now: float, found: int, poller: Poller, rounds: Rounds, state: State, to: Topic) -> bool:
        """Start a round if one is due, given `found` findings so far. Returns whether one ended since the last call."""
        ended, age, new = self._was_running and not self._round.running, now - self._began, found != self._found
        if ended:
            kept = Unreported(state.folder, _REOPENED)
            for _, finding in kept.earlier():
                self.report(finding)
            kept.keep_only(())
        if new and age >= max(self._every, EVERY_SECONDS):
            self.end()  # a backlog of revoked keys must not delay a new one; stopping loses no answer
        if age >= (min(self._every, GATHER_SECONDS) if new else self._every) and not self._round.running:
            self._round.start("verify secrets", partial(_round, poller, rounds, self._options, state, to))
            self._began, self._found, self._was_running = now, found, True
        elif ended:
            self._was_running = False
        return ended

    def end(self) -> None:
        """Stop the round in progress."""
        self._round.wait(0)


def _targets_here(poller: Poller, rounds: Rounds) -> Targets:
    """The targets that this machine has or has read. A mirror that was removed to save space can be fetched again."""
    targets = (target for target in poller.targets.current() if target.kind != "kafka")
    here = (t for t in targets if is_elsewhere(t) or os.path.lexists(t.location) or rounds.read_at(t.index))
    return Targets.of_run(here, poller.remote)


def _round(poller: Poller, rounds: Rounds, options: WatchOptions, state: State, to: Topic) -> None:
    """Verify the targets available on this machine; other machines of a share verify theirs. Raises GossipError."""
    from gossip.connectors.lake.liveness import MAY_WORK
    from gossip.connectors.lake.storage import LakeMissingError

    here = _targets_here(poller, rounds)
    verifier = Verifier(poller.config, options, here)
    try:
        candidates, _ = verifier.candidates_in(state.lake, MAY_WORK, here)
    except LakeMissingError:
        return  # nothing was committed yet
    topic = to()
    with open_recorder(state, verifier.tenant, topic, lambda: None) as recorder:
        # Secrets that have to be fetched come last, so that a slow server does not delay the others.
        for may_fetch in (False, True):
            verifier.reader.may_fetch = may_fetch
            run = Run.on(recorder.table, verifier, patient=True)
            run.prepare(candidates)
            candidates = [plan.candidate for plan in run.request_plans if plan.held_back == NOT_READ]
            run.request_plans = [plan for plan in run.request_plans if may_fetch or plan.held_back != NOT_READ]
            run.verify(recorder, lambda _done, _total: None)
            recorder.recover()
            _log(run, quiet=options.quiet)
            _keep_reopened(run, state, topic)
            if not candidates:
                break


def _keep_reopened(run: Run, state: State, topic: EventTopic | None) -> None:
    """Leave the fixed secrets that still work to the supervisor, which reports them."""
    kept = Unreported(state.folder, _REOPENED)
    for target_id, finding in reopened_by(run, state.lake, topic):
        kept.add(target_id, [finding])
        log(reopened_line(finding), "warning", target=finding.target, finding_id=finding.finding_id)
    kept.sync()


def _log(run: Run, *, quiet: bool) -> None:
    """Log each secret that is newly known to work, and the totals of the round."""
    outcomes = [run.outcomes[plan.candidate.secret_hash] for plan in run.request_plans]
    for outcome in outcomes:
        candidate, known = outcome.candidate, run.known.get(outcome.candidate.secret_hash)
        if outcome.said.status in WORKING and not (known and known.liveness and known.liveness.live in WORKING):
            place, live, rule = candidate.places[0], outcome.said.status, candidate.rule.rule_id
            text = f"{live}: {rule} in {place.target}, {place.path}:{place.line}, finding {place.finding_id[:12]}"
            log(text, "warning", live=live, rule_id=rule, finding_id=place.finding_id)
    failed = any(outcome.said.failed for outcome in outcomes)
    for line in summary_lines(outcomes, {}, run.paused_until) if failed or (outcomes and not quiet) else ():
        log(line, "warning" if failed else "info")
