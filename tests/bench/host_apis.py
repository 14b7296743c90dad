"""Compares the paths, query parameters and fields of a Git host's module with the published description of its API.

Run as `python -m tests.bench.host_apis KIND FILE...`, with files in OpenAPI 3 or Swagger 2, as JSON or YAML:

    github        generated/api.github.com.json in the npm package @octokit/openapi
    gitlab        doc/api/openapi/openapi_v3.yaml or openapi_v2.yaml in GitLab's repository
    gitea         /swagger.v1.json of a server
    bitbucket     https://api.bitbucket.org/swagger.json
    bitbucket-dc  the download at https://developer.atlassian.com/server/bitbucket/rest/
    azure         specification/{core,git,build,pipelines,wiki}/7.1/*.json in MicrosoftDocs/vsts-rest-api-specs

It prints what the description does not confirm, and then exits with 1. Descriptions have gaps, so look up each such
line in the host's manual. Headers, statuses and the addresses of web pages are not checked. A field that is a function
is called on two sample items, so a branch that neither takes is not checked either.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from urllib.parse import parse_qsl

import yaml

from gossip.connectors.hosts.api import Host
from gossip.connectors.rest.client import Response
from gossip.connectors.rest.pages import Pages, at

PLACES = {
    "github": ("", "/repos/{owner}/{name}"),
    "gitlab": ("/api/v4", "/projects/{id}"),
    "gitea": ("", "/repos/{owner}/{name}"),
    "bitbucket": ("", "/repositories/{workspace}/{name}"),
    "bitbucket-dc": ("/api/latest", "/projects/{key}/repos/{name}"),
    "azure": ("/{organisation}", "/{project}/_apis"),
}
"""For each kind: how the paths of its description begin, and what `{+api}` stands for."""
_PLACEHOLDER = re.compile(r"\{[^{}]*\}")


class Description:
    """One file that describes an API."""

    def __init__(self, document):
        self.document = document
        paths = {**document["paths"], **document.get("x-ms-paths", {})}
        self.paths = [(_components(path), item) for path, item in paths.items() if "get" in item]

    def resolved(self, node):
        """Follow references, and merge a schema with those that it is composed of."""
        while "$ref" in node:
            names, node = node["$ref"].split("/")[1:], self.document
            for name in names:
                node = node.get(name, {})
        for part in map(self.resolved, [one for key in ("allOf", "anyOf", "oneOf") for one in node.get(key, ())]):
            node = part | node | {"properties": part.get("properties", {}) | node.get("properties", {})}
        return node

    def parameters(self, item):
        """Return the allowed values of each query parameter of a path. They are empty if any value is allowed."""
        found = map(self.resolved, [*item.get("parameters", ()), *item["get"].get("parameters", ())])
        return {one["name"]: self.resolved(one.get("schema", one)).get("enum") for one in found if one["in"] == "query"}

    def body(self, item):
        """Return the schema of a successful response."""
        responses = {str(status): one for status, one in item["get"]["responses"].items()}
        response = self.resolved(responses.get("200", {}))
        return self.resolved(next(iter(response.get("content", {}).values()), response).get("schema", {}))


class Sample(dict):
    """An object of a schema. It notes in `seen` which fields are read, and whether the schema has them."""

    def __init__(self, description, schema, seen, truth, path=""):
        super().__init__(description.resolved(schema).get("properties") or {"": {}})
        self._description, self._seen, self._truth, self._path = description, seen, truth, path

    def get(self, name, default=None):
        """Return a sample of a field."""
        self._seen[self._path + name] = name in self
        return self._value(super().__getitem__(name), f"{self._path}{name}.") if name in self else default

    __getitem__ = get

    def _value(self, schema, path):
        schema = self._description.resolved(schema)
        if "items" in schema:
            return [self._value(schema["items"], path)] if path.count(".") < 6 else []  # a schema may contain itself
        for kind, convert in {"string": lambda truth: "1" * truth, "integer": int, "boolean": bool}.items():
            if kind in schema.get("type", ""):
                return convert(self._truth)
        return Sample(self._description, schema, self._seen, self._truth, path)


def _components(path):
    return _PLACEHOLDER.sub("{}", path.partition("?")[0]).lower().strip("/").split("/")


def lists_in(value):
    """Yield every `Pages` in a value, also those of a `Host` and those below other lists."""
    if isinstance(value, Pages):
        yield value
    if isinstance(value, Pages | Host):
        value = vars(value)
    if isinstance(value, Mapping | tuple | list):
        for inner in value.values() if isinstance(value, Mapping) else value:
            yield from lists_in(inner)


def _operation(descriptions, kind, template):
    """Return the description that has a path, and the entry with the most of its parameters."""
    start, api = PLACES[kind]
    ours = _components(start + template.replace("{+api}", api))
    forms = [ours, [*ours[:-1], "{}"]] if ours[-1] == "zip" else [ours]  # GitHub has a placeholder there
    found = ((one, item) for one in descriptions for theirs, item in one.paths if theirs in forms)
    names = dict(parse_qsl(template.partition("?")[2])).keys()
    return max(found, key=lambda pair: len(names & pair[0].parameters(pair[1])), default=(None, None))


def _read(item, pages):
    """Read the fields of an item, and those of the lists that lie within it."""
    row = {}
    for name, field in pages.fields.items():
        with suppress(AttributeError, LookupError, TypeError, ValueError):  # the missing field has been noted
            row[name] = field(item) if callable(field) else at(item, field)
    for inner in getattr(pages, "each", ()):
        if within := row.get(inner.within):
            _read(within[0] if isinstance(within, list) else within, inner)


def _fields(description, body, pages):
    """Return whether the description has each field that is read, and the URL of the next page."""
    seen = {}
    for truth in (False, True):
        # Some descriptions give the items of a list without the object or the array around them.
        page = Sample(description, body.get("items", body), seen, truth)
        item = at(page, f"{pages.items}.0") if pages.items and "items" not in body else page
        _read(item, pages)
    following = pages.items is not None and pages.next(Response(200, _Headers(), b"", pages.path), page, 1)
    if pages.total and "-" not in pages.total:
        at(page, pages.total)
    return seen, following or ""


class _Headers(dict):
    def get(self, name, default=None):
        return "1" if name.startswith("x-") else default


def _checks(descriptions, kind, template, pages=None):
    description, item = _operation(descriptions, kind, template)
    yield "path", "", item is not None
    if item is None:
        return
    fields, following = _fields(description, description.body(item), pages) if pages else ({}, "")
    allowed = description.parameters(item)
    for name, value in parse_qsl(f"{template.partition('?')[2]}&{following.partition('?')[2]}"):
        fits = name in allowed and (not allowed[name] or "{" in value or value in map(str, allowed[name]))
        yield "parameter", f"{name}={value}", fits
    yield from (("field", name, known) for name, known in fields.items())


def compared(kind, documents, lists=None):
    """Return whether the documents confirm each (path, "path" or "parameter" or "field", name) that a host uses."""
    descriptions, results = [Description(one) for one in documents], {}
    names = [f"hosts.{kind.replace('-', '_')}", *(["git.remote.github_app"] if kind == "github" else [])]
    modules = [vars(import_module(f"gossip.connectors.{name}")) for name in names]
    for pages in lists or lists_in([value for one in modules for name, value in one.items() if name[:2] != "__"]):
        for template, read in ((pages.path, pages), (getattr(pages, "download", ""), None)):
            if template.startswith(("/", "{+api}")):  # any other URL comes from the server
                for what, name, confirmed in _checks(descriptions, kind, template, read):
                    results[template.partition("?")[0], what, name] = confirmed
    return results


def _loaded(path):
    text = path.read_text("utf-8-sig")
    return json.loads(text) if path.suffix == ".json" else yaml.load(text, yaml.CSafeLoader)


def main():
    """Print what is not confirmed, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=PLACES)
    parser.add_argument("files", nargs="+", type=Path)
    arguments = parser.parse_args()
    results = compared(arguments.kind, map(_loaded, arguments.files))
    for (path, what, name), confirmed in results.items():
        if not confirmed:
            print(f"{path}: the description lacks the {what} {name}".rstrip())
    good = Counter(what for (_, what, _), confirmed in results.items() if confirmed)
    totals = Counter(what for _, what, _ in results)
    print("confirmed:", ", ".join(f"{good[what]} of {count} {what}s" for what, count in totals.items()))
    sys.exit(not all(results.values()))


if __name__ == "__main__":
    main()
