"""Translates Betterleaks' `validate`: its one request, its branches as conditions, and its other results as facts."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any

from gossip.engine.live.form import FACTS_MAX, is_personal
from gossip.engine.live.model import ANY, HEADER
from gossip.engine.live.templates import NAME
from gossip.engine.rules.filters.expr import Node
from gossip.engine.rules.formats.checks.request import WHOLE_FILE, kind_keys, request_keys
from gossip.engine.rules.formats.checks.tree import ANSWER, OTHER, parsed
from gossip.engine.rules.formats.checks.values import SECRET_SLOT, Untranslated, Values, bounded, cut, encoded, escaped
from gossip.engine.rules.formats.checks.verdicts import ALWAYS, Clause, Either, Test, both, conditions, either, neither

_STATUS, _BODY, _JSON = (("path", ANSWER, key) for key in ("status", "body", "json"))
_RESULTS = {
    "valid": "success",
    "needs_validation": "limited",
    "invalid": "revoked",
    "revoked": "revoked",
    "unknown": "unclear",
    "error": "unclear",
}
_ORDERS = {"<": int.__lt__, "<=": int.__le__, ">": int.__gt__, ">=": int.__ge__}
_JUDGED = frozenset((*range(200, 300), *range(400, 500)))
"""The statuses for which conditions are evaluated."""
_ABSENT = (None, "")
_WRAPPERS = frozenset({"analysis", "identity", "metadata"})
_CONVERSIONS = frozenset({"string", "int", "strings.splitTrim"})
_PRIVATE = re.compile(r"(?i)^(?:company|location|ldap_dn|user_name)$|(?:token|secret|password|key)$")
"""Names of facts and fields that are secrets, or personal data that `is_personal` does not recognise."""
_SIGNED = {"aws.validate": ("aws", "id"), "azure.validateStorage": ("azure-storage", "account")}
"""Functions that take a name and a key: the signed kind, and its companion for the name."""
_ESCAPES = ("strings.urlQueryEscape", "strings.url_query_escape")
_SETTINGS = ("env.get", "env.getOrDefault", "env")
_DEFAULT_ARGUMENTS: tuple[Node, ...] = (("const", ""), ("table", {}), ("const", ""))
"""The defaults for the URL, headers and body of a request."""
_ALIBABA = "https://sts.aliyuncs.com/?"


def answer_keys(node: Node) -> dict[str, Any]:
    """Return the keys for the conditions and facts of an expression. Raises Untranslated."""
    branches = list(_branches(node, [ALWAYS]))
    keys = conditions([(key, clauses) for key, clauses, _ in branches])
    facts: dict[str, str] = {}
    for key, _, result in branches:
        for name, path in _facts(result, "") if key in ("success", "limited") else ():
            if len(facts) < FACTS_MAX and path not in facts.values():
                facts.setdefault(name, path)
    return keys | ({"facts": facts} if facts else {})


def _branches(node: Node, given: Either) -> Iterator[tuple[str, Either, dict[str, Node]]]:
    """Yield the verdict, condition and result of each branch, in the order in which they are tried."""
    while node[0] == "if":
        yield from _branches(node[2], both(given, _holds(node[1])))
        node = node[3]
    result: Node = node[1].get("result", OTHER) if node[0] == "table" else OTHER
    if node[:2] in (("call", "validate.unknown"), ("call", "unknown")):
        yield "unclear", given, {}
    elif result[0] == "const" and (key := _RESULTS.get(str(result[1]).lower())):
        yield key, given, node[1]
    else:
        raise Untranslated("a branch has no plain result")


def _holds(node: Node) -> Either:
    kind = node[0]
    if kind == "&&":
        return both(_holds(node[1]), _holds(node[2]))
    if kind == "||":
        return either(_holds(node[1]), _holds(node[2]))
    if kind == "not":
        return neither(_holds(node[1]))
    if kind == "const" and isinstance(node[1], bool):
        return [ALWAYS] if node[1] else []
    if kind in ("path", "??"):
        return _among(node, (True,))
    if kind == "in" and node[2][0] == "list":
        return _among(node[1], tuple(map(_constant, node[2][1])))
    if kind in ("==", "!="):
        left, right = node[:0:-1] if node[1][0] == "const" else node[1:]
        equal = _among(left, (_constant(right),))
        return equal if kind == "==" else neither(equal)
    return _comparison(node)


def _comparison(node: Node) -> Either:
    """Return the clauses for a search in the body, a comparison of the status, or a test for a non-empty list."""
    kind = node[0]
    if kind == "contains" and node[1] == _BODY and isinstance(_constant(node[2]), str):
        return [Clause(tests=(Test("text", "", (node[2][1],)),))]
    if kind in _ORDERS and node[1] == _STATUS and type(_constant(node[2])) is int:
        return [Clause(frozenset(status for status in _JUDGED if _ORDERS[kind](status, node[2][1])))]
    if kind == ">" and node[1][:2] == ("call", "len") and node[2] == ("const", 0):
        return neither(_among(node[1], (0,)))
    raise _unsupported_condition()


def _unsupported_condition() -> Untranslated:
    return Untranslated("a condition looks at more than the status, the body's text, and values of fields")


def _constant(node: Node) -> Any:
    if node[0] != "const" or node[1] == ANY:
        raise _unsupported_condition()
    return node[1]


def _among(node: Node, values: tuple[Any, ...]) -> Either:
    """Return the clauses for `node in values`. An empty string counts as absent, because a check cannot name it."""
    if node == _STATUS:
        statuses = frozenset(value for value in values if value in _JUDGED)
        return [Clause(statuses)] if statuses else []
    if node[0] == "call" and len(node) == len(("call", "name", "argument")):
        return _measured(node[1], node[2], values)
    field, default = (node[1], _constant(node[2])) if node[0] == "??" else (node, None)
    named = tuple(value for value in values if value not in _ABSENT)
    if "" in values and default is not None and default != "":
        raise _unsupported_condition()
    found = [_field(field, named)] if named else []
    if any(type(value) is type(default) and value == default for value in values) or "" in values:
        found += neither([_field(field, (ANY,))])
    return found


def _measured(function: str, node: Node, values: tuple[Any, ...]) -> Either:
    """Return the clauses for a comparison of `type` or `len`. For a type, a check can only test that a value exists."""
    if function == "type" and node == _JSON and values in (("map",), ("array",)):
        return [ALWAYS if values == ("map",) else Clause(tests=(Test("list"),))]
    if function == "type" and "nil" not in values:
        return [_field(node, (ANY,))]
    if function == "len" and values == (0,) and node[0] == "??" and node[2] == ("list", ()):
        test = _field(node[1], (ANY,)).tests[0]
        return neither([Clause(tests=(test._replace(path=f"{test.path}.{ANY}"),))])
    raise _unsupported_condition()


def _field(node: Node, values: tuple[Any, ...]) -> Clause:
    path = _path(node)
    if not path:
        raise _unsupported_condition()
    return Clause(tests=(Test("header" if node[2] == "headers" else "json", path.removeprefix(HEADER), values),))


def _path(node: Node) -> str:
    """Return a field or header of the response in the notation of `facts`; empty for any other node."""
    keys = node[3:]
    if (
        node[:2] != ("path", ANSWER)
        or not keys
        or any(not key or "." in key or ANY in key or ":" in key for key in keys)
    ):
        return ""
    if node[2] == "headers" and len(keys) == 1:
        return f"{HEADER}{keys[0]}"
    return ".".join(keys) if node[2] == "json" else ""


def _facts(result: dict[str, Node], prefix: str) -> Iterator[tuple[str, str]]:
    for key, said in result.items():
        node = said
        while node[0] == "??" or (node[0] == "call" and node[1] in _CONVERSIONS and node[2:]):
            node = node[1] if node[0] == "??" else node[2]
        if node[0] == "table":
            yield from _facts(node[1], prefix if key in _WRAPPERS else f"{prefix}{key}_")
        elif (path := _path(node)) and key != "reason" and NAME.fullmatch(prefix + key):
            # The field `name` is as often a token's name as a person's, so the fact's own name decides.
            names = (key, prefix + key, node[-1] if node[-1] != "name" else key)
            if not any(is_personal(name) or _PRIVATE.search(name) for name in names):
                yield prefix + key, path


def check_table(text: str, values: Values) -> dict[str, Any]:
    """The table `live` for an expression. Raises Untranslated and FilterError."""
    node, requests = parsed(text)
    if len(requests) != 1:
        raise Untranslated("several requests" if requests else "no request")
    _, name, *arguments = requests[0]
    if name in _SIGNED and len(arguments) == len(("name", "key")):
        (kind, near), (first, key) = _SIGNED[name], (_text(one, values) for one in arguments)
        return kind_keys(kind, key, {near: first}, values)
    if not name.startswith("http."):
        raise Untranslated(WHOLE_FILE if name == "gcp.validate" else f"no kind for {name[:40]}")
    if not 0 < len(arguments) <= len(_DEFAULT_ARGUMENTS):
        raise Untranslated(f"odd arguments of {name[:40]}")
    url, headers, body = arguments + list(_DEFAULT_ARGUMENTS[len(arguments) :])
    parts = list(_parts(url))
    if parts[0] == ("const", _ALIBABA):
        return _alibaba(parts, values)
    if headers[0] != "table":
        raise Untranslated("the headers are computed")
    sent = {key: _text(value, values) for key, value in headers[1].items()}
    table = request_keys(name.removeprefix("http.").upper(), _text(url, values), sent, _text(body, values), values)
    if parts[0][0] == "call" and parts[0][1] in _SETTINGS:
        table["selfHosted"] = True  # otherwise the address would not be configurable
    return table | answer_keys(node)


def _alibaba(parts: list[Node], values: Values) -> dict[str, Any]:
    """Translate a hand-signed request to Alibaba Cloud, the only such signature for which there is a kind."""
    fixed = "".join(str(part[1]) for part in parts if part[0] == "const")
    named = next((parts[at + 1] for at, part in enumerate(parts[:-1]) if part == ("const", "AccessKeyId=")), None)
    if named is None or "&Action=GetCallerIdentity&" not in fixed or "SecurityToken" in fixed:
        raise Untranslated("a signature made by hand")
    name = _text(named[2] if named[0] == "call" and named[1] in _ESCAPES and named[2:] else named, values)
    return kind_keys("alibaba", SECRET_SLOT, {"id": name}, values)


def _parts(node: Node) -> Iterator[Node]:
    """Yield the operands of a chain of `+`."""
    if node[0] == "+":
        yield from _parts(node[1])
        yield from _parts(node[2])
    else:
        yield node


def _text(node: Node, values: Values) -> str:
    """Return the template for an expression that builds a string."""
    match node:
        case ("const", str(text)):
            return values.literal(text)
        case ("+", first, second):
            return bounded(_text(first, values) + _text(second, values))
        case ("??", ("path", *_) as value, ("const", "")):
            return _text(value, values)
        case ("path", *keys):
            return _value(keys, values)
        case ("item", ("call", "split", whole, ("const", str(mark))), ("const", 0 | -1 as item)):
            return cut(_text(whole, values), "after" if item else "before", mark)
        case ("slice", whole, start, ("const", None)) | ("call", "substring", whole, start):
            return _tail(whole, start, values)
        case ("call", str(name), *arguments):
            return _called(name, arguments, values)
    raise Untranslated("the request is chosen or computed by the rule")


def _tail(whole: Node, start: Node, values: Values) -> str:
    match start:
        case ("+", ("call", "lastIndexOf", same, ("const", str(mark))), ("const", size)):
            if same == whole and size == len(mark):
                return cut(_text(whole, values), "after", mark)
    raise Untranslated("the request is chosen or computed by the rule")


def _value(keys: list[str], values: Values) -> str:
    match keys:
        case ["finding", "secret"] | ["secret"]:
            return SECRET_SLOT
        case ["components", name, "secret"]:
            return values.of_rule(name, name)
        case ["captures", name] | ["finding", "captures", name]:
            own = None if name in values.known else values.of_group(name)
            return own or values.of_rule(name, name)
    raise Untranslated(f"sends {'.'.join(keys)[:60]}")


def _called(name: str, arguments: list[Node], values: Values) -> str:
    if name in _SETTINGS:
        if not arguments[1:]:
            raise Untranslated("needs a variable of the environment that has no default")
        return _text(arguments[1], values)
    if name.startswith(("crypto.", "time.", "hex.")):
        raise Untranslated("a signature made by hand")
    if len(arguments) == 1:
        inner = _text(arguments[0], values)
        if name in ("bytes", "string"):
            return inner
        if name == "base64.encode":
            return encoded(inner)
        if name in ("toJSON", "json.string"):
            return bounded(json.dumps(inner))
        if name in _ESCAPES:
            return escaped(inner)
    raise Untranslated(f"function {name[:40]} in the request")
