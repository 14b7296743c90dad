"""Git bundles, packs and loose objects as archives."""

from __future__ import annotations

import random
import zlib

import pytest

from gossip.engine.decode.archives import ArchiveLimits, archive_kind
from tests.support.archives import expanded, gz, tar
from tests.support.realgit import git, needs_git

pytestmark = needs_git
SETTINGS = b"".join(b"setting %d = on\n" % number for number in range(200))
VERSIONS = [SETTINGS + b"version = %d\n" % number for number in range(3)]


@pytest.fixture(scope="module", params=["sha1", "sha256"])
def repository(request, tmp_path_factory):
    """A repository with three versions of one file, and an annotated tag."""
    path = tmp_path_factory.mktemp("repository")
    git(path, "init", "-q", "--template=", f"--object-format={request.param}")
    (path / "conf").mkdir()
    for number, content in enumerate(VERSIONS):
        (path / "conf/app.ini").write_bytes(content)
        git(path, "add", ".")
        git(path, "commit", "-qm", f"Change {number}")
    git(path, "tag", "-am", "Release", "v1")
    return path


def members(repository):
    """Return the members that a pack of the whole repository must give."""
    commits = ["HEAD~2", "HEAD~1", "HEAD"]
    ids = git(repository, "rev-parse", *(f"{one}:conf/app.ini" for one in commits), *commits, "v1").decode().split()
    forms = ["{}/conf/app.ini"] * 3 + ["commit-{}"] * 3 + ["tag-{}"]
    contents = [*VERSIONS, b"Change 0\n", b"Change 1\n", b"Change 2\n", b"Release\n"]
    return sorted(((form.format(one[:12]),), data) for form, one, data in zip(forms, ids, contents, strict=True))


@pytest.mark.parametrize("forward", [False, True])
@pytest.mark.parametrize(
    "command",
    [("bundle", "create", "-q", "-", "--all"), ("pack-objects", "-q", "--all", "--stdout")],
    ids=lambda c: c[0],
)
def test_all_versions_and_messages_are_members(repository, command, forward):
    """A bundle's deltas name their bases by offset, and this pack's by id."""
    leaves, problems = expanded(git(repository, *command, data=b""), forward=forward)
    assert (sorted(leaves), problems) == (members(repository), [])


def test_the_missing_bases_of_a_thin_bundle_are_a_problem(repository):
    """The changed file is a delta of a version that the receiver has."""
    leaves, problems = expanded(git(repository, "bundle", "create", "-q", "-", "HEAD~1..HEAD"))
    assert ([data for _, data in leaves], problems) == ([b"Change 2\n"], [((), "unreadable")])


def test_loose_objects_in_an_archive_are_read(repository):
    """Trees give no member."""
    files = [(str(path.relative_to(repository)), path.read_bytes()) for path in repository.glob(".git/objects/??/*")]
    leaves, problems = expanded(gz(tar(files)), forward=True)
    assert (sorted(data for _, data in leaves), problems) == (sorted(data for _, data in members(repository)), [])
    assert {path[1] for path, _ in leaves} == {"blob", "commit", "tag"}
    assert archive_kind("a", zlib.compress(b"blob of text")) is None


def test_a_damaged_pack_gives_everything_or_a_problem(repository):
    """Damage to a checksum is the kind that loses nothing."""
    pack, rng = git(repository, "pack-objects", "-q", "--all", "--stdout", data=b""), random.Random(1)
    for at in rng.sample(range(8, len(pack)), 100):
        for data in (pack[:at], pack[:at] + bytes((pack[at] ^ 1 << rng.randrange(8),)) + pack[at + 1 :]):
            leaves, problems = expanded(data)
            assert problems or len(leaves) == len(members(repository)), at


def test_limits_are_problems(repository):
    """An object that does not fit into memory is streamed, but its deltas cannot be applied."""
    pack = git(repository, "pack-objects", "-q", "--all", "--stdout", data=b"")
    assert expanded(pack, limits=ArchiveLimits(entries_max=5))[1][-1] == ((), "too-many-entries")
    leaves, problems = expanded(pack, limits=ArchiveLimits(held_bytes_max=1000))
    assert (sum(data in VERSIONS for _, data in leaves), problems) == (1, [((), "unreadable")])
    assert expanded(pack, limits=ArchiveLimits(held_bytes_max=1000), forward=True)[1] == [((), "too-large")]
