"""Converts Kingfisher's rules: the format of version 1, and the rules that version 2 generates from Betterleaks'."""

from __future__ import annotations

import json
from typing import Any

from gossip.engine.rules.filters.expr import FilterError
from gossip.engine.rules.formats.betterleaks import Validation
from gossip.engine.rules.formats.translate import translated
from gossip.engine.rules.formats.yaml import common, entry_reader, finite
from gossip.engine.rules.loading import Loading
from gossip.engine.rules.table import Reader

_DEPTH_MAX = 60
_LEAF_KINDS = ("bool", "float", "identifier", "integer")
"""Kinds of leaf nodes, other than strings."""
OWN_KEYS = frozenset(
    {
        "authoritative",
        "betterleaks_filter",
        "betterleaks_path_only",
        "betterleaks_secret_group",
        "confidence",
        "depends_on_rule",
        "fallbacks",
        "min_entropy",
        "pattern_requirements",
        "prevalidated",
        "revocation",
        "tls_mode",
        "validation",
        "vectorscan_compatible",
        "visible",
    }
)
"""Keys that distinguish Kingfisher's rules from Nosey Parker's."""
_KEYS = OWN_KEYS | {
    "categories",
    "description",
    "examples",
    "id",
    "keywords",
    "name",
    "negative_examples",
    "path",
    "pattern",
    "references",
    "specificity",
    "tags",
}
_LEAST = {
    "min_digits": "[0-9]",
    "min_lowercase": "[a-z]",
    "min_uppercase": "[A-Z]",
}
_LEAST_MAX = 256
_UNUSED = ("revocation", "fallbacks", "tls_mode", "prevalidated")
_SPECIAL = "!@#$%^&*()_+-=[]{}|;:'\",.<>?/\\`~"
_PART_KEYS = frozenset({"optional", "rule_id", "variable", "verify_candidates", "within"})


def _filter_source(tree: object) -> str:
    """Return the Expr source of a filter that Kingfisher stores as a tree. Raises FilterError for a malformed one."""
    return _text(tree, 0)


def _text(tree: object, depth: int) -> str:
    if not isinstance(tree, dict) or depth > _DEPTH_MAX:
        raise FilterError("no tree of an expression, or a very deep one")
    if tree.get("kind") == "string":
        text = str(tree.get("value"))
        return json.dumps(text) if "`" in text else f"`{text}`"
    if tree.get("kind") in _LEAF_KINDS:
        return str(tree.get("value")).lower() if tree["kind"] == "bool" else str(tree.get("value"))
    try:
        return _compound(tree, depth + 1)
    except (KeyError, TypeError, AttributeError) as err:
        raise FilterError(f"a part of {tree.get('kind')!r} is missing") from err


def _compound(tree: dict[str, Any], depth: int) -> str:
    kind = tree["kind"]
    if kind == "binary":
        return _chain(tree, depth)
    if kind == "unary":
        return f"{tree['operator']}({_text(tree['node'], depth)})"
    if kind == "member" and tree.get("method"):
        return f"{_text(tree['node'], depth)}.{tree['property']['value']}"
    if kind == "member":
        return f"{_text(tree['node'], depth)}[{_text(tree['property'], depth)}]"
    if kind == "slice":
        return f"{_text(tree['node'], depth)}[({_text(tree['from'], depth)}):({_text(tree['to'], depth)})]"
    if kind == "conditional":
        parts = (_text(tree[name], depth) for name in ("cond", "exp1", "exp2"))
        return "({}) ? ({}) : ({})".format(*parts)
    if kind == "variable_declarator":
        return f"(let {tree['name']} = {_text(tree['value'], depth)}; {_text(tree['expr'], depth)})"
    if kind == "array":
        return f"[{_listed(tree['nodes'], depth)}]"
    if kind in ("call", "builtin"):
        name = tree["name"] if kind == "builtin" else _text(tree["callee"], depth)
        return f"{name}({_listed(tree.get('arguments', []), depth)})"
    if kind in ("chain", "predicate"):
        return _text(tree["node"], depth)
    raise FilterError(f"unknown kind {kind!r} of an expression")


def _chain(tree: dict[str, Any], depth: int) -> str:
    """Return the source of a left-nested chain of one operator. Its length does not count as depth."""
    links, operator, rest = [], tree["operator"], tree
    while rest.get("kind") == "binary" and rest["operator"] == operator:
        links.append(f"({_text(rest['right'], depth)})")
        rest = rest["left"]
    return f" {operator} ".join([f"({_text(rest, depth)})", *reversed(links)])


