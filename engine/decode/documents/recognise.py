"""Recognition of structured documents by their content.

A blob in a history and standard input have no name, and a file named `a.pdf` may be a link or a Git LFS pointer. So the
content decides, and the result does not depend on how a document is scanned. A name counts in two cases only: for the
members of office files and Terraform plans, whose names are always known, and for settings that look like a dotenv file
without having its usual form (see `needs_name`).
"""

from __future__ import annotations

import re
from collections.abc import Callable

from gossip.engine.limits import BINARY_SNIFF_BYTES
from gossip.schemas import lazy

_CLASS_MAJOR_MIN = 45
"""The first class file version. Universal Mach-O files have the same magic, and a small CPU count in its place."""

_BY_MAGIC: dict[bytes, tuple[bytes, str]] = {
    magic[:4]: (magic, kind)
    for magic, kind in (
        (b"%PDF-", "pdf"),
        (b"SQLite format 3\0", "sqlite"),
        (b"\x37\x7f\x06\x82", "sqlite-wal"),
        (b"\x37\x7f\x06\x83", "sqlite-wal"),
        (b"\xd9\xd5\x05\xf9\x20\xa1\x63\xd7", "sqlite-wal"),  # a rollback journal
        (b"\x78\x9f\x3e\x22", "tnef"),
        (b"bplist0", "plist"),
        (b"dex\n0", "dex"),
        (b"\xce\xce\xce\xce", "keystore"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "ole"),
        (b"\xfe\xed\xfe\xed", "keystore"),
    )
}
_PYC = lazy.regex(rb"(?s)(?:.[\x00-\x0f]|.[\x4e\xc4-\xf3])\r\n(?:.{4}|.{8}|[\0-\3]\0\0\0.{8})[c\xe3].\0\0\0")
"""A magic number, a header of one of its three lengths, and the beginning of a code object."""
_LATE_PDF = lazy.regex(rb"%PDF-\d\.\d[ \r\n]+%[ ]?[\x80-\xff]{4}")
_LATE_PDF_BYTES = 1024
"""Readers of PDFs accept this much before the header, such as the headers of an HTTP response."""
_PREAMBLE_STARTS = b"\xefH \t\n\v\f\r"

_OPENING = re.compile(
    rb"(?:\xef\xbb\xbf)?\s*+(?:[#;][^\n]*+\s*+)*(?:"
    rb'(?P<json>\{\s*+")|(?P<rtf>\{\\rtf)|(?P<xml><)|(?P<section>\[[\w .-]++\][ \t\r]*+\n)'
    rb"|(?P<netrc>(?:machine|default)\s)|(?P<mbox>From \S)|(?P<header>[A-Z][\w-]++:[ \t])"
    rb"|(?P<setting>(?:export[ \t]++)?[\w@/][\w@/:.~%+-]*+(?:\[\])?[ \t]*+=))"
)
"""The form of the first line that is not a comment. Most source files have none of these, and cost nothing more."""

