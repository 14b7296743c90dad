"""A private key is found once and whole, however a document lays out its lines."""

from __future__ import annotations

import json
from base64 import b64encode
from random import Random

import pytest

from tests.support.carriers import pdf_document
from tests.support.office import xlsx
from tests.support.scanning import scan_bytes

# The start of an RSA key in PKCS #8, and random bytes in place of its numbers.
BODY = "MIIEvQIBADANBgkqhkiG9w0BAQEFAASC" + b64encode(Random(1).randbytes(400)).decode()
BEGIN, END = (f"-----{word} PRIVATE KEY-----" for word in ("BEGIN", "END"))


def wrapped(text: str, width: int) -> list[str]:
    """Return a text in lines of this width."""
    return [text[at : at + width] for at in range(0, len(text), width)]


LINES = [BEGIN, *wrapped(BODY, 64), END]
KEY = "\n".join(LINES)
NARROW = [piece for line in LINES for piece in wrapped(line, 61)]
IN_JSON = json.dumps({"private_key": KEY + "\n"})
PAGES = {
    "one page": [LINES],
    "two pages": [LINES[:5], LINES[5:]],
    "only BEGIN on the first page": [["Keys", *LINES[:1]], LINES[1:]],
    "wrapped lines": [NARROW[:6], NARROW[6:13], NARROW[13:]],
    "footers": [[*NARROW[:6], "ACME - page 1"], [*NARROW[6:], "ACME - page 2"]],
    "headers and numbers": [["ACME", *NARROW[:6], "1/2"], ["ACME", *NARROW[6:], "2/2"]],
    "a first page without them": [NARROW[:7], ["Confidential", *NARROW[7:], "2"]],
    "a prefix": [[f"[INFO] {line}" for line in part] + ["Page 1"] for part in (LINES[:5], LINES[5:])],
    "JSON on two pages": [wrapped(IN_JSON, 70)[:4], wrapped(IN_JSON, 70)[4:]],
    "a wrapped END line": [[*LINES[:-1], *END.rsplit(" ", 1)]],
}


def found(folder, name: str, data: bytes) -> list[tuple[str, str, str]]:
    """Return the rule, the secret and the location of each finding."""
    result = scan_bytes(folder, name, data)
    assert not result.losses
    return [(one.rule_id, one.secret, one.location) for one in result.findings]


@pytest.mark.parametrize("name", PAGES)
def test_a_key_in_a_pdf(name: str, tmp_path) -> None:
    """It is reported on the page where it begins, and no piece of it is reported besides."""
    assert found(tmp_path, "a.pdf", pdf_document(PAGES[name])) == [("private-key-pkcs8", KEY, "page 1")]


def test_a_shortened_example_on_two_pages(tmp_path) -> None:
    """The dots at the end of a page are not taken for a footer."""
    assert found(tmp_path, "a.pdf", pdf_document([[*LINES[:2], "..."], LINES[-3:]])) == []


SHEETS = {
    "alone": [[line] for line in LINES],
    "below a name": [["Private key"], *([line] for line in LINES)],
    "beside a name": [["" if number else "Private key", line] for number, line in enumerate(LINES)],
}


@pytest.mark.parametrize("name", SHEETS)
def test_a_key_with_one_line_in_each_row(name: str, tmp_path) -> None:
    """Its BEGIN line is not the heading of a column of secrets."""
    assert [one[:2] for one in found(tmp_path, "a.xlsx", xlsx(rows=SHEETS[name]))] == [("private-key-pkcs8", KEY)]
