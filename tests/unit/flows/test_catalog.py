"""When labels are recorded, which id a name has after renames, and what concurrent writers do."""

from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.target_changes import read_catalog, record_changes
from gossip.connectors.state.folder import open_state
from gossip.flows.findings.target_changes import renaming
from gossip.flows.run.catalog import catalogued
from gossip.flows.run.config import scan_config
from gossip.flows.targets.ids import item_named
from gossip.flows.targets.labels import Listed
from gossip.schemas.errors import MisuseError
from tests.support.lake_store import BUCKET, LakeStore, options_of

APP, SHOP, WEB = (f"https://github.com/acme/{name}" for name in ("app", "shop", "web"))


@pytest.fixture
def state(tmp_path):
    """Return a state without a lake."""
    return open_state(str(tmp_path))


def _labels(state, *listed):
    return catalogued(scan_config([APP]), state, listed, forks=False).labels.get(APP, {})


def _id(state, name):
    return item_named(catalogued(scan_config([name]), state, forks=False).config.targets[0]).hex()


def _rename(state, scanned, old, new, *, merge=False, **options):
    return record_changes(state.lake, partial(renaming, scanned, old, new, merge=merge), **options)


def test_labels_are_recorded_when_they_change(state):
    """Only the list that gave the labels removes them by leaving them out."""
    for listed, expected in [
        ([Listed(APP, {}, "all")], {}),
        ([Listed(APP, {"team": "a", "tier": "1"}, "all")], {"team": "a", "tier": "1"}),
        ([Listed(APP, {"tier": "1", "team": "a"}, "all")], {"team": "a", "tier": "1"}),
        ([Listed(APP, {"team": "b", "tier": ""}, "all")], {"team": "b"}),
        ([], {"team": "b"}),
        ([Listed(APP, {}, "some")], {"team": "b"}),
        ([Listed(APP, {}, "all")], {}),
        ([Listed(APP, {}, "all")], {}),
    ]:
        assert _labels(state, *listed) == expected
    assert [one.labels for one in read_catalog(state.lake).changes] == [["team=a", "tier=1"], ["team=b"], []]


@pytest.mark.parametrize("copy", ["{", "[]", '{"format": 2}'])
def test_an_unchanged_catalog_opens_no_table(state, monkeypatch, copy):
    """The state's copy is used, after one that cannot be read has been made again."""
    listed = Listed(APP, {"team": "a"}, "all")
    _labels(state, listed)
    Path(state.folder, "catalog.json").write_text(copy)
    assert _labels(state) == {"team": "a"}
    monkeypatch.delattr(Location, "table")
    assert _labels(state, listed) == {"team": "a"}


def test_a_name_is_given_to_another_target(state):
    """A former name is free without a merge, and all spellings of a name follow a rename."""
    app, web = scanned = {_id(state, name): name for name in (APP, WEB)}
    _rename(state, scanned, APP, SHOP)
    assert _rename(state, scanned, APP, SHOP) == []
    assert [_id(state, name) for name in (APP, "git@github.com:Acme/Shop.git", WEB)] == [app, app, web]
    _rename(state, scanned, web[:8], APP)
    assert [_id(state, name) for name in (APP, SHOP, WEB)] == [web, app, web]


def test_a_target_is_merged_twice(state):
    """All three names lead to the oldest target."""
    app, _, _ = scanned = {_id(state, name): name for name in (APP, SHOP, WEB)}
    _rename(state, scanned, SHOP, WEB, merge=True)
    _rename(state, scanned, APP, WEB, merge=True)
    assert [_id(state, name) for name in (APP, SHOP, WEB)] == [app] * 3
    assert list(read_catalog(state.lake).merged.values()) == [app] * 2


def test_two_machines_take_one_name_in_a_bucket(state):
    """The writer that loses the race sees the other's rename, and is refused."""
    with LakeStore() as store:
        state = replace(state, lake=location(f"s3://{BUCKET}/lake", options_of(store.port)))
        app, web = scanned = {_id(state, name): name for name in (APP, WEB)}
        with pytest.raises(MisuseError, match="already scanned"):
            _rename(state, scanned, APP, SHOP, hook=lambda _point: _rename(state, scanned, WEB, SHOP))
        assert [_id(state, name) for name in (APP, SHOP)] == [app, web]
