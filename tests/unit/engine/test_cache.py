from __future__ import annotations

import multiprocessing
import os
import shutil
from pathlib import Path

import pytest

from gossip.engine.detect.detector import Detector
from gossip.engine.rules import compiler, loader, stored
from gossip.engine.rules.cache import (
    cached_builtin,
    cached_program,
    program_entry,
    stored_program,
)
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.databases import load_database
from gossip.engine.rules.loader import load_builtin, load_selected
from gossip.engine.rules.model import Allowlist, Rule, RuleSet
from gossip.engine.rules.program import Program
from gossip.engine.rules.serialized import restored_rules, stored_rules
from gossip.schemas.detection import DecodeMode
from gossip.schemas.errors import MisuseError

RULES = RuleSet((Rule("a", regex="aaa[0-9]{3}", keywords=("aaa",)), Rule("p", path="x$"), Rule("b", regex="b{4,}")))


@pytest.fixture(autouse=True)
def shipped(monkeypatch, tmp_path_factory):
    """An empty folder in place of the one that the build of the package has filled."""
    folder = tmp_path_factory.mktemp("shipped")
    monkeypatch.setattr(stored, "SHIPPED", str(folder))
    return folder


@pytest.fixture
def compiled(monkeypatch: pytest.MonkeyPatch) -> list[RuleSet]:
    """The rule sets that were compiled, in order."""
    calls: list[RuleSet] = []

    def counting(rule_set: RuleSet, decode: DecodeMode, *, shared: bool) -> Program:
        calls.append(rule_set)
        return compile_rules(rule_set, decode, shared=shared)

    monkeypatch.setattr(compiler, "compile_rules", counting)
    return calls


def entry(folder: Path) -> Path:
    """The one file of a cache."""
    (path,) = folder.iterdir()
    return path


def test_miss_then_hit(tmp_path: Path, compiled: list[RuleSet]) -> None:
    """The second start reads what the first has stored, in a folder that it makes; the program is the same."""
    folder = tmp_path / "deep" / "cache"
    first, second = cached_program(RULES, folder), cached_program(RULES, folder)
    assert (second, compiled) == (first, [RULES])
    assert [match.rule for match in Detector(RULES, second).scan([b"aaa123 bbbb"]).matches] == [0, 2]


def test_what_others_may_have_written_is_a_miss(tmp_path: Path, compiled: list[RuleSet]) -> None:
    """Vectorscan runs what a database says. The file is replaced by one that only its owner can write."""
    cached_program(RULES, tmp_path)
    entry(tmp_path).chmod(0o620)
    cached_program(RULES, tmp_path)
    assert entry(tmp_path).stat().st_mode & 0o777 == 0o600
    cached_program(RULES, tmp_path)
    assert compiled == [RULES, RULES]


def test_no_folder_means_no_cache(compiled: list[RuleSet]) -> None:
    """Nothing is stored."""
    assert cached_program(RULES, None) == cached_program(RULES, None)
    assert compiled == [RULES, RULES]


@pytest.mark.parametrize(
    "other",
    [
        RuleSet(RULES.rules[:2]),
        RuleSet(RULES.rules[::-1]),
        RuleSet(RULES.rules, (Allowlist(stopwords=("x",)),)),
        RuleSet((Rule("a", regex="aaa[0-9]{4}", keywords=("aaa",)), *RULES.rules[1:])),
    ],
)
def test_another_rule_set_is_a_miss(tmp_path: Path, compiled: list[RuleSet], other: RuleSet) -> None:
    """Rules, their order and the global allowlists make the key."""
    cached_program(RULES, tmp_path)
    assert cached_program(other, tmp_path) == compile_rules(other)
    assert compiled == [RULES, other]
    assert len(list(tmp_path.iterdir())) == 2


def harmed(raw: bytes) -> dict[str, bytes]:
    """A cache file in several states of decay."""
    middle = len(raw) // 2
    return {
        "empty": b"",
        "cut": raw[:middle],
        "cut by one": raw[:-1],
        "longer": raw + b"\0",
        "other magic": b"X" + raw[1:],
        "flipped in the database": raw[:middle] + bytes([raw[middle] ^ 1]) + raw[middle + 1 :],
        "flipped in the digest": raw[:10] + bytes([raw[10] ^ 1]) + raw[11:],
        "text": b"not a program\n" * 50,
    }


