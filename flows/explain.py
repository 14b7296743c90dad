"""Implementation of `gossip explain`: runs one file through the steps of a scan and shows every candidate."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

import click

from gossip.connectors.disk.reading import open_file
from gossip.connectors.files.spellings import excludes_file
from gossip.connectors.report.display import json_utf8, visible
from gossip.connectors.report.explanations import LATER_REJECTIONS, gate_text
from gossip.engine.decode.content import Gap, Policy, Text, contents
from gossip.engine.detect.explain import Explainer, Explanation
from gossip.flows.run.config import scan_config
from gossip.flows.run.detector import detector_maker
from gossip.flows.settings.advice import settings_lines
from gossip.flows.settings.choosing import root_for, with_settings
from gossip.flows.settings.options import Configurable
from gossip.operators.selection import selection_of
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.protocols import Document, Skip

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet

TEXT_BYTES_MAX = 64 << 20
"""A text is explained in one piece. A larger one is truncated to this size, and the output says so."""
RULES_NAMED_MAX = 12
_PLACE = re.compile(r"(.+?):(\d+)(?::\d+)?")


@dataclass(slots=True)
class Explained:
    """The explanation of one text: a file, or something inside it."""

    container: tuple[str, ...]
    steps: tuple[str, ...]
    candidates: list[Explanation]
    keywords: dict[str, list[str]] = field(default_factory=dict)
    """If no pattern matches the requested line: the keywords on it, each with the ids of its rules."""
    cut: bool = False


def place_of(text: str) -> tuple[str, int | None]:
    """Parse `FILE`, `FILE:LINE` or `FILE:LINE:COLUMN` into (file, line). An existing file of that exact name wins."""
    if os.path.lexists(text):
        return text, None
    head, _, tail = text.rpartition(":")
    if tail.isdecimal() and os.path.lexists(head):
        return head, int(tail)
    found = _PLACE.fullmatch(text)
    return (found[1], int(found[2])) if found else (text, None)


def member_of(name: str) -> tuple[str, str]:
    """Split `FILE!MEMBER` into file and archive member (or ""). Raises MisuseError if there is no such file."""
    at = len(name)
    while at > 0:
        if os.path.lexists(name[:at]):
            return name[:at], name[at + 1 :]
        at = name.rfind("!", 0, at)
    raise MisuseError(f"{visible(name)}: no such file")


def run_explain(places: tuple[str, ...], options: Configurable, fmt: str) -> None:
    """Explain each location on stdout. Raises MisuseError if one cannot be read."""
    files = [place_of(place)[0] for place in places]
    with with_settings(options, root_for(files)) as merged:
        for line in settings_lines(merged, files):
            click.echo(line, err=True)
        _explain_places(places, merged, fmt)


def _explain_places(places: tuple[str, ...], detection: Detection, fmt: str) -> None:
    config = scan_config([os.curdir], **detection.detection(segment_bytes=2 * TEXT_BYTES_MAX))
    make, selection = detector_maker(config), selection_of(config)
    explainer = Explainer(lambda witness: make(witness=witness), None if fmt == "jsonl" else gate_text)
    detector, rule_set = explainer.detector, explainer.detector.rule_set
    for place in places:
        named, line = place_of(place)
        file, inside = member_of(named)
        met = not inside
        for explained in explain_file(explainer, rule_set, file, line):
            if inside and inside != "!".join(explained.container):
                continue
            met = True
            for text in _records(file, line, explained) if fmt == "jsonl" else _lines(file, line, explained):
                click.echo(text)
        if not met:
            raise MisuseError(f"{visible(file)}: contains no text file named {visible(inside)}")
        raw = os.fsencode(file)
        if excludes_file(selection, raw) or selection.oversized(os.path.getsize(raw)):
            click.echo(f"{visible(file)}: scans skip this file, because of the settings for paths or size", err=True)
        for number, pending in detector.path_findings(raw):
            if detector.place_rejects(number, pending, raw, ""):
                continue
            click.echo(f"{visible(file)}: {rule_set.rules[number].id} reports it by its path, whatever it holds")


def explain_file(explainer: Explainer, rule_set: RuleSet, file: str, line: int | None) -> Iterator[Explained]:
    """Explain every text in a file, or only the candidates on `line`. Raises MisuseError if it cannot be read."""
    raw = os.fsencode(file)
    path = raw.removeprefix(os.getcwdb() + b"/")  # as a scan of the working folder has it
    for opened in open_file(raw, raw, follow=True):
        if not isinstance(opened, Document):
            why = opened.reason if isinstance(opened, Skip) else opened.detail or opened.kind
            raise MisuseError(f"{visible(file)}: not scanned: {why}")
        name = os.path.basename(file)
        for item in contents(name, opened.chunks, Policy(), time.monotonic, opened.seekable):
            if isinstance(item, Text):
                yield _explained(explainer, rule_set, path, item, line)
            elif isinstance(item, Gap):
                inside = "!".join((file, *item.container))
                click.echo(f"{visible(inside)}: not scanned: {item.reason} {visible(item.detail)}".rstrip(), err=True)


def _explained(explainer: Explainer, rule_set: RuleSet, path: bytes, text: Text, line: int | None) -> Explained:
    data = bytearray()
    for chunk in text.chunks:
        data += chunk[: max(0, TEXT_BYTES_MAX - len(data))]
        cut = len(data) >= TEXT_BYTES_MAX
    whole = bytes(data)
    found = explainer.explain(whole, path, text.container)
    explained = Explained(text.container, text.steps, found, cut=bool(data) and cut)
    if line is not None:
        explained.candidates = [c for c in found if c.line <= line <= c.end_line]
        if not explained.candidates:
            explained.keywords = _keywords(rule_set, whole, line)
    return explained


def _keywords(rule_set: RuleSet, data: bytes, line: int) -> dict[str, list[str]]:
    """Return the keywords on a line, each with the ids of the rules that it triggers."""
    lines = data.split(b"\n", line)
    text = lines[line - 1].lower() if 0 < line <= len(lines) else b""
    found: dict[str, list[str]] = {}
    for rule in rule_set.rules:
        for keyword in rule.keywords:
            if keyword.lower().encode() in text:
                found.setdefault(keyword.lower(), []).append(rule.id)
    return dict(sorted(found.items()))


def _records(file: str, line: int | None, explained: Explained) -> Iterator[str]:
    for candidate in explained.candidates:
        record: dict[str, Any] = {"type": "candidate", "path": file, "container_path": list(explained.container)}
        fields = asdict(candidate)
        scored = candidate.scored
        fields |= {
            "decode_path": [*explained.steps, *candidate.decode_path],
            "gates": [gate._asdict() for gate in candidate.gates],
            "scored": None if scored is None else scored._asdict(),
        }
        for name in ("key", "pending"):
            del fields[name]
        yield json_utf8(record | fields).decode()
    if line is not None and not explained.candidates:
        none = {"type": "nothing", "path": file, "container_path": list(explained.container), "line": line}
        yield json_utf8(none | {"keywords": explained.keywords}).decode()


def _lines(file: str, line: int | None, explained: Explained) -> Iterator[str]:
    where = visible("!".join((file, *explained.container)))
    if explained.cut:
        yield f"{where}: only its first {TEXT_BYTES_MAX >> 20} MiB are explained"
    for candidate in explained.candidates:
        yield f"{where}:{candidate.line}:{candidate.column}  {candidate.rule}  {visible(candidate.preview)}"
        steps = (*explained.steps, *candidate.decode_path)
        if steps:
            yield f"  decoded   {' > '.join(steps)}"
        for gate in candidate.gates:
            text = LATER_REJECTIONS.get(gate.name, gate.measured)
            yield f"  {'passed  ' if gate.passed else 'rejected'}  {gate.name}: {text}"
        if candidate.rejected_by:
            yield f"  not a finding: rejected by the {candidate.rejected_by} check"
        else:
            if candidate.lowered:
                yield f"  lowered   {candidate.lowered}"
            yield f"  a finding, confidence {candidate.confidence} of 10"
        yield ""
    if not explained.candidates and (line is not None or not explained.container):
        yield f"{where}{f':{line}' if line is not None else ''}  no rule's pattern matches here"
        for keyword, ids in explained.keywords.items():
            more = f" and {len(ids) - RULES_NAMED_MAX} more" if len(ids) > RULES_NAMED_MAX else ""
            yield f"  rules tried because of the keyword {keyword!r}: {', '.join(ids[:RULES_NAMED_MAX])}{more}"
        yield ""
