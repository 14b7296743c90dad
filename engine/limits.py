"""The named limits of the engine, and the relations between them. Names include the unit."""

from __future__ import annotations

from gossip.schemas.errors import MisuseError

MATCH_BYTES_MAX = 16 * 1024
"""Longest match of a rule whose regex has no bound of its own (spec: full radius of the private-key rule)."""

SCORED_BYTES_MAX = 512
"""Longest match of a scored rule. Such rules use unbounded repetitions, because each count of a bounded one is a
separate state, and RE2 took longer to build those than the rest of a first scan.
"""

READ_BEHIND_BYTES, READ_AHEAD_BYTES = 2 * 1024, 13 * 1024
"""The context that a rule's reader sees around a match. Together with the match it fits in MATCH_BYTES_MAX."""

JUDGED_BYTES_MAX = 640
"""The scorer sees only this much of a longer value."""

KEYWORD_RADIUS_BYTES = 256
"""A rule's keyword must stand within this distance of the match (spec: radius of 202 of 223 rules)."""

LINE_CONTEXT_BYTES = 2048
"""The part of a line on each side of a match that allow comments and allowlists with regexTarget `line` see."""

SEGMENT_BYTES = 4 * 1024 * 1024
"""Content handed to one database scan. Larger documents are scanned segment by segment."""

BINARY_SNIFF_BYTES = 8192
"""A NUL byte within this prefix makes a document binary (Git's own heuristic)."""

PREVIEW_CHARS_MAX = 4

NEAR_BYTES_MAX = SCORED_BYTES_MAX
"""Longest hit of an expression, so that the hits caused by a change are all found near it."""

LINED_BREAKS_MAX = 2
"""Expressions with at most this many line breaks in a hit get their own database, whose hits are cached by line."""

LINE_MEMORY_BYTES = 8 * 1024 * 1024
"""Size of that cache: 458,000 lines and 131,000 hits."""

HITS_HELD_MAX = 50_000
"""Most hits held for one document. One with more is streamed, and no hits carry over to its later versions."""

SEARCHED_BYTES_MAX = 2 * 1024 * 1024
"""Total size of the documents that are searched as a batch before their hits are confirmed."""

OUTCOMES_HELD_MAX = 16_384
"""Size of the cache of window results, counting windows and their matches together."""

QUIET_LINES_MAX = 16_384
"""Size of the cache of line blocks in which scored rules found nothing."""

WINDOW_RADIUS_BYTES = KEYWORD_RADIUS_BYTES
"""The text on each side of a match that a rule's window gates see."""
KEY_BYTES_MAX = 4096
"""Longest item key and bound of a shard's range."""

TOKEN_BYTES_MAX = 16 * 1024
"""Longest resume token of a connector."""

METADATA_BYTES_MAX = 16 * 1024
"""Size limit of a shard's encoded hint together with its connector's own data."""

SHARDS_PER_RUN_MAX = 10_000
"""Shards that a run may be registered with."""

SHARDS_PER_TENANT_MAX = 100_000
"""Shards of one tenant in a book, those of finished runs included."""

SHARDS_TOTAL_MAX = 1_000_000
"""Shards of a whole book."""

CHILDREN_PER_SPLIT_MAX = 256
SPAWNED_PER_SHARD_MAX = 1024
"""Most children and residuals of one shard over its lifetime, which stops runaway splitting."""

SHARD_OPS_KEPT = 16
RUN_OPS_KEPT = 8
"""Operations whose results are kept, so that a request can be repeated after a lost reply."""

FAILURES_BEFORE_PARK = 3
"""Consecutive failures after which a shard is parked."""


EVIDENCE_RADIUS_BYTES = 32
"""A keyword this near to a match is evidence for it (spec: keyword evidence radius)."""

DECODE_DEPTH_MAX = 5
"""Most nested encodings that are decoded (spec: 3; Kubernetes alone takes three)."""

DECODE_REACH_BYTES = 64 * 1024
"""Bytes of an encoded span that are decoded on each side of the hit that revealed it (spec: 64 KiB a span).
Encoded text and packed files are decoded to their end.
"""

DECODED_BYTES_MAX = 16 * 1024 * 1024
"""Decoded output of one document, all encodings together. The spec's 512 KiB are for a call that scans 256 KiB."""

DECODED_ITEMS_MAX = 8192
"""Decoded buffers of one document (spec: 256 a call)."""

BYTES_PER_DECODED_ITEM = 1024
"""A document's decoding budget grows by one buffer for each KiB of its size, and by one byte for each byte."""

INFLATED_BYTES_MAX = 4 * 1024 * 1024
"""Output of one compressed span, whatever its size."""

INFLATED_RATIO_MAX, INFLATED_LARGE_BYTES_MAX = 32, 64 * 1024 * 1024
"""A large compressed span may give this many times its size, up to this many bytes."""

PACKED_SPAN_BYTES_MAX = 16 * 1024 * 1024
"""A segment grows by at most this much so that it does not end inside an encoded compressed file."""

ENCODED_MIN_CHARS = 12
"""A shorter encoded span holds no secret."""

ESCAPE_CONTEXT_BYTES = 256
"""Text on each side of an escape that is decoded with it."""

ESCAPE_GAP_BYTES = 64
"""Neighbourhoods of escapes that lie this close are decoded as one."""

FINDINGS_PER_DOCUMENT_MAX = 100_000
"""Further findings of a document are counted but not reported (spec: 8,192 a chunk)."""


def overlap_bytes(widest_match_bytes: int, decode_bytes: int = 2 * DECODE_REACH_BYTES) -> int:
    """Bytes of the previous segment that the next one must see again so that no match can be lost or cut."""
    return max(widest_match_bytes, decode_bytes) + 2 * LINE_CONTEXT_BYTES


def check_segment_bytes(segment_bytes: int, overlap: int | None = None) -> None:
    """Raise MisuseError unless a segment is larger than what consecutive segments share, or no scan would advance."""
    floor = overlap_bytes(MATCH_BYTES_MAX) if overlap is None else overlap
    if segment_bytes <= floor:
        msg = f"segment size of {segment_bytes} bytes is too small: give more than {floor}"
        raise MisuseError(msg)
