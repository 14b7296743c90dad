"""Turns the events that arrive by HTTP or from a topic into polls. It uses threads, so it runs in a child process."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from gossip.connectors.share.pushes import PushRecords
from gossip.connectors.webhooks.bodies import Event, read_event
from gossip.connectors.webhooks.signatures import VARIABLE, has_proof, trusted_body
from gossip.flows.process.errors import describe
from gossip.flows.process.posts import Answer
from gossip.flows.service.log import Level, log
from gossip.flows.watch.pushes.calls import Calls
from gossip.flows.watch.pushes.directory import Directory
from gossip.flows.watch.pushes.unlisted import UnlistedEvents

RETRY_SECONDS = 10.0
LOG_SECONDS = 300.0
"""The time between two log lines about the same problem."""


class Receiver:
    """Handles events. `count` adds one to an outcome and returns its total. `records` are those of a share, if any."""

    def __init__(
        self, calls: Calls, secrets: Sequence[bytes], count: Callable[[str], int], records: PushRecords | None
    ) -> None:
        self.directory = Directory(calls.poller.targets, calls.poller.remote)
        self._calls, self._secrets, self._count, self._records = calls, secrets, count, records
        self._log_due: dict[object, float] = {}
        self.unlisted: UnlistedEvents | None = None

    def screen(self, headers: Mapping[str, str]) -> Answer | None:
        """Answer a request that has no signature."""
        if has_proof(headers):
            return None
        if headers.get("x-event-key") == "diagnostics:ping":  # Bitbucket Data Center may leave its test unsigned
            return Answer(200, "the connection works; the secret was not checked")
        return Answer(401, "the request is not signed; give the webhook a secret")

    def answer(self, headers: Mapping[str, str], body: bytes) -> Answer:
        """Check a webhook and take its event."""
        trusted = trusted_body(headers, body, self._secrets, time.time())
        if trusted is None:
            return Answer(401, f"the signature or password does not match {VARIABLE}, or has expired")
        if (event := read_event(trusted)) is None:
            return Answer(400, "the body is neither a JSON object nor a form with one in the field payload")
        try:
            if self._take(event, self._records):
                return Answer(202, "accepted")
        except Exception as err:  # the sender gets an answer in any case
            self._log_failure(err)
            return Answer(503, "the event could not be stored")
        # Hosts disable a webhook that gets errors, and that of an organisation also reports unwatched repositories.
        return Answer(200, "ignored: the event names no repository of this watch")

    def refused(self, answer: Answer) -> None:
        """Count a request that got an error."""
        total = self._count("refused")
        self._log(answer, f"a request was refused ({total:,} so far): {answer.text}")

    def follow(self, url: str, kafka: dict[str, str]) -> None:
        """Take the events of a topic for ever. Every machine of a share reads all of them. Raises GossipError."""
        from gossip.connectors.kafka.address import parse_address
        from gossip.connectors.kafka.client import Client
        from gossip.connectors.kafka.following import bodies
        from gossip.connectors.kafka.security import security_of

        for body in bodies(Client(parse_address(url), security_of(kafka, os.environ))):
            try:
                self._take(read_event(body) or Event((), (), ()), None)
            except OSError as err:
                self._log_failure(err)

    def in_background(self, work: Callable[[], None]) -> None:
        """Run `work` on a thread, and start it again whenever it fails."""

        def run() -> None:
            while True:
                try:
                    return work()
                except Exception as err:  # polling continues without events
                    self._log(work, f"{describe(err)}; targets are polled at their intervals; trying again")
                    time.sleep(RETRY_SECONDS)

        threading.Thread(target=run, daemon=True).start()

    def _take(self, event: Event, records: PushRecords | None) -> bool:
        """Pass an event on to its targets, and return whether it has any or may get one from a listing."""
        pass_on = partial(self._pass_on, records=records)
        if not (pass_on(event) or (self.unlisted and self.unlisted.add(event, pass_on))):
            last = next((f"; the last was about {name}" for name in event.names), "")
            self._log("unknown", f"{self._count('unknown'):,} about no repository of this watch so far{last}", "info")
            return False
        self._count("accepted")
        return True

    def _pass_on(self, event: Event, records: PushRecords | None) -> bool:
        found = sorted(self.directory.find(event.urls, event.names))
        for index in found:
            if records is not None:
                records.add(self._calls.poller.targets[index].name, event.tips)
            elif self._calls.holds(index):
                self._calls.call(index, event.tips)
        return bool(found)

    def _log_failure(self, err: Exception) -> None:
        self._log("failure", f"could not store an event: {describe(err)}", "error")

    def _log(self, problem: object, text: str, level: Level = "warning") -> None:
        if time.monotonic() >= self._log_due.get(problem, 0):
            self._log_due[problem] = time.monotonic() + LOG_SECONDS
            log(f"events: {text}", level)
