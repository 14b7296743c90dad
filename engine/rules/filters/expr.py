"""The parser of Expr (https://expr-lang.org), for filters and for Betterleaks' `validate`.

Trees are nested tuples, so that they can be hashed and written as JSON. Both dialects have the nodes ("const", value),
("list", items), ("not", x), ("if", condition, x, y), ("slice", x, start, end), ("item", x, index) and (operator, x, y).
A name that `let` binds is replaced by its expression.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import Any, ClassVar

Node = tuple[Any, ...]
END = ""
"""The token that follows the last one of the text."""
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "0": "\0"}


class FilterError(ValueError):
    """Gossip cannot interpret the expression. The message names the construct and its position."""


class Parser(ABC):
    """A recursive descent parser. A subclass defines a dialect: its tokens, names, limits and error messages."""

    PRECEDENCE: ClassVar[dict[str, int]]
    """Binary operators; a higher number binds more tightly. `not` stands for a negated one, as in `not in`."""
    CONSTANTS: ClassVar[dict[str, bool | None]] = {"true": True, "false": False}
    SLICE_END: ClassVar[float | None] = None
    """The end of a slice that omits it."""

    def __init__(self, tokens: list[str]) -> None:
        """Prepare to parse `tokens`, which hold no white space or comments."""
        self.rest = [END, *reversed(tokens)]
        """The unread tokens, the next one last."""
        self.bound: dict[str, tuple[Node, int]] = {}
        """The names in scope, each with its expression and the size of that."""

    @abstractmethod
    def _unexpected(self, wanted: str) -> Exception:
        """Return the error for a next token that is not `wanted`."""

    @abstractmethod
    def _size(self) -> int:
        """Return a counter that grows by the size of each expression that is parsed."""

    @abstractmethod
    def _named(self, name: str) -> Node:
        """Parse the operand that begins with `name`, which has been read."""

    @abstractmethod
    def _atom(self) -> Node:
        """Parse a number, a prefix operator with its operand, or an operand that only this dialect has."""

    @abstractmethod
    def _postfix(self, node: Node) -> Node:
        """Parse all subscripts, members and calls that follow `node`."""

    @abstractmethod
    def _operation(self, mark: str, left: Node, right: Node) -> Node:
        """Return the node of a binary operator."""

    def _count(self, parts: int = 1) -> None:  # noqa: B027
        """Record that operators, calls or lists were read, for a dialect that limits their number."""

    def _at_name(self) -> bool:
        return self.rest[-1].isidentifier()

    def _at_string(self) -> bool:
        return len(self.rest[-1]) > 1 and self.rest[-1][-1] in "\"'`"

    def _precedence(self) -> int:
        return self.PRECEDENCE.get(self.rest[-1], 0)

    def _skip(self, mark: str) -> bool:
        found = self.rest[-1] == mark
        if found:
            self.rest.pop()
        return found

    def _expect(self, mark: str) -> None:
        if not self._skip(mark):
            raise self._unexpected(repr(mark))

    def _name(self) -> str:
        if not self._at_name():
            raise self._unexpected("a name")
        return self.rest.pop()

    def _string(self) -> str:
        token = self.rest.pop()
        if token[0] in "r`":
            return token[4:-3] if token[0] == "r" else token[1:-1]
        text = re.sub(r"(?s)\\(x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|.)", _unescaped, token[1:-1])
        try:
            return text.encode("utf-16", "surrogatepass").decode("utf-16")  # two escapes may be one character
        except UnicodeDecodeError:
            raise FilterError("an escape for half of a character") from None

    def _sequence(self) -> Node:
        """Parse any `let` bindings and the expression that is their scope."""
        outer = self.bound
        while self._skip("let"):
            self._bind("=", ";")
        node = self._ternary()
        self.bound = outer
        return node

    def _bind(self, middle: str, end: str) -> None:
        """Parse `NAME middle EXPRESSION end`, and bring the name into scope."""
        name = self._name()
        self._expect(middle)
        before = self._size()
        node = self._ternary()
        self.bound = self.bound | {name: (node, self._size() - before)}
        self._expect(end)

    def _ternary(self) -> Node:
        node = self._binary(0)
        if not self._skip("?"):
            return node
        self._count()
        first = self._ternary()
        self._expect(":")
        return ("if", node, first, self._ternary())

    def _binary(self, least: int) -> Node:
        """Parse operands and the operators between them whose precedence is above `least`."""
        left = self._postfix(self._primary())
        while self._precedence() > least:
            negated = self._skip("not")
            if self.rest[-1] not in self.PRECEDENCE:
                raise self._unexpected("an operator")
            mark = self.rest.pop()
            self._count(1 + negated)
            left = self._operation(mark, left, self._binary(self.PRECEDENCE[mark]))
            left = ("not", left) if negated else left
        return left

    def _primary(self) -> Node:
        if self._at_string():
            return ("const", self._string())
        if self.rest[-1] in self.CONSTANTS:
            return ("const", self.CONSTANTS[self.rest.pop()])
        if self._at_name() and self.rest[-1] != "not":
            return self._named(self.rest.pop())
        if self._skip("("):
            node = self._sequence()
            self._expect(")")
            return node
        return ("list", self._items("]")) if self._skip("[") else self._atom()

    def _subscript(self, node: Node) -> Node:
        """Parse an index or a slice of `node`; the opening bracket has been read."""
        start = ("const", 0) if self.rest[-1] == ":" else self._ternary()
        if self._skip("]"):
            return ("item", node, start)
        self._expect(":")
        end = ("const", self.SLICE_END) if self.rest[-1] == "]" else self._ternary()
        self._expect("]")
        return ("slice", node, start, end)

    def _items(self, end: str) -> tuple[Node, ...]:
        """Parse expressions that are separated by commas, up to and including `end`."""
        self._count()
        found = []
        while not self._skip(end):
            found.append(self._ternary())
            if self.rest[-1] != end:
                self._expect(",")
        return tuple(found)


def _unescaped(found: re.Match[str]) -> str:
    escape = found[1]
    return chr(int(escape[1:], 16)) if len(escape) > 1 else _ESCAPES.get(escape, escape)
