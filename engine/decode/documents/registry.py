"""The table of extractors: loads the extractor of a kind, and runs it safely."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module

from gossip.engine.decode.documents.limits import input_bytes_max
from gossip.engine.decode.documents.parts import Extracted, FullError, Output
from gossip.schemas.errors import Interruption

Extractor = Callable[[bytes, Output, str], None]
"""Reads a document, given its bytes, the output and its name. It may raise anything; parts already added are kept."""

EXTRACTORS = {
    "class": "classfile:extract_class",
    "dex": "dex:extract_dex",
    "docker-config": "credentials:extract_docker_config",
    "dotenv": "dotenv:extract_dotenv",
    "eml": "mail:extract_eml",
    "har": "har:extract_har",
    "ipynb": "ipynb:extract_ipynb",
    "keystore": "keystore:extract_keystore",
    "mbox": "mail:extract_mbox",
    "netrc": "credentials:extract_netrc",
    "npmrc": "credentials:extract_npmrc",
    "ole": "ole:extract_ole",
    "pdf": "pdf:extract_pdf",
    "plist": "plist:extract_plist",
    "pyc": "pyc:extract_pyc",
    "pypirc": "credentials:extract_pypirc",
    "rtf": "rtf:extract_rtf",
    "sqlite": "sqlite:extract_sqlite",
    "sqlite-wal": "sqlite_wal:extract_wal",
    "tfplan": "tfplan:extract_tfplan",
    "tfstate": "tfstate:extract_tfstate",
    "tnef": "tnef:extract_tnef",
    "xml-text": "office:extract_office",
}
"""The extractor of each kind, as `module:function` in this package. A module is imported on first use."""

assert list(EXTRACTORS) == sorted(EXTRACTORS)

_loaded: dict[str, Extractor] = {}


def extract(kind: str, name: str, data: bytes) -> Extracted:
    """Extract the text of a document whose kind `extractor_for` returned. Errors in reading it go into `problem`.

    The caps in `limits` bound time and memory for any input. The raw bytes of a text document must still be scanned: an
    extractor reveals encoded text, but may drop text that is plain in the raw bytes.
    """
    return guarded(kind, len(data), lambda out: _run(kind, name, data, out))


def guarded(kind: str, size: int, read: Callable[[Output], None]) -> Extracted:
    """Return what `read` puts into the output of a document of `size` bytes, with any error as its problem."""
    out = Output(size)
    try:
        read(out)
    except FullError:
        pass
    except Interruption:
        raise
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
    elif len(data) > input_bytes_max(kind):
        out.cut()
        out.damaged(f"document of {len(data)} bytes, at most {input_bytes_max(kind)} are opened")
    elif data:
        _extractor(kind)(data, out, name)


def _extractor(kind: str) -> Extractor:
    found = _loaded.get(kind)
    if found is None:
        module, _, function = EXTRACTORS[kind].partition(":")
        found = _loaded[kind] = getattr(import_module(f"gossip.engine.decode.documents.{module}"), function)
    return found
