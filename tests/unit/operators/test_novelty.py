"""What of a change is new: secrets that stand in more files than before, however the files were changed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from gossip.connectors.git.modes import changes
from gossip.connectors.git.objects.store import ObjectStore
from gossip.engine.detect import values
from gossip.schemas.summary import Loss
from tests.support.changes import every_way, pushed, since, staged
from tests.support.cli import TOKEN_RULES
from tests.support.repo_base import RepoWriter
from tests.support.repos import plain_token
from tests.support.tokens import chars, github

MAIN = "refs/heads/main"
OLD, OTHER = (plain_token(number).decode() for number in (1, 2))
LINE, SECOND = f"key = {OLD}\n", f"key = {OTHER}\n"
MORE_RULES = """
[[rules]]
id = "password"
description = "Password."
regex = '''pw=([a-z0-9]{10})\\b'''

[[rules]]
id = "lines"
description = "Some lines."
regex = '''BEGIN(?:\\s+\\w+)+?\\s+END'''

[[rules]]
id = "store"
description = "Key store."
path = '''\\.p12$'''
"""


class Story(NamedTuple):
    """Files before and after; a file that is None goes away."""

    before: dict[str, str]
    after: dict[str, str | None]
    new: Sequence[tuple[str, str]] = ()


STORIES = {
    "a new secret": Story({}, {"a": LINE}, [("a", OLD)]),
    "another line": Story({"a": "1\n" + LINE}, {"a": "2\n" + LINE}),
    "one of two is taken out": Story({"a": LINE + SECOND}, {"a": SECOND}),
    "one more in the same file": Story({"a": LINE}, {"a": LINE + SECOND}, [("a", OTHER)]),
    "a rename": Story({"a": LINE}, {"a": None, "b": LINE}),
    "a rename with an edit": Story({"a": LINE}, {"a": None, "b": "x\n" + LINE}),
    "a line moves to another file": Story({"a": "1\n" + LINE, "b": "2\n"}, {"a": "1\n", "b": "2\n" + LINE}),
    "a line moves and the file stays": Story({"a": LINE + SECOND}, {"a": SECOND, "b": "x\n" + LINE}),
    "files trade places": Story({"a": LINE, "b": SECOND}, {"a": SECOND + "x", "b": LINE + "x"}),
    "two files become one": Story({"a": LINE, "b": "x\n" + LINE}, {"a": None, "b": None, "c": "y\n" + LINE}),
    "a file is split": Story(
        {"a": LINE + "x\n"}, {"a": None, "b": "1\n" + LINE, "c": "2\n" + LINE}, [("b", OLD), ("c", OLD)]
    ),
    "a copy of the line": Story({"a": LINE}, {"b": "x\n" + LINE}, [("b", OLD)]),
    "a copy, and the first file is edited": Story({"a": LINE}, {"a": LINE + "x", "b": "x\n" + LINE}, [("b", OLD)]),
    "a copy of the file": Story({"a": LINE}, {"b": LINE}),
    "a copy of the file, and one more copy of the line": Story({"a": LINE}, {"b": LINE, "c": "x" + LINE}, [("c", OLD)]),
    "a rename, and a copy of the line": Story({"a": LINE}, {"a": None, "b": LINE, "c": "x\n" + LINE}, [("c", OLD)]),
    "the comment that allowed it goes": Story({"a": f"key = {OLD}  # gossip:allow\n"}, {"a": LINE}),
    "another secret at its place": Story({"a": LINE}, {"a": SECOND}, [("a", OTHER)]),
    "a part of a longer word": Story({"a": "id=abcdefghi1x\n"}, {"a": "pw=abcdefghi1\n"}, [("a", "abcdefghi1")]),
    "a name of somebody becomes a password": Story(
        {"a": "id=postgresql\n"}, {"a": "id=postgresql\npw=postgresql\n"}, [("a", "postgresql")]
    ),
    "a name that tells more": Story({"a": "id=abcdefghi1\n"}, {"a": "pw=abcdefghi1\n"}),
    "a file whose name gives it away": Story({}, {"a.p12": "x"}, [("a.p12", "")]),
    "the same file, changed": Story({"a.p12": "x"}, {"a.p12": "y"}),
    "the same file, moved": Story({"a.p12": "x"}, {"a.p12": None, "b/c.p12": "x"}),
    "the same file, moved and changed": Story({"a.p12": "x"}, {"a.p12": None, "b/c.p12": "y"}),
    "a name that tells more, in another file": Story({"a": "id=abcdefghi1\n"}, {"a": None, "b": "pw=abcdefghi1\n"}),
    "other line ends": Story({"a": "id=abcdefghi1\r\n" + LINE.replace("\n", "\r\n")}, {"a": "pw=abcdefghi1\n" + LINE}),
    "a secret of several lines, with other line ends": Story(
        {"a": "BEGIN\r\nabc1\r\nEND"}, {"a": "BEGIN\nabc1\nEND\n"}
    ),
    "other escapes": Story({"a": "id=abcde\\u0066ghi1\n"}, {"a": "pw=abcdefghi1\n"}),
    "a move, and an edited file that moves too": Story(
        {"a": LINE, "b": "x\n" + LINE}, {"a": None, "b": None, "c": LINE, "d": "y\n" + LINE}
    ),
    "names of odd bytes": Story({"ä\\x20 b": "1" + LINE}, {"ä\\x20 b": "2" + LINE}),
}


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    """A rule for the tokens of the tests, and one for a name."""
    file = tmp_path / "rules.toml"
    file.write_text(TOKEN_RULES + MORE_RULES)
    return file


def files(texts: dict[str, str]) -> dict[bytes, bytes]:
    """As a repository has them, beside one that never changes."""
    return {b"readme": b"hello\n"} | {name.encode(): text.encode() for name, text in texts.items()}


@pytest.mark.parametrize("name", STORIES)
def test_one_commit(name: str, tmp_path: Path, rules: Path) -> None:
    """Staged, since a revision and pushed: all ways agree."""
    story = STORIES[name]
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files(story.before), ref=MAIN)
    after = {path: text for path, text in (story.before | story.after).items() if text is not None}
    tip = writer.commit(files(after), (base,))
    found = {way: scan() for way, scan in every_way(rules, writer, base, tip).items()}
    assert found == {way: list(story.new) for way in found}


def test_whole_files(tmp_path: Path, rules: Path) -> None:
    """Who wants changed files judged whole gets their old secrets too."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": LINE}), ref=MAIN)
    tip = writer.commit(files({"a": "x\n" + LINE}), (base,))
    found = [scan(whole_files="yes") for scan in every_way(rules, writer, base, tip).values()]
    assert found == [[("a", OLD)]] * 3


