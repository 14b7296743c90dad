"""SARIF 2.1.0, for code scanning services and editors.

The output follows from how those programs read it:

- GitHub treats paths as relative to the repository root, and requires `fullDescription` and `help`. It identifies an
  alert by path, rule and `primaryLocationLineHash`. That hash is derived from the secret here, so an alert survives
  edits around it, and two secrets on one line are two alerts. GitHub's action would hash the line's current text, which
  says nothing about a secret in an old version. Such a line hash must also not leave the machine: it is not
  cryptographic, and reveals much of a secret. (docs.github.com, "SARIF support for code scanning";
  github/codeql-action, src/fingerprints.ts)
- GitHub rejects a file with more than 25,000 results, 20 tags per rule, or 10 MB after gzip (twice the size of that
  many results). It keeps 1024 characters of a description. (the same page)
- SonarQube reads columns as characters, and drops an issue that ends beyond its line. It counts UTF-16 units, and a
  line has at least as many of those as code points. (sonar-scanner-engine, RegionMapper and RunMapper)
- DefectDojo treats a region with a `byteOffset` as binary, and shows no line. (dojo/tools/sarif)
- reviewdog and editors resolve a path in their working folder if its base has no URI. None is given, because the
  repository's location on the scanning machine is of no use on the reader's. (reviewdog, parser/sarif.go)

Secrets are never included, even with `--show-secrets`, because these files are uploaded to other systems.
"""

from __future__ import annotations

from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

from gossip.connectors.report.base import ADVICE, CollectingReporter, foremost
from gossip.connectors.report.display import json_utf8, utf8, visible
from gossip.connectors.report.live import live_first, rank_of, with_verdict
from gossip.connectors.report.notes import losses_told, sentences
from gossip.connectors.report.places import Layout
from gossip.schemas.live import Liveness

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.finding import Finding, Level
    from gossip.schemas.summary import Summary

SCHEMA_URI: Final = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
FINGERPRINT: Final = "gossipFindingId/v1"
ROOT: Final = "%SRCROOT%"
TAGS_MAX: Final = 20
DESCRIPTION_CHARS_MAX: Final = 1024

_ALERT_RULE: Final = attrgetter("alert_rule_id")
_LEVELS: Final[dict[Level, str]] = {"high": "error", "medium": "warning", "low": "note"}
_RULE_LEVELS: Final = {"critical": "error", "high": "error", "medium": "warning", "low": "note"}
_SEVERITIES: Final = {"critical": "9.5", "high": "8.0", "medium": "5.0", "low": "2.0"}
"""The `security-severity` of each severity: the middle of the range that GitHub gives that name."""
_RANKS: Final = (100.0, 90.0, 50.0, 0.0)
"""A result's `rank` by `rank_of`: the higher, the more urgent (3.27.25)."""

_PROPERTIES: Final = (
    "author",
    "commit",
    "confidence",
    "container_path",
    "date",
    "decode_path",
    "email",
    "object_id",
    "occurrence_id",
    "preview",
    "role",
    "secret_hash",
    "target",
    "unreachable",
    "validation",
)


def relative_uri(path: str) -> str:
    r"""Encode a path as a relative URI reference: UTF-8, with all but unreserved characters and `/` percent-encoded.

    A Finding shows a byte that is not UTF-8 as `\xNN`, and that form is kept (`%5CxNN`), because it cannot be
    distinguished from a name that is really spelled that way.

    >>> relative_uri("a dir/[red]:1.py")
    'a%20dir/%5Bred%5D%3A1.py'
    """
    uri = quote(utf8(path), safe="/")
    # Two leading slashes would make the first folder a host name.
    return "/%2F" + uri[2:] if uri.startswith("//") else uri


def _rules(findings: Iterable[Finding]) -> list[dict[str, Any]]:
    """Return one descriptor per rule, sorted by id. Each depends only on its rule, so it is equal in every run."""
    rules = []
    for rule_id, group in groupby(sorted(findings, key=_ALERT_RULE), key=_ALERT_RULE):
        finding = next(group)
        description = (finding.description or rule_id)[:DESCRIPTION_CHARS_MAX]
        tags = ["security", *sorted(set(finding.tags) - {"security"})]
        rules.append(
            {
                "id": rule_id,
                "shortDescription": {"text": description},
                "fullDescription": {"text": description},
                "help": {"text": f"{description.rstrip('.')}. {ADVICE}"},
                "defaultConfiguration": {"level": _RULE_LEVELS[finding.severity]},
                "properties": {"tags": tags[:TAGS_MAX], "security-severity": _SEVERITIES[finding.severity]},
            }
        )
    return rules


