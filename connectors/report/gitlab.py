"""GitLab's secret detection report, which a job uploads as `artifacts:reports:secret_detection`.

The output follows from how GitLab reads it:

- GitLab rejects a schema version newer than it knows and accepts older ones. This report is valid from 15.0 to 15.2 and
  declares 15.0. (gitlab-org/gitlab, issue 497405; gitlab-security_report_schemas on rubygems.org)
- It identifies a vulnerability by value and file if there is a `rule_value` signature, else by rule and line.
  (docs.gitlab.com, "Vulnerability deduplication process"; gitlab, lib/gitlab/ci/parsers/security/common.rb)
- Every location needs a commit. An id of zeros stands for the working files. (secret-detection-report-format.json)

The report never holds secrets or the text around them, even with `--show-secrets`.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final
from uuid import NAMESPACE_OID, uuid5

from gossip.connectors.report.base import ADVICE, CollectingReporter
from gossip.connectors.report.display import json_utf8, visible
from gossip.connectors.report.live import live_first, told, with_verdict
from gossip.connectors.report.notes import losses_told, sentences
from gossip.connectors.report.places import Layout

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

VERSION: Final = "15.0.7"
SCHEMA: Final = (
    "https://gitlab.com/gitlab-org/security-products/security-report-schemas"
    f"/-/raw/v{VERSION}/dist/secret-detection-report-format.json"
)
NAME_CHARS_MAX: Final = 255
NO_COMMIT: Final = "0000000"
_SEVERITIES: Final = ("low", "medium", "high", "critical")
_TIME: Final = "%Y-%m-%dT%H:%M:%S"


class GitlabReporter(CollectingReporter):
    """Writes one vulnerability per secret and file, sorted, at its latest occurrence; GitLab would keep only one."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the document, one vulnerability at a time."""
        layout = Layout({*summary.targets, *(finding.target for finding in findings)})
        last: dict[tuple[str, ...], Finding] = {}
        for finding in live_first(findings):
            key = (layout.path(finding), *finding.container_path, finding.alert_rule_id, finding.secret_hash)
            if key not in last or _when(finding) > _when(last[key]):
                last[key] = finding
        yield b'{"version":' + json_utf8(VERSION) + b',"schema":' + json_utf8(SCHEMA)
        yield b',\n"scan":' + json_utf8(_scan(summary)) + b',\n"vulnerabilities":['
        for index, (key, finding) in enumerate(last.items()):
            yield (b",\n" if index else b"\n") + json_utf8(_vulnerability(finding, key))
        yield (b"\n" if last else b"") + b"]}\n"


def _when(finding: Finding) -> float:
    """Return the commit time of an occurrence. Occurrences without a commit count as the newest."""
    if not finding.commit:
        return float("inf")
    try:
        return datetime.fromisoformat(finding.date).timestamp()
    except (ValueError, OverflowError):
        return 0


def _scan(summary: Summary) -> dict[str, Any]:
    end = datetime.now(UTC)
    program = {"id": "gossip", "name": "Gossip", "version": summary.version or "0", "vendor": {"name": "Gossip"}}
    messages = [("fatal" if kind == "interrupted" else "warn", text) for kind, text in losses_told(summary)]
    messages += [("info", text) for _, text in sentences(summary.notes)]
    return {
        "analyzer": program,
        "scanner": program,
        "type": "secret_detection",
        "start_time": (end - timedelta(seconds=summary.seconds)).strftime(_TIME),
        "end_time": end.strftime(_TIME),
        "status": "failure" if summary.losses else "success",
        "messages": [{"level": level, "value": visible(text)} for level, text in messages],
    }


def _vulnerability(finding: Finding, key: tuple[str, ...]) -> dict[str, Any]:
    # The same secret in the same file has one id, whatever else changes there.
    identity = str(uuid5(NAMESPACE_OID, "\0".join(map(visible, key))))
    path = visible(key[0])
    lines = {"start_line": finding.line, "end_line": finding.end_line}
    description = finding.description or finding.rule_id
    details = (
        ("preview", "Preview", finding.preview),
        ("role", "Role of the file", finding.role),
        ("member", "Archive member", "!".join(finding.container_path)),
        ("location", "In the document", finding.location),
        ("link", "Link", finding.link),
        ("decoded", "Decoded from", ", ".join(finding.decode_path)),
        *((label, label.capitalize(), text) for label, text in told(finding.liveness)),
    )
    # The rule gives the severity, and the finding's confidence level caps it.
    severity = min(finding.severity, finding.level if finding.level != "high" else "critical", key=_SEVERITIES.index)
    return {
        "id": identity,
        "category": "secret_detection",
        "name": visible(description)[:NAME_CHARS_MAX],
        "description": visible(with_verdict(finding, description)),
        "severity": severity.capitalize(),
        "solution": ADVICE,
        "identifiers": [
            {"type": "gossip_rule_id", "name": f"Gossip rule ID {finding.rule_id}", "value": finding.alert_rule_id}
        ],
        "location": {"file": path, **lines, "commit": _commit(finding)},
        "tracking": {
            "type": "source",
            "items": [{"file": path, **lines, "signatures": [{"algorithm": "rule_value", "value": identity}]}],
        },
        "details": {
            name: {"name": title, "type": "text", "value": visible(text)} for name, title, text in details if text
        },
    }


def _commit(finding: Finding) -> dict[str, str]:
    known = {"sha": finding.commit or NO_COMMIT, "author": visible(finding.author), "date": visible(finding.date)}
    return {name: text for name, text in known.items() if text}