def test_several_commits(tmp_path: Path, rules: Path) -> None:
    """A range is judged by its ends, and by what came and went between them."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": LINE}), ref=MAIN)
    copied = writer.commit(files({"a": LINE, "b": "x\n" + LINE}), (base,))
    moved = writer.commit(files({"b": "y\n" + LINE}), (copied,))
    gone = writer.commit(files({}), (moved,))
    back = writer.commit(files({"a": "z\n" + LINE}), (gone,))
    leak = writer.commit(files({"a": LINE, "c": SECOND}), (back,))
    clean = writer.commit(files({"a": LINE}), (leak,))
    for tip, new in ((moved, []), (gone, []), (back, []), (clean, [("c", OTHER)])):
        assert since(rules, writer, base, tip) == pushed(rules, writer, base, tip) == new


def test_merges(tmp_path: Path, rules: Path) -> None:
    """What either parent has is not new; what only the merge has, is."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": "1\n2\n"}), ref=MAIN)
    main = writer.commit(files({"a": "1\n2\n" + LINE, "m": SECOND}), (base,), ref=MAIN)
    mine = writer.commit(files({"a": "0\n1\n2\n"}), (base,))
    merged = writer.commit(files({"a": "0\n1\n2\n" + LINE, "m": SECOND}), (mine, main))
    evil = writer.commit(files({"a": "0\n1\n2\n" + LINE, "m": SECOND, "e": "x" + LINE}), (mine, main))
    for tip, new in ((merged, []), (evil, [("e", OLD)])):
        assert since(rules, writer, main, tip) == pushed(rules, writer, main, tip) == new
        writer.ref(MAIN, mine)
        (Path(writer.repo.path) / "MERGE_HEAD").write_text(f"{main}\n")
        assert staged(rules, writer, tip) == new


