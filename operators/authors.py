"""Keeps secrets out of the author fields of findings and events.

A token ends up in `user.name` or `user.email` when somebody takes Git's question for a login prompt. Authors are shown
and stored in clear, so such a token is replaced first, whether or not the scan reports it.
"""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING

from gossip.engine.findings import FindingMaker

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Head, Seen
    from gossip.schemas.units import Place, RedactedMatch

REDACTED = "[redacted]"
_AUTHORS_KNOWN_MAX = 4096


class AuthorRedactingMaker(FindingMaker):
    """A `FindingMaker` whose findings have no secret in `author` or `email`, even with `--show-secrets`."""

    def __init__(self, detector: Detector, config: ScanConfig) -> None:
        super().__init__(detector, config.tenant, config.tenant_key, show_secrets=config.show_secrets)
        self.author = lru_cache(_AUTHORS_KNOWN_MAX)(lambda name, email: without_secrets(detector, name, email))
        """Returns a name and an address without their secrets."""

    def safe(self, place: Place) -> Place:
        """The place without the secrets in its author's name and address."""
        if not (place.author or place.email):
            return place
        name, email = self.author(place.author, place.email)
        return place if (name, email) == (place.author, place.email) else place._replace(author=name, email=email)

    def safe_path(self, path: str, secret_hash: str, preview: str) -> str:
        """A path without the secrets that a rule finds in it, and without the one that has this hash and preview."""
        data, size = path.encode(errors="replace"), int(preview.rpartition("(")[2].rstrip(")") or 0)
        starts = (at for at in range(len(data) - size + 1) if self._hash(data[at : at + size]).hex() == secret_hash)
        return self.author(_replaced(data, 0, [(at, at + size) for at in starts] if size else []), "")[0]

    def finding(self, redacted: RedactedMatch, place: Place, target: str, item: bytes) -> Finding | None:
        """See `FindingMaker.finding`."""
        return super().finding(redacted, self.safe(place), target, item)


class RedactedHead:
    """The `Head` of a repository without the secrets in its author's name and address."""

    def __init__(self, head: Head, maker: AuthorRedactingMaker) -> None:
        self._head = head
        self.current_files = getattr(head, "current_files", None)
        self.additions = getattr(head, "additions", None)
        self.refs_version, self.removals = getattr(head, "refs_version", ""), getattr(head, "removals", None)
        self.commit, self.date = head.commit, head.date
        self.author, self.email = maker.author(head.author, head.email)

    def holds(self, seen: Seen) -> bool | None:
        """See `Head.holds`."""
        return self._head.holds(seen)


def without_secrets(detector: Detector, name: str, email: str) -> tuple[str, str]:
    """The name and the address with each secret replaced by REDACTED. They are scanned as a commit has them."""
    first, second = name.encode(errors="replace"), email.encode(errors="replace")
    text = b"%s <%s>" % (first, second)
    suppressed = detector.suppressed.copy()
    matches = detector.scan((text,)).matches
    # The totals of a scan must not depend on which authors a worker has seen before.
    detector.suppressed.clear()
    detector.suppressed.update(suppressed)
    if not matches:
        return name, email
    spans = sorted((one.start, one.end) for match in matches for one in (match, *match.parts))
    return _replaced(first, 0, spans), _replaced(second, len(first) + 2, spans)


def _replaced(field: bytes, offset: int, spans: list[tuple[int, int]]) -> str:
    """A field that begins at `offset`, with REDACTED for each of the sorted spans that reach into it."""
    pieces, kept_from = [], 0
    for start, end in spans:
        if start - offset < len(field) and end - offset > kept_from:
            pieces.append(field[kept_from : max(start - offset, 0)].decode(errors="replace") + REDACTED)
            kept_from = end - offset
    return "".join(pieces) + field[kept_from:].decode(errors="replace")
