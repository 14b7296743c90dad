"""The dialect of Expr in which filters are written: only constructs that Gossip can evaluate.

It adds the nodes ("finding", key), ("attribute", key) and ("call", name, arguments); `&&` is "and", `||` is "or".
"""

from __future__ import annotations

import re

from gossip.engine.rules.filters.expr import END, FilterError, Node, Parser
from gossip.engine.scorer.model import scorer_version
from gossip.engine.scorer.tokens import WORDS_RATIO
from gossip.schemas import lazy

FINDING_KEYS = frozenset(
    {
        "secret",
        "match",
        "line",
        "rule_id",
        "fragment_raw",
        "match_start_idx",
        "match_end_idx",
        "match_line_start_idx",
        "match_line_end_idx",
    }
)
ATTRIBUTES = frozenset({"path", "git.sha"})
"""The attributes of an occurrence that a filter can test."""
FUNCTIONS = {
    "matchesAny": 2,
    "containsAny": 2,
    "startsWithAny": 2,
    "intersects": 2,
    "findMatch": 2,
    "entropy": 1,
    "tokenRatio": 1,
    "failsTokenEfficiency": 1,
    "setConfidence": 1,
    "split": 2,
    "join": 2,
    "hasPrefix": 2,
    "hasSuffix": 2,
    "len": 1,
    "lower": 1,
    "upper": 1,
    "trim": 1,
    "min": 2,
    "max": 2,
}
"""The number of arguments of each function. A function can also be called as `filter.NAME`."""
_TOKEN = lazy.regex(
    r"""(?P<space>\s+|//[^\n]*|/\*.*?\*/)
      | `[^`]*`|r\"\"\".*?\"\"\"|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'
      | \d+(?:\.\d+)?|[A-Za-z_]\w*|\?\?|\?\.|\|\||&&|[<>=!]=|[-+<>!?:()\[\],.;=]
      | (?P<unknown>.)""",
    re.VERBOSE | re.DOTALL,
)
_CAPTURES = ("captures",)
"""A placeholder for `finding.captures`, until the name of the group has been read."""
_AS_OPERATORS = {"hasPrefix": "startsWith", "hasSuffix": "endsWith", "intersects": "in"}
_NUMBER_MAX = 1e15
_DEPTH_MAX = 64
_PARTS_MAX = 5000
"""Most operators, calls and lists in one expression. Those of a bound name count each time that it is used."""
_PLAIN_PARTS_MAX = 250
"""With more parts than this, chains of `&&` and `||` become balanced trees, to keep the tree low."""
_HEIGHT_MAX = 250


def parse_filter(text: str, regex: str = "") -> Node:
    """Return the tree of a filter; `regex` is that of the rule whose groups it may name. Raises FilterError."""
    return _FilterParser(text, regex).parse()


