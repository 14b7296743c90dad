"""The keys of the settings file, and how they are merged into options."""

from __future__ import annotations

import re

import pytest

from gossip.flows.cli.init import TEMPLATE
from gossip.flows.settings.choosing import with_settings
from gossip.flows.settings.keys import KEYS, parse_settings
from gossip.flows.settings.options import Configurable
from gossip.schemas.errors import MisuseError


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_values_arrive_in_the_options(tmp_path, monkeypatch, encoding):
    """Lists add up, a typed default wins, and files are relative to the settings."""
    text = 'exclude = "a"\ninclude = ["b"]\nexclude_paths = "c"\nmax-file-size = 9\nmin-confidence = 7\n'
    (tmp_path / ".gossip.toml").write_text(text, encoding, newline="\r\n")
    (tmp_path / "c").touch()
    (tmp_path / "sub").mkdir()
    monkeypatch.chdir(tmp_path / "sub")
    typed = Configurable(exclude=("z",), typed=frozenset({"exclude", "min_confidence"}))
    with with_settings(typed, str(tmp_path)) as options:
        changed = {name: getattr(options, name) for name in KEYS if getattr(options, name) != getattr(typed, name)}
    assert changed == {"exclude": ("a", "z"), "include": ("b",), "exclude_paths": "../c", "max_file_size": "9"}
    assert vars(options.as_typed()) == vars(typed)


ERRORS = {
    "excludes = []": "excludes: unknown key; did you mean exclude?",
    "no-archives = true": "no-archives: unknown key; did you mean archives = false?",
    "exclude = 1": "exclude: must be a list of strings, not 1",
    "rules = ['a']": "rules: must be one string, as in rules = \"FILE\", not ['a']",
    "fail-on = 7": "fail-on: must be one of low, medium, high, not 7",
    "min-confidence = 11": "min-confidence: must be a whole number from 0 to 10, not 11",
    "fail-on = 'low'\nfail_on = 'low'": "fail-on: is given twice, in two spellings; remove one",
    "[scan]": "scan: this file has no sections; remove the line [scan]",
    "[extend]": 'extend: belongs in a rule file; name that file with rules = "FILE"',
} | {
    f"{key} = true": f"{key}: unknown key; this file can only set {', '.join(sorted(KEYS.values()))}"
    for key in ("output", "verify", "show-secrets", "state", "to", "tenant-key-file")
}


@pytest.mark.parametrize("text", ERRORS)
def test_errors(text):
    """Each names the file and the key, and says what to write."""
    with pytest.raises(MisuseError) as raised:
        parse_settings(text, "file")
    assert str(raised.value) == f"file: key {ERRORS[text]}"


def test_the_examples_of_init_are_valid():
    """Every key in a comment can be switched on."""
    values = parse_settings(re.sub(r"# (\S+ = )", r"\1", TEMPLATE), "file")
    assert values.keys() == {"exclude", "baseline", "fail_on", "disabled_rules"}
