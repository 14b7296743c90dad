"""The engine's C extension, and the decorator that replaces a Python function with its C implementation."""

from gossip.engine.native.extensions import IN_PYTHON, VARIABLE, c_implementation, extension

__all__ = ["ENGINE", "IN_PYTHON", "VARIABLE", "c_implementation", "extension", "in_c"]

ENGINE = "gossip.engine.native._engine"
in_c = c_implementation(ENGINE)
