"""Detection settings, defined once for all commands and the library.

Each field defines a command-line option with its help text, a key in a watch's configuration file, and a keyword of
`Scanner` and `flow`. A field is part of the policy unless it has `in_policy=False`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any, Literal, get_args

from gossip.schemas.options import Option, option

DecodeMode = Literal["off", "anchors", "thorough"]
"""`off`: decode nothing; `anchors`: decode text that holds a rule's literal; `thorough`: decode all likely text."""

_FIRST_POLICY = ("decode", "decode_depth", "archives", "scan_binary", "reachable_only")
"""Fields in the policies of the first release. Existing states store their hash, so never change this."""
_READING = "reading=2"
"""Part of the policy. It changes when content is read that earlier versions passed over, so that states rescan it."""


@dataclass(frozen=True, kw_only=True, repr=False, eq=False)
class Detection:
    """The settings of detection. Options of commands, and `ScanConfig`, inherit them."""

    # The three options that select rules affect the policy through the hash of the selected rules.
    rules: str | None = option(
        None, "--rules --config", "Rule file, also of other tools; default: built in.", metavar="FILE", in_policy=False
    )
    enabled_rules: tuple[str, ...] = option(
        (),
        "--enable-rule",
        "Use only these rules: ID, tag:NAME or file:NAME.",
        metavar="RULE",
        also="baseline explain hook",
        in_policy=False,
    )
    disabled_rules: tuple[str, ...] = option(
        (),
        "--disable-rule",
        "Leave out these rules: ID, tag:NAME or file:NAME.",
        metavar="RULE",
        also="baseline explain hook",
        in_policy=False,
    )
    allow_comments: bool = option(
        True, "--allow-comments/--no-allow-comments", "Obey comments such as gossip:allow.", also="library"
    )
    decode: DecodeMode = option(
        "anchors",
        "--decode",
        "Decode base64 and other encodings never, where they hold a known prefix or keyword, or everywhere.",
        choices=get_args(DecodeMode),
        also="baseline explain library stream watch",
    )
    decode_depth: int | None = option(
        None,
        "--decode-depth",
        "Most nested encodings to decode; default: 5.",
        bounds=(1, 16),
        also="library stream watch",
    )
    archives: bool = option(
        True,
        "--archives/--no-archives",
        "Look into archives and files such as PDF, Office and SQLite.",
        also="baseline library stream watch",
    )
    scan_binary: bool = option(
        False,
        "--scan-binary",
        "Scan other binary content too, with its UTF-16 strings.",
        also="library watch",
    )
    messages: bool = option(
        True,
        "--messages/--no-messages",
        "Scan the messages and authors of Git commits and tags.",
        also="baseline hook library watch",
    )
    reachable_only: bool = option(
        False, "--reachable-only", "Leave out Git objects that no branch, tag or other ref leads to.", also=""
    )

    # `ScanConfig` adds the path options to the policy, with the order of the patterns and the content of the file.
    exclude: tuple[str, ...] = option(
        (),
        "--exclude",
        "Skip the paths that match this pattern, written as in .gitignore. Repeatable.",
        metavar="GLOB",
        also="baseline hook library watch",
        in_policy=False,
    )
    include: tuple[str, ...] = option(
        (),
        "--include",
        "Scan only the paths that match this pattern, written as in .gitignore. Repeatable.",
        metavar="GLOB",
        also="baseline hook library watch",
        in_policy=False,
    )
    exclude_paths: str | None = option(
        None,
        "--exclude-paths",
        "Skip the paths that match a regular expression in FILE, one per line, as in trufflehog.",
        metavar="FILE",
        also="baseline hook library watch",
        in_policy=False,
    )
    root_patterns: tuple[str, ...] = option(
        (),
        "--root-pattern",
        "A value of a path option that comes from the settings, and so matches only from the worktree's root.",
        hidden=True,
        also="",
        in_policy=False,
    )
    max_file_size: str | None = option(
        None,
        "--max-file-size",
        "Skip and name the files that are larger than this, such as 500KB or 10MiB.",
        metavar="SIZE",
        also="baseline hook library watch",
    )

    # These change what is shown, not what is stored.
    min_confidence: int = option(
        0,
        "--min-confidence",
        "Leave out findings below this confidence, 0 to 10.",
        bounds=(0, 10),
        also="baseline hook library stream watch",
        in_policy=False,
    )
    show_secrets: bool = option(
        False,
        "--show-secrets",
        "Put the secrets into the output. No other option does.",
        also="library",
        in_policy=False,
    )

    # These never change the findings.
    segment_bytes: int | None = option(
        None,
        "--segment-bytes",
        "Content handed to one database scan.",
        bounds=(None, None),
        hidden=True,
        also="",
        in_policy=False,
    )
    whole_blobs: bool = option(
        False, "--whole-blobs", "Scan every blob in full, not as a delta.", hidden=True, also="", in_policy=False
    )

    def detection(self, **changed: Any) -> dict[str, Any]:
        """Return the `Detection` fields, with `changed` applied, as keyword arguments for another subclass."""
        return {each.name: getattr(self, each.name) for each in fields(Detection)} | changed

    def policy_text(self) -> bytes:
        """Return the settings that, together with the rules, decide whether an earlier scan is still valid.

        Fields added after the first release are included only if set, so that a new field alone causes no rescan.
        """
        later = sorted(
            "=".join(words).lstrip("-")
            for name, one in DETECTION_OPTIONS.items()
            if one.in_policy and name not in _FIRST_POLICY
            for words in one.spelled(getattr(self, name))
        )
        return repr((*(getattr(self, name) for name in _FIRST_POLICY), _READING, *later)).encode()


DETECTION_OPTIONS: Mapping[str, Option] = {each.name: each.metadata[Option] for each in fields(Detection)}
"""Options by field name. A field that was not declared with `option` fails here, at import time."""
