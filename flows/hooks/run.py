"""What `gossip hook` does: a scan of what a commit or a push adds, and words for whoever made it.

No dataflow is built. A hook is waited for: what it scans is small, and one process has done it before a second one has
started.
"""

from __future__ import annotations

import os
import shlex
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.report.display import visible
from gossip.engine.findings import display_path
from gossip.flows.hooks.options import HookOptions
from gossip.flows.hooks.scope import Scope, scope_of
from gossip.flows.hooks.script import script_options
from gossip.flows.hooks.text import HookReporter
from gossip.flows.process.stdio import say_compiling, tell
from gossip.flows.run.config import scan_config
from gossip.flows.run.keys import tenant_key_of
from gossip.flows.run.scan import Scan
from gossip.flows.targets.sources import open_source
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import options_of
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import KnownSecrets

_DETECTING = ("baseline", "tenant_key_file", *options_of(Detection, "baseline"))
"""Options of a hook that `gossip baseline` has too, and needs to find the same."""


def run_hook(kind: str, arguments: tuple[str, ...], options: HookOptions, environment: Mapping[str, str]) -> int:
    """Scan what a hook is about and return the exit code. Raises MisuseError and what a scan raises."""
    scope = scope_of(kind, arguments, options, environment)
    if scope is None:
        return EXIT_CLEAN
    options = replace(
        options,
        baseline=_found(options.baseline, scope.root),
        rules=_needed(options.rules, scope.root),
        tenant_key_file=_needed(options.tenant_key_file, scope.root),
    )
    reporter = HookReporter(scope.what, scope.stand, _or_else(options, scope))
    config = _config(options, scope.target)
    known = _Considered(_known_to(options, config.tenant_key), scope.named)
    source = open_source(scope.target)  # a wrong revision is misuse, not a loss that an option could accept
    summary = Scan(config, sources=lambda _target: source, compiling=say_compiling).run(reporter, known)
    tell(reporter.text(summary, options.report_only, accept_incomplete=options.accept_incomplete))
    if options.report_only:
        return EXIT_CLEAN
    if summary.losses and options.accept_incomplete:
        return EXIT_FINDINGS if summary.findings else EXIT_CLEAN
    return summary.exit_code()


def _or_else(options: HookOptions, scope: Scope) -> str:
    """How a finding gets into the baseline, if there is one: of a commit in the making, by which command."""
    if not options.baseline:
        return ""
    said = f", or add it to {visible(options.baseline)}"
    if scope.what != "commit":
        return f"{said}."
    verb = "update" if os.path.lexists(options.baseline) else "create"
    stand = os.path.normpath(os.path.join(scope.root, scope.stand))
    words = script_options({name: getattr(options, name) for name in _DETECTING}, stand)
    return f"{said}:\n  {visible(shlex.join(['gossip', 'baseline', verb, *words]))}"


def _found(path: str | None, root: str) -> str | None:
    """A file of the worktree, named from its root: a hook may have gone into a folder since it was started there."""
    below = os.path.join(root, path or "")
    return os.path.relpath(below) if path and not os.path.lexists(path) and os.path.lexists(below) else path


def _needed(path: str | None, root: str) -> str | None:
    """The same of a file without which nothing is scanned. Raises MisuseError where the worktree has none."""
    found = _found(path, root)
    if found is None or os.path.isabs(found) or os.path.lexists(found):
        return found
    shown = visible(shlex.quote(found))
    raise MisuseError(
        f"{shown}: not here, and the hook needs it; if another branch has it: git checkout BRANCH -- {shown}"
    )


def _known_to(options: HookOptions, tenant_key: bytes) -> KnownSecrets | None:
    """The secrets of the baseline; none where this worktree, or this branch, has no such file. Raises MisuseError."""
    path = options.baseline
    if path is None or not (os.path.isabs(path) or os.path.lexists(path)):
        return None
    from gossip.flows.run.baseline import known_secrets

    known = known_secrets(path)
    known.check_key(tenant_key)
    return known


def warm_up(options: HookOptions) -> None:
    """Compile the rules now: the first commit does not wait for it. Raises MisuseError for rules that are wrong."""
    Scan(_config(options, Target("files", ".", ".")), compiling=say_compiling)


def _config(options: HookOptions, target: Target) -> ScanConfig:
    made = scan_config([os.curdir], tenant_key=tenant_key_of(options.tenant_key_file), **options.detection())
    return replace(made, targets=(target,))


class _Considered:
    """Secrets that a baseline knows, or that are in files nobody asked about. A `KnownSecrets`."""

    def __init__(self, known: KnownSecrets | None, named: frozenset[str]) -> None:
        """`named`: paths of the files that count; all do if there are none."""
        self._known = known
        self._named = {display_path(os.fsencode(path)) for path in named}

    def covers(self, finding: Finding) -> bool:
        """Whether a finding does not count."""
        if self._named and finding.path not in self._named:
            return True
        return self._known is not None and self._known.covers(finding)
