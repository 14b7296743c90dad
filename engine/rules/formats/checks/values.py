"""The values that another tool's check sends, as template slots, and the table `with` that defines them."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from gossip.engine.live.form import LINES_MAX
from gossip.engine.live.model import SECRET
from gossip.engine.live.templates import slots
from gossip.engine.rules.model import Rule
from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Group, Node, Repeat
from gossip.engine.rules.syntax.parser import parse

SECRET_SLOT = f"{{{SECRET}}}"
BASE64, ESCAPED = "\0", "\1"
"""Temporary marks in a template: around a part in base64, and before a URL-escaped slot. None reaches a table."""
ANY_SLOT = re.compile(r"\{[^{}]*\}")
_PLAIN_SLOT = re.compile(r"\{(\w+)\}")
_NO_NAME = re.compile(r"[^A-Za-z0-9]+")
_MARK = re.compile(r"[^{}]{1,20}")
_NAME_CHARS = 40
_CHARS_MAX = 16 * 1024


class Untranslated(Exception):
    """A check has no exact and safe counterpart. The text says why."""


class _Group(NamedTuple):
    """A group of a regex, and whether it takes part in every match."""

    node: Group
    always: bool


class Values:
    """Collects the values that the check of one rule uses."""

    def __init__(self, rule: Rule, known: Mapping[str, Rule]) -> None:
        """`known`: all rules, by the ids that the check uses for them."""
        self.rule = rule
        self.known = known
        self.near: dict[str, dict[str, Any]] = {}
        """The entries of `with`."""
        self._literals: list[str] = []

    def literal(self, text: str) -> str:
        """Return text that is to be sent unchanged, and record it if it could be mistaken for a slot."""
        if BASE64 in text or ESCAPED in text:
            raise Untranslated("a control character in the request")
        if "{" in text:
            self._literals.append(text)
        return text

    def of_rule(self, rule_id: str, name: str) -> str:
        """The slot for the secret of a component."""
        other = self.known.get(rule_id)
        part = next((one for one in self.rule.components if other and one.rule == other.id), None)
        if part is None:
            raise Untranslated(f"needs a value of rule {rule_id!r}, which is no component in this file")
        lines = LINES_MAX if part.within_lines is None else min(part.within_lines, LINES_MAX)
        return self._slot(name, {"rule": part.rule, "withinLines": lines})

    def of_group(self, name: str) -> str | None:
        """The slot for a named group of the rule's own regex, if it has one."""
        for number, group in enumerate(_groups(parse(self.rule.regex or "").node), 1):
            if (group.node.name or "").lower() != name.lower():
                continue
            if not group.always:
                raise Untranslated(f"needs group {name!r}, which not every match has")
            if number == (self.rule.secret_group or 1):
                return SECRET_SLOT
            return self._slot(name, {"regex": self.rule.regex, "group": number})
        return None

    def _slot(self, wanted: str, entry: dict[str, Any]) -> str:
        name = _NO_NAME.sub("_", wanted).strip("_")
        name = (name if name[:1].isalpha() and name != SECRET else f"the_{name}")[:_NAME_CHARS]
        if self.near.setdefault(name, entry) != entry:
            raise Untranslated(f"two values would be called {name}")
        return f"{{{name}}}"

    def source(self, name: str) -> tuple[str, int]:
        """Return the regex and the group that find the value of a slot."""
        entry = self.near.get(name, {})
        if "group" in entry:
            return entry["regex"], entry["group"]
        rule = self.known[entry["rule"]] if entry else self.rule
        return rule.regex or "", rule.secret_group

    def may_hold(self, name: str, char: str) -> bool:
        """Whether the value of a slot can contain a character."""
        regex, number = self.source(name)
        whole = parse(regex).node
        groups: list[Node] = [group.node for group in _groups(whole)]
        return any(_has(node, ord(char)) for node in (groups[number - 1 : number] if number else groups) or [whole])

    def table(self) -> dict[str, Any]:
        """The key `with`, if one is needed."""
        if any(name == SECRET or name in self.near for name, _ in slots(self._literals)):
            raise Untranslated("braces in its text would be taken for a value")
        return {"with": self.near} if self.near else {}


def bounded(text: str) -> str:
    """Return `text` unless it is too long: nested encodings grow exponentially. Raises Untranslated."""
    if len(text) > _CHARS_MAX:
        raise Untranslated(f"a text of more than {_CHARS_MAX} characters")
    return text


def encoded(template: str) -> str:
    """Return the template encoded in base64, or marked for that if it has slots."""
    bounded(template)
    return f"{BASE64}{template}{BASE64}" if any(slots(template)) else base64.b64encode(template.encode()).decode()


def escaped(template: str) -> str:
    """Return a single slot, marked to be URL-escaped."""
    if not _PLAIN_SLOT.fullmatch(template):
        raise Untranslated("escapes more than one value for an address")
    return ESCAPED + template


def cut(template: str, side: str, mark: str) -> str:
    """Return a slot for the part of a value `before` the first mark, or `after` the last."""
    found = _PLAIN_SLOT.fullmatch(template)
    if found is None or not _MARK.fullmatch(mark):
        raise Untranslated("cuts a text that is more than one value, or at an odd mark")
    return f"{{{found[1]}|{side}:{mark}}}"


def _groups(node: Node, *, always: bool = True) -> Iterator[_Group]:
    """The groups of a regex, in the order of their numbers."""
    if isinstance(node, Group):
        yield _Group(node, always)
    if isinstance(node, Group | Repeat):
        yield from _groups(node.item, always=always and (isinstance(node, Group) or node.least > 0))
    elif isinstance(node, Concat | Alternate):
        for item in node.items:
            yield from _groups(item, always=always and isinstance(node, Concat))


def _has(node: Node, byte: int) -> bool:
    if isinstance(node, Group | Repeat):
        return _has(node.item, byte)
    if isinstance(node, Concat | Alternate):
        return any(_has(item, byte) for item in node.items)
    return isinstance(node, Atom) and bool(node.mask >> byte & 1)
