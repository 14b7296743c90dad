"""The organisations of a shared scan. The first machine lists them, and all scan the repositories of that listing.

The progress of a shard is a position among its targets, so a share cannot take further ones. If its listing was
incomplete or had no login, and the host says more after it has ended, the same command goes on in a successor with a
derived name.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import quote

from gossip.connectors.hosts.api import Api
from gossip.connectors.hosts.listing import checked_name
from gossip.connectors.lake.status import has_run
from gossip.connectors.share.listings import agreed_listings, read_listings
from gossip.connectors.share.manifest import folder_of, other_targets, read_manifest, store_of, successor_of
from gossip.flows.process.child import run_in_child
from gossip.flows.process.errors import keeping_misuse
from gossip.flows.scan.organisations import listings_for, with_listings
from gossip.flows.scan.settings import config_of_scan
from gossip.flows.service.log import log
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.organisations import losses_of
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.flows.scan.options import ScanOptions
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.repositories import Listing

    Listings = tuple[Listing, ...]


def typed_config(options: ScanOptions) -> ScanConfig:
    """Return the settings with one remote repository in the place of each organisation. Raises MisuseError.

    They are checked and digested before anything is listed, and are never scanned.
    """
    names = {text: checked_name(text) for text in filter(is_organisation, options.targets)}
    urls = {text: f"{name.web}/organisation/{quote(name.shown, safe='')}.git" for text, name in names.items()}
    return config_of_scan(replace(options, targets=tuple(urls.get(text, text) for text in options.targets)))


def with_shared_listings(options: ScanOptions, lake: Location) -> ScanOptions:
    """Return the options with the share that counts and its members. Raises GossipError."""
    assert options.share is not None
    with keeping_misuse():
        share, stored, ended = run_in_child(partial(_latest, lake, options.share))
        if stored is not None:
            _check_names(options, lake, stored)
        own = listings_for(options) if stored is None or (ended and _may_see_more(options, stored)) else ()
        if stored is not None and _adds_to(stored, own):
            share, stored = successor_of(share), None
        if stored is None:
            with_listings(options, own)  # a name that selects nothing must not use up the name of the share
            stored = run_in_child(partial(agreed_listings, store_of(lake, folder_of(share)), own))
            _check_names(options, lake, stored)
    if share != options.share and not options.quiet:
        log(f"the share {options.share} has ended with an incomplete listing, and goes on as {share}")
    return with_listings(replace(options, share=share), stored)


def _latest(lake: Location, share: str) -> tuple[str, Listings | None, bool]:
    """Return the last successor of a share, its listings, and whether it has ended and they may lack something."""
    store = store_of(lake, folder_of(share))
    manifest, listings = read_manifest(store), read_listings(store)
    if manifest is not None and listings is None:
        raise other_targets(store)
    if listings is None or not any(one.anonymous or _is_incomplete(one) for one in listings):
        return share, listings, False
    later = _latest(lake, successor_of(share))
    return later if later[1] else (share, listings, manifest is not None and has_run(lake, manifest.id))


def _check_names(options: ScanOptions, lake: Location, listings: Listings) -> None:
    if {one.name for one in listings} != {checked_name(one).shown for one in filter(is_organisation, options.targets)}:
        raise other_targets(store_of(lake, folder_of(options.share or "")))


def _is_incomplete(listing: Listing) -> bool:
    return bool(losses_of(listing)) or not (listing.repositories or listing.filtered or listing.attached)


def _may_see_more(options: ScanOptions, stored: Listings) -> bool:
    """Whether the stored listings are incomplete, or were made without a login that this machine has."""
    anonymous = {one.name for one in stored if one.anonymous}
    names = (one for one in map(checked_name, filter(is_organisation, options.targets)) if one.shown in anonymous)
    try:
        return any(map(_is_incomplete, stored)) or any(Api(one).access.authorization() for one in names)
    except GossipError as err:
        log(str(err), "warning")
        return False


def _adds_to(stored: Listings, own: Listings) -> bool:
    """Whether new listings make up for something that the stored ones lack."""
    before = {one.name: one for one in stored}
    return any(_improves(before[one.name], one) for one in own)


def _improves(old: Listing, new: Listing) -> bool:
    lacked = _is_incomplete(old) or (old.anonymous and not new.anonymous)
    return lacked and bool(_urls(new) - _urls(old) or not _is_incomplete(new))


def _urls(listing: Listing) -> set[str]:
    return {one.url for one in listing.repositories if not one.unreadable} | {one.url for one in listing.attached}
