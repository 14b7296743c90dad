"""The files on which options are tried. Each secret is in a file whose name says what is special about it."""

from __future__ import annotations

import gzip
import hashlib
import hmac
import json
from base64 import b64encode
from typing import TYPE_CHECKING

from tests.support.cli import TOKEN_RULES
from tests.support.hooks import commit, git, secret, write
from tests.support.provider import own_rule
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from pathlib import Path

WEAK = "WEAKTOKEN804751"
ENCODED, ZIPPED = b64encode(b64encode(secret(3).encode())), gzip.compress(secret(4).encode() * 3, mtime=0)
_RULES = f"""{TOKEN_RULES}references = ["https://example.org/revoking"]
[[rules]]
id = "weak"
regex = 'WEAKTOKEN[0-9]{{6}}'
confidence = 5
tags = ["guess"]
"""
_PAIR = """
[[rules]]
id = "pair"
regex = 'PSEC[0-9]{6}Q'
components = [{ id = "id", withinLines = 2 }]
[[rules]]
id = "id"
regex = 'PID[0-9]{6}Q'
skipReport = true
"""
_SUCCESS = 'success = { json = { id = "*" } }'
_CHECKS = {"sure": (_SUCCESS, 8), "unsure": (_SUCCESS, 5), "counted": (f'{_SUCCESS}\neffect = "counts"', 8)}
_LABELS = "path,line_start,line_end,value_start,value_end,ground_truth,category\n"


def _put(folder: Path, files: dict[str, str | bytes]) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)


def make_samples(root: Path) -> None:
    """Write the repository `repo`, in which commands run, and the other files beside it."""
    plain = {"plain.txt": secret(1), "weak.txt": f"{WEAK}\n", "large.txt": secret(2) + "text\n" * 400}
    _put(root / "folder", plain | {".gitignore": "large.txt\n"})
    _put(root / "many", {f"{n}.txt": f"sure_qwzrtpx{chr(97 + n // 26)}{chr(97 + n % 26)}\n" for n in range(101)})
    _put(root / "live", {f"{name}.txt": f"{name}_qwzrtpxkm\n" for name in _CHECKS})
    secrets = [WEAK.encode(), *map(plain_token, range(1, 20))]
    files = {
        "rules.toml": _RULES,
        "other.toml": "[[rules]]\nid = 'another'\nregex = 'GSPTOKEN[0-9]{6}Q|GSP[.]{3}'\nconfidence = 8\n",
        "live.toml": "".join(own_rule(name, *rest).replace("acme_", rf"\b{name}_") for name, rest in _CHECKS.items()),
        "low.toml": "[[rules]]\nid = 'low'\nregex = 'WEAKTOKEN[0-9]{6}'\nconfidence = 2\n",
        "pair.toml": _PAIR,
        "watch.yaml": "rules: rules.toml\ntargets: [folder]\n",
        "live.yaml": "rules: live.toml\ntargets: [live]\n",
        "key": "5a" * 32,
        "paths": "^plain\n",
        "targets": "../folder\n",
        "empty/a.txt": "nothing\n",
        "digests": "".join(f"{hashlib.sha256(one).hexdigest()}\n" for one in secrets),
        "keyed": f"hmac-sha256:{hmac.new(b'5a' * 32, plain_token(1), 'sha256').hexdigest()}\n",
        "labels.csv": f"{_LABELS}plain.txt,1,1,-1,-1,T,Token\nweak.txt,1,1,-1,-1,T,Token\nlarge.txt,1,1,-1,-1,T,Salt\n",
        "two.csv": f"{_LABELS}folder/plain.txt,1,1,-1,-1,T,Token\nfolder/weak.txt,1,1,-1,-1,T,Token\n",
        "counts.csv": "plain.txt,1,0\n",
        "earlier.json": json.dumps({"average_precision": 1, "score": {"precision": 1}, "about": {}}),
    }
    _put(root, files)
    _make_repository(root / "repo", plain)
    _make_damaged(root / "damaged")


def _make_repository(repo: Path, plain: dict[str, str]) -> None:
    git(repo.parent, "init", "-q", "--template=", "--initial-branch=main", repo.name)
    write(repo, "rules.toml", _RULES)
    write(repo, ".gossip.toml", 'rules = "rules.toml"\nexclude = ["plain.txt"]\n')
    commit(repo, "deleted.txt", secret(5))
    (repo / "deleted.txt").unlink()
    special = {
        ".gossip.toml": 'rules = "rules.toml"\n',
        ".gitignore": "ignored.txt\n",
        "encoded.txt": ENCODED,
        "zipped.gz": ZIPPED,
        "binary.bin": bytes(range(32)) * 8 + secret(6).encode(),
        "allowed.txt": f"{secret(7).strip()} # gossip:allow\n",
        "ignored.txt": secret(8),
        "sub/inner.txt": secret(9),
    }
    _put(repo, plain | special)
    git(repo, "add", ".")
    git(repo, "commit", "-qm", secret(10))
    for number, branch in enumerate(("side", "dropped"), 11):
        git(repo, "checkout", "-qb", branch, "main")
        commit(repo, f"{branch}.txt", secret(number))
    git(repo, "checkout", "-q", "main")
    git(repo, "branch", "-D", "dropped")
    git(repo, "reflog", "expire", "--expire=now", "--all")
    git(repo, "repack", "-dq")  # fewer files to copy for each run
    write(repo, "sub/inner.txt", f"{secret(9)}another line\n")
    write(repo, "staged.txt", secret(13))


def _make_damaged(repo: Path) -> None:
    """Make a repository with 2 MB of text, whose pack can be read although a checksum in its index is wrong."""
    git(repo.parent, "init", "-q", "--template=", repo.name)
    commit(repo, "a.txt", "text\n" * 400_000)
    git(repo, "repack", "-adq")
    (repo / "a.txt").unlink()
    (index,) = repo.glob(".git/objects/pack/*.idx")
    data = bytearray(index.read_bytes())
    checksums = 8 + 256 * 4 + 3 * 20
    data[checksums : checksums + 12] = bytes(12)
    data[-20:] = hashlib.sha1(data[:-20], usedforsecurity=False).digest()
    index.unlink()
    index.write_bytes(data)
