"""`gossip hook`: scans what a commit or a push adds, and reports the result to its author.

No dataflow is built: the user is waiting, and one process finishes so small a scan before a second could start.
"""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.report.display import shell_line, visible
from gossip.engine.findings import display_path
from gossip.flows.hooks.options import HookOptions
from gossip.flows.hooks.scope import Scope, scope_of
from gossip.flows.hooks.text import HookReporter
from gossip.flows.process.stdio import say_compiling, tell
from gossip.flows.run.config import config_of
from gossip.flows.run.keys import tenant_key_of
from gossip.flows.run.scan import Scan
from gossip.flows.run.threshold import Threshold
from gossip.flows.settings.choosing import with_settings
from gossip.flows.settings.options import Configurable
from gossip.flows.targets.sources import open_source
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import options_of
from gossip.schemas.summary import EXIT_CLEAN, EXIT_FINDINGS
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import KnownSecrets

_BASELINE_OPTIONS = ("baseline", "tenant_key_file", *options_of(Configurable, "baseline"))
"""The options that a hook must pass on to `gossip baseline`, so that both find the same secrets."""


def run_hook(kind: str, arguments: tuple[str, ...], options: HookOptions, environment: Mapping[str, str]) -> int:
    """Run a hook's scan and return the exit code. Raises MisuseError and the errors of the scan."""
    scope = scope_of(kind, arguments, options, environment)
    if scope is None:
        return EXIT_CLEAN
    options = replace(
        options,
        baseline=_resolved(options.baseline, scope.root),
        rules=_required(options.rules, scope.root),
        exclude_paths=_required(options.exclude_paths, scope.root),
        tenant_key_file=_required(options.tenant_key_file, scope.root),
    )
    with with_settings(options, None if kind == "pre-receive" else scope.root, scope.base) as merged:
        return _judge(scope, merged)


def _judge(scope: Scope, options: HookOptions) -> int:
    config = _config(options, scope.target)
    known = _Suppressed(_baseline_secrets(options, config.tenant_key), scope.named)
    source = open_source(scope.target)  # a wrong revision is misuse, not a loss that an option could accept
    scan = Scan(config, sources=lambda _target: source, compiling=say_compiling)
    threshold = Threshold(options.fail_on, scan.rules.rules, pass_low=not options.report_only)
    reporter = HookReporter(threshold, scope.what, scope.stand, _baseline_advice(options, scope), scope.root)
    summary = scan.run(reporter, known)
    _remember(options)
    tell(reporter.text(summary, options))
    if options.report_only:
        return EXIT_CLEAN
    fails = threshold.reached
    if summary.losses and options.accept_incomplete:
        return EXIT_FINDINGS if fails else EXIT_CLEAN
    return summary.exit_code(exit_zero=not fails)


def _remember(options: HookOptions) -> None:
    """Let the early exit know that the settings were loaded without an error. It uses the default tenant key."""
    if options.settings and options.tenant_key_file is None:
        from gossip.flows.hooks.checked_settings import remember

        remember(options.settings)


def _baseline_advice(options: HookOptions, scope: Scope) -> str:
    """Advice on adding a finding to the baseline, if there is one. For a commit, it includes the command."""
    if not options.baseline:
        return ""
    shown = options.settings.files.shown(options.baseline) if options.settings else options.baseline
    advice = f", or add it to {visible(shown)}"
    if scope.what != "commit":
        return f"{advice}."
    from gossip.flows.hooks.script import script_options

    verb = "update" if os.path.lexists(options.baseline) else "create"
    cwd = os.path.normpath(os.path.join(scope.root, scope.stand))
    given = options.as_typed()
    words = script_options({name: getattr(given, name) for name in _BASELINE_OPTIONS}, cwd, given.typed)
    return f"{advice}:\n  {shell_line('gossip', 'baseline', verb, *words)}"


def _resolved(path: str | None, root: str) -> str | None:
    """The path, resolved against the worktree's root if it exists only there: the hook may have changed directory."""
    below = os.path.join(root, path or "")
    return os.path.relpath(below) if path and not os.path.lexists(path) and os.path.lexists(below) else path


def _required(path: str | None, root: str) -> str | None:
    """The resolved path of a file that the scan requires. Raises MisuseError if the worktree does not have it."""
    found = _resolved(path, root)
    if found is None or os.path.isabs(found) or os.path.lexists(found):
        return found
    shown = shell_line(found)
    raise MisuseError(
        f"{shown}: not here, and the hook needs it; if another branch has it: git checkout BRANCH -- {shown}"
    )


def _baseline_secrets(options: HookOptions, tenant_key: bytes) -> KnownSecrets | None:
    """The baseline's secrets, or None if this worktree or branch has no baseline file. Raises MisuseError."""
    path = options.baseline
    if path is None or not (os.path.lexists(path) or (os.path.isabs(path) and not options.is_supplied("baseline"))):
        return None
    from gossip.flows.run.baseline import known_secrets

    known = known_secrets(path)
    known.check_key(tenant_key)
    return known


def warm_up(options: HookOptions, root: str | None = None) -> None:
    """Compile the rules, with the settings in `root`, so that the first commit need not wait. Raises MisuseError."""
    with with_settings(options, root) as merged:
        Scan(_config(merged, Target("files", ".", ".")), compiling=say_compiling)


def _config(options: HookOptions, target: Target) -> ScanConfig:
    return config_of(options, target, tenant_key=tenant_key_of(options.tenant_key_file))


class _Suppressed:
    """A `KnownSecrets` that suppresses findings that are in the baseline or outside the named files."""

    def __init__(self, known: KnownSecrets | None, named: frozenset[str]) -> None:
        """`named` holds the paths of the files to report on; if it is empty, all files are included."""
        self._known = known
        self._named = {display_path(os.fsencode(path)) for path in named}

    def covers(self, finding: Finding) -> bool:
        """Whether the finding is suppressed."""
        if self._named and finding.path not in self._named:
            return True
        return self._known is not None and self._known.covers(finding)
