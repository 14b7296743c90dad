"""What a page of findings costs: `python -m tests.bench.report [OCCURRENCES]` prints its size, seconds to build it, and
milliseconds to open it in headless Chromium: until the table is painted, and the CPU time of all its processes.

Two lakes: every secret in twenty places, and every occurrence a secret of its own, which is the worst case. Paths,
commits, authors and dates all differ, so that little can be compressed.
"""

from __future__ import annotations

import random
import sys
import tempfile
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import psutil

from gossip.schemas.ledger import Event
from gossip.schemas.summary import Loss
from tests.bench.findings import timed
from tests.support.browser import chromium, opened
from tests.support.lake import START, digest, finding, shard, unit

if TYPE_CHECKING:
    from selenium.webdriver import Chrome

FINDINGS_PER_UNIT = 1000
TARGETS = 12
RULES = 80
PEOPLE = 300
DAYS = 2500
ROUNDS = 5
_LEVELS = (("high", 8), ("medium", 5), ("low", 2))
_WORDS = (
    "api",
    "app",
    "auth",
    "billing",
    "build",
    "core",
    "data",
    "docs",
    "infra",
    "jobs",
    "lib",
    "mail",
    "ops",
    "web",
)


def fill(folder: Path, occurrences: int, places: int) -> None:
    """A lake of so many occurrences, `places` of each secret."""
    draw = random.Random(places)
    writer = shard(folder)
    for number in range(occurrences // FINDINGS_PER_UNIT):
        found = []
        target = f"github.com/example/{_WORDS[number % TARGETS]}"
        for n in range(number * FINDINGS_PER_UNIT, (number + 1) * FINDINGS_PER_UNIT):
            secret = n // places
            level, confidence = _LEVELS[secret % 7 % 3]
            person = draw.randrange(PEOPLE)
            day = START - timedelta(days=DAYS * draw.random() ** 2, seconds=draw.randrange(86400))
            found.append(
                finding(
                    n,
                    secret=secret,
                    rule_id=f"rule-{int(RULES * random.Random(secret).random() ** 3)}",
                    level=level,
                    confidence=confidence,
                    preview=f"{digest(secret)[:4]}...({secret % 60 + 8})",
                    target=target,
                    path="/".join(draw.choices(_WORDS, k=3)) + f"/{digest(n)[:8]}.py",
                    author=f"Person {person}",
                    email=f"person{person}@example.com",
                    date=day.isoformat(),
                )
            )
        heads = [
            Event("absent" if n % 3 else "present", finding_id=f.finding_id, occurrence_id=f.occurrence_id, commit="c")
            for n, f in enumerate(found)
        ]
        losses = [Loss("too-large", f"object {number}")] if number % 10 == 0 else []
        writer.add(unit(number, found, events=heads, target=target, target_id=digest(target), losses=losses))
    writer.commit()


def opening(browser: Chrome, url: str) -> tuple[float, float]:
    """Milliseconds to open a page, by the clock and of CPU."""

    def spent() -> float:
        processes = psutil.Process(browser.service.process.pid).children(recursive=True)
        return sum(sum(process.cpu_times()[:2]) for process in processes)

    before = spent()
    wall = opened(browser, url)
    return wall, 1000 * (spent() - before)


def main(occurrences: int) -> None:
    """Print a line for each lake."""
    for places in (20, 1):
        with tempfile.TemporaryDirectory() as name, chromium() as browser:
            fill(Path(name), occurrences, places)
            page = Path(name) / "report.html"
            wall, cpu = timed("report", "--lake", name, "-o", str(page), code=0)
            times = [opening(browser, page.as_uri()) for _ in range(ROUNDS)]
            walls, cpus = (sorted(one) for one in zip(*times, strict=True))
            print(
                f"{occurrences} occurrences of {occurrences // places} secrets: {page.stat().st_size / 1e6:.1f} MB, "
                f"built in {wall:.1f} s (CPU {cpu:.1f} s), open in {walls[ROUNDS // 2]:.0f} ms ({walls[0]:.0f} to "
                f"{walls[-1]:.0f}; CPU {cpus[ROUNDS // 2]:.0f} ms)"
            )


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 100_000)
