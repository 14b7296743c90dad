"""Reader for secrets passed as positional arguments. The positions come from each library's reference."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.literals import arguments, unwrapped

_AFTER_ADDRESS = b"connect ftp ftp_login getconnection ldap_bind mysqli pdo plainauth sequelize".split()
"""Functions that take an address, a database or a handle before the user and password."""
_SIGNING = (b"jwt.", b"createhmac")


def call(text: bytes, full: Span, value: Span) -> Iterator[Placed]:
    """Yield the secret passed to the function whose name the regex captured, usually its second argument."""
    function = text[value[0] : value[1]].lower()
    position = 2 if function in _AFTER_ADDRESS or b"://" in text[value[1] : full[1]].partition(b",")[0] else 1
    bracket = text.find(b"(", value[1], full[1])
    for span, _ in islice(arguments(text, bracket + 1), position, position + 1) if bracket >= 0 else ():
        # A keyword argument is left to the assignment reader.
        if span and not text[: span[0] - 1].rstrip().endswith((b"=", b":")):
            yield placed(b"secret" if function.startswith(_SIGNING) else b"password", text, unwrapped(text, span))
