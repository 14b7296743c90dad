"""A sample of rules in every format, by every way of scanning: each secret is found with its exact value.

The example of every rule under every decoration is tested with the detector alone, since decorations do not depend on
the way of scanning.
"""

import base64
import json
import lzma
import re
import shutil
from functools import cache
from random import Random

import pytest

from gossip.engine.decode import content
from gossip.engine.decode.documents import EXTRACTORS
from gossip.engine.rules.examples import expand
from tests.support import carriers, documents, office
from tests.support.archives import ar, cpio, gz, seven, tar, zipped, zst
from tests.support.cli import scan
from tests.support.realgit import git
from tests.support.scanning import builtin_detector
from tests.support.stores.scans import scans_of

pytestmark = pytest.mark.skipif(shutil.which("git") is None, reason="needs git")

RULES_SAMPLED = 4
HEADING = ["Host", "User name", "Password", "Sign-in URL (new)"]


def line(token):
    """A line of a log."""
    return f"connecting with {token} now\n".encode()


def wide(build, encoding="utf-16"):
    """A builder of the same text as PowerShell saves it."""
    return lambda token: build(token).decode().replace("\n", "\r\n").encode(encoding)


def dotenv(token):
    """An escape in the value hides it from a scan of the raw text."""
    return f'DEBUG=1\nVALUE="{token[:5]}\\~{token[5:]}"\n'.replace("\\~", "" if token[5] in "nrt" else "\\").encode()


def login(token):
    """The base64 of a user's name and password."""
    return base64.b64encode(f"bob:{token}".encode()).decode()


WITH_TOKEN = {
    "a.log": line,
    "utf16.log": wide(line),
    "utf16be.log": wide(line, "utf-16-be"),
    "utf32.log": wide(line, "utf-32"),
    "appended.log": lambda token: b"started\n" * 2000 + wide(line)(token),
    "truncated.log": lambda token: bytes(20_000) + line(token),
    ".env": dotenv,
    ".env.wide": wide(dotenv),
    ".env.spaced": lambda token: dotenv(token).replace(b"DEBUG=", b"debug = ").replace(b"VALUE=", b"value = "),
    ".netrc": lambda token: f"machine h.example\n  login bob\n  password {token}\n".encode(),
    ".npmrc": lambda token: f"registry=https://r.example/\n_auth={login(token)}\n".encode(),
    ".pypirc": lambda token: f"[pypi]\nusername = __token__\npassword = {token}\n".encode(),
    "config.json": lambda token: json.dumps({"auths": {"r.example": {"auth": login(token)}}}).encode(),
    "a.eml": documents.eml,
    "winmail.dat": documents.winmail,
    "mbox": lambda token: b"From a Mon\n" + documents.eml(token),
    "a.har": documents.har,
    "wide.har": wide(documents.har),
    "a.ipynb": documents.ipynb,
    "a.plist": documents.plist,
    "b.plist": lambda token: documents.plist(token, binary=True),
    "a.tfstate": documents.tfstate,
    "wide.tfstate": wide(documents.tfstate),
    "a.plan": lambda token: zipped([("tfplan", documents.tfplan(token))]),
    "a.pyc": documents.pyc,
    "K.class": documents.java_class,
    "classes.dex": documents.dex,
    "a.pdf": lambda token: carriers.pdf_document(pages=[["first"], [f"use {token}"]]),
    "form.pdf": lambda token: carriers.pdf_document(pages=[["form"]], fields={"note": token}),
    "attached.pdf": lambda token: carriers.pdf_document(pages=[["see"]], attachments={"a.gz": gz(line(token))}),
    "a.db": lambda token: carriers.database([("note", token)]),
    "blob.db": lambda token: carriers.database([("packed", gz(line(token)))]),
    "a.db-wal": lambda token: carriers.write_ahead_log([("note", token)], ("name", "value"), "items"),
    **{name: lambda token, build=build: build([f"use {token}"], ()) for name, build in office.FORMATS.items()},
    "a.zip": lambda token: zipped([("a", line(token))]),
    "a.jar": lambda token: b"#!/bin/sh\n" + b"# launch script\n" * 600 + zipped([("a", line(token))]),
    "a.tgz": lambda token: gz(tar([("a", line(token))])),
    "a.zst": lambda token: zst(line(token)),
    "a.xz": lambda token: lzma.compress(line(token), preset=0),
    "a.lzma": lambda token: lzma.compress(line(token), lzma.FORMAT_ALONE, preset=0),
    "a.7z": lambda token: seven([("a", line(token))]),
    "a.ar": lambda token: ar([("a", line(token))]),
    "a.cpio": lambda token: cpio([("a", line(token))]),
}
"""The builder of a file that holds a token, by the file's name."""
WITH_LOGIN = {"config.json", ".npmrc"}
"""These hold the token in the base64 of a login, which is a secret too."""


def joined(rows, before, between, after):
    """Rows of text."""
    return "".join(before + between.join(row) + after for row in rows)


