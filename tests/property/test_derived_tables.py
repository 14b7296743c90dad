"""After any sequence of changes, the derived tables equal their views. Before an update, Gossip's answers do."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import count
from random import Random
from unittest.mock import patch

import pytest

from gossip.connectors.lake import maintain
from gossip.connectors.lake.derived import findings, rewriting
from gossip.connectors.lake.derived.stored import StoredTable
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.health import record_health
from gossip.connectors.lake.location import location
from gossip.connectors.lake.shard import HOOK_POINTS
from gossip.connectors.lake.target_changes import record_changes
from gossip.connectors.lake.triage import record_verdicts
from gossip.schemas.health import Health
from gossip.schemas.ledger import Event
from gossip.schemas.live import VerificationResult
from gossip.schemas.target_changes import TargetChange
from gossip.schemas.triage import STATUSES, Verdict
from tests.support.derived import answered, computed, stored
from tests.support.lake import START, Clock, asking, context, digest, finding, record_askings, shard, unit

SEEDS = int(os.environ.get("GOSSIP_TEST_SEEDS", "2"))
TARGETS, RULES, SECRETS = ("app", "web", "api"), ("token", "generic"), 8


class KilledError(Exception):
    """Stands for the end of a process."""


class _Lake:
    """Each public method makes one kind of change."""

    def __init__(self, folder, seed):
        self.folder, self.place, self.random = folder, location(str(folder)), Random(seed)
        self.numbers, self.clock, self.found = count(), Clock(), []

    def _commit(self, target, found=(), events=(), **options):
        number = next(self.numbers)
        writer = shard(self.place, f"lane-{target}", clock=self.clock, context=context(f"run-{number}"), **options)
        writer.add(unit(number, list(found), target=target, target_id=digest(target), events=list(events)))
        writer.commit()

    def _finding(self, target, secret=None, **changes):
        rule, secret = self.random.choice(RULES), secret or self.random.randrange(SECRETS)
        ids = {"finding_id": digest(target, rule, secret), "rule_id": rule, "rule_fingerprint": digest(rule)}
        self.found.append(finding(next(self.numbers), secret=secret, target=target, **ids, **changes))
        return self.found[-1]

    def _decide(self, status, until=None):
        verdict = Verdict(self.random.choice(self.found).finding_id, status, "Ann", START, "why", until)
        record_verdicts(self.place, [verdict])

    def scan(self, **options):
        target = self.random.choice(TARGETS)
        self._commit(target, [self._finding(target) for _ in range(self.random.randint(1, 6))], **options)

    def new_secret(self):
        self._commit("app", [self._finding("app", SECRETS + next(self.numbers))])

    def presence(self):
        target = self.random.choice(self.found).target
        own = [one for one in self.found if one.target == target]
        kinds = self.random.choices(["present", "absent"], k=len(own))
        events = [Event(kind, "", "", one.finding_id, one.occurrence_id) for kind, one in zip(kinds, own, strict=True)]
        self._commit(target, events=events)

    def removal(self):
        """All secrets of a target leave the head. Then their branches change while the head stays."""
        target = self.random.choice(self.found).target
        ids = [("", "", one.finding_id, one.occurrence_id) for one in self.found if one.target == target]
        kinds = [("on_branch", {"path": "refs/heads/next"}), ("removed", {"commit": "c1", "date": START.isoformat()})]

        def removals():
            chosen = self.random.choices([*kinds, ("removed", {})], k=len(ids))
            return [Event(kind, *one, **fields) for one, (kind, fields) in zip(ids, chosen, strict=True)]

        self._commit(target, events=[*(Event("absent", *one) for one in ids), *removals()])
        update(self.place)
        self._commit(target, events=removals())

    def owners(self):
        for one in self.random.sample(self.found, 2):
            for names in (("@ann", "@bob"), self.random.choice([(), ("@eve",)])):
                update(self.place)
                self._commit(one.target, events=[Event("owned", finding_id=one.finding_id, tags=names)])

    def decision(self):
        self._decide(self.random.choice(STATUSES))

    def expiry(self):
        end = datetime.now(UTC) + timedelta(seconds=1.5)
        self._decide("accepted", end)
        update(self.place)
        time.sleep(max(0, end.timestamp() - time.time()))

    def verification(self):
        said = VerificationResult(self.random.choice(["live", "revoked", "unclear"]))
        record_askings(self.folder, *(asking(one, said, 1) for one in self.random.sample(range(SECRETS), 3)))

    def removed_rule(self):
        one, kind = self.random.choice(self.found), self.random.choice(["retracted", "retracted", "restored"])
        self._commit(one.target, events=[Event(kind, one.rule_id, one.rule_fingerprint)])

    def changed_rule(self):
        """The rule now captures other text, and the decision on the earlier form follows."""
        old = self.random.choice(self.found)
        self._commit(old.target, [self._finding(old.target, SECRETS + next(self.numbers), former_id=old.finding_id)])
        update(self.place)
        record_verdicts(self.place, [Verdict(old.finding_id, "false", "Bob", START, "why")])

    def health(self):
        """One target is found unchanged, one fails, and one has never been opened."""
        (read, failed), now = self.random.sample(TARGETS, 2), self.clock().timestamp()
        known = {read: Health(digest(read)).read(now), failed: Health(digest(failed)).failed(now, "no answer")}
        record_health(self.place, "default", known | {"mount": Health()})

    def killed_commit(self):
        def hook(point):
            if point == last:
                raise KilledError

        last = self.random.choice(HOOK_POINTS[1:])
        with pytest.raises(KilledError):
            self.scan(hook=hook)

    def killed_update(self):
        def commit(table, *arguments):
            if table.name == last:
                raise KilledError
            original(table, *arguments)

        self.scan()
        original, last = StoredTable.commit, self.random.choice(["findings", "secrets", "targets"])
        with patch.object(StoredTable, "commit", commit), suppress(KilledError):
            update(self.place)

    def two_machines(self):
        def machine(one):
            self._commit(one.target, [one])
            update(location(str(self.folder)))

        with ThreadPoolExecutor() as pool:
            list(pool.map(machine, [self._finding(target) for target in TARGETS[:2]]))
        assert stored(self.place) == computed(self.place)

    def target_changes(self):
        one, other = self.random.sample(TARGETS, 2)
        changes = [
            TargetChange("labelled", digest(one), one, labels=["team=a=b"]),
            TargetChange("renamed", digest(one), "shop"),
            TargetChange("retired", digest(one), "shop"),
            TargetChange("merged", digest(other), "shop", merged_into=digest(one)),
            *(TargetChange("moved", digest(other), "shop", secret_hash=digest("secret", n)) for n in range(4)),
        ]
        record_changes(self.place, lambda _catalog: changes)

    def vacuum(self):
        self.scan()
        maintain.compact(self.place)
        maintain.vacuum(self.place, retention_hours=0, force=True)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_tables_equal_their_views(tmp_path, monkeypatch, seed):
    """Each kind of change is made once, in random order. Files and portions have only a few rows."""
    monkeypatch.setattr(rewriting, "FILE_ROWS_MIN", 3)
    monkeypatch.setattr(rewriting, "FILE_ROWS_MAX", 6)
    monkeypatch.setattr(rewriting, "TINY_ROWS", 1)
    monkeypatch.setattr(findings, "PORTION_ROWS", 12)
    lake, changes = _Lake(tmp_path, seed), [name for name in vars(_Lake) if not name.startswith("_")]
    for _ in range(5):
        lake.scan()
    update(lake.place)
    for change in lake.random.sample(changes, len(changes)):
        getattr(lake, change)()
        expected = computed(lake.place)
        assert answered(lake.place, ["secrets"])["secrets"] == expected["secrets"], change
        update(lake.place)
        assert stored(lake.place) == expected, change
