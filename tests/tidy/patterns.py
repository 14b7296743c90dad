"""What Python's own regex engine is not to be asked for, because some of the versions that we support get it wrong.

CPython 3.11.0 to 3.11.4, which Debian 12 has, matches too much where a group is repeated possessively
(https://github.com/python/cpython/issues/106052), and all of 3.11 may fail with a SystemError there (issue 101955).
A single character that is repeated possessively is another instruction, and sound.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from re import _compiler, _parser  # type: ignore[attr-defined]
from typing import Any

_UNKNOWN = "12"
"""Stands for what another module says: a number between braces, more than one character elsewhere."""


def unsound_patterns(source: str) -> list[str]:
    """Atomic groups, and possessive repetitions of more than a character, in what is given to `re`."""
    if not re.search(r"\b(?:re\.[a-z]+|lazy\.regex)\(", source):  # most files; parsing them all takes seconds
        return []
    tree = ast.parse(source)
    known = {
        target.id: node.value
        for node in ast.walk(tree)
        if isinstance(node, ast.Assign)
        for target in node.targets
        if isinstance(target, ast.Name)
    }
    complaints = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and re.fullmatch(r"re\.[a-z]+|lazy\.regex", ast.unparse(node.func)) and node.args:
            flags = re.VERBOSE if re.search(r"\bre\.(VERBOSE|X)\b", ast.unparse(node)) else 0
            parsed = _parser.parse(_text(node.args[0], known), flags)
            if any(op is _parser.ATOMIC_GROUP or _many(op, argument) for op, argument in _parts(parsed)):
                complaints.append(f"line {node.lineno}: an atomic group, or a group that is repeated possessively")
    return complaints


def _text(node: ast.expr, known: dict[str, ast.expr]) -> str:
    """A pattern, as far as its module says it."""
    match node:
        case ast.Constant(value=bytes() as raw):
            return raw.decode("latin-1")
        case ast.Constant(value=str() as text):
            return text
        case ast.JoinedStr(values=parts):
            return "".join(_text(part, known) for part in parts)
        case ast.FormattedValue(value=value):
            return _text(value, known)
        case ast.BinOp(left=left, op=ast.Add(), right=right):
            return _text(left, known) + _text(right, known)
        case ast.BinOp(left=left, op=ast.Mod()):
            return re.sub("%[a-z]", _UNKNOWN, _text(left, known))
        case ast.Name(id=name) if name in known:
            return _text(known[name], {key: value for key, value in known.items() if key != name})
    return _UNKNOWN


def _parts(parsed: Any) -> Iterator[tuple[Any, Any]]:
    """Every operation of a parsed pattern, with its argument."""
    if isinstance(parsed, _parser.SubPattern):
        for op, argument in parsed.data:
            yield op, argument
            yield from _parts(argument)
    elif isinstance(parsed, (list, tuple)):
        for part in parsed:
            yield from _parts(part)


def _many(op: Any, argument: Any) -> bool:
    """Whether an operation repeats more than a character possessively."""
    return op is _parser.POSSESSIVE_REPEAT and not _compiler._simple(argument[2])
