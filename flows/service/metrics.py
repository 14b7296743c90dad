"""The metrics of a watch or a stream, in the text format of Prometheus.

No label is a path, a URL or a name: targets are labelled by a short hash, which `gossip status` translates. Counters
start at 0 with the process; totals that outlive it are in the lake.
"""

from __future__ import annotations

import time
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

import gossip
from gossip.engine.identity import TAG_DISPLAY, derive
from gossip.operators.shared import shared_counters
from gossip.schemas.finding import LEVELS
from gossip.schemas.health import ELSEWHERE, FAILING, NEVER_READ, OK, OVERDUE
from gossip.schemas.live import LIVE_STATUSES
from gossip.schemas.selection import EXCLUDED, OVERSIZED
from gossip.schemas.stream import StreamResult
from gossip.schemas.summary import UNNAMED_COLUMNS, Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from gossip.flows.service.health import TargetHealth
    from gossip.operators.rounds import Rounds
    from gossip.schemas.results import Result

TARGETS_LABELLED_MAX = 1000
"""With more targets than this, only those with a problem get series, because each costs the monitoring system."""
LABEL_CHARS = 12
_CAUSES = ("damaged", "encrypted", "timeout", "too-deep", "too-large", "truncated", "unsupported")
_BUDGETS = ("decode-depth", "decoded-bytes", "decoded-items", "encoded-file", "findings", "inflated-bytes")
LOSS_KINDS = (
    *("changed", "damaged-object", "missing-object", "parked", "too-large", "tree-too-deep", "unreadable", "vanished"),
    *("expired", "not-found", "oversized", "poison", "refused"),
    *(f"archive-{cause}" for cause in (*_CAUSES, "ratio", "too-many-entries")),
    *(f"budget-{cause}" for cause in (*_BUDGETS, "reader-reach")),
    *(f"document-{cause}" for cause in _CAUSES),
)
SKIP_REASONS = (
    *("binary", "git-objects", "ignored", "no-field", "output", "special", "symlink"),
    *(EXCLUDED, OVERSIZED, UNNAMED_COLUMNS),
)
LISTING_RESULTS = ("complete", "failed")
PUSH_RESULTS = ("accepted", "refused", "unknown")
"""These labels are exported from the start, because Prometheus sees no increase in a series that begins at 1."""


def label_of(name: str) -> str:
    """The label of a target: a short hash of its name, the same on every machine."""
    return derive(TAG_DISPLAY, name.encode("utf-8", "surrogateescape")).hex()[:LABEL_CHARS]


class CommitClock:
    """Number and duration of commits, in counters that forked workers share. Each worker writes its own."""

    def __init__(self, workers: int) -> None:
        self._commits, self._nanoseconds, self._last = (shared_counters(workers) for _ in range(3))

    def add(self, worker: int, seconds: float) -> None:
        """Count a commit of the worker with this number."""
        self._last[worker] = int(seconds * 1e9)
        self._nanoseconds[worker] += self._last[worker]
        self._commits[worker] += 1

    def totals(self) -> tuple[int, float, float]:
        """The number of commits, their total seconds, and the seconds of the slowest of the workers' last commits."""
        return sum(self._commits), sum(self._nanoseconds) / 1e9, max(self._last) / 1e9


class LakeGauges:
    """Measurements of the lake, which a background process writes to shared memory from time to time."""

    def __init__(self) -> None:
        self._values = shared_counters(4)
        self._verdicts = shared_counters(len(LIVE_STATUSES))

    def put_verdicts(self, counts: Mapping[str, int]) -> None:
        """Store the number of open secrets for each liveness status."""
        for number, status in enumerate(LIVE_STATUSES):
            self._verdicts[number] = counts.get(status, 0)

    def verdicts(self) -> dict[str, int]:
        """The number of open secrets for each liveness status."""
        return dict(zip(LIVE_STATUSES, self._verdicts, strict=True))

    def put(self, *, parked: int, files: int, size: int) -> None:
        """Store the number of parked units, and the number and total size of the lake's data files."""
        for number, value in enumerate((parked, files, size, int(time.time()))):  # the time last: it marks them valid
            self._values[number] = value

    def get(self) -> tuple[int, int, int, int]:
        """Time of the measurement (0: none yet), parked units, files, bytes."""
        parked, files, size, when = self._values
        return when, parked, files, size


