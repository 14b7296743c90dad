"""The built-in rules on the forms in which people write a name and a value, and on what only looks like a secret."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip.engine.rules.examples import expand
from tests.support.planted import scanned
from tests.support.scanning import builtin_detector

MEDIUM = 4


def paragraphs(name: str) -> dict[str, str]:
    """The texts of a file beside this one, by their first lines."""
    _, *texts = (Path(__file__).parent / name).read_text("utf-8").strip().split("\n\n")
    return {title: text.replace("¶", "") + "\n" for title, _, text in (each.partition("\n") for each in texts)}


FORMS, LOOKALIKES = paragraphs("forms.txt"), paragraphs("lookalikes.txt")
VALUES = {
    "symbols": "<an:5>%<an:4>;<an:3>&<an:6>",
    "a quote inside": "<an:6>'<an:9>",
    "chosen": "Dragon" + "Coffee1987!",
    "a pass phrase": "lantern walnut saddle meadow biscuit",
    "a pass phrase with dashes": "Lantern-Walnut7-" + "Saddle-Meadow",
    "a sentence": "ThereIsNoCake" + "InThisKitchen!",
    "a prefix that repeats the name": "db_password_<an:28>",
    "groups": "kxpt-<dig:11>-<hex:24>",
    "2,000 characters": "<an:2000>",
}
PLAIN = ("db_password: §\n", "DB_PASSWORD=§\n", '{"name": "DB_PASSWORD", "value": "§"}', "<password>§</password>")


def reported(data: bytes) -> list[tuple[bytes, int, int]]:
    """Secret and place of each finding of level medium or high."""
    return [(match.secret, match.start, match.end) for match in scanned(data) if match.confidence >= MEDIUM]


def wanted(data: bytes, value: str) -> list[tuple[bytes, int, int]]:
    """One finding, with exactly the value."""
    start = data.index(value.encode())
    return [(value.encode(), start, start + len(value.encode()))]


@pytest.mark.parametrize("form", FORMS)
def test_a_secret_is_one_finding_with_its_exact_place(form: str) -> None:
    """With either line end, after a byte order mark, and amid other text."""
    for template in ("<up:1><dig:1><an:14>", "<low:1><dig:1><an:38>"):
        value = expand(template, form)
        text = FORMS[form].replace("§", value)
        for saved in (text, text.replace("\n", "\r\n"), "\ufeff" + text, f"{'-' * 3000}\n\n{text}\n}}\nend\n"):
            assert reported(saved.encode()) == wanted(saved.encode(), value)


@pytest.mark.parametrize("form", FORMS)
def test_what_stands_in_for_a_secret_is_none(form: str) -> None:
    """A variable, and a word that says what belongs there."""
    assert [reported(FORMS[form].replace("§", value).encode()) for value in ("$SECRET", "changeme")] == [[], []]


@pytest.mark.parametrize("kind", VALUES)
def test_kinds_of_values(kind: str) -> None:
    """Each to its end, with and without quotes."""
    value = expand(VALUES[kind], kind)
    for form in PLAIN:
        data = form.replace("§", value).encode()
        assert reported(data) == wanted(data, value)


@pytest.mark.parametrize("kind", LOOKALIKES)
def test_lookalikes(kind: str) -> None:
    """Whatever is drawn for their random parts."""
    assert [reported(expand(LOOKALIKES[kind], str(seed)).encode()) for seed in range(5)] == [[]] * 5


@pytest.mark.parametrize(
    ("form", "kind"),
    [
        ('login = ["USER", "jane", "PASS", "§"]', "symbols"),
        ('login = ["PORT", 5432, "PASS", "§"]', "symbols"),
        ("PASS: §", "a pass phrase"),
        ('PASS: "§"', "a pass phrase"),
        ('{ PASS: "§" }', "a pass phrase"),
    ],
)
def test_pass_is_not_always_the_result_of_a_test(form: str, kind: str) -> None:
    """It is also short for password."""
    value = expand(VALUES[kind], "pass")
    data = form.replace("§", value).encode() + b"\n"
    assert reported(data) == wanted(data, value)


def test_a_name_in_binary_data_is_no_name() -> None:
    """What is decoded from a picture spells one now and then; a password in Latin-1 is still text."""
    assert reported(b"pwd=yJ\x9f9s\xfd\x83\xfa\xd7i\xbe\xbd9\x9fsy\n") == []
    value = expand("<an:8>", "latin").encode() + b"\xe4" + expand("<an:8>", "1").encode()
    assert reported(b"password=" + value + b"\n") == [(value, 9, 26)]


def test_the_rows_of_a_table_are_read_to_its_end() -> None:
    """Each with its exact place."""
    values = [expand("<an:24>", str(row)) for row in range(600)]
    data = ("user,password\n" + "".join(f"jane,{value}\n" for value in values)).encode()
    assert reported(data) == [place for value in values for place in wanted(data, value)]


def test_a_table_whose_lines_end_with_carriage_returns() -> None:
    """As spreadsheets save it for old Macs."""
    value = expand("<an:24>", "mac")
    data = f"user,password\rjane,{value}\r".encode()
    assert reported(data) == wanted(data, value)


def test_made_up_passwords_of_tests_pass_only_there() -> None:
    """What people make of the word itself."""
    detector = builtin_detector()
    (match,) = detector.scan([b'password = "' + b"WinterPass" + b'2031!"\n']).matches
    paths = (b"tests/login.py", b"src/LoginTest.java", b"config/prod.py")
    assert [detector.place_rejects(match.rule, match.pending, path, "") for path in paths] == [True, True, False]
