"""Refs in reftable files, as Git itself wrote them."""

from __future__ import annotations

import base64
import os
import zlib
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.refs import reftable as module
from gossip.connectors.git.refs.files import read_refs
from gossip.connectors.git.refs.reftable import read_tables
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from pathlib import Path

WRITTEN = {
    "sha1": (
        "c-mvU9^~p4!pOkL00l4xOA!OZ9|mO)S4S5H{-V^hV*QNN#FS$F+{Da0h6Yb0k&^s^%w+w%(%hufB3(nK*uOeLt`5RN4Bx~uqt@;@f3%E!tpu"
        "kL4sl}~;wCu6O>u~u;Se{+D$c+l!@yw7zy$Ir(4Uj>c*p{)0jv$uMX9;@C8@>w`9+!OnR)u4fMP}uC|0YI#PnkQGDAk^&u)qDOFa)|W_)g)T"
        "G=6d%V3@ac9*d*Fye|51|mUe>nRR~CNxu6VKmUgb_@+3xIApk016#OT)K&M!`Z|)Y7E_Irm(?ipc~v7D$$b_uBc+fWel;7N!h6L0RRGUt;7"
    ),
    "sha256": (
        "c-muH5aj9>!o<MH00l4xOR<ruSrG%n3kGEmS4S5H{-V^hV*QNN#FS$F+{Da0h6Yb0k&^s^%w+w%(%hufB3(nK`HME0Fg=RunPIs!blT5LseB"
        "<K^J5;k2W7eC<;F49mr8IN5uwJI2sI`I)i5w9Fff=iFfrf&KtJBZ;~7&T9AQR;8gnAlSP)dh+8|w&nwwveTCAU6l$oBHrw@u8W{k*TU_rzv0"
        "RZ%W1Va+ofRe=YV*N5hMz&SPt_Sz(f4VbI)y?nvOZU0)>R-w=E2m4|%XZQ6%1R>~<Us53r7I$x#=uwqo0p*r%_LSB4Naj=3=JN*V$YZX6#b0"
        "&Od!@Ry}v|Q80Mpy#0I0GZV6|oM2`w$(kCN6V~KU3VZ^Q=0IfmyHv"
    ),
}
"""Three tables with their sizes, in blocks of 256 bytes: a tag, a symbolic ref and eight branches; the third branch
deleted; `main` made.
"""
COMMIT = {
    "sha1": "5dfd2c124540131200f616695aadbccfc57607ad",
    "sha256": "9fa2b23402e25a8c9839a55596f9d2650e54149f5ce047526a466e6d5e027f75",
}
TAG = {
    "sha1": "43f34661ef7549c26968f38595798813da309e18",
    "sha256": "06aa3345c1bd2ff2dc9e25464ed7e9479d5f27f47729799719de6b442c4a6a66",
}


def tables(form: str) -> list[bytes]:
    """The files of a stack."""
    data, found = zlib.decompress(base64.b85decode(WRITTEN[form])), []
    while data:
        size = int.from_bytes(data[:2])
        found.append(data[2 : 2 + size])
        data = data[2 + size :]
    return found


def write(folder: Path, files: list[bytes]) -> None:
    """A stack of tables."""
    folder.mkdir(parents=True)
    for number, data in enumerate(files):
        (folder / f"{number}.ref").write_bytes(data)
    (folder / "tables.list").write_text("".join(f"{number}.ref\n" for number in range(len(files))))


@pytest.mark.parametrize("form", ["sha1", "sha256"])
def test_refs_are_those_that_git_wrote(form: str, tmp_path: Path) -> None:
    """Of a repository and of its linked worktrees."""
    write(tmp_path / "reftable", tables(form))
    write(tmp_path / "worktrees" / "w" / "reftable", tables(form)[2:])
    refs = read_refs(os.fsencode(tmp_path), tables=True)
    commit = bytes.fromhex(COMMIT[form])
    branches = [b"refs/heads/topic/number-%d" % number for number in (1, 2, 4, 5, 6, 7, 8)]
    wanted = dict.fromkeys([b"refs/heads/main", *branches, b"worktrees/w/refs/heads/main"], commit)
    assert refs.ids == {**wanted, b"refs/tags/v1": bytes.fromhex(TAG[form])}
    assert refs.symbolic == {b"HEAD": b"refs/heads/main", b"refs/remotes/origin/HEAD": b"refs/heads/main"}
    assert (refs.head(b""), refs.losses) == (commit, [])


def test_a_table_that_says_very_much(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Is a loss."""
    write(tmp_path / "reftable", tables("sha1"))
    monkeypatch.setattr(module, "NAMES_BYTES_MAX", 200)
    (loss,) = read_refs(os.fsencode(tmp_path), tables=True).losses
    assert (loss.kind, loss.where, loss.detail) == ("unreadable", "reftable", "0.ref: names of over 200 bytes")


def test_damaged_tables_are_a_loss(tmp_path: Path) -> None:
    """Whatever byte is gone or another: refs, or an error of ours."""
    whole = tables("sha256")[0]
    damaged = [whole[:size] for size in range(0, len(whole), 7)]
    damaged += [whole[:at] + bytes([whole[at] ^ 0xFF]) + whole[at + 1 :] for at in range(len(whole))]
    write(tmp_path / "reftable", [whole])
    errors = 0
    for data in damaged:
        (tmp_path / "reftable" / "0.ref").write_bytes(data)
        try:
            read_tables(os.fsencode(tmp_path / "reftable"))
        except PermanentError:
            errors += 1
    assert errors >= len(range(0, len(whole), 7))
    (tmp_path / "reftable" / "0.ref").write_bytes(whole[:50])
    (loss,) = read_refs(os.fsencode(tmp_path), tables=True).losses
    assert (loss.kind, loss.where, loss.detail) == ("unreadable", "reftable", "0.ref: damaged, or no table of refs")
