"""Domain-separated BLAKE3 ids of items, versions, rules, secrets, findings and occurrences, and the 64-bit ids of runs
and shards.

Derivations use BLAKE3's derive-key mode with their tag as the context. Those that need the tenant's key use keyed mode
with their tag as leading data: `secret_hash`, and `tenant_key_id`, which no other id depends on. Variable byte strings
carry a u64 little-endian length prefix; fixed 32-byte values go in raw; integers are u64 little-endian. Golden vectors
in the tests pin every derivation.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, NoReturn

from blake3 import blake3

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

TAG_ITEM = "gossip/item-id/v1"
TAG_OBJECT_VERSION = "gossip/object-version/v1"
TAG_UNIT = "gossip/unit-id/v1"
TAG_RULE = "gossip/rule/v1"
TAG_SCAN_POLICY = "gossip/scan-policy/v1"
TAG_RULES_DIGEST = "gossip/rules-digest/v1"
TAG_POLICY = "gossip/policy-hash/v2"
TAG_SECRET = "gossip/secret-hash/v1"  # noqa: S105 - a domain tag
TAG_FINDING = "gossip/finding/v1"
TAG_NAMED_FINDING = "gossip/finding/v2"
TAG_OCCURRENCE = "gossip/occurrence/v1"
TAG_INSTANCE = "gossip/connector-instance-id/v1"
TAG_TENANT = "gossip/tenant/v1"
TAG_NORM = "gossip/norm-hash/v1"
TAG_CACHE = "gossip/cache/v1/program"
TAG_OPEN_KEY = "gossip/open-tenant-key/v1"
TAG_KEY_ID = "gossip/tenant-key-id/v1"
TAG_SPLIT_ID = "gossip/coord/v1/split-id"
TAG_OP_ID = "gossip/coord/v1/op-id"
TAG_OP_PAYLOAD = "gossip/coord/v1/op-payload"
TAG_CHECK = "gossip/live-check/v1"
TAG_CHECK_KEY = "gossip/live-check-key/v1"
TAG_DISPLAY = "gossip/worker/v1/coordination-telemetry"

TAGS: tuple[str, ...] = tuple(
    sorted(
        (
            TAG_ITEM,
            TAG_OBJECT_VERSION,
            TAG_RULE,
            TAG_RULES_DIGEST,
            TAG_POLICY,
            TAG_SECRET,
            TAG_FINDING,
            TAG_NAMED_FINDING,
            TAG_OCCURRENCE,
            TAG_INSTANCE,
            TAG_TENANT,
            TAG_NORM,
            TAG_CACHE,
            TAG_OPEN_KEY,
            TAG_KEY_ID,
            TAG_SPLIT_ID,
            TAG_OP_ID,
            TAG_OP_PAYLOAD,
            TAG_DISPLAY,
            TAG_UNIT,
            TAG_CHECK,
            TAG_CHECK_KEY,
            TAG_SCAN_POLICY,
        )
    )
)

HASH_BYTES = 32
CONNECTOR_TAG_BYTES = 8
_PRINTABLE = range(0x21, 0x7F)

ID_HASH_KEYED_V1 = 1
POLICY_DERIVATION_VERSION = 1
POLICY_EVIDENCE_VERSION = 1

DERIVED_SHARD_BIT = 1 << 63
"""Set in the id of every shard that a split made, and in no other."""
_DISPLAY_HASH_BYTES = 4


class SplitKind(IntEnum):
    """The relation between a shard that a split made and its parent."""

    CHILD = 0
    """One of the shards that replace the parent."""
    RESIDUAL = 1
    """The part that the parent gave away and no longer covers."""


class TenantKey:
    """The 32-byte secret that keys a tenant's hashes. Raises ValueError for any other size.

    It is compared in constant time, cannot be ordered, hashed or pickled, and its repr hides it. Only the raw bytes
    cross processes, in the one place that configures a worker.
    """

    __slots__ = ("_raw",)
    __hash__ = None  # type: ignore[assignment]

    def __init__(self, raw: bytes) -> None:
        if len(raw) != HASH_BYTES:
            raise ValueError(f"a tenant key has {HASH_BYTES} bytes, not {len(raw)}")
        self._raw = raw

    def __eq__(self, other: object) -> bool:
        import hmac

        return hmac.compare_digest(self._raw, other._raw) if isinstance(other, TenantKey) else NotImplemented

    def __repr__(self) -> str:
        return "TenantKey(...)"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a tenant key is not pickled: hand its bytes to the worker that needs them")

    @property
    def id(self) -> bytes:
        """An id that tells keys apart without revealing them: see `tenant_key_id`."""
        return tenant_key_id(self._raw)

    def secret_hash(self, norm: bytes) -> bytes:
        """`secret_hash` of a NormHash under this key."""
        return secret_hash(self._raw, norm)

    def check_key(self, parts: Iterable[bytes]) -> bytes:
        """A keyed hash of the inputs of a verification, which identifies it without revealing them."""
        return blake3(b"".join((TAG_CHECK_KEY.encode(), *map(var, parts))), key=self._raw).digest()


def derive(tag: str, *parts: bytes) -> bytes:
    """32 bytes of BLAKE3 in derive-key mode over `parts`, concatenated as they are."""
    return blake3(b"".join(parts), derive_key_context=tag).digest()


def var(value: bytes) -> bytes:
    """A variable byte string with its u64 little-endian length in front, so that concatenation is unambiguous."""
    return len(value).to_bytes(8, "little") + value


def u64(value: int) -> bytes:
    """An unsigned 64-bit integer, little-endian."""
    return value.to_bytes(8, "little")


def derive64(tag: str, *parts: bytes) -> int:
    """The 64-bit form of a derivation: its first eight bytes, little-endian."""
    return int.from_bytes(derive(tag, *parts)[:8], "little")


def opaque(what: str, value: bytes) -> str:
    """A safe display form of a connector's bytes: `what`, their length, and four bytes of their hash."""
    shown = derive(TAG_DISPLAY, var(value))[:_DISPLAY_HASH_BYTES].hex()
    return f"{what} of {len(value)} bytes (#{shown})"


