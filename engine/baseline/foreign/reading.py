"""Detecting which scanner wrote a file, and reading its claims."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from types import MappingProxyType

from gossip.engine.baseline.foreign import betterleaks, detect_secrets, gitleaks, kingfisher, own, sarif, trufflehog
from gossip.engine.baseline.foreign.claims import Claim, UnreadError, mapping_of
from gossip.schemas.errors import MisuseError

_MARKS = {
    "results": "detect-secrets",
    "runs": "sarif",
    "SourceMetadata": "trufflehog",
    "schema_version": "betterleaks",
    "secret_hash": "gossip",
}
"""Top-level JSON keys that only one scanner writes."""
_HELP = "give a baseline, an ignore file or a JSON report of one of these scanners"


def read_claims(text: str, where: str, kind: str = "auto") -> list[Claim]:
    """The claims of a file of format `kind`, which is a key of FORMATS or `auto`. Messages never quote the file.

    Raises MisuseError if the file has another format. A single bad line becomes a claim with a `problem`.
    """
    text = text.removeprefix("\ufeff")
    chosen = guess(text) if kind == "auto" else kind
    if chosen not in FORMATS:
        raise MisuseError(f"{where}: format {kind!r} is not known; choose one of {', '.join(FORMATS)}")
    try:
        claims = list(FORMATS[chosen](text))
    except (ValueError, RecursionError) as err:
        raise MisuseError(f"{where}: cannot be read as {chosen}: {_why(err)}; {_HELP}") from err
    # A record without a place is shown by its number, so that the user can find it.
    return [
        claim if claim.shown.strip() else replace(claim, shown=f"record {number}")
        for number, claim in enumerate(claims, start=1)
    ]


def _why(err: Exception) -> str:
    """A description and position of a parse error that quotes nothing from the file."""
    if isinstance(err, json.JSONDecodeError):
        return f"line {err.lineno}, column {err.colno}: {err.msg}"
    return str(err) if isinstance(err, UnreadError) else type(err).__name__


def guess(text: str) -> str:
    """The scanner that wrote a text; `gitleaks` if nothing points to another."""
    start = text.lstrip()[:1]
    if start == "[":
        return "gitleaks"
    if start == "{":
        try:
            data = mapping_of(json.loads(text))
        except (ValueError, RecursionError):  # JSON Lines, or damage that the format's reader will report
            data = {}
        for mark, kind in _MARKS.items():
            if mark in data or (not data and f'"{mark}"' in text):
                return kind
        return "gossip" if {"findings", "summary"} <= data.keys() else "kingfisher"
    if any(line.startswith(("ExactFindings:", "fingerprint_algorithm:", "repositories:")) for line in text.split("\n")):
        return "kingfisher"
    return "gitleaks"


def _lines(text: str) -> Iterator[object]:
    """The values of a JSON Lines text. Raises UnreadError for an invalid line."""
    for number, line in enumerate(text.split("\n"), start=1):
        if line.strip():
            try:
                yield json.loads(line)
            except json.JSONDecodeError as err:
                raise UnreadError(f"line {number}, column {err.colno}: {err.msg}") from err


def _ignored(text: str) -> list[Claim]:
    """The claims of an ignore file: fingerprints of gitleaks and betterleaks 1, digests of betterleaks 2.

    Raises UnreadError if no line is valid, since it is then another kind of file.
    """
    claims = []
    for number, raw in enumerate(text.split("\n"), start=1):
        line = raw.strip()
        if not line or line.startswith("#"):
            continue
        claim = betterleaks.digest_line(line) or gitleaks.fingerprint(line)
        claims.append(claim or Claim(f"line {number}", problem="it is neither a fingerprint nor a digest"))
    if claims and all(claim.problem for claim in claims):
        raise UnreadError("no line is a fingerprint, such as file:rule:line, or a digest")
    return claims


def _gitleaks(text: str) -> Iterable[Claim]:
    if gitleaks.is_table(text):
        return gitleaks.report(gitleaks.table(text))
    if text.lstrip().startswith(("[", "{")):
        data = json.loads(text)
        if not isinstance(data, list):
            raise UnreadError("a report is an array")
        return gitleaks.report(data)
    return _ignored(text)


def _findings(text: str) -> list[dict[str, object]]:
    """The findings of a report in JSON, which has a list of them, or in JSON Lines. Raises ValueError."""
    try:
        data = mapping_of(json.loads(text))
    except ValueError:
        return [one for one in map(mapping_of, _lines(text)) if "finding" in one]
    found = [data] if "finding" in data else data.get("findings")
    if not isinstance(found, list):
        raise UnreadError("a report has findings")
    return [mapping_of(one) for one in found]


def _betterleaks(text: str) -> Iterable[Claim]:
    start = text.lstrip()[:1]
    if start == "[":
        return gitleaks.report(json.loads(text), betterleaks.REASON)
    if start != "{":
        return _ignored(text)
    return betterleaks.findings(one.get("finding", one) for one in _findings(text))


def _detect_secrets(text: str) -> Iterator[Claim]:
    data = mapping_of(json.loads(text))
    if not isinstance(data.get("results"), dict):
        raise UnreadError("a baseline has results")
    return detect_secrets.baseline(data)


def _own(text: str) -> Iterator[Claim]:
    try:
        data = mapping_of(json.loads(text))
    except ValueError:
        return own.findings(_lines(text))
    found = data.get("findings", [data])
    if not isinstance(found, list):
        raise UnreadError("a report has findings")
    return own.findings(found)


def _kingfisher(text: str) -> Iterator[Claim]:
    if text.lstrip().startswith("{"):
        return kingfisher.report(_findings(text))
    from gossip.engine.yamltext import read_yaml

    try:
        data = mapping_of(read_yaml(text))
    except ValueError as err:
        raise UnreadError(str(err)) from err
    if not {"ExactFindings", "repositories"} & data.keys():
        raise UnreadError("a baseline has findings")
    return kingfisher.baseline(data)


def _sarif(text: str) -> Iterator[Claim]:
    data = mapping_of(json.loads(text))
    if not isinstance(data.get("runs"), list):
        raise UnreadError("a report has runs")
    return sarif.results(data)


def _trufflehog(text: str) -> Iterator[Claim]:
    if text.lstrip().startswith("["):
        return trufflehog.findings(json.loads(text))
    return trufflehog.findings(_lines(text))


FORMATS: MappingProxyType[str, Callable[[str], Iterable[Claim]]] = MappingProxyType(
    {
        "betterleaks": _betterleaks,
        "detect-secrets": _detect_secrets,
        "gitleaks": _gitleaks,
        "gossip": _own,
        "kingfisher": _kingfisher,
        "sarif": _sarif,
        "trufflehog": _trufflehog,
    }
)
"""The reader for each scanner, sorted by name. A reader raises ValueError for a text in another format."""
