"""The output of a hook: the secrets found, their locations, and what to do about them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.report.display import role_told, shell_line, visible
from gossip.schemas.git_messages import is_message
from gossip.schemas.selection import OVERSIZED

if TYPE_CHECKING:
    from gossip.flows.hooks.options import HookOptions
    from gossip.flows.run.threshold import Threshold
    from gossip.schemas.finding import Finding, SecretKey
    from gossip.schemas.summary import Summary

SECRETS_SHOWN_MAX = 50
PLACES_SHOWN_MAX = 3
LOSSES_SHOWN_MAX = 10

_WHAT = {
    "commit": "what is staged",
    "push": "what is pushed",
    "head": "HEAD (scanned because the hook was not told which refs are pushed)",
    "received": "this push",
    "files": "these files",
    "commits": "these commits",
}
_REFUSED = {
    "commit": "nothing was committed",
    "push": "nothing was pushed",
    "head": "nothing was pushed",
    "received": "it was refused",
}
_REWRITE = "revoke it, and take it out of these commits (git rebase -i): a later commit does not remove it."
_REMOVE = {
    "commit": "take it out of the file, stage the file again, and revoke it if anybody else has seen it.",
    "files": "revoke it, and take it out of the file; if it was committed, the history keeps it.",
}
_ALLOW = "put a comment with gossip:allow on its line"
_REWORD = "revoke it, and reword the commit (git commit --amend, git rebase -i) or recreate the tag."
_ALLOW_IN_MESSAGE = "put gossip:allow on its line of the message"
_SAME_COMMIT = " in the same commit"
"""A comment added by a later commit does not apply to this one."""
_ELSE = ", or record it in a baseline (gossip init --baseline)."
_UNSEEN = "Check the unscanned content yourself. To allow it, give the hook the option --accept-incomplete."
_SKIP_PUSH = "git push --no-verify skips this check and all other checks."
_PASS = {
    "commit": "git commit --no-verify skips this check and all other checks.",
    "push": _SKIP_PUSH,
    "head": _SKIP_PUSH,
}


class HookReporter:
    """A `Reporter` that groups findings by secret."""

    def __init__(self, threshold: Threshold, what: str, stand: str = "", or_else: str = "", root: str = "") -> None:
        """`what`, `stand` and `root` come from the `Scope`. Paths are shown relative to `stand`, for editors.

        `or_else` is advice on allowing a finding through the baseline, if there is one. For a commit it ends in a
        command, to which the file names are appended.
        """
        self._what = what
        self._user_folder = stand
        self._or_else = or_else
        self._root = root
        self._secrets: dict[SecretKey, list[Finding]] = {}
        self._threshold = threshold

    def finding(self, finding: Finding, /) -> None:
        """Add a finding to the group of its secret."""
        self._secrets.setdefault(finding.secret_key, []).append(finding)
        self._threshold.add(finding)

    def close(self, summary: Summary) -> None:
        """Do nothing: the caller prints `text`."""

    def abort(self) -> None:
        """Do nothing: nothing was written."""

    def text(self, summary: Summary, options: HookOptions) -> str:
        """Return the hook's whole output, with line ends."""
        lines: list[str] = []
        incomplete = bool(summary.losses)
        unseen = incomplete and not options.accept_incomplete and not options.report_only
        refused = unseen or (self._threshold.reached and not options.report_only)
        secrets = [places for key, places in self._secrets.items() if key not in self._threshold.low]
        if secrets:
            count = len(secrets)
            noun = "secret" if count == 1 else "secrets"
            lines.append(f"gossip: {count:,} {noun} in {_WHAT[self._what]}{self._refusal(refused=refused)}")
            if count > 1:  # most refusals are for one secret, and need not load the modules for the order
                secrets.sort(key=self._order)
            for findings in secrets[:SECRETS_SHOWN_MAX]:
                lines += ["", *self._block(findings)]
            if count > SECRETS_SHOWN_MAX:
                lines += ["", f"  and {count - SECRETS_SHOWN_MAX:,} more"]
        if incomplete:
            head = f"gossip: {_WHAT[self._what]} could not be scanned in full"
            lines += [head + ("" if secrets else self._refusal(refused=refused)), *_losses(summary)]
        lines += _oversized(summary)
        advice = self._advice(secrets, unseen=unseen)
        if refused and self._what in _PASS:
            advice.append(_PASS[self._what])
        if secrets and not refused:
            below = f"all findings are below the fail-on level, which is {self._threshold.level}"
            advice.append(
                f"The hook let this pass, because {'it has --report-only' if options.report_only else below}."
            )
        if lines and options.settings:
            advice.append(options.settings.line)
        if advice:
            lines += ["", *advice]
        if self._threshold.low:
            lines.append(f"gossip: {self._threshold.low_line(self._place)}")
        return "".join(f"{line}\n" for line in lines)

    def _order(self, places: list[Finding]) -> tuple[object, ...]:
        """The secrets that cause the refusal come first, so that they are never among those left out."""
        from gossip.connectors.report.rows import row_of, urgency
        from gossip.connectors.report.today import Today

        return not any(map(self._threshold.fails, places)), urgency(row_of(places, Today("", ())))

    def _refusal(self, *, refused: bool) -> str:
        return f"; {_REFUSED[self._what]}" if refused and self._what in _REFUSED else ""

    def _advice(self, secrets: list[list[Finding]], *, unseen: bool) -> list[str]:
        """Return the lines of advice; with `unseen`, also on what could not be scanned."""
        found: list[str] = []
        if secrets:
            or_else = self._or_else or ("." if self._what == "received" else _ELSE)
            if self._or_else and self._what == "commit":
                files = dict.fromkeys(self._argument(places[0]) for places in secrets)
                or_else += f" -- {shell_line(*files)}"
            allow = _ALLOW if self._what in _REMOVE else _ALLOW + _SAME_COMMIT
            remove = _REMOVE.get(self._what, _REWRITE)
            if all(is_message(one.path) for places in secrets for one in places):
                remove, allow = _REWORD, _ALLOW_IN_MESSAGE
            found = [f"If it is real: {remove}", f"If it is not: {allow}{or_else}"]
        if unseen:
            found.append(_UNSEEN)
        return found

    def _block(self, findings: list[Finding]) -> list[str]:
        """Return the lines for one secret: its place with the best role, and a few others."""
        first = secret = findings[0]
        if len(findings) > 1:
            from gossip.connectors.report.merging import best_place, merged

            first, secret = best_place(findings), merged(findings)
        kind = ", ".join(filter(None, (visible(secret.rule_id), secret.level, role_told(first.role))))
        lines = [f"  {self._place(first)}  {kind}  {visible(first.preview)}".rstrip()]
        if first.commit:
            lines.append(f"    in commit {first.commit[:12]}, {visible(first.author)}, {visible(first.date[:10])}")
        _, *others = dict.fromkeys(map(self._place, (first, *findings)))
        lines += [f"    also {other}" for other in others[:PLACES_SHOWN_MAX]]
        if len(others) > PLACES_SHOWN_MAX:
            lines.append(f"    and in {len(others) - PLACES_SHOWN_MAX:,} more places")
        return lines

    def _path(self, finding: Finding) -> str:
        return (
            os.path.relpath(finding.path, self._user_folder)
            if finding.path and self._user_folder and not is_message(finding.path)
            else finding.shown_path
        )

    def _argument(self, finding: Finding) -> str:
        """Return a finding's path as a command takes it: with the bytes for which its `\\xNN` stand."""
        names = [os.fsdecode(raw) for raw in raw_paths(self._path(finding))]
        literal = os.path.lexists(os.path.join(self._root, self._user_folder, names[0]))
        return names[0] if literal else names[-1]

    def _place(self, finding: Finding) -> str:
        members = "".join(f"!{member}" for member in finding.container_path)
        inside = f" ({visible(finding.location)})" if finding.location else ""
        return f"{visible(self._path(finding) + members)}:{finding.line}:{finding.column}{inside}"


def _oversized(summary: Summary) -> list[str]:
    """Name the files that `--max-file-size` has left out."""
    named = summary.named(OVERSIZED)[:LOSSES_SHOWN_MAX]
    lines = [f"gossip: {visible(one.where)} was not scanned, because it exceeds max-file-size" for one in named]
    more = summary.skipped[OVERSIZED] - len(named)
    return [*lines, f"  and {more:,} more"] if more > 0 else lines


def _losses(summary: Summary) -> list[str]:
    named = summary.losses_named[:LOSSES_SHOWN_MAX]
    lines = [
        f"  {visible(f'{loss.kind}: {loss.where}' + (f': {loss.detail}' if loss.detail else ''))}" for loss in named
    ]
    total = sum(summary.losses.values())
    return [*lines, f"  and {total - len(named):,} more"] if total > len(named) else lines
