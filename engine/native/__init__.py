"""The C of the engine, and how a function is given a C implementation."""

from gossip.engine.native.extensions import IN_PYTHON, VARIABLE, c_implementation, extension

__all__ = ["ENGINE", "IN_PYTHON", "VARIABLE", "c_implementation", "extension", "in_c"]

ENGINE = "gossip.engine.native._engine"
in_c = c_implementation(ENGINE)