def _result(finding: Finding, rule_index: int, path: str) -> dict[str, Any]:
    # The message holds a verdict, the rule's text and a commit id: nothing from scanned content or a provider.
    message = f"{(finding.description or finding.rule_id).rstrip('.')} (rule {finding.rule_id})"
    if finding.commit:
        message += f", first in commit {finding.commit}"
    if finding.unreachable:
        message += ", in an object that no ref leads to"
    start, end = finding.characters
    location: dict[str, Any] = {
        "physicalLocation": {
            "artifactLocation": {"uri": relative_uri(path), "uriBaseId": ROOT},
            "region": {
                "startLine": finding.line,
                "startColumn": start,
                "endLine": finding.end_line,
                "endColumn": end,
            },
        }
    }
    if finding.container_path:
        name = "!".join(finding.container_path)
        location["logicalLocations"] = [{"fullyQualifiedName": name, "kind": "archiveMember"}]
    if finding.location:
        location.setdefault("logicalLocations", []).append({"name": finding.location, "kind": "element"})
    record = finding.to_record()
    names = [name for name in _PROPERTIES if record[name] not in ("", []) and record[name] is not False]
    names += [name for name in ("link", *Liveness._fields) if record.get(name)]
    return {
        "ruleId": finding.alert_rule_id,
        "ruleIndex": rule_index,
        "level": _LEVELS[finding.level],
        "message": {"text": _plain(with_verdict(finding, message))},
        "locations": [location],
        "partialFingerprints": {
            FINGERPRINT: finding.finding_id,
            "primaryLocationLineHash": f"{finding.secret_hash[:16]}:1",
        },
        "properties": {name: record[name] for name in names},
    }


def _plain(text: str) -> str:
    """Escape `text` for a SARIF message, where `{0}` is a placeholder (3.11.5) and `[text](address)` a link (3.11.6).

    Braces are doubled, as the standard says. Brackets outside links are not escaped, so a space breaks up any link.
    """
    return visible(text).replace("{", "{{").replace("}", "}}").replace("](", "] (")


class SarifReporter(CollectingReporter):
    """Writes one run with sorted results, one per line. `executionSuccessful` is false if the scan has losses."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the SARIF log, one result at a time."""
        layout = Layout({*summary.targets, *(finding.target for finding in findings)})
        results = live_first(foremost(findings, summary, self._options))
        # Rank all results or none: a result without a rank would sort after the revoked ones.
        ranked = any(finding.liveness for finding in findings)
        head = self._head(results, summary, layout, len(findings) - len(results))
        rule_indexes = {rule["id"]: index for index, rule in enumerate(head["tool"]["driver"]["rules"])}
        yield b'{"$schema":' + json_utf8(SCHEMA_URI) + b',"version":"2.1.0","runs":[\n'
        # The results are the long part: they follow the rest of the run one by one, inside its closing brace.
        yield json_utf8(head)[:-1] + b',\n"results":['
        for index, finding in enumerate(results):
            result = _result(finding, rule_indexes[finding.alert_rule_id], layout.path(finding))
            if ranked:
                result["rank"] = _RANKS[rank_of(finding)]
            yield (b",\n" if index else b"\n") + json_utf8(result)
        yield (b"\n" if results else b"") + b"]}\n]}\n"

    def _head(self, results: list[Finding], summary: Summary, layout: Layout, left_out: int) -> dict[str, Any]:
        """Return the `run` object without its results."""
        record = summary.to_record()
        told = [(kind, "error", text) for kind, text in losses_told(summary)]
        told += [(kind, "note", text) for kind, text in sentences(summary.notes, left_out)]
        kinds = {kind: index for index, kind in enumerate(dict.fromkeys(kind for kind, *_ in told))}
        driver: dict[str, Any] = {
            "name": "gossip",
            "rules": _rules(results),
            "notifications": [{"id": kind} for kind in kinds],
        }
        if record["version"]:
            driver["version"] = record["version"]
        notifications = [
            {"descriptor": {"id": kind, "index": kinds[kind]}, "level": level, "message": {"text": _plain(text)}}
            for kind, level, text in told
        ]
        head = {
            "tool": {"driver": driver},
            "invocations": [
                {
                    "executionSuccessful": record["status"] == "complete",
                    "toolExecutionNotifications": notifications,
                }
            ],
            "originalUriBaseIds": {ROOT: {"description": {"text": "The root of the repository that was scanned"}}},
            "columnKind": "unicodeCodePoints",
            "properties": {"summary": record},
        }
        if self._options.changes:
            # GitHub closes alerts that the next upload of their category lacks, and a change scan lacks the older ones.
            folders = sorted(layout.folder(target) for target in summary.targets)
            head["automationDetails"] = {"id": f"gossip/changes/{''.join(folders)}"}
        return head