def connector_tag(name: str) -> bytes:
    """A short printable ASCII name, padded with NUL to 8 bytes. Raises ValueError for any other name."""
    raw = name.encode("utf-8", "surrogatepass")
    if not 0 < len(raw) <= CONNECTOR_TAG_BYTES:
        msg = f"connector tag of {len(raw)} bytes: give 1 to {CONNECTOR_TAG_BYTES}"
        raise ValueError(msg)
    for index, byte in enumerate(raw):
        if byte not in _PRINTABLE:
            msg = f"connector tag has a non-graphic byte {byte:#04x} at {index}"
            raise ValueError(msg)
    return raw.ljust(CONNECTOR_TAG_BYTES, b"\0")


def instance_hash(instance: bytes) -> bytes:
    """The hash of the name of a connector's instance, such as a host, a bucket or a repository's identity."""
    return derive(TAG_INSTANCE, var(instance))


def item_id(connector: str, instance: bytes, locator: bytes) -> bytes:
    """StableItemId of a connector's item. `locator` may not be empty."""
    if not locator:
        msg = "an item needs a locator"
        raise ValueError(msg)
    return derive(TAG_ITEM, connector_tag(connector), instance_hash(instance), var(locator))


def object_version_id(version: bytes) -> bytes:
    """ObjectVersionId of non-empty version bytes."""
    if not version:
        msg = "an object version needs version bytes"
        raise ValueError(msg)
    return derive(TAG_OBJECT_VERSION, var(version))


def unit_id(item: bytes, kind: str, content: bytes) -> bytes:
    """The id of a unit of a target. `content`, of any length, identifies what the unit covers."""
    return derive(TAG_UNIT, item, var(kind.encode()), var(content))