def _listed(nodes: list[object], depth: int) -> str:
    return ", ".join(_text(node, depth) for node in nodes)


def prefilter(top: Reader) -> dict[str, Any]:
    """Return the file's global filter as the key `prefilter` of Gossip's format."""
    return {"prefilter": _filter(top, "betterleaks_prefilter")} if "betterleaks_prefilter" in top.data else {}


def _filter(reader: Reader, key: str) -> str:
    try:
        return _filter_source(reader.data[key])
    except FilterError as err:
        raise reader.error(key, str(err)) from err


def tables(entries: list[dict[str, Any]], path: str, loading: Loading) -> list[dict[str, Any]]:
    """Convert Kingfisher's rules to tables of Gossip's format."""
    ids = {str(entry.get("id")) for entry in entries}
    return loading.each(_table, ((entry, index, path, ids, loading) for index, entry in enumerate(entries)))


def _table(entry: dict[str, Any], index: int, path: str, ids: set[str], loading: Loading) -> dict[str, Any]:
    reader = entry_reader(entry, index, path, _KEYS, loading)
    made = common(reader)
    if not ("betterleaks_path_only" in reader.data and reader.flag("betterleaks_path_only")):
        made["regex"], groups = translated(reader.text("pattern"), reader)
        made["secretGroup"] = reader.whole("betterleaks_secret_group", 0, 99, default=groups.get("TOKEN", 0))
    made |= {key: reader.data[key] for key in ("keywords", "path") if key in reader.data}
    made["specificity"] = reader.data.get("specificity", 1)
    if "min_entropy" in reader.data:
        if not finite(reader.data["min_entropy"]):
            raise reader.unfit("min_entropy", "must be a number")
        made["entropy"] = min(8.0, max(0.0, float(reader.data["min_entropy"])))
    made["confidence"] = reader.data.get("confidence", "medium")
    made["skipReport"] = "visible" in reader.data and not reader.flag("visible")
    made["components"] = _components(reader, ids, loading)
    if "betterleaks_filter" in reader.data:
        made["filter"] = _filter(reader, "betterleaks_filter")
    if "pattern_requirements" in reader.data:
        _requirements(reader, made, loading)
    if "validation" in reader.data:
        made["validate"] = Validation(reader.data["validation"], _variables(reader))
    for key in _UNUSED:
        if key in reader.data:
            loading.notes.append(f"{reader.where}: key {key}: not used")
    return made


def _variables(reader: Reader) -> dict[str, str]:
    named = (entry for entry in reader.tables("depends_on_rule") if isinstance(entry.get("variable"), str))
    return {entry["variable"].upper(): entry.get("rule_id", "") for entry in named}


def _components(reader: Reader, ids: set[str], loading: Loading) -> list[dict[str, Any]]:
    """Convert `depends_on_rule` to components. Only those with `within` are required: the rest serve verification."""
    found = []
    for number, entry in enumerate(reader.tables("depends_on_rule")):
        inner = Reader(f"{reader.where}: depends_on_rule {number + 1}", entry, _PART_KEYS, loading)
        rule = inner.text("rule_id")
        if rule in ids and rule != reader.data["id"]:
            within = inner.text("within")
            found.append({"id": rule, "optional": not within or inner.flag("optional"), "within": within})
        else:
            loading.notes.append(f"{inner.where}: rule {rule!r} is not in this file, so nothing is joined")
    return found


def _requirements(reader: Reader, made: dict[str, Any], loading: Loading) -> None:
    known = {*_LEAST, "min_special_chars", "special_chars", "ignore_if_contains", "checksum"}
    inner = Reader(f"{reader.where}: pattern_requirements", reader.table("pattern_requirements"), known)
    classes = dict(_LEAST)
    special = inner.text("special_chars") or _SPECIAL
    classes["min_special_chars"] = "[" + "".join(f"\\x{{{ord(char):x}}}" for char in special) + "]"
    lacks = []
    for key, chars in classes.items():
        least = inner.whole(key, 0, _LEAST_MAX)
        if least:
            lacks.append(f"!matchesAny(finding.secret, [`(?s)(?:{chars}.*?){{{least}}}`])")
    if "filter" in made:
        lacks.append(f"({made['filter']})")
    made["filter"] = " || ".join(lacks)
    words = inner.texts("ignore_if_contains", allow_empty=False)
    if words:
        made["allowlists"] = [{"stopwords": list(words)}]
    if "checksum" in inner.data:
        loading.notes.append(f"{inner.where}: key checksum: not checked")
