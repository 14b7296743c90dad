"""What a page of findings costs: `python -m tests.bench.report [FINDINGS]`.

It prints the size of the page, the time to build it, and the times to open and to use it in headless Chromium. Every
occurrence is a finding of its own, which is the worst case. Paths, commits, authors and dates all differ, so that
little can be compressed. The default of 100,000 findings gives 5,000 targets and 300 teams.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from random import Random
from statistics import median
from typing import TYPE_CHECKING

import psutil

from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.location import location
from gossip.connectors.lake.target_changes import record_changes
from gossip.connectors.lake.triage import record_verdicts
from gossip.schemas.ledger import Event
from gossip.schemas.target_changes import LABELLED, TargetChange
from gossip.schemas.triage import Verdict
from tests.support.browser import chromium, complaints, opened
from tests.support.lake import digest, finding, shard, unit

if TYPE_CHECKING:
    from collections.abc import Callable

    from selenium.webdriver import Chrome

    from gossip.schemas.finding import Finding

FINDINGS_PER_TARGET = 20
TEAMS = 300
RULES = 80
PEOPLE = 300
DAYS = 1500
ROUNDS = 3
NOW = datetime.now(UTC)
_LEVELS = (("high", 8), ("medium", 5), ("low", 2))
_WORDS = ("api", "app", "auth", "billing", "build", "core", "data", "docs", "infra", "jobs", "lib", "mail", "web")
_TEAMS = ("payments", "platform", "search", "mobile", "identity", "analytics")
_RULES = ("generic-api-key", "github-pat", "aws-access-key-id", "slack-user-token", "npm-access-token", "private-key")
_LISTS = {"choose a team": "#choices select", "group otherwise": "#by", "choose a period": "#span"}
_CHOOSE = """
const [selector, index, done] = arguments, list = document.querySelector(selector), began = performance.now();
list.selectedIndex = index;
list.dispatchEvent(new Event("change"));
requestAnimationFrame(() => setTimeout(() => done(performance.now() - began)));
"""


def _name(words: tuple[str, ...], number: int) -> str:
    turn, at = divmod(number, len(words))
    return f"{words[at]}-{turn}" if turn else words[at]


def _finding(number: int, target: str, draw: Random) -> Finding:
    """The first finding of each target has a secret that other targets have too."""
    secret = number if number % FINDINGS_PER_TARGET else -int(draw.paretovariate(0.5))
    level, confidence = _LEVELS[secret % 7 % 3]
    person = draw.randrange(PEOPLE)
    return finding(
        number,
        secret_hash=digest("secret", secret),
        rule_id=_name(_RULES, int(RULES * Random(secret).random() ** 3)),
        level=level,
        confidence=confidence,
        preview=f"{digest(secret)[:4]}...({secret % 60 + 8})",
        target=target,
        path="/".join(draw.choices(_WORDS, k=3)) + f"/{digest(number)[:8]}.py",
        author=f"Person {person}",
        email=f"person{person}@example.com",
        date=(NOW - timedelta(days=DAYS * draw.random())).isoformat(timespec="seconds"),
        role="code",
    )


def fill(folder: Path, findings: int, teams: int = TEAMS) -> None:
    """Write the lake of a company, with labels, owners, removals, fixes, and some targets that cannot be read."""
    draw, place = Random(1), location(str(folder))
    writer, labels, verdicts, failures = shard(folder, clock=partial(datetime.now, UTC)), [], [], []
    for number, first in enumerate(range(0, findings, FINDINGS_PER_TARGET)):
        target = f"github.com/example/{_name(_WORDS, number)}"
        team = _name(_TEAMS, number if number < teams else int(teams * draw.random() ** 2))
        labels.append(TargetChange(LABELLED, digest(target), target, [f"team={team}", f"tier={number % 3 + 1}"]))
        found, events = [_finding(first + n, target, draw) for n in range(FINDINGS_PER_TARGET)], []
        for one in found:
            event = partial(Event, finding_id=one.finding_id, occurrence_id=one.occurrence_id)
            removed = datetime.fromisoformat(one.date) + timedelta(days=draw.lognormvariate(3, 2))
            fixed = removed + timedelta(days=draw.lognormvariate(3, 1.5))
            gone = removed < NOW and draw.random() < 0.8
            events.append(event("absent" if gone else "present"))
            events += [event("removed", commit="c", date=removed.isoformat())] * gone
            events.append(event("owned", occurrence_id="", tags=(f"@example/{team}",)))
            if gone and fixed < NOW and draw.random() < 0.6:
                verdicts.append(Verdict(one.finding_id, "fixed", "Ann", fixed))
        own = partial(unit, target=target, target_id=digest(target))
        writer.add(own(first, found, documents=draw.randrange(9000)))
        writer.add(own(first + 1, [], kind="head", events=events))
        if number % 17 == 7:
            failure = {"outcome": "failed_retryable", "code": "unreadable", "detail": "login refused"}
            failures.append(own(first + 2, [], kind="access", **failure))
    writer.commit()
    for failed in failures:
        writer.add(failed)
    writer.commit()
    record_changes(place, lambda _catalog: labels)
    record_verdicts(place, verdicts)
    update(place)


def _measured(browser: Chrome, act: Callable[[int], float]) -> str:
    """The median time that an action reports, and the mean CPU time of all the browser's processes."""

    def spent() -> float:
        processes = psutil.Process(browser.service.process.pid).children(recursive=True)
        return sum(sum(process.cpu_times()[:4]) for process in processes)

    before = spent()
    wall = median(act(number + 1) for number in range(ROUNDS))
    return f"{wall:.0f} ms (CPU {1000 * (spent() - before) / ROUNDS:.0f} ms)"


def measure(folder: Path) -> None:
    """Print the costs of a lake's page."""
    page, before = folder / "report.html", os.times()
    subprocess.run([sys.executable, "-m", "gossip", "report", "--lake", folder, "-o", page], check=True)
    after = os.times()
    wall, cpu = after.elapsed - before.elapsed, sum(after[2:4]) - sum(before[2:4])
    print(f"{page.stat().st_size / 1e6:.1f} MB, built in {wall:.1f} s (CPU {cpu:.1f} s)")
    with chromium() as browser:
        print("open:", _measured(browser, lambda _: opened(browser, page.as_uri())))
        for name, selector in _LISTS.items():
            choose = partial(browser.execute_async_script, _CHOOSE, selector)
            print(f"{name}:", _measured(browser, choose))
            choose(0)
        assert complaints(browser) == []


def main(findings: int) -> None:
    """Make a lake, and measure its page."""
    with tempfile.TemporaryDirectory() as name:
        fill(Path(name), findings)
        measure(Path(name))


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 100_000)
