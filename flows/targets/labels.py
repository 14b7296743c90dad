"""The labels of targets, such as `team=payments`, as a watch file or a list gives them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.schemas.repositories import Repository

LABELS_MAX, VALUE_CHARS_MAX = 32, 200
NAME = r"[^\W\d][\w.-]{0,62}"
_CONTROL = r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]"


class Listed(NamedTuple):
    """A target as a list names it. The name may hold a login."""

    name: str
    labels: Mapping[str, str]
    """An empty value means that the target does not have the label."""
    listed_in: str
    """The name of the list, which is the same on every machine."""
    absent: bool = False
    """Whether it is a path that does not exist."""
    repository: Repository | None = None
    """For the code of an organisation's repository: what the host says about it."""
    options: Mapping[str, str] = {}
    """Further options of the target."""
    member_of: str = ""
    """The URL of the listed repository whose code, wiki or other content the target is."""


def checked_labels(pairs: Iterable[tuple[object, object]]) -> dict[str, str]:
    """Return labels by name. Raises MisuseError."""
    labels: dict[str, str] = {}
    for name, value in pairs:
        if not (isinstance(name, str) and re.fullmatch(NAME, name)):
            raise MisuseError("a label's name begins with a letter, and has at most 63 letters, digits and `_.-`")
        if name in labels:
            raise MisuseError(f"the label {name} is given twice")
        if not isinstance(value, str):
            raise MisuseError(f"the value of the label {name} must be text; put it in quotes")
        if len(value) > VALUE_CHARS_MAX or re.search(_CONTROL, value):
            raise MisuseError(f"the label {name} must be one line of text, of at most {VALUE_CHARS_MAX} characters")
        labels[name] = value
    if len(labels) > LABELS_MAX:
        raise MisuseError(f"a target has at most {LABELS_MAX} labels")
    return labels
