"""From matches to findings: identity, redaction, and the gates that need a place."""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING

from gossip.engine.decode.documents.recognise import is_dotenv_name
from gossip.engine.detect.confidence import Evidence, confidence
from gossip.engine.identity import (
    TenantKey,
    finding_id,
    item_id,
    lowered_version,
    match_id,
    norm_hash,
    object_version_id,
    occurrence_id,
    tenant_id,
)
from gossip.engine.placement import lowered, lowering
from gossip.engine.redact import preview
from gossip.engine.roles import role_of
from gossip.engine.structure.assignments import as_cut
from gossip.engine.validators.private_key import as_saved
from gossip.schemas.finding import Finding, Part, level_of
from gossip.schemas.units import Place, RedactedMatch

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.engine.detect.detector import Detector
    from gossip.engine.detect.match import Match
    from gossip.schemas.protocols import Document

_LOCATOR = b"."
"""A target is one item: a finding keeps its identity when the secret moves to another file of it."""

_SECRETS_KNOWN_MAX = 1024
_NAME_HASH_BYTES = 4
_NOWHERE = b"unreachable\0"


class FindingMaker:
    """Makes the findings of one target. `tenant_key` is 32 bytes."""

    def __init__(self, detector: Detector, tenant: str, tenant_key: bytes, *, show_secrets: bool = False) -> None:
        self._detector = detector
        self._tenant = tenant_id(tenant.encode())
        self._key = TenantKey(tenant_key)
        # Versions of a file share most secrets, and all matches of a document share its version, hence the caches.
        self._known = lru_cache(_SECRETS_KNOWN_MAX)(self._summarise)
        self._name_hash = lru_cache(_SECRETS_KNOWN_MAX)(self._short_hash)
        self._version_id = lru_cache(1)(object_version_id)
        self._show_secrets = show_secrets

    def redacted(
        self,
        match: Match,
        version: bytes,
        object_id: str,
        container: tuple[str, ...] = (),
    ) -> RedactedMatch:
        """The hashed and redacted form of a match, which may leave the worker."""
        if container:
            version = _version_inside(version, container)
        secret_hash, unix_hash, cut_hash, shown = self._known(match.secret, match.rule)
        return RedactedMatch(
            rule=match.rule,
            secret_hash=secret_hash,
            preview=shown,
            start=match.start,
            end=match.end,
            line=match.line,
            column=match.column,
            end_line=match.end_line,
            end_column=match.end_column,
            version_id=self._version_id(version),
            object_id=object_id,
            pending=match.pending,
            confidence=match.confidence,
            validation=match.validation,
            facts=match.facts,
            decode_path=match.decode_path,
            container_path=container,
            parts=tuple(self._part(part) for part in match.parts),
            secret=match.secret if self._show_secrets else None,
            characters=match.characters,
            unix_hash=unix_hash,
            name_hash=self._name_hash(match.name),
            expression=match.expression,
            cut_hash=cut_hash,
        )

    def _summarise(self, secret: bytes, number: int) -> tuple[bytes, bytes, str, str]:
        """Hash, `Finding.unix_hash`, `Finding.cut_hash` and preview of a secret."""
        rule = self._detector.rule_set.rules[number]
        forms = as_saved(secret), as_cut(secret, rule.reader)
        saved, cut = (b"" if form == secret else self._hash(form) for form in forms)
        return self._hash(secret), saved, cut.hex(), preview(secret, rule)

    def _hash(self, secret: bytes) -> bytes:
        return self._key.secret_hash(norm_hash(secret))

    def _short_hash(self, name: bytes) -> str:
        return self._hash(name)[:_NAME_HASH_BYTES].hex() if name else ""

    def _part(self, match: Match) -> Part:
        rule = self._detector.rule_set.rules[match.rule]
        hashed = self._hash(match.secret).hex()
        return Part(rule.id, hashed, preview(match.secret, rule), match.line, match.column, match.start, match.end)

    def redacted_path(self, rule: int, path: bytes, object_id: str, pending: tuple[int, ...]) -> RedactedMatch:
        """The redacted match of a rule without a regex. It reports the document itself, and hashes its path."""
        version = object_version_id(path + b"\0" + object_id.encode())
        certain = confidence(self._detector.rule_set.rules[rule], Evidence())
        redacted = RedactedMatch(rule, self._hash(path), "", 0, 0, 1, 1, 1, 1, version, object_id, pending, certain)
        # Programs that ask for secrets expect a string in every finding.
        return redacted._replace(secret=b"") if self._show_secrets else redacted

    def member_redacted_matches(self, container: tuple[str, ...], document: Document) -> Iterator[RedactedMatch]:
        """`redacted_path` for each path rule that matches an archive member.

        Only the inner path, such as `!conf/a.p12`, is used: in a history, the archive's own path is not known yet.
        """
        path = b"".join(b"!" + name.encode("utf-8", "surrogateescape") for name in container)
        for rule, pending in self._detector.path_findings(path):
            version = self._version_id(_version_inside(document.version(), container))
            redacted = self.redacted_path(rule, path, document.object_id, pending)
            yield redacted._replace(version_id=version, container_path=container)

    def finding(self, redacted: RedactedMatch, place: Place, target: str, item: bytes) -> Finding | None:
        """The finding for a match at a place, or None if a gate rejects that path or commit."""
        path, inside = display_path(place.path), redacted.container_path
        if redacted.only_as and (redacted.only_as == "dotenv") != is_dotenv_name(path):
            return None
        if self._detector.place_rejects(redacted.rule, redacted.pending, place.path, place.commit, inside):
            return None
        rule = self._detector.rule_set.rules[redacted.rule]
        matched = match_id(self._tenant, item, rule.fingerprint, redacted.secret_hash)
        length = max(1, redacted.end - redacted.start)
        # An unreachable occurrence has its own id, so it is reported again once a ref leads to it.
        version = object_version_id(_NOWHERE + redacted.version_id) if place.unreachable else redacted.version_id
        low = bool(lowering(rule, path, inside, expression=redacted.expression))
        certainty = lowered(redacted.confidence) if low else redacted.confidence
        secret = redacted.secret
        return Finding(
            finding_id=finding_id(self._tenant, item, rule.first_name, redacted.secret_hash).hex(),
            occurrence_id=occurrence_id(
                matched, lowered_version(version) if low else version, redacted.start, length
            ).hex(),
            rule_id=rule.id,
            description=rule.description,
            confidence=certainty,
            level=level_of(certainty),
            secret_hash=redacted.secret_hash.hex(),
            preview=redacted.preview,
            target=target,
            path=path,
            start=redacted.start,
            end=redacted.end,
            line=redacted.line,
            column=redacted.column,
            end_line=redacted.end_line,
            end_column=redacted.end_column,
            object_id=redacted.object_id,
            commit=place.commit,
            author=place.author,
            email=place.email,
            date=place.date,
            unreachable=place.unreachable,
            decode_path=redacted.decode_path,
            container_path=redacted.container_path,
            validation=redacted.validation,
            facts=redacted.facts,
            parts=redacted.parts,
            rule_fingerprint=rule.fingerprint.hex(),
            tags=rule.tags,
            secret=None if secret is None else secret.decode("utf-8", "backslashreplace"),
            characters=redacted.characters,
            unix_hash=redacted.unix_hash.hex(),
            version_id=version.hex(),
            severity=rule.severity,
            first_rule_id=rule.first_name if rule.formerly else "",
            role=role_of(path, inside),
            name_hash=redacted.name_hash,
            lowered=low,
            cut_hash=redacted.cut_hash,
        )


def _version_inside(version: bytes, container: tuple[str, ...]) -> bytes:
    return version + b"".join(b"\0" + name.encode("utf-8", "surrogateescape") for name in container)


def display_path(path: bytes) -> str:
    """A path for people and for JSON: bytes that are not UTF-8 become `\\xNN`."""
    return path.decode("utf-8", "backslashreplace")


def item_of(connector: str, instance: bytes) -> bytes:
    """StableItemId of a whole target."""
    return item_id(connector, instance, _LOCATOR)
