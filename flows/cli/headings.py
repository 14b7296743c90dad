"""The headings under which the help and the manual page list commands and options."""

from __future__ import annotations

from types import MappingProxyType

import click

TASKS = MappingProxyType(
    {
        "Find secrets": "scan watch stream",
        "Keep secrets out of a repository": "init install-hook hook baseline",
        "Work with the findings that --state has saved": "findings verify report serve query",
        "Understand and test rules": "explain rules eval",
        "Maintain a state folder": "status targets unpark lake",
        "Set up your shell": "completion man",
    }
)

_EVERYDAY, _OTHER = "Everyday options", "Other options"
_FILES = ("Choosing files", "--exclude --include --exclude-paths --max-file-size --gitignore --ignored --targets")
_DETECTION = (
    "Rules and detection",
    (
        "--rules --enable-rule --disable-rule --min-confidence --allow-comments --messages "
        "--decode --decode-depth --archives --scan-binary"
    ),
)
_PERMITS = "--level --host --effect --endpoint --ca --rate"
_VERIFY = ("Checking whether secrets work (these need --verify)", f"--verify --verify-every {_PERMITS}")
_SERVICE = ("Running as a service", "--jobs --listen --metrics --log-format --quiet --debug")
_SAVED = ("Saved findings", "--state --no-state --mirrors-max --lake --storage-option --tenant-key-file")
_HOOK = (
    ("What the hook rejects", "--fail-on --baseline --report-only --whole-files --accept-incomplete"),
    _FILES,
    _DETECTION,
    ("Limits of a push", "--max-objects --max-mib"),
    (_OTHER, "--no-settings --tenant-key-file"),
)
_PAGE = (("The page", "--output --listen --token-file --target --label --owner --rules"), _SAVED)
_FILTERS = (
    "Filters",
    (
        "--level --status --live --liveness --secret --rule --target --label --owner --path --role --added-by --since "
        "--added-until"
    ),
)
_DECISION = (("The decision", "--reason --until --author --yes --dry-run"), _FILTERS, _SAVED)

HEADINGS = MappingProxyType(
    {
        "baseline": (
            (_EVERYDAY, "--baseline --reason --prune --history"),
            ("Reading SOURCE", "--kind --hmac-key-file"),
            _FILES,
            _DETECTION,
            (_OTHER, "--no-settings --tenant-key-file --jobs --quiet"),
        ),
        "eval": (
            ("What to measure", "--scan --findings --root --kind --rules --min-level --view"),
            ("Comparing with an earlier report", "--baseline --interval-waives --bootstrap"),
            ("Output", "--format --output"),
        ),
        "explain": (_DETECTION, (_OTHER, "--format --no-settings")),
        "findings": (
            _FILTERS,
            ("Output", "--group-by --all --limit --format --output --rules --exit-zero"),
            _SAVED,
        ),
        **{f"findings {name}": _DECISION for name in ("accept", "false", "fix", "reopen", "undo")},
        "hook": _HOOK,
        "install-hook": (("Installation", "--type --append --force --remove"), *_HOOK),
        "query": (("Output", "--format --output"), _SAVED),
        "report": _PAGE,
        "scan": (
            (_EVERYDAY, "--verbose --all --format --output --exclude --baseline --fail-on --quiet"),
            (
                "Git repositories",
                (
                    "--staged --since --history --no-git --branch --ref --exclude-ref --all-refs --whole-files "
                    "--messages --reachable-only --verify-packs"
                ),
            ),
            _FILES,
            _DETECTION,
            (
                "Output",
                "--json --role --show-secrets --pass-low --exit-zero --no-progress --notify --to --kafka-option",
            ),
            _VERIFY,
            _SAVED,
            ("Scanning on several machines", "--share --lease --same-paths"),
            (_OTHER, "--no-settings --settings-from --jobs --profile --debug"),
        ),
        "serve": _PAGE,
        "stream": (
            ("Input", "--from --once --field --group --start --window --kafka-option"),
            ("Output", "--to --forward --dead-letter --format --output --exit-zero"),
            _DETECTION,
            _SAVED,
            _SERVICE,
        ),
        "targets": (("Filters", "--target --label --health"), ("Output", "--format --output"), _SAVED),
        "targets expand": (("Output", "--format --output"),),
        "targets rename": (("The new name", "--merge"), _SAVED),
        "verify": (
            (_EVERYDAY, "--state --dry-run --again"),
            ("Choosing secrets", "--level --rule --target --secret"),
            ("Requests to providers", f"{_PERMITS} --rules"),
            ("Output", "--format --all --to --kafka-option --exit-zero --quiet --debug"),
            _SAVED,
        ),
        "watch": ((_EVERYDAY, "--state --format --output --notify"), _FILES, _VERIFY, _SAVED, _SERVICE),
    }
)
"""Command -> its headings with their flags. The first mention of a flag counts. Subcommands inherit their group's."""

UNGROUPED = "Options"


def sections(name: str, context: click.Context) -> dict[str, list[tuple[str, str]]]:
    """Return the help rows of a command's options by heading. Options without a heading come last."""
    command = context.command
    options = (one for one in command.get_params(context) if isinstance(one, click.Option))
    left = {one: row for one in options if (row := one.get_help_record(context))}
    by_flag = {flag: one for one in left for flag in one.opts}
    headings = HEADINGS.get(name) or HEADINGS.get(name.partition(" ")[0], ())
    found: dict[str, list[tuple[str, str]]] = {}
    for heading, flags in (*headings, (_OTHER, "--help")) if len(left) > 1 and headings else ():
        for flag in flags.split():
            if by_flag.get(flag) in left:
                found.setdefault(heading, []).append(left.pop(by_flag[flag]))
    return found | ({UNGROUPED: list(left.values())} if left else {})
