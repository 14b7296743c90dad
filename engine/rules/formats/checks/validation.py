"""Translates Kingfisher's `validation`: a request in Liquid templates with its matchers, or a built-in validator."""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import date
from typing import Any

from gossip.engine.live.model import ANY
from gossip.engine.rules.formats.betterleaks import Validation
from gossip.engine.rules.formats.checks import validate
from gossip.engine.rules.formats.checks.request import WHOLE_FILE, kind_keys, request_keys
from gossip.engine.rules.formats.checks.values import SECRET_SLOT, Untranslated, Values, bounded, cut, encoded, escaped
from gossip.engine.rules.formats.checks.verdicts import ALWAYS, Clause, Either, Test, both, conditions, neither
from gossip.engine.tomltable import Table

_TERM = r"""("[^"]*+"|'[^']*+'|\w++)"""
_HEAD = re.compile(rf"\s*+{_TERM}\s*+")
_FILTER = re.compile(rf"\|\s*+(\w++)\s*+(?::\s*+{_TERM}\s*+)?")
_SIGNING = ("hmac", "sha", "unix_timestamp", "iso_timestamp", "uuid", "date")
_REQUEST_KEYS = frozenset({"method", "url", "headers", "body", "response_matcher", "response_is_html"})
_MATCHER_KEYS = frozenset(
    {"type", "report_response", "negative", "status", "words", "header", "expected"}
    | {"match_all_status", "match_all_words", "match_all_values"}
)
_SIGNED = {"AWS": ("aws", "id", "AKID"), "AzureStorage": ("azure-storage", "account", "AZURENAME")}
"""By Kingfisher's type: Gossip's kind, the name of its companion, and Kingfisher's variable for that."""
_DATABASES = ("Postgres", "MySQL", "MongoDB", "Jdbc", "CredentialUri")
_AWS_KEY = "AWS_SECRET_ACCESS_KEY"
_PARTS_MAX = 1000


def template(text: str, variable: Callable[[str], str], values: Values) -> str:
    """Convert a Liquid template to Gossip's; `variable` returns the slot for a name. Raises Untranslated."""
    if "{%" in text:
        raise Untranslated("a signature made by hand" if "hmac" in text else "a template with tags")

    def term(said: str) -> str:
        return values.literal(said[1:-1]) if said[0] in "\"'" else variable(said)

    first, *rest = text.split("{{")
    made = [values.literal(first)]
    for part in rest:
        inner, closed, after = part.partition("}}")
        if not closed:
            raise Untranslated("a template is not understood")
        made += [_output(inner, term), values.literal(after)]
    return "".join(made)


def _output(text: str, term: Callable[[str], str]) -> str:
    """Convert the expression between double braces."""
    found = _HEAD.match(text)
    if found is None:
        raise Untranslated("a template is not understood")
    value, mark = term(found[1]), ""
    while found.end() < len(text):
        found = _FILTER.match(text, found.end())
        if found is None:
            raise Untranslated("a template is not understood")
        name, argument = found.groups()
        if mark and name in ("first", "last"):
            value, mark = cut(value, "before" if name == "first" else "after", mark), ""
        elif not mark and name == "split" and argument and argument[0] in "\"'" and argument[1:-1]:
            mark = argument[1:-1]
        else:
            value = _filtered(value, "split" if mark else name, term(argument) if argument else None)
    return _filtered(value, "split", None) if mark else value


def _filtered(value: str, name: str, argument: str | None) -> str:
    if argument is not None and name in ("append", "prepend"):
        return value + argument if name == "append" else argument + value
    if argument is None and name in ("b64enc", "url_encode"):
        return encoded(value) if name == "b64enc" else escaped(value)
    raise Untranslated(
        "a signature made by hand" if name.startswith(_SIGNING) else f"filter {name[:40]} in the request"
    )


def check_table(said: Validation, values: Values) -> dict[str, Any]:
    """The table `live` for a validation. Raises Untranslated, FilterError, and MisuseError for a wrong type."""
    if not isinstance(said.data, dict):
        raise Untranslated("must be a table")
    top = Table("validation", said.data, {"type", "content"})
    kind = top.text("type")
    if kind in _SIGNED:
        ours, name, theirs = _SIGNED[kind]
        # With the key as a component, the secret is a session token.
        near = {name: theirs} | ({"key": _AWS_KEY} if ours == "aws" and _AWS_KEY in said.variables else {})
        return kind_keys(ours, SECRET_SLOT, {key: _slot(one, said, values) for key, one in near.items()}, values)
    if kind not in ("Http", "Betterleaks"):
        why = WHOLE_FILE if kind == "GCP" else "a login to a database" if kind in _DATABASES else f"type {kind[:40]!r}"
        raise Untranslated(why)
    content = _inner(top, "content")
    if kind == "Http":
        if "request" not in content:
            raise Untranslated("no request")
        return _http(_inner(Table("content", _bounded_size(content), {"request"}), "request"), said, values)
    # Version 2 keeps Betterleaks' expression, which refers to rules by their ids in Betterleaks.
    generated = Table("content", content, set(content))
    variables = _bounded_size(_inner(generated, "components"))
    rules = {name: said.variables.get(str(variable), "") for name, variable in variables.items()}
    renamed = {name: values.known[rule] for name, rule in rules.items() if rule in values.known}
    renamed |= {rule.id: rule for rule in renamed.values()}
    return validate.check_table(generated.text("source"), Values(values.rule, renamed))


