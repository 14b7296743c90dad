"""JUnit XML, for the test tabs of CI systems: a finding is a failed test, and a loss is a test error.

The output follows from how those systems read it:

- GitLab keeps only one of the tests with the same class and name, and treats all characters except ASCII letters and
  digits as equal: `a_b.py` and `a/b.py` collide. Its table shows class, name and file.
  (docs.gitlab.com/ci/testing/unit_test_reports; gitlab, lib/gitlab/ci/reports/test_case.rb)
- Azure DevOps lists only names, and Jenkins groups by class. So the class is the rule, and the name is the location.
- GitLab shows the text of a failure or error, not its `message`. (gitlab, lib/gitlab/ci/parsers/test/junit.rb)
"""

from __future__ import annotations

import re
from collections import Counter
from html import escape
from itertools import groupby
from typing import TYPE_CHECKING, Final, NamedTuple

from gossip.connectors.report.base import CollectingReporter, foremost
from gossip.connectors.report.display import visible
from gossip.connectors.report.live import live_first, rank_of, told, with_verdict
from gossip.connectors.report.notes import sentences
from gossip.connectors.report.phrases import COMMIT_SHORT_CHARS
from gossip.connectors.report.places import Layout

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

_ALIKE: Final = re.compile("[^0-9A-Za-z]")


class _Case(NamedTuple):
    """One test. `kind` is `failure`, `error`, `skipped`, or empty where it passed."""

    classname: str
    name: str
    kind: str = ""
    message: str = ""
    type: str = ""
    text: str = ""
    """Body of the element, already escaped for XML."""
    place: tuple[tuple[str, object], ...] = ()
    """The attributes `file` and `line`, for a finding."""


def _safe(text: str) -> str:
    """Escape text for XML content and attributes. Line breaks and characters that XML 1.0 forbids become escapes."""
    return escape(visible(text))


def _attributes(**values: object) -> str:
    return "".join(f' {name}="{_safe(str(value))}"' for name, value in values.items())


def _element(name: str, text: str, /, **values: object) -> str:
    return f"<{name}{_attributes(**values)}>{text}</{name}>" if text else f"<{name}{_attributes(**values)}/>"


def _found(finding: Finding, path: str) -> _Case:
    details = (
        *told(finding.liveness),
        ("description", finding.description),
        ("preview", finding.preview),
        ("confidence", f"{finding.confidence} of 10"),
        ("role", finding.role),
        ("commit", finding.commit),
        ("author", f"{finding.author} <{finding.email}>" if finding.email else finding.author),
        ("date", finding.date),
        ("link", finding.link),
        ("unreachable", "no ref leads to this object" if finding.unreachable else ""),
        ("archive member", "!".join(finding.container_path)),
        ("in the document", finding.location),
        ("decoded from", ", ".join(finding.decode_path)),
        ("target", finding.target),
        ("finding id", finding.finding_id),
    )
    text = "".join(f"{name}: {_safe(value)}\n" for name, value in details if value)
    name = f"{'!'.join((path, *finding.container_path))}:{finding.line}:{finding.column}"
    if finding.commit:
        name += f"@{finding.commit[:COMMIT_SHORT_CHARS]}"
    place = ("file", path), ("line", finding.line)
    message = with_verdict(finding, finding.description)
    return _Case(finding.rule_id, name, "failure", message, finding.level, text, place)


def _lost(summary: Summary) -> Iterator[_Case]:
    record = summary.to_record()
    for kind, total in record["losses"].items():
        named = [loss for loss in record["losses_named"] if loss["kind"] == kind]
        for loss in named:
            why = loss["detail"] or kind
            yield _Case(kind, loss["where"], "error", why, kind, f"not scanned: {_safe(why)}")
        if total > len(named):
            message = f"{total - len(named)} more are counted but not named"
            yield _Case(kind, "not named", "error", message, kind, message)


class JunitReporter(CollectingReporter):
    """Writes one suite per rule, sorted, with one failed test per finding. A suite `losses` follows if the run is
    incomplete, and a suite `notes` of skipped tests if the summary has notes.

    A run without findings or losses has one passed test, because CI systems treat a report without tests as a broken
    job. Secrets are never included, even with `--show-secrets`, because other systems store and show these reports.
    """

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the document, one test at a time."""
        layout = Layout({*summary.targets, *(finding.target for finding in findings)})
        # The sorts are stable, so findings keep their documented order within a rule, except that live ones come first.
        shown = sorted(live_first(foremost(findings, summary, self._options)), key=lambda finding: finding.rule_id)
        by_rule = [list(group) for _, group in groupby(shown, key=lambda finding: finding.rule_id)]
        by_rule.sort(key=lambda group: rank_of(group[0]))
        suites = [(group[0].rule_id, [_found(finding, layout.path(finding)) for finding in group]) for group in by_rule]
        suites += [("losses", list(_lost(summary)))]
        if not findings and not summary.losses:
            suites += [("scan", [_Case("gossip", "no findings")])]
        notes = sentences(summary.notes, len(findings) - len(shown))
        suites += [("notes", [_Case("notes", kind, "skipped", text) for kind, text in notes])]
        suites = [(name, cases) for name, cases in suites if cases]
        totals = _counts(case for _, cases in suites for case in cases)
        head = _attributes(name="gossip", **totals, time=f"{summary.seconds:.3f}")
        yield f'<?xml version="1.0" encoding="UTF-8"?>\n<testsuites{head}>\n'.encode()
        taken: Counter[str] = Counter()
        for name, cases in suites:
            yield f"  <testsuite{_attributes(name=name, **_counts(cases))}>\n".encode()
            for case in cases:
                yield f"    {_test_element(case, taken)}\n".encode()
            yield b"  </testsuite>\n"
        yield b"</testsuites>\n"


def _counts(cases: Iterable[_Case]) -> dict[str, int]:
    kinds = [case.kind for case in cases]
    counts = {"tests": len(kinds), "failures": kinds.count("failure"), "errors": kinds.count("error")}
    return counts | ({"skipped": kinds.count("skipped")} if "skipped" in kinds else {})


def _key(classname: str, name: str) -> str:
    """Return the key by which GitLab distinguishes tests."""
    return _ALIKE.sub("-", visible(f"{classname}_{name}"))


def _test_element(case: _Case, taken: Counter[str]) -> str:
    """Return the XML element of a test. A number is appended to its name if that is already taken."""
    name = case.name
    first = key = _key(case.classname, name)
    while key in taken:
        taken[first] += 1
        name = f"{case.name} ({taken[first]})"
        key = _key(case.classname, name)
    taken[key] = 1
    said = {"message": case.message, "type": case.type}
    inner = _element(case.kind, case.text, **{k: v for k, v in said.items() if v}) if case.kind else ""
    return _element("testcase", inner, classname=case.classname, name=name, **dict(case.place))
