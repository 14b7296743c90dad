"""The metrics of a watch or a stream, in the text format of Prometheus.

No label is a path, a URL or a name: targets are labelled by a short hash, which `gossip status` translates. Counters
start at 0 with the process; totals that outlive it are in the lake.
"""

from __future__ import annotations

import time
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import gossip
from gossip.engine.identity import TAG_DISPLAY, derive
from gossip.operators.shared import shared_counters
from gossip.schemas.live import LIVE_STATUSES
from gossip.schemas.stream import StreamResult
from gossip.schemas.summary import Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from gossip.operators.rounds import Rounds
    from gossip.schemas.results import Result

TARGETS_LABELLED_MAX = 1000
"""With more targets than this, only totals are exported, because every series costs the monitoring system."""
LABEL_CHARS = 12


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


@dataclass(slots=True)
class _Target:
    label: str
    began: float | None = None
    """Time at which the current round was first seen; None between rounds."""
    rounds: int = 0
    took: float = 0.0
    ended_at: float = 0.0


@dataclass(slots=True)
class Metrics:
    """Counters of one service, over all of its clusters."""

    clock: Callable[[], float] = time.monotonic
    wall: Callable[[], float] = time.time
    gauges: LakeGauges = field(default_factory=LakeGauges)
    running: bool = False
    """Whether a cluster is running."""
    restarts: int = 0
    rejected_settings: int = 0
    totals: Totals = field(default_factory=Totals)
    findings: Counter[str] = field(default_factory=Counter)
    losses: Counter[str] = field(default_factory=Counter)
    absent: int = 0
    rules: int = 0
    partitions: dict[int, tuple[int, float]] = field(default_factory=dict)
    """For each partition of a stream: its offset, and the age in seconds of its last message when that was done."""
    _started: float = field(default_factory=time.time)
    _targets: dict[int, _Target] = field(default_factory=dict)
    _rounds: Rounds | None = None
    _commits: CommitClock | None = None
    _before: tuple[int, float] = (0, 0.0)
    """Number and seconds of the commits of earlier clusters."""

    def begin(self, names: Iterable[str], rounds: Rounds, commits: CommitClock, *, rules: int, absent: int) -> None:
        """Record that a cluster starts with these targets. A target keeps its earlier counters, matched by name."""
        known = {target.label: target for target in self._targets.values()}
        self.end()
        self.rules, self.absent = rules, absent
        self._targets = {
            index: known.get(label_of(name)) or _Target(label_of(name)) for index, name in enumerate(names)
        }
        for target in self._targets.values():
            target.began = None
        self._rounds, self._commits, self.running = rounds, commits, True

    def end(self) -> None:
        """Record that the cluster has ended."""
        self.running = False
        if self._commits is not None:
            count, seconds, _ = self._commits.totals()
            self._before = self._before[0] + count, self._before[1] + seconds
        self._commits = self._rounds = None

    def take(self, result: Result) -> None:
        """Add a result's totals, losses and position. Findings are counted separately, when they are reported."""
        self.totals.add(result.totals)
        self.losses.update(loss.kind for loss in result.losses)
        if isinstance(result, StreamResult):
            _, late = self.partitions.get(result.position.partition, (0, 0.0))
            late = round(max(0.0, self.wall() - result.latest / 1000), 3) if result.latest else late
            self.partitions[result.position.partition] = result.position.offset, late

    def poll(self) -> None:
        """Record which rounds have begun or ended. Call it about once a second."""
        if self._rounds is None:
            return
        now = self.clock()
        for index, target in self._targets.items():
            if self._rounds.running(index):
                target.began = now if target.began is None else target.began
            elif target.began is not None:
                target.took, target.began, target.ended_at = now - target.began, None, self.wall()
                target.rounds += 1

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
        page.one("gossip_targets", "gauge", "Targets that are followed.", len(self._targets))
        page.one("gossip_targets_absent", "gauge", "Targets of the settings that are not there.", self.absent)
        page.one("gossip_units_total", "counter", "Units scanned.", self.totals.units)
        page.one("gossip_documents_total", "counter", "Documents scanned.", self.totals.documents)
        page.one("gossip_scanned_bytes_total", "counter", "Bytes of content scanned.", self.totals.bytes)
        page.counted("gossip_findings_total", "New findings, by level.", "level", self.findings)
        page.counted("gossip_losses_total", "What should have been scanned and was not, by kind.", "kind", self.losses)
        page.counted("gossip_skipped_total", "Documents left out by policy, by reason.", "reason", self.totals.skipped)
        self._commit_page(page)
        self._target_page(page)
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

    def _target_page(self, page: _Page) -> None:
        now, targets = self.clock(), list(self._targets.values())
        lags = {t.label: 0.0 if t.began is None else round(now - t.began, 3) for t in targets}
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
        labelled = targets if len(targets) <= TARGETS_LABELLED_MAX else []
        for name, what, value in (
            ("gossip_target_lag_seconds", "Seconds since the round under way began; 0: up to date.", _lag(lags)),
            ("gossip_target_round_seconds", "What the last round took.", lambda t: round(t.took, 3)),
            ("gossip_target_round_timestamp_seconds", "When the last round ended.", lambda t: t.ended_at),
        ):
            page.add(name, "gauge", what, {(("target", t.label),): value(t) for t in labelled})
        rounds = {(("target", t.label),): t.rounds for t in labelled}
        page.add("gossip_target_rounds_total", "counter", "Rounds that found something changed.", rounds)


def _lag(lags: Mapping[str, float]) -> Callable[[_Target], float]:
    return lambda target: lags[target.label]


class _Page:
    """Builds the text of a page from metric families."""

    def __init__(self) -> None:
        self._lines: list[str] = []

    def one(self, name: str, kind: str, what: str, value: float) -> None:
        """A family of one sample without labels."""
        self.add(name, kind, what, {(): value})

    def counted(self, name: str, what: str, label: str, counts: Mapping[str, int]) -> None:
        """A family of counters with one label."""
        self.add(name, "counter", what, {((label, key),): count for key, count in sorted(counts.items())})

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