def test_a_branch_that_was_written_anew(tmp_path: Path, rules: Path) -> None:
    """A force push: the server has had the secret on the branch that is replaced."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": "1\n"}), ref=MAIN)
    old = writer.commit(files({"a": "1\n", "b": LINE}), (base,))
    later = writer.commit(files({"a": "2\n"}), (base,), ref=MAIN)
    new = writer.commit(files({"a": "2\n", "b": LINE + "x\n"}), (later,))
    assert pushed(rules, writer, f"{later} {old}", new) == []
    assert pushed(rules, writer, later, new) == [("b", OLD)]


def test_since_takes_head_alone(tmp_path: Path, rules: Path) -> None:
    """Other branches count where they are asked for."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({}), ref=MAIN)
    writer.commit(files({"o": LINE}), (base,), ref="refs/heads/other")
    tip = writer.commit(files({"t": SECOND}), (base,))
    assert since(rules, writer, base, tip) == [("t", OTHER)]
    assert since(rules, writer, base, tip, all_refs="yes") == [("o", OLD), ("t", OTHER)]
    assert since(rules, writer, base, tip, refs="refs/heads/other") == [("o", OLD)]


def test_nothing_from_before_is_read_where_nothing_is_found(
    tmp_path: Path, rules: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A clean change costs no look at what it started from."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": LINE}), ref=MAIN)
    tip = writer.commit(files({"a": LINE, "b": "clean\n"}), (base,))
    asked: list[object] = []
    monkeypatch.setattr("gossip.operators.novelty._Comparison", lambda *a: asked.append(a))
    assert [scan() for scan in every_way(rules, writer, base, tip).values()] == [[], [], []]
    assert asked == []


def test_what_a_partial_clone_left_out(tmp_path: Path, rules: Path) -> None:
    """Whether the secret is new is not known then: the scan is incomplete, and reports nothing that may be old."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": LINE}), ref=MAIN)
    tip = writer.commit(files({"a": "x\n" + LINE, "b": SECOND}), (base,))
    writer.forget(writer.id_of(LINE.encode()))
    found: list[Loss] = []
    assert since(rules, writer, base, tip, losses=found) == [("b", OTHER)]
    why = "a as it was before; whether its secrets are new is not known"
    assert found == [Loss("missing-object", writer.id_of(LINE.encode()), why)]


@pytest.mark.parametrize("named", ["CHERRY_PICK_HEAD", "REBASE_HEAD"])
def test_a_commit_that_is_made_anew(named: str, tmp_path: Path, rules: Path) -> None:
    """After a conflict, what the commit has had is not new; what its author adds now, is."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": "1\n"}), ref=MAIN)
    again = writer.commit(files({"a": "1\n" + LINE}), (base,))
    resolved = writer.commit(files({"a": "2\n" + LINE, "b": SECOND}), (base,))
    (Path(writer.repo.path) / named).write_text(f"{again}\n")
    assert staged(rules, writer, resolved) == [("b", OTHER)]