def _inner(table: Table, key: str) -> dict[str, Any]:
    found = {} if table.data.get(key) is None else table.table(key)
    return {str(name): value for name, value in found.items() if value is not None}


def _bounded_size(data: dict[str, Any]) -> dict[str, Any]:
    """Return `data` unless it has too many parts: with aliases, a page of YAML can expand exponentially."""
    parts: list[object] = [data]
    for part in parts:
        parts += part.values() if isinstance(part, dict) else part if isinstance(part, list) else ()
        if len(parts) > _PARTS_MAX:
            raise Untranslated(f"more than {_PARTS_MAX} parts")
    return data


def _slot(name: str, said: Validation, values: Values) -> str:
    if name == "TOKEN":
        return SECRET_SLOT
    found = values.of_rule(said.variables[name], name) if name in said.variables else values.of_group(name)
    if found is None:
        raise Untranslated(f"nothing gives the variable {name[:40]}")
    return found


def _http(data: dict[str, Any], said: Validation, values: Values) -> dict[str, Any]:
    if others := sorted(data.keys() - _REQUEST_KEYS):
        raise Untranslated(f"a request with {others[0][:40]}")
    request = Table("request", data, _REQUEST_KEYS)
    if request.flag("response_is_html"):
        raise Untranslated("the answer is HTML, which is never a verdict")

    def text(value: object) -> str:
        # YAML reads the version of an API as a number or a date.
        if type(value) not in (str, int, date):
            raise Untranslated("a part of the request is no text")
        return template(bounded(str(value)), lambda name: _slot(name, said, values), values)

    url, body = text(request.text("url")), text(request.text("body"))
    headers = {name: text(value) for name, value in _inner(request, "headers").items()}
    return request_keys(request.text("method").upper(), url, headers, body, values) | _verdicts(request)


def _verdicts(request: Table) -> dict[str, Any]:
    holds, control = [ALWAYS], False
    for entry in request.tables("response_matcher"):
        matcher = Table("response_matcher", entry, _MATCHER_KEYS)
        kind = matcher.text("type")
        if kind == "JsonValid" or (kind == "HeaderMatch" and matcher.text("header").lower() == "content-type"):
            control = True  # a check cannot test the response's format; a control request catches the same mistake
        elif entry.keys() - {"report_response"}:
            found = _matched(kind, matcher)
            holds = both(holds, neither(found) if matcher.flag("negative") else found)
    if holds == [ALWAYS]:
        raise Untranslated("no answer would show that the secret works")
    keys = conditions([("success", holds), ("revoked", [ALWAYS])])
    return keys | ({"control": True} if control else {})


def _matched(kind: str, matcher: Table) -> Either:
    if kind == "StatusMatch":
        said = matcher.data.get("status")
        statuses: list[Any] = said if isinstance(said, list) else [said]
        if not all(type(status) is int for status in statuses):
            raise matcher.error("status", "must be numbers")
        impossible = not statuses or (matcher.flag("match_all_status") and len(set(statuses)) > 1)
        return [] if impossible else [Clause(frozenset(statuses))]
    if kind == "WordMatch" and (words := matcher.texts("words")):
        groups = [(word,) for word in words] if matcher.flag("match_all_words") else [words]
        return [Clause(tests=tuple(Test("text", "", group) for group in groups))]
    expected = matcher.texts("expected")
    needs_all = matcher.flag("negative") or (matcher.flag("match_all_values") and len(expected) > 1)
    if kind == "HeaderMatch" and matcher.text("header") and expected and ANY not in expected and not needs_all:
        # Kingfisher accepts a part of the value. Requiring all of it is stricter, so nothing more is called live.
        return [Clause(tests=(Test("header", matcher.text("header").lower(), expected),))]
    raise Untranslated(f"a matcher {kind[:40]!r} that has no counterpart")
