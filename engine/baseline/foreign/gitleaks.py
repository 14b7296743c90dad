"""gitleaks: lines of fingerprints (`.gitleaksignore`), and its reports in JSON and CSV.

A fingerprint is `commit:file:rule:line`, or `file:rule:line` for files and for every commit. Members of archives follow
their archive after `!`; Gossip names the archive.
"""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator
from io import StringIO

from gossip.engine.baseline.foreign.claims import (
    Claim,
    UnreadError,
    mapping_of,
    number_of,
    place_of,
    plain_path,
    secrets_of,
    text_of,
)

REASON = "left out for gitleaks"
_FINGERPRINT = re.compile(
    r"(?:(?P<commit>[0-9a-f]{40}|[0-9a-f]{64}):)?(?P<file>.+):(?P<rule>[^:]+):(?P<line>[0-9]{1,9})(?:\s+#.*)?"
)
_SEPARATOR = re.compile(r'\A"?sep=.?"?\n')
"""The separator hint that Excel reads from a first line."""


def fingerprint(text: str, reason: str = REASON) -> Claim | None:
    """The claim of a fingerprint, or None if the text is not one."""
    found = _FINGERPRINT.fullmatch(text)
    if found is None:
        return None
    path, line, commit = plain_path(found["file"].partition("!")[0]), int(found["line"]), found["commit"] or ""
    shown = f"{place_of(path, line, commit)} {found['rule']}"
    return Claim(shown, reason, path=path, line=line, commit=commit, rule=found["rule"])


def report(data: object, reason: str = REASON) -> Iterator[Claim]:
    """Claims of a report: an array of findings, or the rows of `table`."""
    for item in data if isinstance(data, list) else []:
        record = mapping_of(item)
        path = plain_path(text_of(record.get("File")).partition("!")[0])
        line, commit = number_of(record.get("StartLine")), text_of(record.get("Commit"))
        rule = text_of(record.get("RuleID"))
        yield Claim(
            f"{place_of(path, line, commit)} {rule}",
            reason,
            secrets=secrets_of(record.get("Secret")),
            path=path,
            line=line,
            commit=commit,
            rule=rule,
        )


def is_table(text: str) -> bool:
    """Whether a text begins with the header of a report in CSV."""
    header = _SEPARATOR.sub("", text).partition("\n")[0]
    return {"RuleID", "File", "StartLine"} <= {name.strip('" ') for name in re.split("[,;\t]", header)}


def table(text: str) -> list[dict[str, object]]:
    """The rows of a report in CSV; spreadsheets save it with semicolons or tabs, too. Raises UnreadError."""
    text = _SEPARATOR.sub("", text)
    mark = next((mark for mark in ",;\t" if mark in text.partition("\n")[0]), ",")
    rows = csv.reader(StringIO(text, newline=""), delimiter=mark, skipinitialspace=True)
    try:
        names = [name.strip() for name in next(rows, [])]
        return [dict(zip(names, row, strict=False)) for row in rows if any(map(str.strip, row))]
    except csv.Error as err:
        raise UnreadError(f"line {rows.line_num}: {err}") from err
