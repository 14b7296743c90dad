"""What a filter expression is made of: names, marks, numbers and texts."""

from __future__ import annotations

import re

from gossip.schemas import lazy

NUMBER_MAX = 1e15
_TOKEN = lazy.regex(
    r"""(?P<space>\s+|//[^\n]*|/\*.*?\*/)
      | (?P<raw>`[^`]*`|r\"\"\".*?\"\"\")
      | (?P<text>"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')
      | (?P<number>\d+(?:\.\d+)?)
      | (?P<name>[A-Za-z_]\w*)
      | (?P<mark>\?\?|\?\.|\|\||&&|[<>=!]=|[-+<>!?:()\[\],.;=])""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "0": "\0"}


class FilterError(ValueError):
    """The expression is not one that Gossip can interpret. The text names the construct and its place."""


def tokens(text: str) -> list[tuple[str, str, int]]:
    """Kind, text and place of each, and one for the end. Raises FilterError for what is none."""
    found: list[tuple[str, str, int]] = []
    at = 0
    while at < len(text):
        one = _TOKEN.match(text, at)
        if one is None:
            msg = f"unknown operator {text[at]!r} at {at}"
            raise FilterError(msg)
        if one.lastgroup != "space":
            found.append((str(one.lastgroup), one[0], at))
        at = one.end()
    return [*found, ("end", "the end", at)]


def value_of(kind: str, text: str) -> str | float:
    """What a text or number stands for. Raises FilterError."""
    if kind == "number":
        if float(text) > NUMBER_MAX:
            raise FilterError(f"a number over {NUMBER_MAX:g}")
        return float(text)
    if kind == "raw":
        return text[4:-3] if text.startswith('r"""') else text[1:-1]
    said = re.sub(r"(?s)\\(x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|.)", _unescaped, text[1:-1])
    try:
        return said.encode("utf-16", "surrogatepass").decode("utf-16")  # two escapes may be one character
    except UnicodeDecodeError:
        raise FilterError("an escape for half of a character") from None


def _unescaped(found: re.Match[str]) -> str:
    said = found[1]
    return chr(int(said[1:], 16)) if len(said) > 1 else _ESCAPES.get(said, said)
