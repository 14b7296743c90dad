"""detect-secrets: `.secrets.baseline`, a JSON object whose `results` hold the SHA-1 of each secret, by file.

Only the digest counts: a different secret on the same line today is not the one that was reviewed. The digest covers
whatever the plugin's regex captured, which may be more or less than the secret. For some kinds it is the same for every
secret, and then only the place can identify one.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from itertools import product

from gossip.engine.baseline.foreign.claims import Claim, mapping_of, number_of, place_of, plain_path, text_of

REASON = "left out for detect-secrets"
KIND = "detect-secrets"
"""The digest kind for the variants that `digests` computes."""
_SHA1 = re.compile(r"[0-9a-f]{40}")
_MARKS = (
    *("ghp_", "gho_", "ghu_", "ghs_", "ghr_", "glpat-", "gldt-", "glft-", "glsoat-", "glrt-"),
    *(f"BEGIN {kind}PRIVATE KEY" for kind in ("", "DSA ", "EC ", "OPENSSH ", "RSA ", "SSH2 ENCRYPTED ")),
    *("BEGIN PGP PRIVATE KEY BLOCK", "PuTTY-User-Key-File-2"),
)
"""For GitHub and GitLab tokens and private keys, only these strings are hashed, without a final `_` or `-`."""
_PARTS = (
    re.compile(rb"eyJ[\w=-]+\.[\w=-]+\."),  # a JSON Web Token without its signature
    re.compile(rb"[MNO][\w-]{23,25}\.[\w-]{6}\.[\w-]{27}"),  # Discord; today's tokens are longer
    re.compile(rb"[rs]k_live_[0-9A-Za-z]{24}"),  # Stripe; so are these
    re.compile(rb"sk-[\w-]*[0-9A-Za-z]{20}T3BlbkFJ[0-9A-Za-z]{20}"),  # and OpenAI's
)
"""Beginnings of secrets that are hashed instead of the whole."""
_AZURE = re.compile(rb"[0-9A-Za-z+/=]{88}")
_ARTIFACTORY = re.compile(rb"A(?:KC|P[0-9A-F])[0-9A-Za-z]+")


def baseline(data: object) -> Iterator[Claim]:
    """The claims of a baseline, in file order."""
    for name, items in mapping_of(mapping_of(data).get("results")).items():
        for item in items if isinstance(items, list) else []:
            record = mapping_of(item)
            path = plain_path(text_of(record.get("filename")) or name)
            line, kind = number_of(record.get("line_number")), text_of(record.get("type"))
            hashed = text_of(record.get("hashed_secret")).lower()
            audited = {True: ", audited: a secret", False: ", audited: no secret"}
            judged = record.get("is_secret")
            said = audited[judged] if isinstance(judged, bool) else ""
            shown = f"{place_of(path, line)} {kind}"
            if not _SHA1.fullmatch(hashed):
                yield Claim(shown, problem="it has no SHA-1 of the secret")
                continue
            mark = _KNOWN_MARKS.get(hashed, "")
            digests = () if mark else (("sha1", hashed), (KIND, hashed))
            yield Claim(shown, REASON + said, digests=digests, mark=mark, path=path, line=line, rule=kind)


def digests(secret: bytes) -> set[str]:
    """The SHA-1 digests of every variant of a secret that the plugins may have hashed instead of it."""
    texts = [found[0] for part in _PARTS if (found := part.match(secret))]
    if _AZURE.fullmatch(secret):
        texts.append(b"AccountKey=" + secret)
    if _ARTIFACTORY.fullmatch(secret):
        texts += [
            before + secret + after for before, after in product((b"", b" ", b"=", b":", b'"'), (b"", b" ", b'"'))
        ]
    return {_sha1(text) for text in texts}


def _sha1(text: bytes) -> str:
    return hashlib.sha1(text, usedforsecurity=False).hexdigest()


_KNOWN_MARKS = {_sha1(mark.rstrip("_-").encode()): mark for mark in _MARKS}
