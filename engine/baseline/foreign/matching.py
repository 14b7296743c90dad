"""Matching other scanners' claims against the findings of a Gossip scan."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

from gossip.engine.baseline.foreign import detect_secrets, own
from gossip.engine.baseline.foreign.claims import Claim, digest
from gossip.schemas.finding import Finding

_ABSOLUTE = re.compile(r"/|[A-Za-z]:/")
_NOTHING = "nothing found matches it"


@dataclass(frozen=True)
class Met:
    """A claim and the findings that it refers to, or the reason why it has no unambiguous match."""

    claim: Claim
    findings: tuple[Finding, ...] = ()
    problem: str = ""


def match_claims(
    claims: Iterable[Claim],
    findings: Iterable[Finding],
    spellings: Callable[[Finding], Iterable[str]],
    hmac_key: bytes | None = None,
) -> list[Met]:
    """The match of each claim, in order.

    `findings` must carry their secrets. `spellings` gives the paths that another scanner may use for a finding.
    """
    wanted = list(claims)
    kinds = {kind for claim in wanted for kind, _ in claim.digests} - {own.KIND}
    known = _Known(findings, spellings, kinds, hmac_key)
    root = known.root_of(wanted)
    met = [known.meant(replace(claim, path=claim.path.removeprefix(root))) for claim in wanted]
    taken = {id(finding) for one in met for finding in one.findings}
    return [
        Met(claim, *_match_by_place(known.at(one.claim), taken))
        if one.problem == _NOTHING
        else replace(one, claim=claim)
        for claim, one in zip(wanted, met, strict=True)
    ]


def _match_by_place(at: Sequence[Finding], taken: set[int]) -> tuple[tuple[Finding, ...], str]:
    """Match an unmatched claim by place if other claims matched all findings there: plugins may report one secret."""
    return (tuple(at), "") if at and all(id(finding) in taken for finding in at) else ((), _NOTHING)


class _Known:
    """Findings indexed by digest, secret and path."""

    def __init__(
        self,
        findings: Iterable[Finding],
        spellings: Callable[[Finding], Iterable[str]],
        kinds: set[str],
        hmac_key: bytes | None,
    ) -> None:
        """`kinds` names the digests to compute for each secret."""
        self._hmac_key = hmac_key
        self._by_content: dict[tuple[str, str] | bytes, list[Finding]] = {}
        self._by_path: dict[str, list[Finding]] = {}
        for finding in findings:
            for path in set(spellings(finding)):
                self._by_path.setdefault(path, []).append(finding)
            self._by_content.setdefault((own.KIND, finding.secret_hash), []).append(finding)
            if finding.secret:
                secret = finding.secret.encode("utf-8", "surrogateescape")
                self._by_content.setdefault(secret, []).append(finding)
                for key in ((kind, said) for kind in kinds for said in self._digests(kind, secret)):
                    self._by_content.setdefault(key, []).append(finding)

    def _digests(self, kind: str, secret: bytes) -> Iterable[str]:
        if kind == detect_secrets.KIND:
            return detect_secrets.digests(secret)
        if kind == "hmac-sha256" and self._hmac_key is None:
            return ()
        return (digest(kind, secret, self._hmac_key or b""),)

    def at(self, claim: Claim) -> list[Finding]:
        """The findings in a claim's place."""
        here = (finding for finding in self._by_path.get(claim.path, ()) if finding.line == claim.line)
        return [finding for finding in here if not claim.commit or finding.commit == claim.commit]

    def root_of(self, claims: Sequence[Claim]) -> str:
        """The folder that held the target on another machine or in a container, with a final slash; empty if none.

        It is the common prefix of the absolute paths whose removal makes the most claims match a finding's place.
        """
        away = [claim for claim in claims if _ABSOLUTE.match(claim.path) and claim.path not in self._by_path]
        if not away:
            return ""
        shared = posixpath.commonprefix([posixpath.dirname(claim.path) + "/" for claim in away])
        roots = [shared[: found.end()] for found in re.finditer("/", shared)]
        hits = {root: sum(bool(self.at(replace(c, path=c.path.removeprefix(root)))) for c in away) for root in roots}
        best = max(roots, key=lambda root: hits[root])
        return best if hits[best] else ""

    def meant(self, claim: Claim) -> Met:
        """The match of one claim."""
        if claim.problem:
            return Met(claim, problem=claim.problem)
        for key in (*claim.digests, *claim.secrets):
            if key in self._by_content:
                return Met(claim, tuple(self._by_content[key]))
        if claim.mark:
            return self._marked(claim)
        if claim.by_place:
            at = self.at(claim)
            # Scanners may name a rule differently, so the rule id narrows the choice only if it matches.
            named = [finding for finding in at if finding.rule_id == claim.rule] or at
            if len({finding.secret_hash for finding in named}) > 1:
                return Met(claim, problem="several secrets have stood there")
            if named:
                return Met(claim, tuple(named))
        if not (claim.by_content or claim.by_place):
            return Met(claim, problem="it names neither a secret nor a line")
        if self._hmac_key is None and any(kind == "hmac-sha256" for kind, _ in claim.digests):
            return Met(claim, problem="its key is needed")
        return Met(claim, problem=_NOTHING)

    def _marked(self, claim: Claim) -> Met:
        """The secret with the claim's mark on its line or, if lines have moved, the only such secret in its file."""
        alike = [finding for finding in self._by_path.get(claim.path, ()) if claim.mark in (finding.secret or "")]
        named = [finding for finding in alike if finding.line == claim.line] or alike
        if len({finding.secret_hash for finding in named}) > 1:
            return Met(claim, problem="several secrets of its kind have stood there, and it does not tell them apart")
        return Met(claim, tuple(named), "" if named else _NOTHING)