class _LastRound(NamedTuple):
    rounds: int = 0
    took: float = 0.0
    ended_at: float = 0.0


@dataclass(slots=True)
class Metrics:
    """Counters of one service, over all of its clusters."""

    wall: Callable[[], float] = time.time
    gauges: LakeGauges = field(default_factory=LakeGauges)
    running: bool = False
    """Whether a cluster is running."""
    restarts: int = 0
    rejected_settings: int = 0
    totals: Totals = field(default_factory=Totals)
    findings: Counter[str] = field(default_factory=Counter)
    losses: Counter[str] = field(default_factory=Counter)
    health: TargetHealth | None = None
    """The targets of a watch or a share; None for a stream."""
    notifications: tuple[int, float, int, int] = (0, 0.0, 0, 0)
    """The messages that wait, the age of the oldest in seconds, the messages sent, and the failed attempts."""
    pushes: Mapping[str, int] = field(default_factory=dict)
    mirror_bytes: int = 0
    rules: int = 0
    partitions: dict[int, tuple[int, float]] = field(default_factory=dict)
    """For each partition of a stream: its offset, and the age in seconds of its last message when that was done."""
    listings: Counter[str] = field(default_factory=Counter)
    organisations: tuple[int, int] = (0, 0)
    """The organisations that are followed, and those of them that cannot be listed in full."""
    _started: float = field(default_factory=time.time)
    _last_rounds: dict[str, _LastRound] = field(default_factory=dict)
    _rounds: Rounds | None = None
    _commits: CommitClock | None = None
    _before: tuple[int, float] = (0, 0.0)
    """Number and seconds of the commits of earlier clusters."""
    _polls_before: int = 0

    def begin(self, rounds: Rounds, commits: CommitClock, *, rules: int) -> None:
        """Record that a cluster starts."""
        self.end()
        self.rules = rules
        self._rounds, self._commits, self.running = rounds, commits, True

    def end(self) -> None:
        """Record that the cluster has ended."""
        self.running = False
        if self._commits is not None:
            count, seconds, _ = self._commits.totals()
            self._before = self._before[0] + count, self._before[1] + seconds
        self._polls_before = self._polls()
        self._commits = self._rounds = None

    def take(self, result: Result) -> None:
        """Add a result's totals, losses and position. Findings are counted separately, when they are reported."""
        self.totals.add(result.totals)
        self.losses.update(loss.kind for loss in result.losses)
        if isinstance(result, StreamResult):
            _, late = self.partitions.get(result.position.partition, (0, 0.0))
            late = round(max(0.0, self.wall() - result.latest / 1000), 3) if result.latest else late
            self.partitions[result.position.partition] = result.position.offset, late

    def round_ended(self, index: int, name: str) -> None:
        """Count a round of a target."""
        took = 0.0 if self._rounds is None else self._rounds.took(index)
        count = self._last_rounds.get(name, _LastRound()).rounds + 1
        self._last_rounds[name] = _LastRound(count, round(took, 3), self.wall())

    def _polls(self) -> int:
        return self._polls_before + (0 if self._rounds is None else self._rounds.polls)

    def text(self) -> str:
        """The exposition, in the text format 0.0.4."""
        page = _Page()
        page.add("gossip_build_info", "gauge", "The version that runs.", {(("version", gossip.__version__),): 1})
        page.one("gossip_start_time_seconds", "gauge", "When the watch started, in Unix time.", self._started)
        page.one("gossip_running", "gauge", "1 while the cluster of workers runs.", int(self.running))
        page.one("gossip_restarts_total", "counter", "Clusters that failed and were started again.", self.restarts)
        page.one(
            "gossip_settings_rejected_total",
            "counter",
            "Changed settings that could not be used.",
            self.rejected_settings,
        )
        page.one("gossip_rules", "gauge", "Rules in force.", self.rules)
        page.one("gossip_polls_total", "counter", "Polls and fetches that have ended.", self._polls())
        page.one("gossip_mirror_bytes", "gauge", "Disk space that the mirrors take.", self.mirror_bytes)
        page.one("gossip_units_total", "counter", "Units scanned.", self.totals.units)
        page.one("gossip_documents_total", "counter", "Documents scanned.", self.totals.documents)
        page.one("gossip_scanned_bytes_total", "counter", "Bytes of content scanned.", self.totals.bytes)
        page.counted("gossip_findings_total", "New secrets, by level.", "level", self.findings, LEVELS)
        page.counted("gossip_losses_total", "What could not be scanned, by kind.", "kind", self.losses, LOSS_KINDS)
        skipped = self.totals.skipped
        page.counted("gossip_skipped_total", "Documents left out, by reason.", "reason", skipped, SKIP_REASONS)
        page.counted("gossip_pushes_total", "Push events received, by result.", "result", self.pushes, PUSH_RESULTS)
        self._notification_page(page)
        self._organisation_page(page)
        self._commit_page(page)
        self._health_page(page)
        self._round_page(page)
        when, parked, files, size = self.gauges.get()
        if when:
            page.one("gossip_parked_units", "gauge", "Units given up on until they are unparked.", parked)
            page.one("gossip_lake_files", "gauge", "Data files that the lake's tables name.", files)
            page.one("gossip_lake_bytes", "gauge", "Bytes of those files.", size)
            verdicts = {(("live", status),): count for status, count in self.gauges.verdicts().items()}
            page.add("gossip_secrets", "gauge", "Open secrets of the lake, by what their providers say.", verdicts)
            page.one("gossip_lake_measured_timestamp_seconds", "gauge", "When these were measured.", when)
        return page.text()

    def _commit_page(self, page: _Page) -> None:
        count, seconds, last = (0, 0.0, 0.0) if self._commits is None else self._commits.totals()
        total = {(): self._before[0] + count}, {(): round(self._before[1] + seconds, 6)}
        page.add("gossip_commits_total", "counter", "Commits of shards to the lake.", total[0])
        page.add("gossip_commit_seconds_total", "counter", "Seconds that commits took.", total[1])
        page.one("gossip_commit_last_seconds", "gauge", "The longest of the workers' last commits.", round(last, 6))

    def _notification_page(self, page: _Page) -> None:
        waiting, age, sent, failures = self.notifications
        page.one("gossip_notifications_waiting", "gauge", "Messages that are not delivered yet.", waiting)
        page.one("gossip_notifications_oldest_seconds", "gauge", "How long the oldest of them has waited.", age)
        page.one("gossip_notifications_sent_total", "counter", "Messages delivered.", sent)
        page.one("gossip_notification_failures_total", "counter", "Attempts at delivery that failed.", failures)

    def _organisation_page(self, page: _Page) -> None:
        followed, failing = self.organisations
        page.one("gossip_organisations", "gauge", "Organisations that are followed.", followed)
        page.one("gossip_organisations_failing", "gauge", "Those that cannot be listed in full.", failing)
        page.counted("gossip_listings_total", "Listings, by result.", "result", self.listings, LISTING_RESULTS)

    def _health_page(self, page: _Page) -> None:
        now, listed, absent, unlisted = self.wall(), {}, 0, 0
        if self.health is not None:
            self.health.refresh()
            listed = {name: one for name, one in self.health.listed().items() if name not in self.health.retired}
            absent = len(self.health.absent - self.health.retired)
            unlisted = len(self.health.unlisted.keys() - self.health.retired)
        own = {name: one for name, one in listed.items() if not one.elsewhere}
        states = Counter(one.state(now) for one in listed.values())
        others = sum(one.elsewhere and one.condition(now) != OK for one in listed.values())
        for name, what, value in (
            ("gossip_targets", "Targets that are followed.", len(listed) - absent - unlisted),
            ("gossip_targets_absent", "Targets of the settings that are not there.", absent),
            ("gossip_targets_failing", "Targets whose last read failed, and absent ones.", states[FAILING]),
            ("gossip_targets_never_read", "Targets whose first read has not ended.", states[NEVER_READ]),
            ("gossip_targets_overdue", "Targets without an error whose last read is too old.", states[OVERDUE]),
            ("gossip_targets_elsewhere", "Targets of a share that this machine does not have.", states[ELSEWHERE]),
            ("gossip_targets_elsewhere_behind", "Those of them that no other machine keeps up with.", others),
        ):
            page.one(name, "gauge", what, value)
        names = [name for name, one in own.items() if len(own) <= TARGETS_LABELLED_MAX or one.state(now) != OK]
        shown = {(("target", label_of(name)),): own[name] for name in names[:TARGETS_LABELLED_MAX]}
        failing = {label: int(bool(one.failing_since)) for label, one in shown.items()}
        page.add("gossip_target_failing", "gauge", "1 if the last read failed.", failing)
        read = {label: one.read_at for label, one in shown.items()}
        page.add("gossip_target_read_timestamp_seconds", "gauge", "When it was last read in full; 0: never.", read)

    def _round_page(self, page: _Page) -> None:
        indexes, rounds = {} if self.health is None else self.health.indexes, self._rounds
        lags = (
            {} if rounds is None or rounds.quiet else {name: round(rounds.lag(at), 3) for name, at in indexes.items()}
        )
        late = {(("partition", str(number)),): late for number, (_, late) in sorted(self.partitions.items())}
        page.one(
            "gossip_lag_seconds",
            "gauge",
            "The longest that a round is under way; of a stream, the longest that a message waited.",
            max((*lags.values(), *late.values()), default=0.0),
        )
        done = {(("partition", str(number)),): offset for number, (offset, _) in sorted(self.partitions.items())}
        page.add("gossip_partition_offset", "gauge", "Of a stream: the first message that is not done.", done)
        page.add("gossip_partition_lag_seconds", "gauge", "How long the last message had waited when done.", late)
        names = (
            {(("target", label_of(name)),): name for name in indexes} if len(indexes) <= TARGETS_LABELLED_MAX else {}
        )
        lag = {label: lags.get(name, 0.0) for label, name in names.items()}
        page.add("gossip_target_lag_seconds", "gauge", "Seconds since the round under way began; 0: none is.", lag)
        last = {label: self._last_rounds.get(name, _LastRound()) for label, name in names.items()}
        for series, kind, what, key in (
            ("gossip_target_round_seconds", "gauge", "What the last round took.", "took"),
            ("gossip_target_round_timestamp_seconds", "gauge", "When the last round ended.", "ended_at"),
            ("gossip_target_rounds_total", "counter", "Rounds that have ended.", "rounds"),
        ):
            page.add(series, kind, what, {label: getattr(one, key) for label, one in last.items()})


