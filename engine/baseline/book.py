"""The baseline file: a list of known secrets, in a text format that people can read and Git can merge.

    # gossip baseline 1 key 8f0c...
    1b4e...	github-pat	src/upload.py	revoked in March

After the header comes one line per secret: hash, rule, first place and reason, separated by tabs. There are no line
numbers, secrets or dates, so unchanged entries keep their text. Lines are written sorted, but any order is read and
duplicates count once, so Git's `merge=union` gives the union of two baselines.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from gossip.schemas.errors import MisuseError

VERSION = 1
_HEADER = re.compile(r"# gossip baseline (\d{1,9})(?: key ([0-9a-f]{64}))?")
_HASH = re.compile(r"[0-9a-f]{64}")
_CONFLICT = re.compile(r"<{7}|={7}|>{7}|\|{7}")
_PLACE_CHARS_MAX = 1024
_REASON_CHARS_MAX = 1024


class Known(NamedTuple):
    """The key of an entry. Lines with the same key are one entry."""

    secret_hash: str
    """The finding's hash: BLAKE3 keyed with the tenant key, as 64 hex digits."""
    rule_id: str
    """The rule that found the secret. Informational: the secret is known whichever rule finds it."""


class Entry(NamedTuple):
    """A line of a baseline. Build it with `entry`, which keeps tabs and line breaks out of the fields."""

    known: Known
    place: str = ""
    """The path at which the secret was first found. Informational only."""
    reason: str = ""

    @property
    def shown(self) -> str:
        """The entry as one line for display."""
        said = f": {self.reason}" if self.reason else ""
        return f"{self.known.secret_hash[:12]} {self.known.rule_id} {self.place or '-'}{said}"


@dataclass
class Baseline:
    """A set of entries by key. `key_id` identifies the tenant key of the hashes, as 64 hex digits."""

    key_id: str
    entries: dict[Known, Entry] = field(default_factory=dict)

    def add(self, entry: Entry) -> None:
        """Add an entry. Of two with the same key, the same one is kept whichever came first."""
        old = self.entries.get(entry.known)
        self.entries[entry.known] = entry if old is None else min(old, entry, key=_rank)

    def __iter__(self) -> Iterator[Entry]:
        """Entries in the order of the file."""
        return iter(sorted(self.entries.values()))

    def __len__(self) -> int:
        """Number of entries."""
        return len(self.entries)


def entry(secret_hash: str, rule_id: str, place: str = "", reason: str = "") -> Entry:
    """An entry built from arbitrary text: unprintable characters are escaped, and long fields are truncated."""
    known = Known(secret_hash, _one_line(rule_id).strip())
    return Entry(known, _one_line(place)[:_PLACE_CHARS_MAX].strip(), _one_line(reason)[:_REASON_CHARS_MAX].strip())


def merged(*baselines: Baseline) -> Baseline:
    """The union of baselines, whatever their order. Raises MisuseError where their keys differ."""
    first, *rest = baselines
    union = Baseline(first.key_id, dict(first.entries))
    for other in rest:
        if other.key_id != first.key_id:
            raise MisuseError("the baselines were made with two tenant keys: their hashes cannot be compared")
        for one in other:
            union.add(one)
    return union


def render(baseline: Baseline) -> str:
    """The text of a baseline: the same entries give the same text."""
    lines = [f"# gossip baseline {VERSION} key {baseline.key_id}"]
    lines.extend("\t".join([*one.known, one.place, one.reason]).rstrip("\t") for one in baseline)
    return "\n".join(lines) + "\n"


def parse(text: str, where: str) -> Baseline:
    """Parse a baseline. Raises MisuseError with `where` and the line number, but never the line's content."""
    keys: set[str] = set()
    entries: list[Entry] = []
    # Not splitlines: a path may contain characters that end a line for Python but not for Git.
    for number, raw in enumerate(text.removeprefix("\ufeff").split("\n"), start=1):
        line = raw.removesuffix("\r")
        at = f"{where}:{number}"
        if _CONFLICT.match(line):
            raise MisuseError(f"{at}: an unresolved merge; keep the lines of both sides (or set merge=union for it)")
        if header := _HEADER.fullmatch(line.rstrip()):
            keys.add(_key_of(header, at))
        elif line.strip() and not line.startswith("#"):
            entries.append(_parsed(line, at, other=not keys))
    if not keys:
        raise MisuseError(f"{where}: is no baseline: its first line must be `# gossip baseline {VERSION} key ...`")
    if len(keys) > 1:
        raise MisuseError(f"{where}: holds hashes of {len(keys)} tenant keys; recreate it with one of them")
    baseline = Baseline(keys.pop())
    for one in entries:
        baseline.add(one)
    return baseline


def place_key(date: float | None, path: str) -> tuple[bool, float, str]:
    """Sort key for places: oldest first, undated ones last."""
    return (date is None, date or 0.0, path)


def _rank(one: Entry) -> tuple[bool, str, bool, str]:
    """Sort key that prefers an entry with a reason, then one with a place."""
    return (not one.reason, one.reason, not one.place, one.place)


def _key_of(header: re.Match[str], at: str) -> str:
    version, key = header.groups()
    if int(version) != VERSION or key is None:
        raise MisuseError(f"{at}: a baseline of version {version}, and this Gossip knows {VERSION}; update Gossip")
    return str(key)


def _parsed(line: str, at: str, *, other: bool) -> Entry:
    """Parse one entry. `other` means that no header has been seen, so the file may be another scanner's."""
    fields = [text.strip() for text in line.split("\t")]
    if len(fields) < 2 or not _HASH.fullmatch(fields[0]) or not fields[1]:
        instead = "; `gossip baseline import` takes over the files of other scanners" if other else ""
        raise MisuseError(f"{at}: is no entry: give hash, rule, place and reason, with tabs between{instead}")
    return entry(fields[0], fields[1], fields[2] if len(fields) > 2 else "", " ".join(fields[3:]))


def _one_line(text: Iterable[str]) -> str:
    """The text with unprintable characters, such as terminal controls, escaped. Idempotent."""
    return "".join(char if char.isprintable() else _escape(ord(char)) for char in text)


def _escape(code: int) -> str:
    if code < 0x100:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"
