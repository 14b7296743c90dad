"""Rule sets of the simulation, compiled once a process, and the words that they find."""

from __future__ import annotations

import tempfile
from functools import cache
from pathlib import Path

from gossip.engine.detect.detector import Detector
from gossip.flows.run.detector import build_detector, build_precheck
from gossip.schemas.config import ScanConfig

_RED = "[[rules]]\nid = 'red'\nregex = '''RED[0-9]{4}'''\n"
_WIDE = "[[rules]]\nid = 'red'\nregex = '''RED[0-9]{3,5}'''\n"
_BLUE = "[[rules]]\nid = 'blue'\nregex = '''BLUE[0-9]{4}'''\n"
_GENERIC = "[[rules]]\nid = 'any'\nregex = '''(?:RED|KEY)[0-9]{4}'''\ntags = ['generic']\n"
_NAMED = "[[rules]]\nid = 'named'\npath = '''[02468]\\.txt$'''\n"
_THERE = "[[rules]]\nid = 'red'\nregex = '''RED[0-9]{4}'''\npath = '''[0-4]\\.txt$'''\n"
SETS = (
    _RED + _BLUE,
    _RED,
    _WIDE + _BLUE,
    _BLUE + _GENERIC,
    _RED + _BLUE + _GENERIC,
    _RED + _NAMED,
    _THERE + _BLUE,
)
WORDS = (b"RED1234", b"RED2345", b"BLUE1234", b"BLUE9876", b"KEY5555", b"nothing")


_FOLDER = tempfile.TemporaryDirectory(prefix="gossip-rules-")  # gone with the process


@cache
def _file(number: int) -> str:
    path = Path(_FOLDER.name) / f"{number}.toml"
    path.write_text(SETS[number])
    return str(path)


@cache
def config(number: int) -> ScanConfig:
    """Settings of a scan by a rule set, without targets."""
    return ScanConfig((), bytes(range(32)), rules=_file(number))


@cache
def detector(number: int) -> Detector:
    """Its detector: simulated processes take turns."""
    return build_detector(config(number))


@cache
def precheck(number: int, again: frozenset[int]) -> Detector:
    """The detector of the rules that look again."""
    return build_precheck(config(number), detector(number), again)
