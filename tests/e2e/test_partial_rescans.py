"""A change of options retracts only the findings in those parts of a repository that are read again."""

from __future__ import annotations

from tests.support.provider import Desk, lines_of, tokens
from tests.support.tracker import Tracker

LINES = [lines_of([secret]) for secret in tokens(8)]


def test_omitted_old_expired_and_edited_content_keeps_its_findings(tmp_path):
    """The excluded items are retracted by the first scan that chooses them."""
    desk = Desk(tmp_path)
    with Tracker() as tracker:

        def retracted(parts, *words):
            ran = desk.run("scan", "-j", "1", "-f", "jsonl", "--state", desk.state, tracker.url(parts), *words)
            states = dict(desk.rows("SELECT first_path, state FROM findings"))
            assert len(states) == 8, ran.err
            return ran.code, sorted(path for path, state in states.items() if state == "retracted")

        for number, part in enumerate(("issues", "issues", "issues", "releases", "releases"), 1):
            tracker.add(part, number, body=LINES[number])
        tracker.log(6, LINES[6].encode())
        tracker.log(9, LINES[7].encode())
        tracker.artefact(8, LINES[0].encode())
        assert retracted("issues,releases,logs,artefacts") == (1, [])
        tracker.add("issues", 3, 0, body="Removed")
        tracker.artefact(8, b"", expired=True)
        del tracker.objects["actions/jobs/6/logs"]
        options = "--exclude", "[249]"
        assert retracted("issues,logs&since=1s", *options) == (0, ["issues/2"])
        assert retracted("logs,artefacts", *options) == (0, ["issues/2", "logs/7/1/9"])
        assert retracted("releases,logs", *options) == (0, ["issues/2", "logs/7/1/9", "releases/4"])
