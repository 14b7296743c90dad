"""The user's settings for a share, and the values that are derived from them without contacting the store."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gossip.connectors.git.identity import KNOWN_AS
from gossip.connectors.git.refs.selection import OPTION_STRICT
from gossip.connectors.share.manifest import folder_of
from gossip.connectors.state.folder import has_key
from gossip.engine.identity import scan_policy
from gossip.engine.incremental.records import shard_of
from gossip.engine.limits import KEY_BYTES_MAX
from gossip.flows.run.keys import given_key, open_tenant_key
from gossip.flows.targets.ids import item_named
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.urls import is_elsewhere
from gossip.schemas.errors import MisuseError
from gossip.schemas.units import CONTINUES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.schemas.units import Target

LEASE_SECONDS, LEASE_SECONDS_MIN, LEASE_SECONDS_MAX = 60.0, 2.0, 86400.0
DEFAULT_KEY_WARNING = (
    "no tenant key is given, so secrets are hashed with a public default key and a short password can be guessed from "
    "the lake; for a new lake, give all machines one key (--tenant-key-file, GOSSIP_TENANT_KEY)"
)


@dataclass(frozen=True, slots=True)
class ShareSettings:
    """A share's name and options. Raises MisuseError for an invalid name or lease duration."""

    name: str
    lease: float = LEASE_SECONDS
    same_paths: bool = False

    def __post_init__(self) -> None:
        folder_of(self.name)
        if not LEASE_SECONDS_MIN <= self.lease <= LEASE_SECONDS_MAX:
            raise MisuseError(f"lease of {self.lease:g} s: must be between {LEASE_SECONDS_MIN:g} s and one day")

    def check(self, targets: Iterable[Target], option: str) -> None:
        """Raise MisuseError for a target that cannot be shared. `option` is the user's name for `same_paths`."""
        for target in targets:
            if target.kind == "stdin":
                raise MisuseError("standard input cannot be shared between machines; name URLs")
            if len(target.name.encode("utf-8", "surrogateescape")) > KEY_BYTES_MAX:
                raise MisuseError(f"{target.name[:60]}...: a shared target's name has at most {KEY_BYTES_MAX} bytes")
            if not (self.same_paths or is_waiting(target) or is_elsewhere(target)):
                raise MisuseError(
                    f"{target.name}: a path may be something else on each machine; name a URL, or say with {option} "
                    "that all machines see the same there"
                )


def shared_key(file_key: bytes | None, state: str) -> bytes | None:
    """The tenant key for a share, or None to use the state's. It is never generated: all machines need the same one."""
    return given_key(file_key) or (None if has_key(state) else open_tenant_key())


def digest_of(targets: Iterable[Target]) -> str:
    """A digest of the targets' names and options that does not depend on their order."""
    derived = (CONTINUES, KNOWN_AS, OPTION_STRICT)  # a share that an earlier version began has a digest without these
    named = ((t.name, tuple(pair for pair in t.options if pair[0] not in derived)) for t in targets)
    return scan_policy(bytes(32), ascii(sorted(named)).encode()).hex()


def by_shard(targets: Iterable[Target], shards: int) -> dict[int, list[Target]]:
    """Group targets by shard, omitting empty shards. Pass them as the user named them; remote ones are not fetched."""
    found = defaultdict(list)
    for target in targets:
        found[shard_of(item_named(target).hex(), shards)].append(target)
    return dict(found)