def norm_hash(secret: bytes) -> bytes:
    """Tenant-agnostic digest of a secret. It never leaves the process: only `secret_hash` of it does."""
    return derive(TAG_NORM, var(secret))


def secret_hash(tenant_key: bytes, norm: bytes) -> bytes:
    """The only key-dependent step: without the tenant's key, nobody can test a guess of the secret."""
    return blake3(TAG_SECRET.encode() + norm, key=tenant_key).digest()


def tenant_key_id(tenant_key: bytes) -> bytes:
    """32 bytes that change with the tenant's key and reveal nothing of it: a keyed hash of a constant."""
    return blake3(TAG_KEY_ID.encode(), key=tenant_key).digest()


def tenant_id(name: bytes) -> bytes:
    """Identity of a tenant by name."""
    return derive(TAG_TENANT, var(name))


def lowered_version(version: bytes) -> bytes:
    """The version that takes part in the id of an occurrence which its file has made `low`.

    The same blob at a path where it is not `low` is then another occurrence, and is reported.
    """
    return object_version_id(b"lowered\0" + version)


def finding_id(tenant: bytes, item: bytes, rule_name: str, secret: bytes) -> bytes:
    """FindingId of a secret under a rule's first name in an item.

    It does not depend on the rule's definition, so tickets and alerts stay valid across releases.
    """
    return derive(TAG_NAMED_FINDING, tenant, item, var(rule_name.encode()), secret)


def match_id(tenant: bytes, item: bytes, rule: bytes, secret: bytes) -> bytes:
    """The id of a secret in an item under one rule fingerprint. Up to lake format 2 this was the FindingId."""
    return derive(TAG_FINDING, tenant, item, rule, secret)


def occurrence_id(match: bytes, version_id: bytes, offset: int, length: int) -> bytes:
    """OccurrenceId of one place of a match, given its `match_id`. `length` may not be zero."""
    if length <= 0 or offset < 0:
        msg = f"an occurrence needs a place: offset {offset}, length {length}"
        raise ValueError(msg)
    return derive(TAG_OCCURRENCE, match, version_id, u64(offset), u64(length))


def rules_digest(fingerprints: Iterable[bytes]) -> bytes:
    """Digest of a rule set, whatever the order of its rules."""
    return derive(TAG_RULES_DIGEST, *sorted(fingerprints))


def policy_hash(digest: bytes) -> bytes:
    """The hash that decides whether an earlier scan of the same content is still valid. No tenant key enters it."""
    versions = bytes([POLICY_DERIVATION_VERSION]), bytes([ID_HASH_KEYED_V1]), bytes([POLICY_EVIDENCE_VERSION])
    return derive(TAG_POLICY, *versions, digest)


def scan_policy(policy: bytes, options: bytes) -> bytes:
    """The policy hash of a scan: that of its rules, combined with the options that decide what the rules see."""
    return derive(TAG_SCAN_POLICY, policy, var(options))


def derived_shard_id(run: int, parent: int, op: int, kind: SplitKind, index: int) -> int:
    """ShardId of the `index`-th shard spawned by `parent`: a split that is tried again makes the same ids."""
    parts = (u64(run), u64(parent), u64(op), bytes([kind]), u64(index))
    return derive64(TAG_SPLIT_ID, *parts) | DERIVED_SHARD_BIT


def op_id(run: int, shard: int, name: str, ordinal: int, cursor_key: bytes = b"") -> int:
    """An OpId derived only from values that a replay reproduces: operation, last cursor key and count."""
    return derive64(TAG_OP_ID, u64(run), u64(shard), var(name.encode()), u64(ordinal), var(cursor_key))


def op_payload(name: str, args: Sequence[bytes] = ()) -> int:
    """Fingerprint of an operation's arguments, to tell a retry from another use of its id. Never 0."""
    return derive64(TAG_OP_PAYLOAD, var(name.encode()), *map(var, args)) or 1
