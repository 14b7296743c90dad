"""The C of the engine, and how a function is given a twin in C."""

from gossip.engine.native.twins import IN_PYTHON, VARIABLE, extension, twin

__all__ = ["ENGINE", "IN_PYTHON", "VARIABLE", "extension", "in_c", "twin"]

ENGINE = "gossip.engine.native._engine"
in_c = twin(ENGINE)
