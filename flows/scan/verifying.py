"""`gossip scan --verify`: the findings of one scan get what their providers say before they are reported."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from gossip.flows.process.command_line import command
from gossip.flows.run.lake_names import lake_words
from gossip.flows.verify.candidates import place_of
from gossip.flows.verify.reading import Targets
from gossip.flows.verify.run import Verifier
from gossip.flows.verify.session import ask_now
from gossip.flows.verify.text import for_people, summary_lines

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.process.errors import Interrupted
    from gossip.flows.scan.options import ScanOptions
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding


class Verifying:
    """Asks once, when the scan has ended. Raises MisuseError for permits that are wrong."""

    def __init__(self, config: ScanConfig, options: ScanOptions, state: State | None, to: EventTopic | None) -> None:
        self._verifier = Verifier(config, options, Targets.of_run(config.targets))
        self._quiet = options.quiet or options.no_progress
        self._state, self._to = state, to
        self.unverified = 0
        """Secrets that could not be asked about."""
        self.said = ""
        """What follows the summary of the scan."""
        self.stop: Interrupted | None = None
        """The signal that has ended the asking early."""

    def verified(self, findings: list[Finding]) -> list[Finding]:
        """The same findings, with their liveness where a check has asked. Raises errors of lake and topic."""
        candidates, left_out = self._verifier.candidates(map(place_of, findings))
        run, self.stop = ask_now(self._verifier, candidates, self._state, self._to, quiet=self._quiet)
        self.unverified = sum(outcome.said.failed for outcome in run.outcomes.values())
        self.said = for_people([*summary_lines(list(run.outcomes.values()), left_out, run.rests), *self._earlier()])
        known = {name: outcome.liveness for name, outcome in run.outcomes.items()}
        return [finding._replace(liveness=known.get(finding.secret_hash)) for finding in findings]

    def _earlier(self) -> Iterator[str]:
        if self._state is not None:
            yield "This asks about what earlier scans have found, too:"
            yield f"  {command('verify', *lake_words(self._state.folder))}"
