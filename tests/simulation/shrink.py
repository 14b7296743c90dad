"""Makes a failing scenario small: whatever can be left out, or be as usual, without the same check holding again, is."""

from __future__ import annotations

import time
from dataclasses import fields, replace
from typing import TYPE_CHECKING

from tests.simulation.scenario import Put, Scan, Scenario

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.simulation.scenario import Step

SECONDS_MAX = 60.0


def shrunk(scenario: Scenario, fails: Callable[[Scenario], bool]) -> Scenario:
    """The smallest scenario that is found, and for which `fails` still says yes."""
    end = time.monotonic() + SECONDS_MAX
    smaller = True
    while smaller:
        smaller = False
        for candidate in _simpler(scenario):
            if time.monotonic() > end:
                return scenario
            if fails(candidate):
                scenario, smaller = candidate, True
                break
    return scenario


def _simpler(scenario: Scenario) -> Iterator[Scenario]:
    """Scenarios with one thing less, the largest ones first."""
    steps = scenario.steps
    for size in (8, 4, 2, 1):
        for at in range(0, len(steps), size):
            yield replace(scenario, steps=steps[:at] + steps[at + size :])
    for at, step in enumerate(steps):
        for simpler in _usual(step):
            yield replace(scenario, steps=(*steps[:at], simpler, *steps[at + 1 :]))
    if scenario.events:
        yield replace(scenario, events=False)
    if scenario.watched:
        yield replace(scenario, watched=False)
    if scenario.resume != "latest":
        yield replace(scenario, resume="latest")
    if scenario.shards > 1:
        yield replace(scenario, shards=1)
    if len(scenario.targets) > 1 and all(step.target == 0 for step in steps if isinstance(step, Put)):
        yield replace(scenario, targets=scenario.targets[0])


def _usual(step: Step) -> Iterator[Step]:
    for field in fields(step):
        value, usual = getattr(step, field.name), field.default
        if value == usual:
            continue
        if isinstance(value, tuple):
            yield from (replace(step, **{field.name: value[:at] + value[at + 1 :]}) for at in range(len(value)))
            continue
        yield replace(step, **{field.name: usual})
        if field.name == "seed":
            yield from (replace(step, seed=seed) for seed in range(1, 9) if seed < value)
        elif isinstance(value, int) and value > 1 and isinstance(step, Scan):
            yield replace(step, **{field.name: value // 2})
