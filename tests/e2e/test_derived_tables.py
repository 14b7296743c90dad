"""Another program finds current rows in the lake while a watch runs."""

from random import Random

from gossip.connectors.lake.location import location
from tests.support import tokens
from tests.support.derived import computed, stored
from tests.support.watching import Watching


def test_a_watch_updates_the_tables_while_it_runs_and_when_it_ends(tmp_path):
    """Its first update comes after some seconds."""
    folder, config, lake = tmp_path / "files", tmp_path / "watch.yaml", tmp_path / "run/state/lake"
    folder.mkdir()
    (folder / "a.ini").write_bytes(b"token = " + tokens.github(Random(1)))
    config.write_text(f"interval: 1s\ntargets: [{folder}]\n")
    place = location(str(lake))

    def paths():
        exists = any(lake.glob("findings/_delta_log/*.json"))
        return sorted(row["first_path"] for row in stored(place, ["findings"])["findings"]) if exists else []

    with Watching(tmp_path / "run", config) as watch:
        watch.until(lambda _: paths() == ["a.ini"])
        (folder / "b.ini").write_bytes(b"token = " + tokens.github(Random(2)))
        watch.until(lambda _: len(watch.findings) == 2)
        assert watch.stop() == 0
    assert paths() == ["a.ini", "b.ini"]
    assert stored(place) == computed(place)
