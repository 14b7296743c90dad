"""Safe reading of YAML from users and other programs, with a single kind of error."""

from __future__ import annotations

import re
from typing import Any

import yaml

from gossip.engine.usertext import odd_character

_TYPED = re.compile(r"(?s)[\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb].*[\u2018\u2019\u201c\u201d\u00ab\u00bb]")
"""A value in typographic quotes, which YAML would keep as part of the text."""
_UNSPACED = re.compile(r"(?m)^[ -]*[\w.-]+:(?=[^\S\t\n ])")
"""A key whose colon is followed by a Unicode space that YAML does not recognise, which breaks the lines below."""
BRACKETS_MAX = 100
"""Most brackets open at once. PyYAML checks each one for every token (`stale_possible_simple_keys` in scanner.py)."""


class _Loader(yaml.SafeLoader):
    """A safe loader that also rejects lone surrogates, typographic quotes and deeply nested brackets."""

    def fetch_flow_collection_start(self, token: type[yaml.Token]) -> None:
        if self.flow_level >= BRACKETS_MAX:
            what = f"more than {BRACKETS_MAX} brackets are open"
            raise yaml.scanner.ScannerError(problem=what, problem_mark=self.get_mark())
        super().fetch_flow_collection_start(token)

    def construct_scalar(self, node: yaml.ScalarNode | yaml.MappingNode) -> str:
        value = super().construct_scalar(node)
        value.encode()  # raises for an escape that names a lone surrogate
        if isinstance(node, yaml.ScalarNode) and node.style is None and _TYPED.fullmatch(value):
            what = f"{value[0]} and {value[-1]} are no quotes in YAML; write \" or '"
            raise yaml.constructor.ConstructorError(problem=what, problem_mark=node.start_mark)
        return value


class _UniqueKeysLoader(_Loader):
    """Also rejects a repeated key, of which PyYAML would silently keep only the last."""

    def compose_mapping_node(self, anchor: Any) -> yaml.MappingNode:
        node, seen = super().compose_mapping_node(anchor), set[str]()
        for key in (key for key, _ in node.value if isinstance(key, yaml.ScalarNode) and key.value != "<<"):
            if key.value in seen:
                raise yaml.composer.ComposerError(problem="this key is given twice", problem_mark=key.start_mark)
            seen.add(key.value)
        return node


def read_yaml(data: str | bytes, *, unique_keys: bool = False) -> Any:
    """The value of a YAML text. Any fault raises ValueError, which gives the position but quotes no content."""
    try:
        return yaml.load(data, _UniqueKeysLoader if unique_keys else _Loader)  # noqa: S506 - a safe loader
    except yaml.YAMLError as err:
        raise ValueError(_unspaced(data) or _said(err)) from err
    except Exception as err:  # a tag's constructor can raise any error for a value that does not fit
        raise ValueError(f"malformed: {type(err).__name__}") from err


def _said(err: yaml.YAMLError) -> str:
    mark = getattr(err, "problem_mark", None)
    where = f"line {mark.line + 1}, column {mark.column + 1}: " if mark is not None else ""
    problem = str(getattr(err, "problem", None) or "malformed")
    fix = "; indent with blanks" if "\\t" in problem else ""
    return f"{where}{problem}{fix}"


def _unspaced(data: str | bytes) -> str:
    """The message for an unusual space after a colon, else empty. The parser would blame a later line."""
    found = _UNSPACED.search(data) if isinstance(data, str) else None
    if found is None:
        return ""
    line, column = found.string.count("\n", 0, found.end()) + 1, found.end() - found.string.rfind("\n", 0, found.end())
    return f"line {line}, column {column}: no blank after the colon{odd_character(found.string, line, column)}"
