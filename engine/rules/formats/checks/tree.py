"""The dialect of Expr in which Betterleaks' `validate` is written, including the CEL of its first versions.

Unlike filters, it has tables and arbitrary calls; the caller decides what they mean. It adds the nodes
("path", root, keys...), ("table", {key: x}), ("call", name, arguments...) and OTHER.
"""

from __future__ import annotations

import re

from gossip.engine.rules.filters.expr import END, Node, Parser
from gossip.engine.rules.formats.checks.values import Untranslated, bounded

ANSWER = "the answer"
"""The root of paths into the response to a request."""
OTHER: Node = ("other",)
"""A construct that is parsed but cannot be translated."""
_TOKEN = re.compile(
    r'''\s*+(?://[^\n]*+|/\*.*?\*/|(
        r""".*?"""|\w++|"[^"\\]*+(?:\\.[^"\\]*+)*"|'[^'\\]*+(?:\\.[^'\\]*+)*'|`[^`]*+`
        |\?\?|\?\.|\.\?|\|\||&&|[<>=!]=|\S
    ))''',
    re.VERBOSE | re.DOTALL,
)
_TOKENS_MAX = 20_000
"""Most tokens that the uses of bound names may expand to."""
_REQUESTS = ("http.", "aws.", "gcp.", "azure.")
_SPELLED = {"or": "||", "and": "&&", "orValue": "??"}


def parsed(text: str) -> tuple[Node, list[Node]]:
    """Return the tree of an expression, and its calls that send a request. Raises Untranslated and FilterError."""
    return _ValidateParser(bounded(text)).parse()


class _ValidateParser(Parser):
    PRECEDENCE = (
        {"||": 1, "or": 1, "&&": 2, "and": 2, "==": 3, "!=": 3}
        | dict.fromkeys(("<", "<=", ">", ">=", "in", "not", "contains", "startsWith", "endsWith", "matches"), 3)
        | {"+": 4, "-": 4, "*": 5, "/": 5, "%": 5, "??": 6}
    )
    CONSTANTS = Parser.CONSTANTS | {"nil": None, "null": None}

    def __init__(self, text: str) -> None:
        super().__init__([token for token in _TOKEN.findall(text.strip()) if token])
        self.expanded = 0
        self.requests: list[Node] = []

    def parse(self) -> tuple[Node, list[Node]]:
        node = self._sequence()
        self._expect(END)
        return node, self.requests

    def _unexpected(self, wanted: str) -> Untranslated:
        return Untranslated(f"not understood at {repr(self.rest[-1][:20]) if self.rest[-1] else 'its end'}")

    def _size(self) -> int:
        return self.expanded - len(self.rest)

    def _string(self) -> str:
        plain = self.rest[-1][0] != "r" and "\\" not in self.rest[-1]
        return self.rest.pop()[1:-1] if plain else super()._string()

    def _sequence(self) -> Node:
        return self._scope("=", ";") if self._skip("let") else self._ternary()

    def _scope(self, middle: str, end: str) -> Node:
        """Parse one binding of `let` or `cel.bind` and its scope. The recursion limit bounds their number."""
        outer = self.bound
        self._bind(middle, end)
        node = self._sequence()
        self.bound = outer
        return node

    def _operation(self, mark: str, left: Node, right: Node) -> Node:
        return (_SPELLED.get(mark, mark), left, right)

    def _atom(self) -> Node:
        if self.rest[-1].isdecimal():
            return ("const", int(self.rest.pop()))
        if self._skip("!") or self._skip("not"):
            return ("not", self._binary(self.PRECEDENCE["*"]))
        if self._skip("-"):
            inner = self._binary(self.PRECEDENCE["*"])
            return ("const", -inner[1]) if inner[0] == "const" and type(inner[1]) is int else OTHER
        if self._skip("{"):
            return self._table()
        self._expect("#")
        return OTHER

    def _named(self, name: str) -> Node:
        if name not in self.bound:
            return ("path", name)
        node, size = self.bound[name]
        self.expanded += 1 if node[0] == "path" else size
        if self.expanded > _TOKENS_MAX:
            raise Untranslated("its names stand for too much")
        return node

    def _postfix(self, node: Node) -> Node:
        while self.rest[-1] in (".", "?.", ".?", "[", "("):
            mark = self.rest.pop()
            if mark == "(":
                node = self._call(node)
            elif mark == "[" or self._skip("["):
                self._skip("?")
                node = self._subscript(node)
                node = _member(*node[1:]) if node[0] == "item" else node
            else:
                node = _member(node, ("const", self._name()))
        return node

    def _call(self, callee: Node) -> Node:
        if callee == ("path", "cel", "bind"):
            node = self._scope(",", ",")
            self._expect(")")
            return node
        arguments = self._items(")")
        if callee[0] == "path" and callee[1] not in (ANSWER, "finding", "captures", "secret"):
            node = ("call", ".".join(callee[1:]), *arguments)
            if not node[1].startswith(_REQUESTS):
                return node
            self.requests.append(node)
            return ("path", ANSWER)
        # A method of CEL: Expr has it as an operator or a function.
        if callee[0] == "path":
            callee = ("item", callee[:-1], ("const", callee[-1]))
        if callee[0] != "item" or callee[2][0] != "const":
            return OTHER
        name = _SPELLED.get(callee[2][1], str(callee[2][1]))
        head = (name,) if name in self.PRECEDENCE and len(arguments) == 1 else ("call", name)
        return (*head, callee[1], *arguments)

    def _table(self) -> Node:
        """Parse a table, or a predicate, which is also written in braces."""
        if self.rest[-1] != "}" and self.rest[-2:-1] != [":"]:
            self._ternary()
            self._expect("}")
            return OTHER
        found = {}
        while not self._skip("}"):
            key = ("const", self._name()) if self._at_name() else self._primary()
            if key[0] != "const":
                raise self._unexpected("a key")
            self._expect(":")
            found[str(key[1])] = self._ternary()
            if self.rest[-1] != "}":
                self._expect(",")
        return ("table", found)


def _member(node: Node, key: Node) -> Node:
    if node[0] == "??" and node[2] == ("table", {}):
        node = node[1]  # an empty table lacks the member just as nil does
    is_key = key[0] == "const" and isinstance(key[1], str)
    return (*node, key[1]) if node[0] == "path" and is_key else ("item", node, key)