@pytest.mark.parametrize("harm", sorted(harmed(bytes(99))))
def test_damaged_file_is_a_miss_and_is_replaced(tmp_path: Path, compiled: list[RuleSet], harm: str) -> None:
    """It is compiled anew, stored, and found the next time."""
    program = cached_program(RULES, tmp_path)
    path = entry(tmp_path)
    sound = path.read_bytes()
    path.write_bytes(harmed(sound)[harm])
    assert cached_program(RULES, tmp_path) == program
    assert path.read_bytes() == sound
    assert cached_program(RULES, tmp_path) == program
    assert compiled == [RULES, RULES]


@pytest.mark.parametrize(
    ("header", "database"),
    [
        (b"", b""),
        (b"[]", b""),
        (b"null", b""),
        (b'{"plans": [], "probes": []}', b""),
        (b"[[[]], [], true, 0, 0]\n", b""),
        (b"[[], [[1]], true, 0, 0]\n", b""),
        (b"[[], [], true, 4, 0]\n\1\0\0\0", b""),
        (b"[[], [], true, 0, 0]\n", b"not a database"),
        (b"\xff", b""),
    ],
)
def test_sound_file_of_another_layout_is_a_miss(
    tmp_path: Path, compiled: list[RuleSet], header: bytes, database: bytes
) -> None:
    """Another version of the format, or of Vectorscan, under the same key."""
    program = cached_program(RULES, tmp_path)
    stored.write(program_entry(RULES), tmp_path, (header, database, b""))
    assert cached_program(RULES, tmp_path) == program
    assert compiled == [RULES, RULES]


def test_program_of_another_rule_set_under_this_name_is_a_miss(tmp_path: Path, compiled: list[RuleSet]) -> None:
    """A file that was renamed, or a stale one: its plans do not fit the rules."""
    other = RuleSet(RULES.rules[:1])
    cached_program(other, tmp_path)
    entry(tmp_path).rename(tmp_path / program_entry(RULES).name)
    assert cached_program(RULES, tmp_path) == compile_rules(RULES)
    assert compiled == [other, RULES]


def test_folder_that_cannot_be_written(tmp_path: Path, compiled: list[RuleSet]) -> None:
    """A file stands where the folder should be: slow, no error."""
    (tmp_path / "cache").write_text("")
    assert cached_program(RULES, tmp_path / "cache") == compile_rules(RULES)
    assert compiled == [RULES]


@pytest.mark.skipif(os.geteuid() == 0, reason="root may write everywhere")
def test_folder_without_permission(tmp_path: Path) -> None:
    """The same for a folder that is read-only."""
    tmp_path.chmod(0o500)
    assert cached_program(RULES, tmp_path) == compile_rules(RULES)


def test_a_pipe_in_the_place_of_a_file(tmp_path, compiled):
    """It is replaced, and not waited for."""
    wanted = cached_program(RULES, tmp_path)
    (file,) = tmp_path.iterdir()
    file.unlink()
    os.mkfifo(file)
    assert (cached_program(RULES, tmp_path), compiled, file.is_file()) == (wanted, [RULES, RULES], True)


def test_failed_write_leaves_nothing_behind(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """No temporary file stays where the last step fails."""

    def fails(_source, _target):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "replace", fails)
    assert cached_program(RULES, tmp_path) == compile_rules(RULES)
    assert list(tmp_path.iterdir()) == []


def test_bad_rules_are_no_cache_matter(tmp_path: Path) -> None:
    """The error comes through, and nothing is stored."""
    with pytest.raises(MisuseError, match="'bad': key regex"):
        cached_program(RuleSet((Rule("bad", regex="("),)), tmp_path)
    assert list(tmp_path.iterdir()) == []


def write_often(folder: Path) -> None:
    """Store the same program again and again."""
    program = compile_rules(RULES)
    for _ in range(150):
        stored.write(program_entry(RULES), folder, (program.header(), program.database, program.other))


def test_two_writers_and_a_reader(tmp_path: Path) -> None:
    """A reader finds the old file or the new one, never half of one; no temporary file stays."""
    program = cached_program(RULES, tmp_path)
    path = entry(tmp_path)
    context = multiprocessing.get_context("spawn")
    writers = [context.Process(target=write_often, args=(tmp_path,)) for _ in range(2)]
    for writer in writers:
        writer.start()
    reads = set()
    while any(writer.is_alive() for writer in writers):
        reads.add(stored_program(program_entry(RULES), tmp_path))
    for writer in writers:
        writer.join()
    assert [writer.exitcode for writer in writers] == [0, 0]
    assert reads == {program}
    assert list(tmp_path.iterdir()) == [path]


