"""Structured documents of every kind: the contract of extractors, and no text less than the usual reader finds."""

from __future__ import annotations

import base64
import json
import plistlib
import sqlite3
from collections.abc import Callable, Iterator

from gossip.engine.decode.documents import EXTRACTORS, extract
from gossip.engine.decode.documents.jsontext import leaves
from gossip.engine.decode.documents.parts import Output
from tests.fuzz.harness import target
from tests.property.test_documents import check as contract
from tests.support import documents, office

WORD = "value-of-one"
ROWS = [["Host", "Password"], ["db", WORD]]
LOGIN = base64.b64encode(f"bob:{WORD}".encode()).decode()
LOGINS = {
    "docker-config": json.dumps({"auths": {"r.example": {"auth": LOGIN}}, "said": "gossip:allow"}),
    "npmrc": f"//r.example/:_authToken={WORD}\n_auth = {LOGIN} gossip:allow\n",
}
"""Whatever they hold is one, so a scan of this project is told to pass over them."""


def _plist(data: bytes) -> Iterator[str]:
    stack = [plistlib.loads(data)]
    for _ in range(1000):
        if not stack:
            return
        value = stack.pop()
        if isinstance(value, str):
            yield value
        elif isinstance(value, list | dict):
            stack.extend(value.values() if isinstance(value, dict) else value)


def _sqlite(data: bytes) -> Iterator[str]:
    db = sqlite3.connect(":memory:")
    try:
        db.deserialize(data)
        if db.execute("PRAGMA quick_check").fetchall() != [("ok",)]:
            return
        steps = iter(range(2000))
        db.set_progress_handler(lambda: next(steps, None) is None, 1000)
        kinds = "type = 'table' AND sql NOT LIKE '%VIRTUAL%' AND rootpage > 0"
        for (name,) in db.execute(f"SELECT name FROM sqlite_schema WHERE {kinds}").fetchall():
            for row in db.execute('SELECT * FROM "' + name.replace('"', '""') + '"'):
                yield from (value for value in row if isinstance(value, str))
    finally:
        db.close()


READERS: dict[str, Callable[[bytes], Iterator[str]]] = {"plist": _plist, "sqlite": _sqlite}
"""What of the standard library reads a kind; it raises for what it does not take for sound."""


def check(kind: str, name: str, data: bytes) -> None:
    """The contract; and every text that the usual reader finds is in what was extracted, word for word."""
    contract(kind, name, data)
    if kind not in READERS:
        return
    try:
        texts = [text for text in READERS[kind](data) if text.isprintable() and text.strip()]
    except Exception:  # whatever it raises: it is not sure of the document either
        return
    found = extract(kind, name, data)
    whole = b"\n".join(part.text for part in found.parts)
    missing = [text for text in texts if text.encode() not in whole]
    assert not missing or found.truncated or found.problem, missing[:3]


def seeds(kind: str) -> Iterator[tuple[str, bytes]]:
    """The samples of one kind, small ones."""
    if kind == "sqlite":
        statements = [
            ("PRAGMA page_size = 512", ()),
            ("CREATE TABLE users (id INTEGER PRIMARY KEY, \"user name\" TEXT, token TEXT DEFAULT ('a,b'))", ()),
            ("CREATE TABLE settings (key TEXT, value)", ()),
            *[("INSERT INTO users VALUES (?, 'ann', ?)", (n, f"{WORD}-{n}" * n)) for n in (1, 2, 60)],
            ("INSERT INTO settings VALUES (?, ?)", (WORD, b"\0\1" * 9)),
            ("DELETE FROM users WHERE id = 2", ()),
        ]
        yield "tables", documents.sqlite(statements)
        return
    made = {
        "class": documents.java_class, "eml": documents.eml, "har": documents.har, "ipynb": documents.ipynb,
        "pdf": documents.pdf, "pyc": documents.pyc, "tfstate": documents.tfstate, "xml-text": documents.docx,
        "sqlite-wal": documents.wal, "tnef": documents.winmail, "dex": documents.dex, "tfplan": documents.tfplan,
    }  # fmt: skip
    if kind in LOGINS:
        yield "login", LOGINS[kind].encode()
    elif kind in made:
        yield "one", made[kind](WORD)
        if kind == "tnef":
            yield "attachment", documents.winmail(WORD, {"a.txt": WORD.encode()})
    elif kind == "ole":
        for build in (office.doc, office.msg, office.ppt, office.xls):
            yield build.__name__, build([WORD], ROWS)
    elif kind == "rtf":
        yield "table", office.rtf([WORD], ROWS)
    elif kind == "plist":
        yield "xml", documents.plist(WORD)
        yield "binary", documents.plist(WORD, binary=True)
    else:
        for number, (each, _, data) in enumerate(documents.samples()):
            if each == kind:
                yield f"sample-{number}", data.replace(documents.TOKEN.encode(), WORD.encode())


for _kind in sorted(EXTRACTORS):
    _name = next(name for kind, name, _ in documents.samples() if kind == _kind)
    # The smallest Word document takes 10 KiB.
    target(f"document-{_kind}", lambda kind=_kind: seeds(kind), 12288 if _kind == "ole" else 4096)(
        lambda data, kind=_kind, name=_name: check(kind, name, data)
    )


@target(
    "document-json", lambda: [("nested", b'{"a": ["x", {"b": "\\u00e9\\n"}], "c": "\\ud83d\\ude00", "d": [[], "z"]}')]
)
def check_json(data: bytes) -> None:
    """The texts of a JSON document are those that the standard library finds, in their order."""
    found = list(leaves(data, Output(len(data))))
    assert all(0 <= leaf.start < leaf.end <= len(data) for leaf in found)
    pairs: list[str] = []

    def texts(value: object) -> Iterator[str]:
        if isinstance(value, str):
            yield value
        for part in value if isinstance(value, list) else ():
            yield from texts(part[1] if isinstance(part, tuple) else part)

    try:
        pairs = list(texts(json.loads(data.decode(), object_pairs_hook=list)))
    except (ValueError, RecursionError):
        return
    assert [leaf.value for leaf in found] == pairs
