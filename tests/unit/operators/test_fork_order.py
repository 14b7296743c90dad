"""Which members of a family wait for which, and whose mirrors are kept."""

from itertools import count, product
from types import SimpleNamespace

from gossip.flows.targets.fetch_order import FetchOrder
from gossip.flows.targets.forks import LENDERS_KEPT_MAX, KeptLenders, family_options
from gossip.operators.fork_order import LENDER_SECONDS, ForkOrder
from gossip.operators.rounds import Assigned, Assignment, Assignments, Polled, Rounds
from gossip.operators.target_list import TargetList
from gossip.schemas.repositories import Listing, Repository
from gossip.schemas.units import Target


def targets_of(*parents):
    """Targets whose ids are their indexes, given the id of each one's parent."""
    listed = tuple(Repository(str(at), "", str(at), parent_id=str(parent)) for at, parent in enumerate(parents))
    options = family_options(Listing("", "host", listed))
    return [Target("git", one.id, one.id, tuple(options[one.id].items()), int(one.id)) for one in listed]


def mirrors_of(*parents, fetched=()):
    """A poller of such targets."""
    return SimpleNamespace(targets=TargetList(targets_of(*parents)), has_mirror=lambda one: one.index in fetched)


def test_each_target_is_fetched_once_even_if_parents_form_a_circle_or_fail():
    """All listings of four repositories are tried."""
    for *parents, failed in product(*[("", "elsewhere", 0, 1, 2, 3)] * 4, (False, True)):
        order = FetchOrder(targets_of(*parents))
        ready, done = [index for index in range(4) if not order.waits(index)], []
        while ready:
            done.append(ready.pop())
            order.fetched(done[-1])
            ready += order.ready_after(done[-1], failed=failed)
        assert sorted(done) == [0, 1, 2, 3]
        assert not any(map(order.lends, done))


def test_a_watch_takes_one_generation_after_the_other():
    """A round that has lost something ends the wait too."""
    rounds = Rounds(4)
    order = ForkOrder(Polled(rounds, bytes), mirrors_of(1, 2, "", ""), lambda: 0)
    assert [*map(order.waits, range(4))] == [True, True, False, False]
    rounds.begin(2)
    rounds.set_fetching(2, on=False)
    assert [*map(order.waits, range(2))] == [True, True]
    rounds.end(2, lost=True)
    assert [*map(order.waits, range(2))] == [True, False]


def test_a_fork_waits_only_briefly_for_a_parent_that_is_not_due():
    """After a restart, the parent may have its next poll in an hour."""
    order = ForkOrder(Polled(Rounds(2), bytes), mirrors_of("", 0), iter((0, LENDER_SECONDS)).__next__)
    assert [order.waits(1), order.waits(1)] == [True, False]


def test_in_a_share_a_fork_waits_only_for_what_may_begin_on_its_machine():
    """The parent is assigned late, so the first fork takes its place."""
    assignments, fetched = Assignments(3, 1, once=True), []
    order = ForkOrder(Assigned(Rounds(3), bytes, assignments), mirrors_of("", 0, 0, fetched=fetched), count().__next__)
    for index in (1, 2):
        assignments.give(index, Assignment.FIRST)
    assert [*map(order.waits, (1, 2, 1, 2))] == [True, True, False, True]
    fetched.append(1)
    assignments.give(0, Assignment.FIRST)
    assert [*map(order.waits, (0, 0, 1))] == [True, True, False]
    assignments.hold_back(but=2)
    assert not order.waits(2)


def test_a_share_keeps_one_mirror_of_a_few_families():
    """It prefers the parent's, and deletes it after the last member."""
    kept = KeptLenders(targets_of("", 0, 0, ""))
    assert [*map(kept.unneeded_after, (1, 3, 0, 2))] == [set(), {3}, {1}, {0, 2}]
    many = LENDERS_KEPT_MAX + 1
    kept = KeptLenders(targets_of(*[""] * many, *range(many)))
    assert [*map(kept.unneeded_after, range(many))] == [*[set()] * LENDERS_KEPT_MAX, {0}]


def test_a_family_may_be_spread_over_organisations():
    """Each of three owners has forked the repository of the one before."""
    chain = [Repository(own, "", own, parent_id=parent) for own, parent in (("a", ""), ("b", "a"), ("c", "b"))]
    apart = family_options(*(Listing("", "host", (one,)) for one in chain))
    assert apart == family_options(Listing("", "host", tuple(chain)))
    assert [len(one["ancestry"].split()) for one in apart.values()] == [1, 2, 3]