WITH_TABLE = {
    "t.csv": lambda rows: joined(rows, "", ",", "\r\n").encode(),
    "wide.csv": lambda rows: joined(rows, "", "\t", "\r\n").encode("utf-16"),
    "t.md": lambda rows: joined([rows[0], ["---"] * len(rows[0]), *rows[1:]], "| ", " | ", " |\n").encode(),
    "t.html": lambda rows: f"<table>\n{joined(rows, '<tr><td>', '</td><td>', '</td></tr>')}</table>".encode(),
    "t.sql": lambda rows: (
        f"COPY t (host, name, password, url) FROM stdin;\n{joined(rows[1:], '', chr(9), chr(10))}\\.\n".encode()
    ),
    "t.db": lambda rows: carriers.database(rows[1:], ("host", "name", "password", "url")),
    "t.pdf": lambda rows: carriers.pdf_document(table=rows),
    **{f"t{name[1:]}": lambda rows, build=build: build((), rows) for name, build in office.FORMATS.items()},
}
"""The builder of a file that holds a table, by the file's name."""


@cache
def templates():
    """The examples of rules whose secret is found without a name before it, and is short enough for every builder."""
    rules = builtin_detector().rule_set.rules
    return [
        (number, rule.examples[0])
        for number, rule in enumerate(rules)
        if rule.examples and token_of(number, rule.examples[0], "")
    ]


def token_of(rule, template, seed):
    """A secret of a rule, or nothing if the rule needs more than the secret."""
    detector = builtin_detector()
    for match in detector.scan((expand(template, seed).encode(),)).matches:
        alone = [(one.rule, one.secret) for one in detector.scan((line(match.secret.decode("latin-1")),)).matches]
        if alone == [(rule, match.secret)] and re.fullmatch(rb"\w[\w-]{20,60}\w", match.secret):
            return match.secret.decode()
    return ""


@cache
def files():
    """The content of each file, and its secrets. Each has a folder of its own, and so the name that its format needs."""
    made = {}
    for name, build in WITH_TOKEN.items():
        random = Random(name)
        for rule, template in random.sample(templates(), RULES_SAMPLED):
            if token := token_of(rule, template, name):
                made[f"{len(made)}/{name}"] = build(token), {token, login(token)} if name in WITH_LOGIN else {token}
    for name, build in WITH_TABLE.items():
        passwords = [expand("<an:16>", f"{name}{number}") for number in range(3)]
        rows = [HEADING, *([f"db{number}", "ada", one, "none"] for number, one in enumerate(passwords))]
        made[f"{len(made)}/{name}"] = build(rows), set(passwords)
    return made


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """All files on disk."""
    root = tmp_path_factory.mktemp("matrix")
    for path, (data, _) in files().items():
        (root / path).parent.mkdir()
        (root / path).write_bytes(data)
    return root


def check(ran, paths=None):
    """The scan is complete, and has the secrets of the files and no others."""
    wanted = {secret: path for path in paths or files() for secret in files()[path][1]}
    found = {finding["secret"]: finding["path"] for finding in ran.findings}
    missed = sorted({wanted[secret] for secret in wanted.keys() - found.keys()})
    others = {secret: found[secret] for secret in found.keys() - wanted.keys()}
    assert (missed, others, ran.summary["losses_named"], ran.code) == ([], {}, [], 1)


def contents():
    """Path and content of each file."""
    return [(path, data) for path, (data, _) in files().items()]


def test_every_extractor_takes_part():
    """A new format has to be added here. A key store has no text to hold a secret."""
    items = (
        item for path, data in contents() for item in content.contents(path, [data], content.Policy(), lambda: 0.0)
    )
    kinds = {step for item in items if isinstance(item, content.Text) for step in item.steps}
    assert EXTRACTORS.keys() - kinds == {"keystore"}


def test_as_files(folder):
    """In a plain folder."""
    check(scan("--show-secrets", str(folder)))


def test_staged_loose_and_packed(folder, tmp_path):
    """In a history, a blob is scanned before its path is known."""
    repo = shutil.copytree(folder, tmp_path / "repo")
    git(repo, "init", "-q")
    git(repo, "add", ".")
    check(scan("--show-secrets", "--staged", str(repo)))
    git(repo, "commit", "-qm", "Add the files")
    check(scan("--show-secrets", str(repo / ".git")))
    git(repo, "gc", "-q")
    check(scan("--show-secrets", str(repo / ".git")))
    git(repo, "bundle", "create", "-q", str(tmp_path / "a.bundle"), "--all")
    check(scan("--show-secrets", str(tmp_path / "a.bundle")))


@pytest.mark.parametrize(
    "pack",
    [zipped, lambda members: gz(tar(members)), lambda members: carriers.mail_with(dict(members))],
    ids=["zip", "tar", "mail"],
)
def test_as_members_and_attachments(pack, tmp_path):
    """One archive or mail holds all of them."""
    (tmp_path / "all").write_bytes(pack(contents()))
    check(scan("--show-secrets", str(tmp_path / "all")))


def test_in_a_bucket(tmp_path, monkeypatch):
    """The bucket is on a stand-in for S3."""
    with scans_of("s3", tmp_path, monkeypatch) as scans:
        scans.service.put(dict(contents()))
        check(scan("--show-secrets", *scans.service.options, scans.service.url()))


def test_on_standard_input():
    """One file of each format. Standard input has no name, which settings in an unusual form need."""
    for path in {path.partition("/")[2]: path for path in files() if not path.endswith(".spaced")}.values():
        check(scan("--show-secrets", "-", stdin=files()[path][0]), [path])
