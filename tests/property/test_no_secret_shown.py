"""No output holds a part of a secret without `--show-secrets`, however secrets share their lines."""

from __future__ import annotations

import io
import json
import string
import zipfile
from base64 import b64encode
from random import Random
from urllib.parse import quote

import pytest

from gossip.connectors.report.formats import FORMATS
from tests.support import tokens
from tests.support.cli import gossip, scan
from tests.support.pages import spelled_out
from tests.support.realgit import git, needs_git
from tests.support.terminal import on_terminal

PART_CHARS = 9
"""The length of the parts that are looked for. Shorter ones would occur in ids and hashes by chance."""
ENCODINGS = (
    lambda text: b64encode(text.encode()).decode(),
    lambda text: text.encode().hex(),
    lambda text: quote(text, safe=""),
    lambda text: json.dumps(text)[1:-1],
)


class Planter:
    """Writes lines with several secrets each, and keeps the passwords and the encoded texts."""

    def __init__(self, seed):
        self.rng, self.passwords, self.encoded = Random(seed), [], []

    def password(self):
        """A new password. Some are letters alone, which cannot be told from a word."""
        alphabet = self.rng.choice((string.ascii_lowercase, tokens.ALPHANUMERIC, tokens.ALPHANUMERIC + "!.-_~"))
        self.passwords.append(f"q{tokens.chars(self.rng, self.rng.randint(9, 16), alphabet)}z")
        return self.passwords[-1]

    def entry(self):
        """A secret in one of the forms that code and settings have."""
        rng = self.rng
        token = rng.choice((tokens.github, tokens.aws_access_key, tokens.slack, tokens.grafana))(rng).decode()
        return rng.choice(
            (
                lambda: f't="{token}"',
                lambda: f'f("{token}")',
                lambda: '"db_password":"' + self.password() + '"',
                lambda: 'u="postgres://app:' + self.password() + '@db7.corp.net/x"',
                lambda: self.encoding(f'a="{token}" password="{self.password()}"'),
            )
        )()

    def encoding(self, text):
        """An entry whose value is encoded text."""
        encoding = self.rng.choice(ENCODINGS)
        if encoding in ENCODINGS[:2]:
            self.encoded.append(encoding(text))
        return f'e="{encoding(text)}"'

    def text(self):
        """Short and minified lines. Some repeat an earlier password where no rule would match it."""
        rng, lines = self.rng, []
        for count in (1, 2, 3, 4, 25):
            entries = [self.entry() for _ in range(count)]
            entries += [f'g("{rng.choice(self.passwords)}")'] if self.passwords else []
            rng.shuffle(entries)
            lines.append(rng.choice((";", ", ", ";if(a){b=c.d(e)};")).join(entries))
        return rng.choice(("\n", "\r\n")).join(lines)

    def files(self):
        """Files by name, of which one is in UTF-16, one an archive and one a table."""
        packed = io.BytesIO()
        with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("in.js", self.text())
        rows = "".join(f"u{n},{self.password()},{tokens.github(self.rng).decode()}\n" for n in range(5))
        return {
            "a.js": self.text().encode(),
            "b.txt": self.text().encode("utf-16"),
            "c.zip": packed.getvalue(),
            "d.csv": f"user,password,note\n{rows}".encode(),
        }


def parts(texts):
    """All parts of PART_CHARS characters, but for numbers: a Slack token holds its workspace's, which is a fact."""
    found = {text[at : at + PART_CHARS] for text in texts for at in range(len(text) - PART_CHARS + 1)}
    return {part for part in found if not part.isdecimal()}


@needs_git
@pytest.mark.parametrize("seed", range(2))
def test_no_output_holds_a_secret(tmp_path, seed) -> None:
    """Nor does one that leaves out some of the secrets, or that is made from the lake."""
    planter, app = Planter(seed), tmp_path / "app"
    git(tmp_path, "init", "-q", "app")
    for staged in (False, False, True):
        for name, data in planter.files().items():
            (app / name).write_bytes(data)
        git(app, "add", ".")
        if not staged:
            git(app, "commit", "-qm", f"{planter.entry()} {planter.entry()}")
    found = scan(".", "--show-secrets", cwd=app).findings
    forbidden = parts([*(one["secret"] for one in found), *planter.encoded])
    passwords = [one for one in found if one["secret"] in planter.passwords]
    assert len(passwords) > 50
    assert [one["preview"] for one in passwords] == [f"...({len(one['secret'])})" for one in passwords]

    lines = [f"scan . -f {name}" for name in FORMATS if name != "parquet"]
    lines += [
        "scan . --all --min-confidence 9",
        "scan . --debug -v --min-confidence 9",
        "scan . --all --state ../state",
    ]
    lines += ["findings --state ../state -f table --all", "findings --state ../state", "report --state ../state -o -"]
    lines += ["hook pre-commit", "explain a.js"]
    shown = {line: gossip(*line.split(), cwd=app) for line in lines}
    assert [line for line, ran in shown.items() if ran.code > 1] == []
    texts = {line: spelled_out(ran.out + ran.err) for line, ran in shown.items()}
    texts["terminal"] = on_terminal("gossip scan . --all", app, 400).text
    assert {line: sorted(leaked)[:5] for line, text in texts.items() if (leaked := parts([text]) & forbidden)} == {}
    assert texts["scan . -f text"].count("\n  line  ") == texts["scan . -f text"].count("\n  secret  ") > 200


@pytest.mark.parametrize("options", ["--enable-rule github-pat", "--decode off", "--min-confidence 10"])
@pytest.mark.parametrize("seed", range(3))
def test_secrets_that_a_scan_leaves_out_are_masked(options, seed) -> None:
    """On standard input, which cannot be opened again."""
    planter = Planter(seed)
    data = "\n".join(planter.text() for _ in range(3)).encode()
    secrets = [one["secret"] for one in scan("-", "--show-secrets", stdin=data).findings]
    text = gossip("scan", "-", "-v", *options.split(), stdin=data).out.decode()
    assert text.count("\n  line  ") == text.count("\n  secret  ") > 0
    assert parts([text]) & parts([*secrets, *planter.encoded]) == set()
