"""Documents are recognised by their content, so that a blob without a name is read like the file that it was."""

import json

import pytest

from gossip.engine.decode.documents import extractor_for
from gossip.engine.decode.documents.recognise import needs_name
from tests.support import documents

POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"a" * 64 + b"\nsize 12\n"
BY_MEMBER_NAME = {"tfplan", "xml-text"}


@pytest.mark.parametrize(
    ("kind", "data"),
    [pytest.param(kind, data, id=name) for kind, name, data in documents.samples() if kind not in BY_MEMBER_NAME],
)
def test_a_sample_needs_no_name(kind, data):
    """The name neither helps nor misleads."""
    assert [extractor_for(name, data) for name in ("", "-", "notes.txt", "a.pdf")] == [kind] * 4


@pytest.mark.parametrize("name", ["a.pdf", "a.plist", "a.ipynb", "a.tfstate", "a.har", "a.eml", "a.pyc", ".env"])
@pytest.mark.parametrize("data", [POINTER, b"../docs/manual.pdf", b"\0GITCRYPT\0" + bytes(range(200)), b""])
def test_a_stand_in_is_not_the_document_that_its_name_says(name, data):
    """An LFS pointer, a link, what git-crypt encrypted, and an empty file."""
    assert extractor_for(name, data) is None


@pytest.mark.parametrize(
    ("head", "kind"),
    [
        (b"\xef\xbb\xbf\r\n%PDF-1.7\n%\xe2\xe3\xcf\xd3\n", "pdf"), (b'magic = "%PDF-1.7"\n', None), (b"%PDFs", None),
        (b"SQLite format 3\0", "sqlite"), (b"SQLi", None), (b"bplist00", "plist"), (b"\xfe\xed\xfe\xed", "keystore"),
        (b"\xca\xfe\xba\xbe\0\0\0\x02", None), (b"\xca\xfe\xba\xbe\0\0\0\x34", "class"), (b"0", None), (b"{}\r\n", None),
        (b'{"nbformat":4,"cells":[]}', "ipynb"), (b'{"metadata": {"name": "pod"}}', None), (b'{"cells": [1, 2]}', None),
        (b'{"log": {"version": "1.2", "creator": {}}}', "har"), (b'{"log": {"level": "info"}}', None),
        (b'{\n  "version": 4,\n  "terraform_version": "1.9.0"', "tfstate"), (b'{"version": "1.0.0", "name": "app"}', None),
        (json.dumps({"lineage": "x", "serial": 1}).encode(), "tfstate"), (b'{"credsStore": "x", "auths": {', "docker-config"),
        (b'{"https://index.docker.io/v1/": {"auth": "eDp5"}}', "docker-config"), (b'{"db": {"auth": "none"}}', None),
        (b'<?xml version="1.0"?>\n<!DOCTYPE plist PUBLIC "x" "y">\n<plist>', "plist"), (b"<html>", None),
        (b"# CI\nregistry=https://r.example/\n//r.example/:_password=eA==\n", "npmrc"), (b"[db]\npassword = x\n", None),
        (b"machine learning is a field\n", None), (b"default login a password b\n", "netrc"),
        (b"Received: by x\nFrom: a@example.com\n\n", "eml"), (b"Name: app\nVersion: 1\n\nFrom: me\nTo: you\n", None),
        (b"From " + b"a" * 40 + b" Mon Sep 17 00:00:00 2001\nFrom: a\nSubject: b\n\n", None),
        (b'# app\nexport A=1\nKEY="one\ntwo\nthree\nfour"\n', "dotenv"), (b"#!/bin/sh\nA=1\ncd x\nmake\n", None),
        (b'DEBUG = True\nNAME = "app"\n', None), (b"A=1\nB=2\n[section]\nC=3\n", None),
    ],
)  # fmt: skip
def test_content(head, kind):
    """Each format, and what only looks like it."""
    assert extractor_for("", head) == kind


@pytest.mark.parametrize(
    ("name", "head", "kind"),
    [
        ("a/.ENV", b"a = 1\n", "dotenv"), ("x\\.env.prod", b"a=1\n", "dotenv"), (".envrc", b"a=1\n", None),
        ("f.docx!/word/Document.xml", b"<", "xml-text"), ("keyword/document.xml", b"<", None), ("xl/styles.xml", b"<", None),
        ("d/xl/worksheets/sheet12.xml", b"<", "xml-text"), ("content.xml", b"<a>", None), ("tfplan", b"\x08\x03", "tfplan"),
        ("content.xml", b"<a xmlns='urn:oasis:names:tc:opendocument'>", "xml-text"), ("plan", b"\x08\x03", None),
    ],
)  # fmt: skip
def test_names(name, head, kind):
    """Names count in any case and with either slash."""
    assert extractor_for(name, head) == kind


def test_only_unusual_settings_need_a_name():
    """Other content is scanned once."""
    heads = [b"a = 1\nb = 2\n", b"A=1\n", b"a = 1\nprint(a)\nexit()\n", b"a.b=1\n", b"import os\n"]
    assert [needs_name(head) for head in heads] == [True, False, False, False, False]


def test_assigned_calls_are_no_settings():
    """A value may still have parentheses."""
    heads = [b"a = f(1)\nb = c.g(a, 2);\r\n", b"a=f(1)\n", b"a = f(1)x\n", b"a = 1\nb = 2\nc = f(1)\n"]
    assert [extractor_for(".env", head) for head in heads] == [None, "dotenv", "dotenv", "dotenv"]
