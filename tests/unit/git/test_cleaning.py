"""Files that Git converts: a clean checkout stays clean when it is copied or touched, and no filter is run to know it."""

from __future__ import annotations

import hashlib
import hmac
import os
import shutil
from typing import TYPE_CHECKING

import pytest
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from gossip.connectors.git.history.trees import TreeReader
from gossip.connectors.git.repository import Checkout, Repository
from tests.support.hooks import git, needs_git, output

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

PLAIN = "key = ä\r\n$Id: 1$\r\nline\r\n"
SWAP = "tr a-y b-z"
"""A filter that leaves the length as it is."""


def repository(folder: Path, attributes: str, content: bytes, clean: str = "", smudge: str = "cat") -> Path:
    """One file, committed with some attributes, and a filter `own` that leaves a mark whenever it runs."""
    git(folder, "init", "-q", "-b", "main", "repo")
    repo = folder / "repo"
    if clean:
        for name in ("own", "lfs", "git-crypt"):
            git(repo, "config", f"filter.{name}.clean", f"echo x >>'{folder}/ran'; {clean}")
            git(repo, "config", f"filter.{name}.smudge", smudge)
    (repo / ".gitattributes").write_text(f"*.txt {attributes}\n")
    (repo / "a.txt").write_bytes(content)
    git(repo, "add", ".")
    git(repo, "commit", "-qm", "x")
    return repo


def seen(repo: Path) -> Checkout:
    """What is not committed; no filter runs to find out."""
    mark = repo.parent / "ran"
    mark.unlink(missing_ok=True)
    opened = Repository(str(repo), "x")
    store = opened.store()
    found = opened.checkout(opened.head_files(store, TreeReader(store)), ignored=False)
    assert not mark.exists()
    return found


def copied(repo: Path) -> Path:
    """A copy with times, inodes and rights of its own."""
    other = repo.with_name("copy")
    shutil.copytree(repo, other, copy_function=shutil.copyfile)
    for path in other.iterdir():
        if path.is_file():
            os.utime(path, (1_700_000_000, 1_700_000_000))
            path.chmod(0o755)
    return other


CONVERTED = {
    "text eol=crlf": PLAIN.encode(),
    "text ident": b"$Id: 0123456789012345678901234567890123456789 $\n",
    "text working-tree-encoding=UTF-16 eol=crlf": PLAIN.encode("utf-16"),
    "text working-tree-encoding=UTF-16LE-BOM": b"\xff\xfe" + PLAIN.encode("utf-16-le"),
    "text working-tree-encoding=ISO-8859-1": PLAIN.encode("latin-1"),
}


@pytest.mark.parametrize("ids", ["sha1", "sha256"])
@pytest.mark.parametrize("attributes", CONVERTED)
def test_built_in_conversions(attributes: str, ids: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ends of lines, ids of blobs, and encodings; a change of one letter is one."""
    monkeypatch.setenv("GIT_DEFAULT_HASH", ids)
    content = CONVERTED[attributes]
    repo = copied(repository(tmp_path, attributes, content))
    assert output(repo, "diff", "--name-only", "--no-ext-diff", "-G.") == ""
    assert seen(repo) == Checkout([], [])
    (repo / "a.txt").write_bytes(content.replace(b"I", b"J", 1))
    assert seen(repo) == Checkout([b"a.txt"], [])


@pytest.mark.parametrize(
    ("clean", "smudge"), [(SWAP, "tr b-z a-y"), ("sed s/./&&/g", "sed 's/\\(.\\)./\\1/g'"), ("", "")]
)
def test_other_filters(clean: str, smudge: str, tmp_path: Path) -> None:
    """Of a file whose length is what Git saw last nothing else is known; without a program Git holds it as it is."""
    repo = copied(repository(tmp_path, "filter=own", b"lines\n", clean, smudge))
    assert seen(repo) == Checkout([], [])
    (repo / "a.txt").write_bytes(b"other\n")
    assert seen(repo) == Checkout([] if clean else [b"a.txt"], [])
    (repo / "a.txt").write_bytes(b"longer lines\n")
    assert seen(repo) == Checkout([b"a.txt"], [])


def test_git_lfs(tmp_path: Path) -> None:
    """The pointer has the file's hash; so also where Git LFS is not installed, or only the pointer is on disk."""
    content = b"large\n" * 100
    pointer = tmp_path / "pointer"
    name = hashlib.sha256(content).hexdigest()
    pointer.write_text(f"version https://git-lfs.github.com/spec/v1\noid sha256:{name}\nsize {len(content)}\n")
    repo = copied(repository(tmp_path, "filter=lfs -text", content, f"cat '{pointer}'"))
    for _ in range(2):
        assert seen(repo) == Checkout([], [])
        git(repo, "config", "--remove-section", "filter.lfs", may_fail=True)
    (repo / "a.txt").write_bytes(content.replace(b"l", b"b", 1))
    assert seen(repo) == Checkout([b"a.txt"], [])
    (repo / "a.txt").write_bytes(pointer.read_bytes())
    assert seen(repo) == Checkout([], [])


def encrypted(content: bytes, aes: bytes, key: bytes) -> bytes:
    """As git-crypt does it."""
    nonce = hmac.digest(key, content, "sha1")[:12]
    cipher = Cipher(algorithms.AES(aes), modes.CTR(nonce + bytes(4))).encryptor()
    return b"\0GITCRYPT\0" + nonce + cipher.update(content)


@pytest.mark.parametrize("name", ["default", "team"])
def test_git_crypt(name: str, tmp_path: Path) -> None:
    """Its key tells a changed file from another one; without the key, as after a copy, the length has to do."""
    content, aes, key = b"password\n", bytes(range(32)), bytes(range(100, 164))
    held = encrypted(content, aes, key)
    (tmp_path / "held").write_bytes(held)
    attribute = "git-crypt" if name == "default" else f"git-crypt-{name}"
    repo = copied(repository(tmp_path, f"filter={attribute}", content, f"cat '{tmp_path}/held'"))
    if name != "default":
        git(repo, "config", f"filter.{attribute}.clean", f"cat '{tmp_path}/held'")
        git(repo, "add", "--renormalize", ".")
        git(repo, "commit", "-qm", "x", may_fail=True)
    keys = repo / ".git" / "git-crypt" / "keys"
    keys.mkdir(parents=True)
    fields = b"".join(
        number.to_bytes(4) + len(value).to_bytes(4) + value for number, value in ((1, bytes(4)), (3, aes), (5, key))
    )
    (keys / name).write_bytes(b"\0GITCRYPTKEY" + b"\0\0\0\2" + bytes(4) + fields + bytes(4))
    assert seen(repo) == Checkout([], [])
    (repo / "a.txt").write_bytes(b"passwort\n")
    assert seen(repo) == Checkout([b"a.txt"], [])
    (keys / name).unlink()
    assert seen(repo) == Checkout([], [])
    (repo / "a.txt").write_bytes(held)
    assert seen(repo) == Checkout([], []), "locked"


def test_what_is_staged_is_scanned_as_git_holds_it(tmp_path: Path) -> None:
    """On disk stands what the filter keeps out of Git."""
    repo = repository(tmp_path, "filter=own", b"lines\n", SWAP)
    (repo / "b.txt").write_bytes(b"secret\n")
    git(repo, "add", "b.txt")
    blob = bytes.fromhex(output(repo, "rev-parse", ":b.txt"))
    assert seen(repo) == Checkout([], [(b"b.txt", blob)])
