"""The target option with which a repository keeps the identity that a state knows it by under another URL."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gossip.schemas.units import Target

KNOWN_AS = "known_as"
"""Holds two identities, so that it stops applying when a watched clone is given another origin."""


def known_as(target: Target, own: str, kept: str) -> Target:
    """Return a target that has the identity `kept` wherever its URL gives `own`."""
    if kept == own:
        return target
    return replace(target, options=tuple(sorted({**dict(target.options), KNOWN_AS: f"{own}\0{kept}"}.items())))


def kept_identity(target: Target, own: bytes) -> bytes:
    """Return the identity of a target whose URL gives `own`."""
    spelled, _, kept = target.option(KNOWN_AS).encode("utf-8", "surrogateescape").partition(b"\0")
    return kept if spelled == own else own
