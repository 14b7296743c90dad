"""Triage decisions about findings. A decision is never changed: a later one replaces it, or it is undone."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Literal

VerdictStatus = Literal["open", "accepted", "fixed", "false"]
"""`open`: needs action; `accepted`: known and tolerated, possibly until a given time; `fixed`: the secret was revoked
or replaced, so its copies are worthless; `false`: it is not a secret.
"""

STATUSES: tuple[VerdictStatus, ...] = ("open", "accepted", "fixed", "false")
LISTED_STATUSES = (*STATUSES, "retired")
"""The statuses of findings. One that would be open is `retired` if its target is."""
OPEN_STATUSES = ("open", "accepted")
"""Triage statuses under which a secret may still work."""
KNOWN_STATES = ("open", "present", "removed", "reappeared")
"""All states of a finding but `retracted`."""
REASON_CHARS_MAX = 1000
REOPENED = "reopened"
"""The fact of a `present` or `absent` event that says why a fixed secret is open again."""
STILL_ACCEPTED = "the provider still accepts it"
COPY_MARK = " (copy of decision {number})"
"""Follows the `author` of a decision that a merge of targets has copied. It is a stored format."""
UNDO_MARK = " (undid decision {number} at {time:%Y-%m-%dT%H:%M:%SZ})"
"""Follows the `author` in the rows that undo a decision. It is a stored format, which UNDO_PATTERN reads."""
UNDO_PATTERN = r" \(undid decision ([0-9]+) at ([-0-9T:]+Z)\)$"


@dataclass(frozen=True, slots=True)
class Verdict:
    """One triage decision about one finding. Holds no secret, unless its author writes one into `reason`."""

    finding_id: str
    """64 hex digits."""
    status: VerdictStatus
    author: str
    decided_at: datetime
    """Time of the decision, with a time zone."""
    reason: str = ""
    until: datetime | None = None
    """End of an acceptance, exclusive, with a time zone."""