def test_what_is_only_moved(tmp_path: Path, rules: Path) -> None:
    """It is not opened again: an archive that nobody can read does not stop who gives it another name."""
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a.zip": "PK\x03\x04 damaged"}), ref=MAIN)
    tip = writer.commit(files({"b/c.zip": "PK\x03\x04 damaged"}), (base,))
    assert [scan() for scan in every_way(rules, writer, base, tip).values()] == [[], [], []]


def test_a_file_with_many_secrets(tmp_path: Path, rules: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is read a few times, however many of them were there: a dump may be large, too."""
    known = "".join(f"key = {plain_token(number).decode()}\n" for number in range(100))
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files({"a": known}), ref=MAIN)
    tip = writer.commit(files({"b": "x\n" + known}), (base,))
    read, asked = ObjectStore.read, list[bytes]()
    monkeypatch.setattr(ObjectStore, "read", lambda store, name: asked.append(name) or read(store, name))
    for scan in every_way(rules, writer, base, tip).values():
        asked.clear()
        assert scan() == []
        assert len(asked) < 30


@pytest.mark.parametrize("folder", ["old", "new"])
def test_work_grows_with_the_files(folder: str, tmp_path: Path, rules: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Many files with old secrets are edited, or moved too. Folders are parsed once, and files searched for their own."""
    count, calls = 60, Counter[str]()
    for module, name in ((changes, "tree_entry"), (values, "stands_at")):
        real = getattr(module, name)
        monkeypatch.setattr(module, name, lambda *given, real=real, name=name: calls.update([name]) or real(*given))
    before = {f"old/{n}": f"id=abcdefg{n:03}\nkey = {plain_token(n).decode()}\n" for n in range(count)}
    after = {path.replace("old", folder): text.replace("id=", "pw=") for path, text in before.items()}
    writer = RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files(before), ref=MAIN)
    tip = writer.commit(files(after | {"other": "pw=abcdefg999\n"}), (base,))  # gossip:allow
    assert since(rules, writer, base, tip) == [("other", "abcdefg999")]
    assert calls["tree_entry"] <= count + 2
    assert calls["stands_at"] <= 2 * count


VALUE, TOKEN = chars(Random(1), 24), github(Random(1)).decode()
SCORED, TEST, CONFIG = f'api_key = "{VALUE}"\n', "tests/a.yml", "web/a.yml"
RAISED = [(CONFIG, VALUE)]
ROLE_STORIES = {
    "renamed": Story({TEST: SCORED}, {CONFIG: SCORED}, RAISED),
    "copied": Story({TEST: SCORED}, {TEST: SCORED, CONFIG: SCORED}, RAISED),
    "the line moves": Story({TEST: SCORED}, {TEST: "x\n", CONFIG: "x\n" + SCORED}, RAISED),
    "it had no name": Story({TEST: VALUE}, {CONFIG: SCORED}, RAISED),
    "one new blob at two paths": Story({}, {TEST: SCORED, CONFIG: SCORED}, [(TEST, VALUE), *RAISED]),
    "into the tests": Story({CONFIG: SCORED}, {TEST: "x\n" + SCORED}),
    "between samples": Story({TEST: SCORED}, {"docs/a.yml": "x\n" + SCORED}),
    "it was in settings too": Story({TEST: SCORED, "b.yml": "y\n" + SCORED}, {CONFIG: SCORED}),
    "a key that was never low": Story({TEST: TOKEN}, {CONFIG: TOKEN}),
}


@pytest.mark.parametrize("name", ROLE_STORIES)
def test_a_value_that_was_low(name: str, tmp_path: Path) -> None:
    """It may have passed a hook, so it is new in a file that does not lower it. `after` lists all files here."""
    story, writer = ROLE_STORIES[name], RepoWriter.create(tmp_path / "repo")
    base = writer.commit(files(story.before), ref=MAIN)
    tip = writer.commit(files(story.after), (base,))
    assert [scan() for scan in every_way(None, writer, base, tip).values()] == [list(story.new)] * 3
