"""Key files of Google Cloud's service accounts."""

from __future__ import annotations

from typing import Final

from gossip.engine.validators.base import INDETERMINATE, INVALID, Facts, Verdict
from gossip.engine.validators.codec import json_object
from gossip.engine.validators.private_key import armoured
from gossip.schemas import lazy

_PROJECT: Final = lazy.regex(r"[a-z0-9.:-]{1,63}")
_KEY_ID: Final = lazy.regex(r"[0-9a-f]{40}")
_SHOWN: Final = frozenset({"type", "bits", "curve"})


def service_account(secret: bytes) -> Verdict:
    """Check the `private_key` in JSON of type `service_account`. Other JSON is indeterminate.

    The project is reported as a fact. The account's name is not, because it may be a person's.
    """
    found = json_object(secret)
    if found is None or found.get("type") != "service_account":
        return INDETERMINATE
    key, key_id = found.get("private_key"), found.get("private_key_id")
    if not isinstance(key, str) or not isinstance(key_id, str) or _KEY_ID.fullmatch(key_id) is None:
        return INDETERMINATE
    verdict = armoured(key.encode())
    if verdict.status != "valid":
        return INVALID if verdict.status == "invalid" else INDETERMINATE
    project = found.get("project_id")
    facts: Facts = (("project", project),) if isinstance(project, str) and _PROJECT.fullmatch(project) else ()
    return Verdict("valid", facts + tuple(fact for fact in verdict.facts if fact[0] in _SHOWN))
