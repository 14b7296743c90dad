"""Excel workbooks in a zip (XLSX, XLSM, XLSB), whose sheets refer to names and strings in other members."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial

from gossip.engine.decode.documents import xlsb
from gossip.engine.decode.documents.parts import Extracted
from gossip.engine.decode.documents.registry import guarded
from gossip.engine.decode.documents.xlsx import Workbook, role_of


def is_workbook_member(name: str) -> bool:
    """Whether `extract_workbook` needs the member that has this name inside a zip."""
    return role_of(name) is not None


def extract_workbook(members: Mapping[str, bytes]) -> Iterator[tuple[str, Extracted]]:
    """Yield the name and the text of each member that has text or a problem.

    A sheet's text includes the shared strings that its cells use. Strings that no cell uses come last.
    """
    book = Workbook(sum(map(len, members.values())))
    steps = (
        ("book", book.read_index),
        ("links", book.read_index),
        ("strings", book.read_strings),
        ("sheet", book.read_sheet),
        ("comments", lambda data, _name, out: xlsb.read_comments(data, out)),
        ("strings", book.add_unused_strings),
    )
    for role, read in steps:
        for name, data in members.items():
            if data and role_of(name) == role:
                found = guarded("xml-text", len(data), partial(read, data, name))
                if found.parts or found.problem or found.truncated:
                    yield name, found
