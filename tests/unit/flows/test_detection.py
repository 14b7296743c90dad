"""The one definition of how to detect."""

from __future__ import annotations

from dataclasses import fields

import pytest

from gossip import Scanner
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.options import Option


def other(one: Option) -> object:
    """A value that is not the default."""
    if isinstance(one.default, bool):
        return not one.default
    return ("x",) if one.default == () else one.choices[0] if one.choices else 3


def test_states_keep_their_policy() -> None:
    """States store the hashes of these texts, so any change makes them scan everything again."""
    assert Detection().policy_text() == b"('anchors', None, True, False, False, 'reading=2')"
    changed = Detection(decode="off", decode_depth=2, archives=False, scan_binary=True, allow_comments=False)
    assert changed.policy_text() == b"('off', 2, False, True, False, 'reading=2', 'no-allow-comments')"


@pytest.mark.parametrize("name", DETECTION_OPTIONS)
def test_a_field_is_in_the_policy_unless_it_says_otherwise(name: str) -> None:
    """Also one that is added later."""
    one = DETECTION_OPTIONS[name]
    assert (Detection(**{name: other(one)}).policy_text() != Detection().policy_text()) is one.in_policy


def test_a_run_has_no_setting_beside_them() -> None:
    """A field that is put into `ScanConfig` instead would be in no policy."""
    assert {each.name for each in fields(ScanConfig)} - set(DETECTION_OPTIONS) == {
        "targets",
        "tenant",
        "tenant_key",
        "cache_folder",
        "path_regexes",  # `ScanConfig.policy_text` adds it
    }


def test_takers_are_spelt_right() -> None:
    """A misspelt one would lose its option silently."""
    named = {taker for one in DETECTION_OPTIONS.values() for taker in (one.also or "").split()}
    assert named == {"baseline", "explain", "hook", "library", "stream", "watch"}


@pytest.mark.parametrize("name", ["decod", "whole_blobs"])
def test_the_library_takes_its_keywords_alone(name: str) -> None:
    """As any function does."""
    with pytest.raises(TypeError, match=f"unexpected keyword argument '{name}'"):
        Scanner(**{name: True})
