"""A parser for filter expressions, a subset of Expr (https://expr-lang.org): nested tuples out of text.

Nodes: ("const", value), ("list", items), ("finding", key), ("attribute", key), ("call", name, arguments),
("not", x), ("and" or "or", x, y), ("if", condition, x, y), ("slice", text or list, start, end), ("item", list, number),
and (operator, x, y).
They are plain data, so that they can be hashed and written as JSON.
"""

from __future__ import annotations

from typing import Any

from gossip.engine.rules.filters.tokens import NUMBER_MAX, FilterError, tokens, value_of
from gossip.engine.scorer.model import scorer_version
from gossip.engine.scorer.tokens import WORDS_RATIO

Node = tuple[Any, ...]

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
"""What is known of a place when a finding at it is judged."""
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
"""Functions and how many arguments they take. Also known as `filter.NAME`."""
_GROUPS = ("captures",)
"""What `finding.captures` is before a group is named."""
_ALIKE = {"hasPrefix": "startsWith", "hasSuffix": "endsWith", "intersects": "in"}
"""Functions that are operators as well."""
_DEPTH_MAX = 64
_PARTS_MAX = 5000
"""Operators, calls and lists of one expression, those of a name each time that it is used."""
_PLAIN_PARTS_MAX = 250
"""With more than that, chains of `&&` and `||` are made balanced trees, which are not high."""
_HEIGHT_MAX = 250
_BINARY = {
    "??": 7,
    "||": 2,
    "or": 2,
    "&&": 3,
    "and": 3,
    "==": 4,
    "!=": 4,
    "<": 5,
    "<=": 5,
    ">": 5,
    ">=": 5,
    "in": 5,
    "contains": 5,
    "startsWith": 5,
    "endsWith": 5,
    "matches": 5,
    "+": 6,
    "-": 6,
}
_SPELLED = {"||": "or", "&&": "and"}


def parse_filter(text: str, regex: str = "") -> Node:
    """The tree of an expression; `regex` is that of the rule whose groups it may name. Raises FilterError."""
    return _Parser(text, regex).whole()


