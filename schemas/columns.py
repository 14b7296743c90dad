"""The description of a column of the lake."""

from typing import Literal, NamedTuple

ColumnType = Literal["string", "int64", "bool", "timestamp", "strings", "map"]
"""`timestamp` is microseconds, UTC; `strings` is a list of strings; `map` is a map from strings to strings."""


class Column(NamedTuple):
    """One column. `required`: it is never null."""

    name: str
    type: ColumnType
    doc: str
    required: bool = False
