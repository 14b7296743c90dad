"""A private key that is known stays known however somebody saves it again."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest

from gossip.engine.baseline.book import Baseline
from gossip.engine.validators.private_key import as_saved
from gossip.flows.run.baseline import KnownSecrets, entries_of
from tests.support.changes import collected
from tests.support.key_files import pem, pgp

ANY_KEY = """
[[rules]]
id = "key"
description = "A private key."
regex = '''-----BEGIN [A-Z ]+-----[^-]+(?:-[^-]+)*-----END [A-Z ]+-----'''
"""


def wrapped(key: bytes, width: int) -> bytes:
    """The key with lines of another length."""
    begin, *lines, end = key.splitlines()
    body = b"".join(lines)
    return b"\n".join([begin, *(body[at : at + width] for at in range(0, len(body), width)), end])


FORMS: dict[str, Callable[[bytes], bytes]] = {
    "as it was": bytes,
    "line ends of Windows": lambda key: key.replace(b"\n", b"\r\n"),
    "a block of YAML": lambda key: b"key: |\n  " + key.replace(b"\n", b"\n  "),
    "the same on Windows": lambda key: b"key: |\r\n  " + key.replace(b"\n", b"\r\n  "),
    "tabs": lambda key: b"\t" + key.replace(b"\n", b"\n\t"),
    "JSON": lambda key: json.dumps({"private_key": key.decode()}).encode(),
    "lines of 76": lambda key: wrapped(key, 76),
    "one line": lambda key: wrapped(key, 1 << 20),
    "a string in Java": lambda key: b'k = "' + key.strip().replace(b"\n", b'\\n" +\n    "') + b'";',
}


@pytest.mark.parametrize("made", ["as it was", "a block of YAML"])
@pytest.mark.parametrize(("kind", "form"), [("RSA", "traditional"), ("EC", "pkcs8"), ("Ed25519", "openssh")])
def test_a_key_in_other_clothes(made: str, kind: str, form: str, tmp_path: Path) -> None:
    """A baseline that was made of one form knows all of them, and no other key."""
    rules, folder = tmp_path / "rules.toml", tmp_path / "keys"
    rules.write_text(ANY_KEY)
    folder.mkdir()
    key = pem(kind, form)
    for name, change in FORMS.items():
        (folder / name).write_bytes(change(key))
    (folder / "other").write_bytes(pem("EC", "traditional"))
    found = {finding.path: finding for finding in collected(rules, "files", folder)}
    baseline = Baseline("0" * 64)
    for entry in entries_of([found[made]], "known"):
        baseline.add(entry)
    known = KnownSecrets("b", baseline)
    assert {path for path, finding in found.items() if not known.covers(finding)} == {"other"}
    assert len(found) == len(FORMS) + 1


def test_an_entry_of_an_earlier_version(tmp_path: Path) -> None:
    """It has the hash of the key as it stood there, is known still, and is no entry that matches nothing."""
    rules = tmp_path / "rules.toml"
    rules.write_text(ANY_KEY)
    (tmp_path / "a").write_bytes(FORMS["a block of YAML"](pem("EC")))
    (finding,) = collected(rules, "files", tmp_path / "a")
    baseline = Baseline("0" * 64)
    for entry in (*entries_of([finding], ""), *entries_of([finding._replace(unix_hash="")], "")):
        baseline.add(entry)
    known = KnownSecrets("b", baseline)
    assert known.covers(finding)
    assert (len(baseline), list(known.unmet())) == (2, [])


@pytest.mark.parametrize("encrypted", [False, True])
def test_a_key_as_its_program_saved_it(*, encrypted: bool) -> None:
    """Nothing changes, so that the hashes of files are what they always were. What is no key has Unix line ends."""
    key = pem("RSA", "traditional", encrypted=encrypted).strip()
    assert as_saved(key) == key
    assert as_saved(key.replace(b"\n", b"\r\n\t")) == key
    armoured = pgp(Random(1)).strip()
    assert as_saved(armoured) == as_saved(armoured.replace(b"\n", b"\n  ")) == armoured
    assert as_saved(b"a\r\nb \\n") == b"a\nb \\n"
