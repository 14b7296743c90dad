"""Labels in lists of targets and in the watch file."""

import pytest

from gossip.flows.targets.labels import Listed
from gossip.flows.targets.lists import read_list
from gossip.flows.targets.naming import by_target_name, targets_of
from gossip.schemas.errors import MisuseError

URL = "https://example.org/team/app.git"
LINES = {
    URL: (URL, {}),
    f"{URL}  team=payments\ttier=1": (URL, {"team": "payments", "tier": "1"}),
    '/srv/shared files équipe="Café b=c" old=': ("/srv/shared files", {"équipe": "Café b=c", "old": ""}),
    '"s3://logs/by day=1/" rule=a=b': ("s3://logs/by day=1/", {"rule": "a=b"}),
    "s3://logs/my data/day=1/": ("s3://logs/my data/day=1/", {}),
    "exists day=1": ("exists day=1", {}),
}


@pytest.mark.parametrize(("encoding", "end"), [("utf-8", "\n"), ("utf-8-sig", "\r"), ("utf-16", "\r\n")])
def test_lines_of_a_list(tmp_path, encoding, end):
    """Encodings and line ends do not matter, and a path that exists is never split."""
    (tmp_path / "exists day=1").touch()
    (tmp_path / "list").write_bytes(end.join(["# team=x", "", *LINES]).encode(encoding))
    assert read_list(str(tmp_path / "list"), str(tmp_path)) == [Listed(*one, "list") for one in LINES.values()]


@pytest.mark.parametrize(
    ("labels", "message"),
    [
        ("team=Card payments", "write labels after"),
        ('team="open', "write labels after"),
        ("team=pay,tier=1", "write labels after"),
        ("team=a team=b", "given twice"),
        ("team=\x1b[2J", "one line of text"),
        ("team=" + "x" * 201, "at most 200"),
        (" ".join(f"l{number}=x" for number in range(33)), "at most 32"),
    ],
)
def test_bad_labels_in_a_list(tmp_path, labels, message):
    """The error names the line."""
    (tmp_path / "list").write_text(f"{URL}\n{URL} {labels}\n")
    with pytest.raises(MisuseError, match=f"line 2: .*{message}"):
        read_list(str(tmp_path / "list"))


def test_entries_find_their_targets():
    """The name of a target has no login, and another spelling of it adds its labels."""
    names = ["https://ann:pw@github.com/Acme/App.git", "git@github.com:acme/app", "https://ann:pw@example.org/a.sql"]
    listed = [Listed(name, {"team": str(at), f"l{at}": "x"}, "list") for at, name in enumerate(names)]
    targets = targets_of(names, "history", {})
    assert {name: one.labels for name, one in by_target_name(targets, listed).items()} == {
        targets[0].name: {"team": "0", "l0": "x", "l1": "x"},
        targets[1].name: {"team": "2", "l2": "x"},
    }


def test_labels_in_a_watch_file(tmp_path):
    """A line overrides the labels of its list, and a glob gives its labels to each match."""
    from gossip.flows.watch.settings import load_settings

    (tmp_path / "list").write_text(f"{URL} team=web\napp*\n")
    (tmp_path / "app1").mkdir()
    (tmp_path / "watch.yaml").write_text("targets: [{file: list, labels: {team: core, tier: '1'}}]")
    assert load_settings(str(tmp_path / "watch.yaml")).listed == (
        Listed(URL, {"team": "web", "tier": "1"}, "list"),
        Listed(str(tmp_path / "app1"), {"team": "core", "tier": "1"}, "list"),
    )


@pytest.mark.parametrize(
    ("labels", "message"),
    [("[a]", "mapping"), ("{country: no}", "quotes"), ("{unit: 010}", "quotes"), ("{a=b: c}", "name")],
)
def test_bad_labels_in_a_watch_file(tmp_path, labels, message):
    """A value that YAML would change is refused."""
    from gossip.flows.watch.settings import load_settings

    (tmp_path / "watch.yaml").write_text(f"targets: [{{path: ., labels: {labels}}}]")
    with pytest.raises(MisuseError, match=f"targets.0.labels: .*{message}"):
        load_settings(str(tmp_path / "watch.yaml"))
