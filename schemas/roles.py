"""The roles that a file can have in its project."""

from __future__ import annotations

from types import MappingProxyType
from typing import Final, Literal

Role = Literal["settings", "ci", "code", "generated", "example", "documentation", "test", "translation", "vendored", ""]
"""Empty for content that is not a file: standard input, Kafka and commit messages, and a blob without a path."""
SAMPLE_ROLES: Final[tuple[Role, ...]] = ("generated", "example", "documentation", "test", "translation", "vendored")
"""The roles of files in which most values that look like passwords are samples."""
ROLES: Final[tuple[Role, ...]] = ("settings", "ci", "code", *SAMPLE_ROLES)
"""All roles, beginning with the one in which a secret is most likely to be in use."""
ROLE_RANKS: Final = MappingProxyType({"": ROLES.index("code")} | {role: rank for rank, role in enumerate(ROLES)})