class _FilterParser(Parser):
    PRECEDENCE = (
        {"||": 2, "or": 2, "&&": 3, "and": 3, "==": 4, "!=": 4}
        | dict.fromkeys(("<", "<=", ">", ">=", "in", "not", "contains", "startsWith", "endsWith", "matches"), 5)
        | {"+": 6, "-": 6, "??": 7}
    )
    SLICE_END = _NUMBER_MAX

    def __init__(self, text: str, regex: str) -> None:
        tokens = []
        for token in _TOKEN.finditer(text):
            if token.lastgroup == "unknown":
                raise FilterError(f"unknown operator {token[0]!r} at {token.start()}")
            if token.lastgroup != "space":
                tokens.append(token)
        super().__init__([token[0] for token in tokens])
        self.offsets = [*(token.start() for token in tokens), len(text)]
        self.regex = regex
        self.depth = self.parts = 0

    def parse(self) -> Node:
        node = self._sequence()
        if self.rest[-1] != END:
            raise self._error(f"unknown operator {self.rest[-1]!r}")
        if self.parts > _PLAIN_PARTS_MAX:
            _check_height(node)
            return _balanced(node)
        return node

    def _error(self, what: str) -> FilterError:
        return FilterError(f"{what} at {self.offsets[-len(self.rest)]}")

    def _unexpected(self, wanted: str) -> FilterError:
        return self._error(f"{wanted} expected, not {self.rest[-1] or 'the end'!r},")

    def _size(self) -> int:
        return self.parts

    def _count(self, parts: int = 1) -> None:
        self.parts += parts
        if self.parts > _PARTS_MAX:
            raise self._error(f"more than {_PARTS_MAX} operators, calls and lists; write more filters;")

    def _descend(self) -> None:
        self.depth += 1
        if self.depth > _DEPTH_MAX:
            raise self._error(f"nested deeper than {_DEPTH_MAX}")

    def _at_name(self) -> bool:
        return self.rest[-1][:1].isidentifier() and not self._at_string()

    def _precedence(self) -> int:
        return 0 if self.rest[-1] == "not" and self.rest[-2] != "in" else super()._precedence()

    def _ternary(self) -> Node:
        self._descend()
        node = super()._ternary()
        self.depth -= 1
        return node

    def _operation(self, mark: str, left: Node, right: Node) -> Node:
        if mark == "matches":
            return ("call", "matchesAny", (left, ("list", (right,))))
        if mark == "??":
            return left  # no value of a filter is ever nil
        return ({"||": "or", "&&": "and"}.get(mark, mark), left, right)

    def _atom(self) -> Node:
        word = self.rest[-1]
        if word[:1].isdecimal():
            if float(word) > _NUMBER_MAX:
                raise FilterError(f"a number over {_NUMBER_MAX:g}")
            return ("const", float(self.rest.pop()))
        if word not in ("!", "not", "-"):
            raise self._error(f"unknown operator {word or 'the end'!r}")
        self.rest.pop()
        self._count()
        self._descend()
        inner = self._binary(self.PRECEDENCE["and" if word == "not" else "??"])
        self.depth -= 1
        return ("-", ("const", 0), inner) if word == "-" else ("not", inner)

    def _postfix(self, node: Node) -> Node:
        while self.rest[-1] in ("[", "."):
            self._count()
            if self.rest.pop() == "[":
                node = self._subscript(node)
                continue
            method = self._name()
            if method not in ("contains", "startsWith", "endsWith"):
                raise self._error(f"unknown function {method!r}")
            self._expect("(")
            node = (method, node, self._ternary())
            self._expect(")")
        return node

    def _named(self, name: str) -> Node:
        if name in self.bound:
            node, parts = self.bound[name]
            self._count(parts + 1)
            return node
        if name in ("finding", "attributes"):
            return self._field(name)
        while self._skip("."):
            name += "." + self._name()
        if not self._skip("("):
            raise self._error(f"unknown name {name!r}")
        return self._get() if name == "get" else self._call(name.removeprefix("filter."), self._items(")"))

    def _call(self, name: str, arguments: tuple[Node, ...]) -> Node:
        if name not in FUNCTIONS:
            known = ", ".join(sorted([*FUNCTIONS, "get"]))
            raise self._error(f"unknown function {name!r}; known are {known};")
        if len(arguments) != FUNCTIONS[name]:
            raise self._error(f"function {name!r} takes {FUNCTIONS[name]} arguments, not {len(arguments)},")
        if name in _AS_OPERATORS:
            return (_AS_OPERATORS[name], *arguments)
        if name == "setConfidence":
            return arguments[0]  # it returns its argument; its side effect is left to the reader of the rule file
        if name in ("tokenRatio", "failsTokenEfficiency"):
            # The scorer's version is part of the tree, so that a new scorer changes the rule's fingerprint.
            ratio = ("call", "tokenRatio", (*arguments, ("const", scorer_version())))
            return ratio if name == "tokenRatio" else (">=", ratio, ("const", WORDS_RATIO))
        return ("call", name, arguments)

    def _get(self) -> Node:
        """Parse the rest of `get(attributes, "path", "")`. The default is dropped: a missing attribute is empty."""
        table = self._name()
        self._expect(",")
        node = self._lookup(table, self._quoted())
        if self._skip(","):
            self._ternary()
        self._expect(")")
        return node

    def _field(self, table: str) -> Node:
        node = self._lookup(table, self._key())
        if node != _CAPTURES:
            return node
        name = self._key()
        if f"<{name}>" not in self.regex:
            raise self._error(f"the regex of the rule has no group {name!r}")
        return ("call", "capture", (("finding", "match"), ("const", self.regex), ("const", name)))

    def _key(self) -> str:
        """Parse `["key"]`, `.key` or `?.key`, and return the key."""
        if self._skip("["):
            key = self._quoted()
            self._expect("]")
            return key
        if not self._skip("?."):
            self._expect(".")
        return self._name()

    def _quoted(self) -> str:
        if not self._at_string():
            raise self._error("a key in quotes expected")
        return self._string()

    def _lookup(self, table: str, key: str) -> Node:
        if (table, key) == ("finding", "captures"):
            return _CAPTURES
        keys = {"finding": FINDING_KEYS, "attributes": ATTRIBUTES}.get(table)
        if keys is None or key not in keys:
            known = f"; known are {', '.join(sorted(keys))};" if keys else ""
            raise self._error(f"unknown key {key!r} of {table!r}{known}")
        return ("finding" if table == "finding" else "attribute", key)


def _check_height(node: Node) -> None:
    """Raise FilterError if the tree is too high to be walked recursively. Chains of `&&` and `||` do not count."""
    waiting = [(node, 0)]
    while waiting:
        inner, height = waiting.pop()
        if height > _HEIGHT_MAX:
            raise FilterError(f"names stand for names more than {_HEIGHT_MAX} deep")
        for part in inner:
            if isinstance(part, tuple):
                chained = inner[0] in ("and", "or") and part[:1] == inner[:1]
                waiting.append((part, height + (not chained)))


def _balanced(node: Node) -> Node:
    """Return the expression with its chains of `&&` and `||` as balanced trees."""
    if node[0] not in ("and", "or"):
        return tuple(_balanced(part) if isinstance(part, tuple) and part else part for part in node)
    links, rest = [], [node]
    while rest:
        one = rest.pop()
        if one[0] == node[0]:
            rest += one[:0:-1]
        else:
            links.append(_balanced(one))
    while len(links) > 1:
        pairs = range(0, len(links) - 1, 2)
        links = [(node[0], links[at], links[at + 1]) for at in pairs] + links[len(links) // 2 * 2 :]
    return links[0]