class _Page:
    """Builds the text of a page from metric families."""

    def __init__(self) -> None:
        self._lines: list[str] = []

    def one(self, name: str, kind: str, what: str, value: float) -> None:
        """A family of one sample without labels."""
        self.add(name, kind, what, {(): value})

    def counted(self, name: str, what: str, label: str, counts: Mapping[str, int], known: Iterable[str]) -> None:
        """A family of counters with one label, whose `known` values begin at zero."""
        self.add(name, "counter", what, {((label, key),): counts.get(key, 0) for key in sorted({*known, *counts})})

    def add(self, name: str, kind: str, what: str, samples: Mapping[Any, float]) -> None:
        """Add a family from its values by labels. An empty one is declared too, so that queries for it are valid."""
        self._lines += [f"# HELP {name} {what}", f"# TYPE {name} {kind}"]
        for labels, value in samples.items():
            inner = ",".join(f'{key}="{_quoted(text)}"' for key, text in labels)
            self._lines.append(f"{name}{{{inner}}} {value!r}" if inner else f"{name} {value!r}")

    def text(self) -> str:
        """The page with all families."""
        return "\n".join(self._lines) + "\n"


def _quoted(text: str) -> str:
    return text.replace("\\", "\\\\").replace("\n", "\\n").replace('"', '\\"')
