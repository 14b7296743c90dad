"""Lease managers of machines whose planners the test plays, by a clock that it moves."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.leases import Leases
from gossip.connectors.share.records import ShardRecord, machine_id, read_shard, write_shard
from gossip.flows.share.lease_manager import ANNOUNCED_MAX, LeaseManager, Workload
from gossip.operators.rounds import Assignment, Assignments, Rounds
from gossip.schemas.units import Target

LEASE, WINDOW, TARGETS = 60.0, 3, 40


class World:
    """One shard of forty targets, and the machines that come to it."""

    def __init__(self, folder: Path) -> None:
        self.store, self.now, self.machines = FolderStore(str(folder)), 1000.0, 0

    def machine(self) -> LeaseManager:
        """The next one; the leases of the last have ended."""
        self.now, self.machines = self.now + 2 * LEASE, self.machines + 1
        self.rounds, self.assignments, self.changes = Rounds(TARGETS), Assignments(TARGETS, 1, once=True), 0
        self.running: list[int] = []
        targets = [Target("git", "", f"r{index:02d}", index=index) for index in range(TARGETS)]
        leases = Leases(self.store, self.machines, LEASE, lambda: self.now)
        work = Workload({0: targets}, self.rounds, self.assignments, WINDOW, LEASE)
        self.manager = LeaseManager(machine_id(self.machines), leases, work, lambda: self.now)
        return self.manager

    def step(self) -> list[int]:
        """End what runs, let the lease manager go on, and begin what it gives; returns that."""
        for index in self.running:
            self.rounds.end(index)
        self.now += 2
        self.manager.step()
        for recovery in self.manager._recovering.values():
            recovery.result()
        self.changes, given = self.assignments.since(self.changes)
        self.running = list(given)
        for index in self.running:
            assert self.assignments.may_begin(index), "else the lease manager would wait for ever"
            self.rounds.begin(index)
        return self.running

    def until_death(self, killer: int | None) -> list[list[int]]:
        """What a new machine begins, step by step, until it begins the killer or all is done."""
        manager, steps = self.machine(), []
        while not manager.finished:
            if begun := self.step():
                steps.append(begun)
                assert {f"r{index:02d}" for index in begun} <= set(self.record().under_way), "written down first"
            if killer in begun and self.assignments.of(killer) is not Assignment.PARKED:
                break
        return steps

    def record(self) -> ShardRecord:
        """As it is stored."""
        return read_shard(self.store, 0)[0]


@pytest.fixture
def world(tmp_path: Path) -> World:
    """With an empty store."""
    return World(tmp_path)


def test_each_target_has_one_assignment(world: World) -> None:
    """In order, and few at a time; the record is written once for many."""
    steps = world.until_death(None)
    assert [index for step in steps for index in step] == list(range(TARGETS))
    assert (len(steps[0]), max(map(len, steps)) < ANNOUNCED_MAX + WINDOW) == (WINDOW, True)
    assert int(read_shard(world.store, 0)[1]) <= TARGETS // WINDOW // 2


def test_the_next_holder_goes_on_from_the_cursor(world: World) -> None:
    """What has ended before the last renewal is not fetched again."""
    manager = world.machine()
    ended = world.step() + world.step()
    running = world.step()
    manager.renew()
    assert [index for step in world.until_death(None) for index in step] == list(range(len(ended), TARGETS))
    assert (running[0], world.record().deaths, world.record().parked) == (len(ended), {}, {})


@pytest.mark.parametrize("killer", [0, 1, 17, 39])
def test_a_killer_is_parked_after_three_deaths(killer: int, world: World) -> None:
    """The third time it runs alone; those that were beside it are scanned."""
    lives = [world.until_death(killer) for _ in range(4)]
    assert (lives[2][-1], world.manager.finished) == ([killer], True)
    assert (list(world.record().parked), world.record().deaths) == ([f"r{killer:02d}"], {})
    assert {index for life in lives for step in life for index in step} == set(range(TARGETS))


def test_an_innocent_between_two_suspects(world: World) -> None:
    """Each suspect has the machine to itself, and what lies between them is not held back."""
    write_shard(world.store, replace(ShardRecord.new(0), deaths={"r00": 2, "r02": 2}), None)
    assert world.until_death(None)[:3] == [[0], [1], [2]]
    assert (world.record().deaths, world.record().parked) == ({}, {})


def test_assignments_are_not_missed_by_a_slow_planner() -> None:
    """Where the ring has turned, it looks at all targets."""
    assignments = Assignments(3, 1, once=False)
    assignments.give(2, Assignment.FIRST)
    assert [list(assignments.since(changes)[1]) for changes in (0, 1)] == [[2], []]
    for _ in range(6):
        assignments.give(1, Assignment.NONE)
    assert [list(assignments.since(changes)[1]) for changes in (0, 1)] == [[0, 1, 2], [1]]
