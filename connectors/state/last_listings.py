"""The stored form of a listing, and the files in which a state keeps the last one of each followed organisation."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

from blake3 import blake3

from gossip.connectors.state.folder import explained
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Attached, Listing, Repository
from gossip.schemas.summary import Loss

FORMAT_VERSION = 1
FOLDER = "listings"


def listing_key(name: str) -> str:
    """Return the digest under which the listing of a name is stored."""
    return blake3(name.encode()).hexdigest(12)


def stored_listing(listing: Listing) -> dict[str, Any]:
    """Return the form for JSON."""
    lists = {key: [one._asdict() for one in getattr(listing, key)] for key in ("repositories", "filtered", "attached")}
    return {"format": FORMAT_VERSION, **listing._asdict(), **lists, "losses": [asdict(one) for one in listing.losses]}


def parsed_listing(fields: dict[str, Any]) -> Listing:
    """Invert `stored_listing`. Raises MisuseError for a newer format, and KeyError or TypeError for damage."""
    if fields["format"] > FORMAT_VERSION:
        raise MisuseError("a stored listing has a newer format than this Gossip knows; update Gossip")
    return Listing(**_known(Listing._fields, fields))._replace(
        repositories=tuple(Repository(**_known(Repository._fields, one)) for one in fields["repositories"]),
        filtered=tuple(Repository(**_known(Repository._fields, one)) for one in fields["filtered"]),
        attached=tuple(Attached(**_known(Attached._fields, one)) for one in fields["attached"]),
        losses=tuple(Loss(**one) for one in fields["losses"]),
    )


def _known(names: tuple[str, ...], fields: dict[str, Any]) -> dict[str, Any]:
    return {key: tuple(fields[key]) if isinstance(fields[key], list) else fields[key] for key in names if key in fields}


def read_listing(folder: str, name: str) -> Listing | None:
    """Return the last listing of a name. A file that cannot be used counts as none, since the next one replaces it."""
    try:
        return parsed_listing(json.loads(_path(folder, name).read_bytes()))
    except (OSError, ValueError, KeyError, TypeError, MisuseError):
        return None


def write_listing(folder: str, listing: Listing) -> None:
    """Replace the file of a listing atomically. Raises MisuseError."""
    path = _path(folder, listing.name)
    draft = path.with_suffix(".draft")
    with explained(folder):
        path.parent.mkdir(mode=0o700, exist_ok=True)
        draft.write_bytes(json.dumps(stored_listing(listing)).encode())
        draft.replace(path)


def _path(folder: str, name: str) -> Path:
    return Path(folder, FOLDER, f"{listing_key(name)}.json")
