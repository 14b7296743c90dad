"""Helpers that the signed kinds share."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from dataclasses import replace
from urllib.parse import parse_qsl, quote

from gossip.engine.live.model import NoResponse, Request


def shaped(value: str, shape: re.Pattern[str]) -> str:
    """Return `value` if it matches `shape`, else raise Unasked: it could end a header, or wrongly seem revoked."""
    if shape.fullmatch(value) is None:
        raise NoResponse("unfit value")
    return value


def with_headers(request: Request, headers: Mapping[str, str]) -> Request:
    """Return the request with more headers, which replace those of the same name in any case."""
    names = {name.lower() for name in headers}
    kept = {name: value for name, value in request.headers.items() if name.lower() not in names}
    return replace(request, headers={**kept, **headers})


def query_of(request: Request) -> list[tuple[str, str]]:
    """Names and values of the query, decoded and sorted."""
    return sorted(parse_qsl(request.path.partition("?")[2], keep_blank_values=True))


def canonical(request: Request, prefix: str) -> tuple[str, str]:
    """Return the SHA-256 of the canonical request, which AWS and Alibaba Cloud define alike, and its header names.

    Only the host, the content type and headers that begin with `prefix` are signed: a proxy may change others.
    """
    given = {name.lower(): value.strip() for name, value in request.headers.items()} | {"host": request.host}
    names = sorted(name for name in given if name in ("host", "content-type") or name.startswith(prefix))
    lines = (
        request.method,
        request.path.partition("?")[0],
        "&".join(f"{quote(name, safe='')}={quote(value, safe='')}" for name, value in query_of(request)),
        "".join(f"{name}:{given[name]}\n" for name in names),
        ";".join(names),
        hashlib.sha256(request.body).hexdigest(),
    )
    return hashlib.sha256("\n".join(lines).encode()).hexdigest(), ";".join(names)