def test_each_detector_has_a_database_of_its_own(tmp_path: Path) -> None:
    """The one that was loaded to check the file goes to the first alone: a scratch space is for one thread."""
    cached_program(RULES, tmp_path)
    program = cached_program(RULES, tmp_path)
    assert load_database(program.database) is not load_database(program.database)


@pytest.fixture
def parsed(monkeypatch: pytest.MonkeyPatch) -> list[RuleSet]:
    """One entry for each time that the files of the built-in rules were read; they hold RULES here."""
    calls: list[RuleSet] = []
    monkeypatch.setattr(loader, "load_builtin", lambda: calls.append(RULES) or RULES)  # type: ignore[func-returns-value]
    return calls


def test_kept_rules_are_the_built_in_ones(tmp_path: Path) -> None:
    """With their files and fingerprints, and so is what a file makes of them."""
    cached_builtin(tmp_path / "cache")
    kept, read = cached_builtin(tmp_path / "cache"), load_builtin()
    assert (kept, kept.policy_hash, kept.warnings) == (read, read.policy_hash, read.warnings)
    assert [(r.source, r.fingerprint) for r in kept.rules] == [(r.source, r.fingerprint) for r in read.rules]
    own = tmp_path / "own.toml"
    own.write_text(f'[extend]\nuseDefault = true\n[[rules]]\nid = "{read.rules[0].id}"\nentropy = 1\n')
    assert load_selected(own, builtin=lambda: kept) == loader.load_file(own) != read


@pytest.mark.parametrize("harm", ["none", "writable", *sorted(harmed(bytes(99)))])
def test_harmed_rules_are_read_anew(tmp_path: Path, parsed: list[RuleSet], harm: str) -> None:
    """Once: the file is replaced."""
    cached_builtin(tmp_path)
    path = entry(tmp_path)
    path.write_bytes(harmed(path.read_bytes()).get(harm, path.read_bytes()))
    path.chmod(0o602 if harm == "writable" else 0o600)
    assert [cached_builtin(tmp_path), cached_builtin(tmp_path)] == [RULES, RULES]
    assert len(parsed) == (1 if harm == "none" else 2)


@pytest.mark.parametrize("changed", ["builtin/*.toml", "loader.py", "filters/split.py", "../scorer/weights.json"])
def test_changed_rule_file_is_noticed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, parsed: list[RuleSet], changed: str
) -> None:
    """By its bytes, whatever its size and time say; and so is a change of the code that reads it."""
    ignored = shutil.ignore_patterns("__pycache__", "compiled", "decode")
    package = shutil.copytree(Path(stored.PACKAGE).parent, tmp_path / "engine", ignore=ignored) / "rules"
    monkeypatch.setattr(stored, "PACKAGE", str(package))
    monkeypatch.setattr(stored, "rules_digest", stored.rules_digest.__wrapped__)
    cached_builtin(tmp_path / "cache")
    path = next(package.glob(changed))
    before = path.stat()
    path.write_bytes(path.read_bytes()[:-1] + b" ")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    cached_builtin(tmp_path / "cache")
    assert len(parsed) == 2


def test_the_shipped_program_is_used_whoever_owns_it(tmp_path, shipped, compiled):
    """It is trusted like the code beside it, and nothing is written to the cache."""
    program = cached_program(RULES, shipped)
    entry(shipped).chmod(0o666)
    assert [cached_program(RULES, tmp_path), cached_program(RULES, None)] == [program, program]
    assert (compiled, list(tmp_path.iterdir())) == ([RULES], [])


def test_a_shipped_program_that_cannot_run_here_is_compiled_once(tmp_path, shipped, compiled):
    """Vectorscan refuses a database of another platform. The cache then takes the place of the package."""
    program = compile_rules(RULES)
    foreign = program.database[:12] + b"\xff" * 8 + program.database[20:]
    stored.write(program_entry(RULES), shipped, (program.header(), foreign, program.other))
    assert [cached_program(RULES, tmp_path), cached_program(RULES, tmp_path)] == [program, program]
    assert compiled == [RULES]


def test_stored_rules_name_their_files_where_the_package_is_now(monkeypatch):
    """A wheel is built in one folder and installed in another, and must not reveal the first."""
    built = stored.PACKAGE
    data = stored_rules(RuleSet((Rule("a", regex="aaa", source=f"{built}/builtin/a.toml"),)))
    monkeypatch.setattr(stored, "PACKAGE", "/elsewhere")
    assert (built.encode() in data, restored_rules(data).rules[0].source) == (False, "/elsewhere/builtin/a.toml")