_FIRST_KEY = lazy.regex(rb'\{\s*"([^"\n]{1,300})"\s*:\s*(.)')
_NOTEBOOK_KEYS = frozenset({b"cells", b"metadata", b"nbformat", b"nbformat_minor", b"worksheets"})
_NOTEBOOK = lazy.regex(rb'"(?:cell_type|nbformat|kernelspec|language_info|colab)"\s*:|"cells"\s*:\s*\[\s*\{\s*"source"')
_HAR = lazy.regex(rb'"(?:creator|entries|pages)"\s*:\s*[\[{]')
_STATE_KEYS = frozenset({b"version", b"terraform_version", b"check_results", b"lineage", b"serial", b"modules"})
_STATE = lazy.regex(
    rb'"serial"\s*:\s*\d|"lineage"\s*:\s*"|\A[^{]*\{\s*"version"\s*:\s*[34]\s*,'
    rb'\s*"(?:terraform_version|outputs|resources)"'
)
_DOCKER = lazy.regex(rb'"auths"\s*:\s*\{|\A[^{]*\{\s*"[^"\s]*[.:][^"\s]*"\s*:\s*\{[^{}]*"auth"\s*:\s*"')
_PYPIRC = lazy.regex(rb"(?m)^\[(?:distutils|(?:test)?pypi|server-login)\]|^repository\s*[=:]\s*http")
_PYPIRC_LOGIN = lazy.regex(rb"(?m)^\s*password\s*[=:]")
_NETRC = lazy.regex(rb"(?m)^\s*(?:machine\s+\S+|default)\s+(?:login|password|account|port)\s+\S")
_NPMRC = lazy.regex(rb"(?m)^\s*(?://\S+:)?_(?:auth|authToken|password)\s*=")
_MAIL_HEADERS = lazy.regex(
    rb"(?im)^(from|to|subject|date|received|return-path|delivered-to|message-id|mime-version|content-type"
    rb"|content-transfer-encoding|dkim-signature|authentication-results|arc-seal):"
)
_MAIL_ONLY = frozenset({b"from", b"received", b"return-path", b"delivered-to", b"message-id", b"mime-version"})
_END_OF_HEADERS = lazy.regex(rb"\n\r?\n")
_PATCH = lazy.regex(rb"From [0-9a-f]{40,64} Mon Sep 17 ")
"""The output of `git format-patch`. It is a mailbox, but nothing in it is encoded."""
_XML_ROOT = lazy.regex(rb"<([A-Za-z][\w:.-]*)")
_BY_XML_ROOT = {
    b"plist": "plist",
    b"office:document": "xml-text",
    b"office:document-content": "xml-text",
    b"office:document-styles": "xml-text",
    b"manifest:manifest": "xml-text",  # says whether an OpenDocument file is encrypted
    b"pkg:package": "xml-text",
    b"w:wordDocument": "xml-text",
}

_SETTINGS_SAMPLE_BYTES = 1024
# These begin with a line break and not with `^`, which `re` would try at every position.
_LINES = lazy.regex(rb"\n[ \t]*[^\s#]")
_VARIABLES = lazy.regex(rb"\n[ \t]*(?:export[ \t]+)?[A-Z_][A-Z0-9_]*=")
_SETTINGS = lazy.regex(rb"\n[ \t]*(?:export[ \t]+)?\w++(?! = [\w.]++\([^\n]*\);?\r?\n)[ \t]*=")
"""A line such as `log = get_logger(name)` is code. A blob has no name, so it would otherwise be read in both ways."""
_QUOTED_LINES = lazy.regex(rb"""=(?:"[^"\n]*\n[^"]*"?|'[^'\n]*\n[^']*'?)""")

_OFFICE = lazy.regex(
    r"(?:^|[/\\!:])(?:"
    r"word[/\\](?:glossary[/\\])?(?:document|header|footer|comments\w*?|footnotes|endnotes)\d*"
    r"|xl[/\\](?:sharedstrings|comments\d*|(?:worksheets|comments|threadedcomments)[/\\][\w.-]+)"
    r"|xl[/\\]drawings[/\\]drawing\d+|(?:word|ppt|xl)[/\\]diagrams[/\\]data\d+"
    r"|ppt[/\\](?:slides|notesslides|slidelayouts|slidemasters|comments)[/\\][\w.-]+"
    r")\.xml\Z"
)
_OPENDOCUMENT = lazy.regex(r"(?:^|[/\\!:])(?:content|styles)\.xml\Z")


def extractor_for(name: str, head: bytes) -> str | None:
    """Return the kind of extractor for a document, or None. `name` is a path, compared without case, or empty. `head`
    is the start of the content, of which the first 8 KiB are used.
    """
    head = head[:BINARY_SNIFF_BYTES]
    return binary_kind(name, head) or text_kind(name, head)


def binary_kind(name: str, head: bytes) -> str | None:
    """Return the kind of a document in a binary format. These have no text encoding to be decided first."""
    known = _BY_MAGIC.get(head[:4])
    if known is not None:
        return known[1] if head.startswith(known[0]) else None
    if head[2:4] == b"\r\n":
        return "pyc" if _PYC.match(head) else None
    if head.startswith((b"\xca\xfe\xba\xbe", b"\x30", b"\x08")):
        if head[0] == 0xCA and int.from_bytes(head[6:8], "big") >= _CLASS_MAJOR_MIN:
            return "class"
        if head[0] == 0x30 and b"\x02\x01\x03\x30" in head[:12]:  # PKCS12: a sequence that begins with version 3
            return "keystore"
        if head[0] == 0x08 and name == "tfplan":  # a member of a saved plan; it begins with its version
            return "tfplan"
    at = head.find(b"%PDF-", 0, _LATE_PDF_BYTES) if head[:1] in _PREAMBLE_STARTS else -1
    return "pdf" if at > 0 and _LATE_PDF.match(head, at) and _is_preamble(head[:at]) else None


