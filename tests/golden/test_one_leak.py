"""A structured document is read twice, as bytes and as what it means. A leak in it is reported once, where it stands, by
the surest of the rules that know it.
"""

from __future__ import annotations

import base64
import json
from typing import TYPE_CHECKING

import pytest

from tests.support.scanning import scan_bytes

if TYPE_CHECKING:
    from pathlib import Path

WORD = "Xk29sL" + "qpz7Wv"
LOGIN = base64.b64encode(f"bob:{WORD}".encode()).decode()
QUOTED = f'{WORD[:6]}"{WORD[6:]}'
CELL = {"cell_type": "code", "metadata": {}, "outputs": [], "source": [f"password = '{QUOTED}'\n", f'pw = "{WORD}8"\n']}

Found = tuple[str, str, int, int]
"""Rule, secret, line, column."""


FILES: dict[str, tuple[str, Found]] = {
    ".env": (f"A=b\nDB_PASSWORD='{WORD}'\n", ("generic-api-key", WORD, 2, 14)),
    ".netrc": (f"machine h.example\nlogin bob password {WORD}\n", ("netrc-password", WORD, 2, 20)),
    ".npmrc": (f"fund=false\n_auth = {LOGIN}\n", ("npm-registry-credentials", LOGIN, 2, 9)),
    ".pypirc": (f"[pypi]\nusername = bob\npassword: {WORD}\n", ("generic-env-secret", WORD, 3, 11)),
    "call.http": (
        f"GET / HTTP/1.1\nAuthorization: Basic {LOGIN}\n",
        ("authorization-basic-header", LOGIN, 2, 22),
    ),
    "terraform.tfstate": (
        json.dumps({"version": 4, "outputs": {"db_password": {"type": "string", "value": WORD}}}, indent=1),
        ("generic-declared-default", WORD, 6, 14),
    ),
}


@pytest.mark.parametrize("name", FILES)
def test_credential_files(name: str, tmp_path: Path) -> None:
    """Extracted text is no second finding, and no place outside of the file."""
    text, found = FILES[name]
    result = scan_bytes(tmp_path, name, text.encode())
    assert [(f.rule_id, f.secret, f.line, f.column) for f in result.findings] == [found]


def test_a_notebook(tmp_path: Path) -> None:
    """A secret that JSON had to escape is the one of the cell; another one in the cell stays."""
    text = json.dumps({"cells": [CELL], "metadata": {}, "nbformat": 4}, indent=1)
    result = scan_bytes(tmp_path, "a.ipynb", text.encode())
    assert sorted((f.secret, f.line) for f in result.findings) == [(QUOTED, 8), (f"{WORD}8", 9)]
