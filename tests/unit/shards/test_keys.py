from __future__ import annotations

import pytest

from gossip.engine.limits import KEY_BYTES_MAX
from gossip.engine.shards import ranges

LONGEST = b"k" * KEY_BYTES_MAX


def test_manifest_key_is_two_big_endian_numbers() -> None:
    """Sixteen bytes, always."""
    assert ranges.manifest_key(1, 258) == b"\0\0\0\0\0\0\0\1\0\0\0\0\0\0\1\2"
    assert ranges.parse_manifest_key(b"\0" * 7 + b"\1" + b"\xff" * 8) == (1, 2**64 - 1)


@pytest.mark.parametrize(("manifest", "row"), [(-1, 0), (0, -1), (2**64, 0), (0, 2**64)])
def test_manifest_key_takes_64_bit_numbers(manifest: int, row: int) -> None:
    """Others would be cut."""
    with pytest.raises(ValueError, match="numbers from 0"):
        ranges.manifest_key(manifest, row)


@pytest.mark.parametrize("size", [0, 15, 17])
def test_manifest_key_is_read_from_16_bytes(size: int) -> None:
    """A key of another kind is not taken for one."""
    with pytest.raises(ValueError, match="16 bytes"):
        ranges.parse_manifest_key(b"x" * size)


@pytest.mark.parametrize(
    ("prefix", "successor"),
    [
        (b"a", b"b"),
        (b"ab", b"ac"),
        (b"a\xff", b"b"),
        (b"a\xff\xff", b"b"),
        (b"\xff", None),
        (b"\xff\xff", None),
        (b"", None),
        (b"\0", b"\1"),
        (b"\xfe", b"\xff"),
        (LONGEST, LONGEST[:-1] + b"l"),
        (LONGEST + b"k", None),
    ],
)
def test_prefix_successor(prefix: bytes, successor: bytes | None) -> None:
    """Trailing 0xFF cut, last byte raised; None where nothing follows."""
    assert ranges.prefix_successor(prefix) == successor


@pytest.mark.parametrize(
    ("key", "successor"),
    [
        (b"", b"\0"),
        (b"a", b"a\0"),
        (b"a\xff", b"a\xff\0"),
        (LONGEST[:-1], LONGEST[:-1] + b"\0"),
        (LONGEST, LONGEST[:-1] + b"l"),
        (LONGEST[:-1] + b"\xff", LONGEST[:-2] + b"l"),
        (b"\xff" * KEY_BYTES_MAX, None),
        (LONGEST + b"k", None),
    ],
)
def test_key_successor(key: bytes, successor: bytes | None) -> None:
    """One NUL more, unless the key is as long as keys get."""
    assert ranges.key_successor(key) == successor