def _is_preamble(data: bytes) -> bool:
    """Whether `data` is what a faulty download leaves before a file. A mail or an upload with a PDF in it is not."""
    return not data.removeprefix(b"\xef\xbb\xbf").strip() or (data.startswith(b"HTTP/") and b"multipart" not in data)


def text_kind(name: str, head: bytes) -> str | None:
    """Return the kind of a document in a text format, given its beginning in an 8-bit encoding."""
    opening = _OPENING.match(head, 0, BINARY_SNIFF_BYTES)
    if opening is None or opening.lastgroup is None:
        return None
    return _BY_OPENING[opening.lastgroup](name, head[opening.start(opening.lastgroup) : BINARY_SNIFF_BYTES])


def needs_name(head: bytes) -> bool:
    """Whether content is a dotenv file under a name such as `.env`, and plain text under any other name."""
    opening = _OPENING.match(head, 0, BINARY_SNIFF_BYTES)
    if opening is None or opening.lastgroup != "setting":
        return False
    return text_kind(".env", head) != text_kind("", head)


def is_dotenv_name(name: str) -> bool:
    """Whether a path names a dotenv file."""
    base = name[max(name.rfind("/"), name.rfind("\\")) + 1 :].lower()
    return base == ".env" or base.startswith(".env.")


def _json(_name: str, head: bytes) -> str | None:
    first = _FIRST_KEY.match(head)
    if first is None:
        return None
    key, value = first.groups()
    if key in _NOTEBOOK_KEYS and _NOTEBOOK.search(head):
        return "ipynb"
    if key == b"log" and value == b"{" and _HAR.search(head):
        return "har"
    if key in _STATE_KEYS and _STATE.search(head):
        return "tfstate"
    return "docker-config" if (b'"auth"' in head or b'"auths"' in head) and _DOCKER.search(head) else None


def _xml(name: str, head: bytes) -> str | None:
    root = _XML_ROOT.search(head)
    kind = _BY_XML_ROOT.get(root[1]) if root else None
    if root and root[1].endswith(b"Workbook") and b"urn:schemas-microsoft-com:office:spreadsheet" in head:
        return "xml-text"
    if kind is None and "." in name:
        path = name.lower()
        if _OFFICE.search(path) or (_OPENDOCUMENT.search(path) and b"urn:oasis:names:tc:opendocument" in head):
            return "xml-text"
    return kind


def _section(_name: str, head: bytes) -> str | None:
    return "pypirc" if b"password" in head and _PYPIRC.search(head) and _PYPIRC_LOGIN.search(head) else None


def _mail(_name: str, head: bytes) -> str | None:
    end = _END_OF_HEADERS.search(head)
    names = {name.lower() for name in _MAIL_HEADERS.findall(head, 0, end.start() if end else len(head))}
    return "eml" if len(names) > 1 and not names.isdisjoint(_MAIL_ONLY) else None


def _mailbox(name: str, head: bytes) -> str | None:
    return "mbox" if not _PATCH.match(head) and _mail(name, head) else None


def _setting(name: str, head: bytes) -> str | None:
    # The search for one byte is many times as fast as that for several.
    if b"_" in head and (b"_auth" in head or b"_password" in head) and _NPMRC.search(head):
        return "npmrc"
    pattern = _SETTINGS if name and is_dotenv_name(name) else _VARIABLES
    if not pattern.match(b"\n" + head) or (b"[" in head and b"\n[" in head):
        return None
    text = b"\n" + _QUOTED_LINES.sub(b"=", head[:_SETTINGS_SAMPLE_BYTES])
    # A shell script or a makefile may begin with variables too, but most of its lines are something else.
    return "dotenv" if 3 * len(pattern.findall(text)) >= 2 * len(_LINES.findall(text)) else None


_BY_OPENING: dict[str, Callable[[str, bytes], str | None]] = {
    "header": _mail,
    "json": _json,
    "mbox": _mailbox,
    "netrc": lambda _name, head: "netrc" if _NETRC.search(head) else None,
    "rtf": lambda _name, _head: "rtf",
    "section": _section,
    "setting": _setting,
    "xml": _xml,
}
