"""Tells the parameters of a URL's query that select a file from those that grant access to it.

A list of the names of tokens is never complete. So a value is shown only if it is known to be harmless, and any other
is replaced by a short digest, which keeps the names of two files apart.

>>> parameters = Query("?id=7&X-Amz-Expires=60&X-Amz-Signature=5e8f&visitor=Winter80")
>>> parameters.identity(), parameters.shown()
('?id=7&visitor=Winter80', '?id=7&visitor=...a0773d02')
"""

from __future__ import annotations

import re
from enum import Enum
from typing import NamedTuple

from gossip.schemas import lazy

_PARAMETER = lazy.regex(r"([?#&])([^#&]*)")
_SIGNATURE = lazy.regex(
    r"x-(?:amz|bce|cos|goog|ms|obs|oss|tos)-(?!meta-|version).+|sig|pass|pwd?|jwt|hmac|authorization|tempauth"
    r"|.*(?:signature|password|passwd|_sig|api[-_]?key|access(?:key)?id|client_secret)"
    r"|(?:access|api|auth|bearer|deploy|feed|id|job|oauth|private|refresh|security|session)[-_]?token",
    re.IGNORECASE,
)
"""Names that are always part of a login: those of S3, Google, Azure, CloudFront, Swift, GitLab, OAuth and others."""
_TERMS = lazy.regex(
    r"e|exp|(?:.*[-_])?expir(?:es|y|ation)(?:_?at)?|ts|nonce|policy|key-pair-id|keyname|urlprefix|response-.+"
    r"|s(?:[eiprstv]|ip|pr|rt|dd|es|cid|[au]oid|k(?:oid|tid|[estv]))|rsc[cdelt]",
    re.IGNORECASE,
)
"""Names of the terms of a signature, such as its expiry. Without a signature beside them they are ordinary names."""
_SUSPECT = lazy.regex(r"token|key|secret|sign|pass|auth(?!or)|cred|sess|ticket|code|hash|md5|pin|otp", re.IGNORECASE)
"""Parts of names that usually mean a login, but select the file on some servers."""
_REVISION = lazy.regex(
    r"at|branch|commit|generation|ref|rev(?:ision)?|snapshot|tag|v|(?:api-)?version(?:_?id)?", re.IGNORECASE
)
_SELECTOR = lazy.regex(
    r"action|alt|date|dl|doc(?:ument)?|download|export|file(?:_?name)?|format|inline|job|lang|name|page|path|raw|ref_type"
    r"|tab|type|view|(?:.*[-_]|file|doc|g|u|uu|gu)?id|(?:page|next|continuation)[-_]?token",
    re.IGNORECASE,
)
_SMALL = lazy.regex(r"\w{0,3}|\d{1,6}|true|false", re.IGNORECASE)
_FILE_NAME = lazy.regex(r"[\w/%.-]+\.[a-z]{2,5}")
_WORDS = lazy.regex(r"[\w./%:+,~ -]*")
_NAME = lazy.regex(r"[\w.$\[\]%-]{1,40}")
_FLAG = lazy.regex(r"[a-z_-]{0,12}|L?\d{1,6}(?:-L?\d{1,6})?")
_RUN = lazy.regex(r"[A-Za-z0-9]{16,}")
_DIGEST = lazy.regex(r"\.\.\.[0-9a-f]{8}")
_DIGEST_BYTES = 4
_TOKEN_CHARS_MIN = 16


class _Kind(Enum):
    HARMLESS = "is shown, and selects the file"
    HIDDEN = "selects the file, but may be a secret too"
    DOUBTFUL = "is probably a login, but may select the file"
    SIGNATURE = "is a login, or a part of one"


