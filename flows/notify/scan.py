"""The notifications of a scan. They are queued while it runs, and sent when it has ended."""

from __future__ import annotations

import math
import tempfile
import threading
import time
from contextlib import ExitStack
from typing import TYPE_CHECKING

from gossip.connectors.notify.messages import Labels, Notice, id_of, targets_message
from gossip.connectors.notify.queue import KEPT_DAYS, Queue
from gossip.connectors.notify.routes import by_receiver, parse_routes
from gossip.connectors.notify.webhook import SECRET_VARIABLE, signing_key
from gossip.connectors.report.display import counted, visible
from gossip.connectors.report.today import commit_time
from gossip.flows.notify.announcer import Announcer
from gossip.flows.notify.courier import SCAN_WAIT_SECONDS_MAX, Courier
from gossip.flows.notify.gathering import Outages
from gossip.flows.process.stdio import say
from gossip.schemas.summary import EXIT_CLEAN, EXIT_INCOMPLETE

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gossip.connectors.notify.shared import SharedNotices
    from gossip.flows.run.baseline import KnownSecrets
    from gossip.flows.run.scan import Scan
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary

_COLLECTOR = "collector"
_TURN_SECONDS = 45.0
"""A machine that keeps its claim for this long is alive, and the others leave the messages to it."""


class ScanNotifier:
    """A `Reporter` that announces the secrets of a scan. Creating it checks the URLs. Raises GossipError."""

    def __init__(self, urls: Sequence[str], *, change: bool = False, quiet: bool = False) -> None:
        """`change` says that the scan reads only a change, so that it is no backfill even without a state."""
        self._routes, self._key = parse_routes(urls, "--notify"), signing_key(None)
        self._change, self._quiet = change, quiet
        self._found: dict[SecretKey, Finding] = {}
        self._verdicts: dict[str, str] = {}
        self._shared: SharedNotices | None = None

    def attach(
        self,
        scan: Scan,
        known: KnownSecrets | None,
        roles: Sequence[str],
        *,
        shared: bool = False,
        labels: Labels | None = None,
    ) -> None:
        """Prepare a scan that has not begun."""
        self._scan, self._receivers = scan, by_receiver(self._routes, scan.config.tenant_key)
        self._labels = labels
        scan.worker.owners_wanted.set()
        signs = any(route.is_webhook for route in self._routes)
        if scan.session is None:
            if signs and self._key is None and not self._quiet:
                say(f"gossip: notifications are not signed; set {SECRET_VARIABLE}, or give --state\n")
            return
        state = scan.session.state
        if shared:
            from gossip.connectors.notify.shared import SharedNotices
            from gossip.connectors.share.manifest import store_of

            # The next scan has another name, and must still find what this one could not send.
            self._shared = SharedNotices(store_of(state.lake, f"_notify/scan-{id_of(*sorted(self._receivers))}"))
        self._key = signing_key(state.folder) if signs else None
        self._announcer = scan.session.memory.announcer = Announcer(
            scan, known, Queue(state.folder), self._shared, roles
        )
        self._announcer.queue.release()

    def finding(self, finding: Finding, /) -> None:
        """Note the verdict of a reported finding. Without a state, keep the best place of each secret."""
        if finding.liveness is not None:
            self._verdicts[finding.secret_hash] = finding.liveness.live
        if self._scan.session is None:
            self._found[finding.secret_key] = min(self._found.get(finding.secret_key, finding), finding, key=_rank)

    def close(self, summary: Summary) -> None:
        """Do nothing: the other outputs must not wait for a receiver."""

    def abort(self) -> None:
        """Do nothing."""

    def send(self, summary: Summary) -> int:
        """Send all messages after a scan that was not interrupted. Returns EXIT_INCOMPLETE if some are lost."""
        with ExitStack() as stack:
            if self._scan.session is None:
                queue = Queue(stack.enter_context(tempfile.TemporaryDirectory(prefix="gossip-")))
                notice, backfill = Announcer(self._scan, None, queue, None).notice, not self._change
                found = sorted(self._found.values(), key=_rank)
                queue.add(notice(one.finding_id, one._replace(backfill=backfill)) for one in found)
            else:
                queue = self._announcer.queue
                self._announcer.add_verdicts(())
            failing = {name: (time.time(), error) for name, error in summary.unread.items()}
            Outages(queue).announce(failing, summary.targets)
            return EXIT_CLEAN if self._deliver(queue) or self._scan.session else EXIT_INCOMPLETE

    def send_shared(self, summary: Summary, parked: Sequence[str], run_id: str) -> None:
        """Send the messages of all machines after a shared scan. They take turns, so the first one sends all."""
        shared, queue = self._shared, self._announcer.queue
        assert shared is not None
        deadline = time.monotonic() + _TURN_SECONDS
        while shared.claim(_COLLECTOR) != "ours":
            if time.monotonic() > deadline:
                return
            time.sleep(0.5)
        if parked:
            failing = {name: (time.time(), summary.unread.get(name, "left out after failures")) for name in parked}
            self._announcer.store([Notice(targets_message("unreadable", failing, run_id))])
        shared.collect(queue, at_once=True)
        self._deliver(queue, lambda: shared.claim(_COLLECTOR))
        shared.tidy(queue, self._receivers)
        shared.release(_COLLECTOR, done=False)

    def _deliver(self, queue: Queue, meanwhile: Callable[[], object] = lambda: None) -> bool:
        queue.release()
        queue.route(self._receivers, self._verdicts, digest=True, labels=self._labels)
        couriers = {
            name: Courier(name, own[0], self._key, queue, self._shared) for name, own in self._receivers.items()
        }
        threads = {one: threading.Thread(target=one.finish, daemon=True) for one in couriers.values()}
        for thread in threads.values():
            thread.start()
        for courier, thread in threads.items():
            sent, deadline = -1, math.inf
            while thread.is_alive() and time.monotonic() < deadline:  # a receiver may draw its answer out for ever
                if sent != courier.sent:
                    sent, deadline = courier.sent, time.monotonic() + 2 * SCAN_WAIT_SECONDS_MAX
                meanwhile()
                thread.join(5)
        unsent = {courier: count for name, courier in couriers.items() if (count := queue.waiting(name)[0])}
        then = "the next scan with this URL tries again" if self._scan.session else "only --state keeps messages"
        for courier, count in unsent.items():
            why = visible(courier.problem or "no answer in time")
            say(f"gossip: {courier.name}: could not send {counted(count, 'message')}: {why}; {then}\n")
        if expired := queue.expire():
            say(f"gossip: gave up {counted(expired, 'notification')} after {KEPT_DAYS} days\n")
        return not unsent


def _rank(finding: Finding) -> tuple[object, ...]:
    """The most confident occurrence comes first, and among equal ones the oldest, whose author has added the secret."""
    date = commit_time(finding.date)
    return -finding.confidence, date.timestamp() if date else math.inf, finding.sort_key()
