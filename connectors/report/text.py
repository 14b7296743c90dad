"""Text output: one detailed block for each secret and file.

All scanned text passes through `visible`, so no escape sequence, line break or change of text direction in a path or an
author reaches the terminal.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from gossip.connectors.report.base import Options
from gossip.connectors.report.display import shell_line, utf8, visible
from gossip.connectors.report.live import told
from gossip.connectors.report.merging import best_place, merged, shown_at
from gossip.connectors.report.phrases import COMMIT_SHORT_CHARS, FORMS, expiry, git_show
from gossip.connectors.report.places import location
from gossip.connectors.report.terminal import styled, use_color, wrapped
from gossip.connectors.report.today import PRESENCE, UNCOMMITTED, Today, by_file, by_secret, commit_time
from gossip.schemas.finding import EXPIRES

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gossip.connectors.report.base import Output
    from gossip.schemas.excerpts import Excerpt, SourceLines
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary

_LEVEL_CHARS: Final = 8
_LABEL_CHARS: Final = 11

Labelled = tuple[str, str]


def _commit(finding: Finding) -> str:
    email = f"<{finding.email}>" if finding.email else ""
    return "  ".join(
        visible(part)
        for part in (finding.commit[:COMMIT_SHORT_CHARS], f"{finding.author} {email}".strip(), finding.date)
        if part
    )


def render_finding(
    finding: Finding,
    columns: int | None,
    *,
    color: bool,
    debug: bool,
    excerpt: Excerpt | None = None,
    state: Sequence[Labelled] = (),
) -> str:
    """One finding as a block that ends in an empty line. Paths and values stay in one line, to be copied."""
    from gossip.connectors.report.cells import source_line  # a scan without findings need not load rich

    rule = visible(finding.rule_id)
    text = styled(f"{finding.level.upper():<{_LEVEL_CHARS}}", finding.level, color=color)
    text += styled(rule, "bold", color=color)
    text += wrapped(f"  {visible(finding.description)}", columns, _LEVEL_CHARS, _LEVEL_CHARS + len(rule)) + "\n"
    rows = [
        ("at", location(finding)),
        ("in", visible(finding.location)),
        ("role", finding.role),
        ("line", source_line(excerpt, columns, _LABEL_CHARS, finding.level, color=color) if excerpt else ""),
        ("secret", visible(finding.preview)),
        # Only with --show-secrets; line breaks of keys are shown as escapes like everything else.
        ("value", visible(finding.secret or "")),
        ("decoded", visible(" > ".join(finding.decode_path))),
        ("commit", wrapped(_commit(finding), columns, _LABEL_CHARS, _LABEL_CHARS)),
        *state,
        ("link", visible(finding.link)),
        ("note", "unreachable: no ref leads to this object" if finding.unreachable else ""),
        ("format", wrapped(FORMS.get(finding.validation, ""), columns, _LABEL_CHARS, _LABEL_CHARS)),
        ("expiry", expiry(dict(finding.facts).get(EXPIRES, ""), datetime.now(UTC))),
    ]
    for label, said in told(finding.liveness):
        lines = wrapped(visible(said), columns, _LABEL_CHARS, _LABEL_CHARS)
        verdict, colon, rest = lines.partition(":")
        rows.append((label, styled(verdict, verdict, color=color and label == "verdict") + colon + rest))
    if debug:
        rows += [
            ("score", f"{finding.confidence} of 10"),
            ("bytes", f"{finding.start} to {finding.end}"),
            ("object", visible(finding.object_id)),
            ("finding", visible(finding.finding_id)),
            ("place", visible(finding.occurrence_id)),
            ("rule", visible(finding.rule_fingerprint)),
        ]
    for label, value in rows:
        if value:
            text += styled(f"  {label}".ljust(_LABEL_CHARS), "dim", color=color) + f"{value}\n"
    return text + "\n"


class TextReporter:
    """Writes one block for each secret and file. It does not write the summary.

    Blocks with source lines wait for the end of the scan. Only then is it known which version of a file is today's, and
    which secrets must be masked. Others, such as those of a dataflow, are written as the findings arrive.
    """

    def __init__(self, output: Output, options: Options | None = None) -> None:
        self._output = output
        self._options = options = options or Options()
        self._shown: set[str] = set()
        self._waiting: list[Finding] = []
        self._color = use_color(is_terminal=output.is_terminal) if options.color is None else options.color

    def finding(self, finding: Finding, /) -> None:
        """Write a block, unless it has to wait, or one was already written for this secret and file."""
        name = f"{finding.secret_hash} {finding.target}/{finding.shown_path}"
        if self._options.lines is not None:
            self._waiting.append(finding)
        elif name not in self._shown:
            self._shown.add(name)
            self._output.write(self._block(finding))
            self._output.flush()

    def close(self, summary: Summary) -> None:
        """Write the blocks that have waited, and move the file into place."""
        if self._waiting and self._options.lines is not None:
            self._write_waiting(
                self._options.states(self._waiting, summary), self._options.lines(self._waiting, summary)
            )
        self._output.commit()

    def _write_waiting(self, states: Mapping[SecretKey, Today], lines: SourceLines) -> None:
        """Write the blocks by target and file, and those of a history oldest first."""
        secrets = by_secret(self._waiting)
        files = [file for name, places in secrets.items() for file in _files(places, states[name])]
        files.sort(key=lambda file: (file[0].target, file[0].path, file[0].object_id, file[0].sort_key()))
        blocks = [(one, lines(one.secret_place()), state) for one, state in files]
        for block in sorted(blocks, key=lambda each: (each[0].target, commit_time(each[0].date) or UNCOMMITTED)):
            self._output.write(self._block(*block))

    def abort(self) -> None:
        """Discard the output; an existing file stays unchanged."""
        self._output.abort()

    def _block(self, finding: Finding, excerpt: Excerpt | None = None, state: Sequence[Labelled] = ()) -> bytes:
        columns, debug = self._output.columns, self._options.debug
        return utf8(render_finding(finding, columns, color=self._color, debug=debug, excerpt=excerpt, state=state))


def _files(places: list[Finding], today: Today) -> Iterator[tuple[Finding, list[Labelled]]]:
    """Yield the place and the state of a secret in each of its files, with the commit that first had it there."""
    secret = merged(places)
    now = f", but now at {location(best_place(places, today.places))}" if today.places else ""
    for place, first in by_file(places, today.places):
        state = PRESENCE[today.presence]
        if place is not None:
            added = place._replace(commit=first.commit, author=first.author, email=first.email, date=first.date)
            yield shown_at(secret, added), [("state", state)]
        else:
            show = shell_line(*git_show(first.secret_place(), first.commit)[0]) if first.object_id else ""
            yield shown_at(secret, first), [("state", state + now), ("show", show)]