class _Parameter(NamedTuple):
    mark: str
    """The character before it: `?`, `&` or `#`."""
    text: str
    kind: _Kind

    @property
    def shown(self) -> str:
        """The text, with a digest in place of a value that may be a secret."""
        if self.kind is _Kind.HARMLESS:
            return self.text
        from hashlib import blake2b

        name, value = _split(self.text)
        digest = blake2b(self.text.encode("utf-8", "surrogatepass"), digest_size=_DIGEST_BYTES).hexdigest()
        return f"{name}=...{digest}" if name and value else f"...{digest}"


class Query:
    """The query and the fragment of a URL, from the first `?` or `#` on.

    A doubtful parameter counts as a login if something else says which file is meant: the path (`names_file`) or
    another parameter. With `exact` it always counts as part of the file's name.
    """

    def __init__(self, text: str, *, names_file: bool = False, exact: bool = False) -> None:
        every = [_Parameter(mark, part, _kind(part)) for mark, part in _PARAMETER.findall(text)]
        selected = names_file or any(_SELECTOR.fullmatch(_split(one.text)[0]) and _selects(one) for one in every)
        logins = {_Kind.SIGNATURE, _Kind.DOUBTFUL} if selected and not exact else {_Kind.SIGNATURE}
        signed = any(one.kind in logins for one in every)
        self._kept: list[_Parameter] = []
        opening = ""
        for one in every:
            opening = opening if one.mark == "&" else one.mark
            if not signed or not (one.kind in logins or _TERMS.fullmatch(_split(one.text)[0])):
                self._kept.append(one._replace(mark=opening or "&"))
                opening = ""

    def identity(self) -> str:
        """Return what selects the file. It is the same for a link that was signed again, and may hold secrets."""
        return "".join(one.mark + one.text for one in self._kept)

    def shown(self) -> str:
        """Return the identity in a form that can be shown and stored."""
        return "".join(one.mark + one.shown for one in self._kept)


def _split(text: str) -> tuple[str, str]:
    """Return a parameter's name and value. A token that stands alone has no name, even if it ends with `=`."""
    name, equals, value = text.partition("=")
    named = equals and _NAME.fullmatch(name) and (value.strip("=") or _FLAG.fullmatch(name))
    return (name, value) if named else ("", text)


def _selects(parameter: _Parameter) -> bool:
    """Whether a value says more than a switch such as `download=1` does."""
    name, value = _split(parameter.text)
    return name.lower().endswith(("id", "file", "name", "path")) or _FILE_NAME.fullmatch(value) is not None


def _kind(text: str) -> _Kind:
    name, value = _split(text)
    if _DIGEST.fullmatch(value):
        return _Kind.HARMLESS
    if _SIGNATURE.fullmatch(name):
        return _Kind.SIGNATURE
    if _REVISION.fullmatch(name):
        return _Kind.HARMLESS if _WORDS.fullmatch(value) else _Kind.HIDDEN
    readable = _WORDS.fullmatch(value) and not any(map(_is_random, _RUN.findall(value)))
    if readable and name and _FILE_NAME.fullmatch(value):
        return _Kind.HARMLESS
    suspect = _SUSPECT.search(name) and not name.lower().startswith(("page", "next", "continuation"))
    if _SELECTOR.fullmatch(name) and not suspect:
        return _Kind.HARMLESS if readable and not _is_token(value) else _Kind.HIDDEN
    if not suspect and (_SMALL if name else _FLAG).fullmatch(value):
        return _Kind.HARMLESS
    return _Kind.DOUBTFUL if len(value) >= _TOKEN_CHARS_MIN and (suspect or _is_token(value)) else _Kind.HIDDEN


def _is_random(run: str) -> bool:
    return not (run.isalpha() and (run.islower() or run.istitle()))


def _is_token(value: str) -> bool:
    """Whether a value is long, and mixes digits or capitals with its small letters as words and dates do not."""
    mixed = any(map(str.isalpha, value)) and (any(map(str.isdigit, value)) or not value[1:].islower())
    return len(value) >= _TOKEN_CHARS_MIN and mixed
