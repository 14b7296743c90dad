"""The table of extractors: selects the extractor for a document, and runs it safely."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module

from gossip.engine.decode.documents.limits import INPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Extracted, FullError, Output
from gossip.schemas import lazy

Extractor = Callable[[bytes, Output, str], None]
"""Reads a document, given its bytes, the output and its name. It may raise anything; parts already added are kept."""

EXTRACTORS = {
    "class": "classfile:extract_class",
    "docker-config": "credentials:extract_docker_config",
    "dotenv": "dotenv:extract_dotenv",
    "eml": "mail:extract_eml",
    "har": "har:extract_har",
    "ipynb": "ipynb:extract_ipynb",
    "keystore": "keystore:extract_keystore",
    "mbox": "mail:extract_mbox",
    "netrc": "credentials:extract_netrc",
    "npmrc": "credentials:extract_npmrc",
    "pdf": "pdf:extract_pdf",
    "plist": "plist:extract_plist",
    "pyc": "pyc:extract_pyc",
    "pypirc": "credentials:extract_pypirc",
    "sqlite": "sqlite:extract_sqlite",
    "tfstate": "tfstate:extract_tfstate",
    "xml-text": "office:extract_office",
}
"""The extractor of each kind, as `module:function` in this package. A module is imported on first use."""

assert list(EXTRACTORS) == sorted(EXTRACTORS)

_loaded: dict[str, Extractor] = {}

_BY_NAME = {
    ".dockerconfigjson": "docker-config",
    ".dockercfg": "docker-config",
    ".env": "dotenv",
    ".netrc": "netrc",
    ".npmrc": "npmrc",
    ".pypirc": "pypirc",
    "_netrc": "netrc",
    "mbox": "mbox",
    "npmrc": "npmrc",
}

_BY_SUFFIX = {
    "class": "class",
    "eml": "eml",
    "har": "har",
    "ipynb": "ipynb",
    "jceks": "keystore",
    "jks": "keystore",
    "mbox": "mbox",
    "mht": "eml",
    "mhtml": "eml",
    "p12": "keystore",
    "pdf": "pdf",
    "pfx": "keystore",
    "plist": "plist",
    "pyc": "pyc",
    "pyo": "pyc",
    "tfstate": "tfstate",
}

_BY_MAGIC = {
    b"%PDF": "pdf",
    b"SQLi": "sqlite",
    b"bpli": "plist",
    b"\xca\xfe\xba\xbe": "class",
    b"\xce\xce\xce\xce": "keystore",
    b"\xfe\xed\xfe\xed": "keystore",
}

_CLASS_MAJOR_MIN = 45
"""The first class file version. Universal Mach-O files have the same magic, and a small CPU count in its place."""

_OFFICE = lazy.regex(
    r"(?:^|[/\\!:])(?:"
    r"word[/\\](?:glossary[/\\])?(?:document|header|footer|comments\w*?|footnotes|endnotes)\d*"
    r"|xl[/\\](?:sharedstrings|comments\d*|(?:worksheets|comments|threadedcomments)[/\\][\w.-]+)"
    r"|ppt[/\\](?:slides|notesslides|slidelayouts|slidemasters|comments)[/\\][\w.-]+"
    r")\.xml\Z"
)
_OPENDOCUMENT = lazy.regex(r"(?:^|[/\\!:])(?:content|styles)\.xml\Z")


def extract(kind: str, name: str, data: bytes) -> Extracted:
    """Extract the text of a document whose kind `extractor_for` returned. Never raises: errors go into `problem`.

    The caps in `limits` bound time and memory for any input. The raw bytes of a text document must still be scanned: an
    extractor reveals encoded text, but may drop text that is plain in the raw bytes.
    """
    out = Output(len(data))
    try:
        _run(kind, name, data, out)
    except FullError:
        pass
    except RecursionError:
        out.damaged("nested too deeply")
    except MemoryError:
        out.damaged("needs too much memory")
    except Exception as err:
        # Broad on purpose: libraries raise arbitrary errors on damaged input, and one document must not end a scan.
        # Only the class is reported, because the message may quote the document.
        out.damaged(f"damaged: reading stopped with {type(err).__name__}")
    return out.extracted(kind)


def _run(kind: str, name: str, data: bytes, out: Output) -> None:
    if kind not in EXTRACTORS:
        out.damaged(f"no extractor of this kind, there are {', '.join(EXTRACTORS)}")
    elif len(data) > INPUT_BYTES_MAX:
        out.cut()
        out.damaged(f"document of {len(data)} bytes, at most {INPUT_BYTES_MAX} are opened")
    elif data:
        _extractor(kind)(data, out, name)


def _extractor(kind: str) -> Extractor:
    found = _loaded.get(kind)
    if found is None:
        module, _, function = EXTRACTORS[kind].partition(":")
        found = _loaded[kind] = getattr(import_module(f"gossip.engine.decode.documents.{module}"), function)
    return found


def extractor_for(name: str, head: bytes) -> str | None:
    """Return the kind of extractor for a document, or None. `name` is a path, compared without case. `head` is the
    start of the content: 4 KiB are plenty, and 16 bytes suffice for most formats.

    This runs on every document, so a miss costs only a few look-ups. Office files are archives, and their members are
    recognised by their path inside (`word/document.xml`).
    """
    kind = _BY_MAGIC.get(head[:4])
    if kind is not None and _confirmed(kind, head):
        return kind
    if not name:
        return None
    base = name[max(name.rfind("/"), name.rfind("\\")) + 1 :].lower()
    suffix = base[base.rfind(".") + 1 :]
    kind = _BY_NAME.get(base) or _BY_SUFFIX.get(suffix)
    if kind is not None:
        # A .class or .pfx file of another format has nothing to extract. If it is text, it is scanned as text.
        return kind if kind not in _BY_CONTENT or _BY_CONTENT[kind](head) else None
    if base.startswith(".env."):
        return "dotenv"
    if suffix == "xml":
        return _member(name, head)
    if suffix == "json":
        return "docker-config" if base in {"config.json", "dockerconfig.json"} and b'"auths"' in head else None
    if suffix == "backup" and base.endswith(".tfstate.backup"):
        return "tfstate"
    return None


def _confirmed(kind: str, head: bytes) -> bool:
    """Whether the bytes after the four-byte magic number confirm the kind."""
    if kind == "sqlite":
        return head.startswith(b"SQLite format 3\0")
    if kind == "plist":
        return head.startswith(b"bplist")
    if kind == "class":
        return _is_class(head)
    return True


def _is_class(head: bytes) -> bool:
    return head.startswith(b"\xca\xfe\xba\xbe") and int.from_bytes(head[6:8], "big") >= _CLASS_MAJOR_MIN


def _is_keystore(head: bytes) -> bool:
    """PKCS12 begins with a sequence that holds version 3; the Java formats have magic numbers."""
    return head.startswith(b"\x30") and b"\x02\x01\x03\x30" in head[:12]


def _is_pyc(head: bytes) -> bool:
    return head[2:4] == b"\r\n"


_BY_CONTENT = {"class": _is_class, "keystore": _is_keystore, "pyc": _is_pyc}


def _member(name: str, head: bytes) -> str | None:
    """Return the kind of an XML file if its path is that of an office file's member, else None."""
    path = name.lower()
    if _OFFICE.search(path) or (_OPENDOCUMENT.search(path) and b"urn:oasis:names:tc:opendocument" in head):
        return "xml-text"
    return None