class _Parser:
    def __init__(self, text: str, regex: str) -> None:
        self.regex = regex
        self.tokens = tokens(text)
        self.pos = 0
        self.depth = 0
        self.parts = 0
        self.bound: dict[str, tuple[Node, int]] = {}
        """Names, and how many parts what they stand for has."""

    def error(self, what: str) -> FilterError:
        return FilterError(f"{what} at {self.tokens[self.pos][2]}")

    def count(self, parts: int = 1) -> None:
        self.parts += parts
        if self.parts > _PARTS_MAX:
            raise self.error(f"more than {_PARTS_MAX} operators, calls and lists; write more filters;")

    def peek(self, *marks: str) -> bool:
        kind, text, _ = self.tokens[self.pos]
        return kind in ("mark", "name") and text in marks

    def take(self) -> str:
        self.pos += 1
        return self.tokens[self.pos - 1][1]

    def expect(self, mark: str) -> None:
        if not self.peek(mark):
            raise self.error(f"{mark!r} expected, not {self.tokens[self.pos][1]!r},")
        self.pos += 1

    def name(self) -> str:
        if self.tokens[self.pos][0] != "name":
            raise self.error(f"a name expected, not {self.tokens[self.pos][1]!r},")
        return self.take()

    def whole(self) -> Node:
        node = self.sequence()
        if self.tokens[self.pos][0] != "end":
            raise self.error(f"unknown operator {self.tokens[self.pos][1]!r}")
        if self.parts > _PLAIN_PARTS_MAX:
            _check_height(node)
            return _balanced(node)
        return node

    def sequence(self) -> Node:
        """Names and what they stand for, then an expression; the names are known in it and nowhere else."""
        outer = dict(self.bound)
        while self.peek("let"):
            self.pos += 1
            name = self.name()
            self.expect("=")
            before = self.parts
            node = self.ternary()
            self.bound[name] = node, self.parts - before + 1
            self.expect(";")
        node = self.ternary()
        self.bound = outer
        return node

    def ternary(self) -> Node:
        self.depth += 1
        if self.depth > _DEPTH_MAX:
            raise self.error(f"nested deeper than {_DEPTH_MAX}")
        node = self.binary(0)
        if self.peek("?"):
            self.pos += 1
            self.count()
            first = self.ternary()
            self.expect(":")
            node = ("if", node, first, self.ternary())
        self.depth -= 1
        return node

    def binary(self, least: int) -> Node:
        left = self.unary()
        while True:
            negated = self.peek("not") and self.tokens[self.pos + 1][1] == "in"
            mark = "in" if negated else self.tokens[self.pos][1]
            if not (negated or self.peek(*_BINARY)) or _BINARY[mark] <= least:
                return left
            self.pos += 1 + negated
            self.count(1 + negated)
            right = self.binary(_BINARY[mark])
            if mark == "matches":
                left = ("call", "matchesAny", (left, ("list", (right,))))
            elif mark != "??":  # what stands before it is always there
                left = (_SPELLED.get(mark, mark), left, right)
            left = ("not", left) if negated else left

    def unary(self) -> Node:
        if not self.peek("!", "not", "-"):
            return self.postfix(self.primary())
        sign = self.take()
        self.count()
        self.depth += 1
        if self.depth > _DEPTH_MAX:
            raise self.error(f"nested deeper than {_DEPTH_MAX}")
        inner = self.binary(3) if sign == "not" else self.unary()
        self.depth -= 1
        return ("-", ("const", 0), inner) if sign == "-" else ("not", inner)

    def postfix(self, node: Node) -> Node:
        while True:
            if self.peek("[", "."):
                self.count()
            if self.peek("["):
                self.pos += 1
                start: Node = ("const", 0) if self.peek(":") else self.ternary()
                if self.peek("]"):
                    self.pos += 1
                    node = ("item", node, start)
                    continue
                self.expect(":")
                end: Node = ("const", NUMBER_MAX) if self.peek("]") else self.ternary()
                self.expect("]")
                node = ("slice", node, start, end)
            elif self.peek("."):
                self.pos += 1
                method = self.name()
                if method not in ("contains", "startsWith", "endsWith"):
                    raise self.error(f"unknown function {method!r}")
                self.expect("(")
                node = (method, node, self.ternary())
                self.expect(")")
            else:
                return node

    def primary(self) -> Node:
        kind, text, _ = self.tokens[self.pos]
        if kind in ("text", "raw", "number"):
            self.pos += 1
            return ("const", value_of(kind, text))
        if kind == "name":
            return self.named()
        if self.peek("("):
            self.pos += 1
            node = self.sequence()
            self.expect(")")
            return node
        if self.peek("["):
            self.pos += 1
            return ("list", self.arguments("]"))
        raise self.error(f"unknown operator {text!r}")

    def named(self) -> Node:
        name = self.take()
        if name in ("true", "false"):
            return ("const", name == "true")
        if name in self.bound:
            node, parts = self.bound[name]
            self.count(parts)
            return node
        if name in ("finding", "attributes"):
            return self.field(name)
        while self.peek("."):
            self.pos += 1
            name += "." + self.name()
        if not self.peek("("):
            raise self.error(f"unknown name {name!r}")
        self.pos += 1
        if name == "get":
            return self.get()
        arguments = self.arguments(")")
        name = name.removeprefix("filter.")
        if name not in FUNCTIONS:
            known = ", ".join(sorted([*FUNCTIONS, "get"]))
            raise self.error(f"unknown function {name!r}; known are {known};")
        if len(arguments) != FUNCTIONS[name]:
            raise self.error(f"function {name!r} takes {FUNCTIONS[name]} arguments, not {len(arguments)},")
        if name in _ALIKE:
            return (_ALIKE[name], *arguments)
        if name == "setConfidence":
            return arguments[0]  # it gives what it was given; that it does more is for whoever reads the rule
        if name in ("tokenRatio", "failsTokenEfficiency"):
            # What the estimate rests on is a part of the filter, so that a change of it changes the rule.
            ratio = ("call", "tokenRatio", (*arguments, ("const", scorer_version())))
            return ratio if name == "tokenRatio" else (">=", ratio, ("const", WORDS_RATIO))
        return ("call", name, arguments)

    def arguments(self, end: str) -> tuple[Node, ...]:
        self.count()
        found: list[Node] = []
        while not self.peek(end):
            found.append(self.ternary())
            if not self.peek(end):
                self.expect(",")
        self.pos += 1
        return tuple(found)

    def get(self) -> Node:
        """`get(attributes, "path", "")`: the default is what an unknown attribute has anyway."""
        table = self.name()
        self.expect(",")
        node = self.known(table, self.quoted())
        if self.peek(","):
            self.pos += 1
            self.ternary()
        self.expect(")")
        return node

    def field(self, table: str) -> Node:
        node = self.known(table, self.key())
        if node != _GROUPS:
            return node
        name = self.key()
        if f"<{name}>" not in self.regex:
            raise self.error(f"the regex of the rule has no group {name!r}")
        return ("call", "capture", (("finding", "match"), ("const", self.regex), ("const", name)))

    def key(self) -> str:
        """One of `["key"]`, `.key` and `?.key`."""
        if self.peek("["):
            self.pos += 1
            key = self.quoted()
            self.expect("]")
            return key
        self.expect("?." if self.peek("?.") else ".")
        return self.name()

    def quoted(self) -> str:
        kind, text, _ = self.tokens[self.pos]
        if kind not in ("text", "raw"):
            raise self.error("a key in quotes expected")
        self.pos += 1
        return str(value_of(kind, text))

    def known(self, table: str, key: str) -> Node:
        if (table, key) == ("finding", "captures"):
            return _GROUPS
        keys = {"finding": FINDING_KEYS, "attributes": ATTRIBUTES}.get(table)
        if keys is None or key not in keys:
            known = f"; known are {', '.join(sorted(keys))};" if keys else ""
            raise self.error(f"unknown key {key!r} of {table!r}{known}")
        return ("finding" if table == "finding" else "attribute", key)


def _check_height(node: Node) -> None:
    """Raise FilterError for what nobody could walk through, chains of `&&` and `||` aside."""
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
    """The same expression with its chains of `&&` and `||` as balanced trees."""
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
