"""Text output: one detailed block per finding.

All scanned text passes through `visible`, so no escape sequence, line break or change of text direction in a path or an
author reaches the terminal.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from gossip.connectors.report.display import visible
from gossip.connectors.report.live import told
from gossip.connectors.report.places import location
from gossip.connectors.report.terminal import styled, use_color, wrapped

if TYPE_CHECKING:
    from gossip.connectors.report.base import Options, Output
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

COMMIT_SHORT_CHARS: Final = 12
_LEVEL_CHARS: Final = 8
_LABEL_CHARS: Final = 11


def _commit(finding: Finding) -> str:
    email = f"<{finding.email}>" if finding.email else ""
    return "  ".join(
        visible(part)
        for part in (finding.commit[:COMMIT_SHORT_CHARS], f"{finding.author} {email}".strip(), finding.date)
        if part
    )


def render_finding(finding: Finding, columns: int | None, *, color: bool, debug: bool) -> str:
    """One finding as a block that ends in an empty line. Paths and values stay in one line, to be copied."""
    rule = visible(finding.rule_id)
    text = styled(f"{finding.level.upper():<{_LEVEL_CHARS}}", finding.level, color=color)
    text += styled(rule, "bold", color=color)
    text += wrapped(f"  {visible(finding.description)}", columns, _LEVEL_CHARS, _LEVEL_CHARS + len(rule)) + "\n"
    rows = [
        ("at", location(finding)),
        ("in", visible(finding.location)),
        ("secret", visible(finding.preview)),
        # Only with --show-secrets; line breaks of keys are shown as escapes like everything else.
        ("value", visible(finding.secret or "")),
        ("decoded", visible(" > ".join(finding.decode_path))),
        ("commit", wrapped(_commit(finding), columns, _LABEL_CHARS, _LABEL_CHARS)),
        ("note", "unreachable: no ref leads to this object" if finding.unreachable else ""),
        ("checked", finding.validation if finding.validation in ("valid", "invalid") else ""),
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
    """Writes one block per secret and file as findings arrive, in scan order. It does not write the summary.

    Every version of a file in a history repeats the secret, so only the first occurrence is shown.
    """

    def __init__(self, output: Output, options: Options | None = None) -> None:
        self._output = output
        self._debug = options.debug if options else False
        self._shown: set[str] = set()
        color = options.color if options else None
        self._color = use_color(is_terminal=output.is_terminal) if color is None else color

    def finding(self, finding: Finding, /) -> None:
        """Write a block, unless one was already written for this secret and file."""
        name = f"{finding.finding_id} {finding.target}/{finding.shown_path}"
        if name in self._shown:
            return
        self._shown.add(name)
        self._output.write(render_finding(finding, self._output.columns, color=self._color, debug=self._debug).encode())
        self._output.flush()

    def close(self, _summary: Summary) -> None:
        """Move the file into place."""
        self._output.commit()

    def abort(self) -> None:
        """Discard the output; an existing file stays unchanged."""
        self._output.abort()
