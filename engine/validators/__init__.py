"""Offline validators, which check a secret's checksum or structure.

Each is a pure function of bytes, and each module holds one family. A validator never raises, uses no clock or network,
and reads at most `INPUT_BYTES_MAX` bytes. `registry.VALIDATORS` lists them.
"""

from gossip.engine.validators.base import INPUT_BYTES_MAX, Validator, Verdict
from gossip.engine.validators.specs import make_validator, validator_names

__all__ = ["INPUT_BYTES_MAX", "Validator", "Verdict", "make_validator", "validator_names"]
