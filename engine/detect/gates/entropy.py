"""The gate that asks a secret to be random enough."""

from __future__ import annotations

from math import log2
from typing import TYPE_CHECKING

from gossip.engine.entropy import min_entropy_bits, shannon_bits
from gossip.engine.rules.model import Rule

if TYPE_CHECKING:
    from gossip.engine.rules.model import EntropyGate

_DIGIT_PENALTY = 1.2


def entropy_verdict(secret: bytes, threshold: float | None, gate: EntropyGate) -> bool | None:
    """True: measured and passed. False: too regular. None: not measured, for want of a threshold or of length."""
    if (threshold is None and gate.min_entropy is None) or len(secret) < gate.min_length:
        return None
    judged = secret[: gate.max_length]
    bits = shannon_bits(judged)
    if gate.digit_penalty and len(judged) > 1 and judged.isdigit():
        bits -= _DIGIT_PENALTY / log2(len(judged))
    if threshold is not None and bits < threshold:
        return False
    return gate.min_entropy is None or min_entropy_bits(judged) >= gate.min_entropy


def entropy_text(rule: Rule, secret: bytes) -> str:
    """The entropy of a secret beside what its rule asks for."""
    gate = rule.entropy_gate
    if len(secret) < gate.min_length:
        return f"not measured: {len(secret)} bytes, of at least {gate.min_length}"
    judged = secret[: gate.max_length]
    parts = []
    if rule.entropy is not None:
        parts.append(f"{shannon_bits(judged):.2f} bits a byte, at least {rule.entropy:g}")
    if gate.min_entropy is not None:
        parts.append(f"min-entropy {min_entropy_bits(judged):.2f}, at least {gate.min_entropy:g}")
    return "; ".join(parts) + ("; digits count for less" if gate.digit_penalty and judged.isdigit() else "")
