"""Translates other scanners' command lines to `gossip scan`. Options with no equivalent are refused with advice.

The names come from gitleaks 8 (`cmd/*.go`), trufflehog 3 (`main.go`) and detect-secrets 1 (`core/usage/*.py`).
"""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Iterator, Mapping
from types import MappingProxyType

from gossip.flows.process.stdio import say
from gossip.schemas import lazy
from gossip.schemas.errors import MisuseError

Pair = tuple[str, str | None]
"""An option and its value (None for a flag). A target is the value of the option with the empty name."""


def _per_word(table: Mapping[str, str]) -> Mapping[str, str]:
    """Expand a table whose keys are space-separated words into one with a key per word."""
    return MappingProxyType({word: value for words, value in table.items() for word in words.split()})


_SCANS = _per_word({"detect git": "", "dir directory file filesystem": "--no-git", "protect": "--staged", "stdin": "-"})
"""Commands that translate to `gossip scan`, each with the argument that it adds."""
_COMMAND_ADVICE = _per_word(
    {
        "audit": "`gossip scan . --state ~/.gossip` keeps findings, and `gossip findings --state ~/.gossip` lists them",
        "docker": "use `gossip scan oci://REGISTRY/IMAGE:TAG`, or `docker save IMAGE | gossip scan -`",
        "gcs": "name the bucket: `gossip scan gs://BUCKET`",
        "github": "name the organisation: `gossip scan org://github.com/NAME`",
        "gitlab": "name the group: `gossip scan org://gitlab.com/NAME`",
        "s3": "name the bucket: `gossip scan s3://BUCKET`",
    }
)
_SWITCHES = _per_word(
    {
        "--redact --no-banner --no-update --no-verification --no-verify --fail --fail-on-scan-errors --bare": "",
        "--no-color --no-colour --pre-commit": "",
        "--all-files": "--no-git",
        "--ignore-gitleaks-allow": "--no-allow-comments",
        "--pipe": "-",
    }
)
"""Flags and their Gossip equivalents; empty if that is already Gossip's behaviour."""
_RENAMED = _per_word(
    {
        "-c": "--rules",
        "--concurrency --cores": "--jobs",
        "--report-format": "--format",
        "--report-path -r": "--output",
        "--since-commit": "--since",
        "-x": "--exclude-paths",
    }
)
_VALUED = frozenset(
    (*_RENAMED, "--source", "-s", "--directory", "--exit-code", "--log-opts", "--log-level", "-l", "--max-decode-depth")
) | {"--exclude-globs", "--max-target-megabytes"}
_REFUSED = _per_word(
    {
        "--only-verified --results": "--verify checks secrets and lists working ones first; with --state DIR, "
        "`gossip findings --live` lists that alone",
        "--baseline-path -b --gitleaks-ignore-path": "take the file over with `gossip baseline import FILE`, then scan "
        "with --baseline .gossip-baseline",
        "--exclude-lines --exclude-secrets": "put the expression into an allowlist in a file for --rules",
        "--exclude-files": "use --exclude GLOB, or put the regular expression into a file for --exclude-paths",
        "--include-paths": "use --include GLOB for each pattern, written as in .gitignore",
        "--include-detectors --exclude-detectors --disable-plugin": "use --enable-rule or --disable-rule, with names "
        "of `gossip rules list`",
        "--max-depth": "--since HEAD~N scans what the last N commits add",
        "--max-archive-depth": "leave it out: archives are read within fixed limits, and what is beyond them is named",
    }
)
_FOREIGN = frozenset((*_SWITCHES, *_VALUED, *_REFUSED))
_HIDDEN = frozenset({"--storage-option", "--kafka-option"})
_RANGE = lazy.regex(r"([^\s-]\S*?)\.\.(?:HEAD)?")


def translated(args: list[str]) -> list[str]:
    """Return the arguments for `gossip`; another scanner's are translated and echoed. Raises MisuseError."""
    # trufflehog also accepts flags before its command.
    at = next((n for n, word in enumerate(args) if word not in {*_SWITCHES, "--json", "-v"}), 0)
    name, rest = "".join(args[at : at + 1]), args[:at] + args[at + 1 :]
    if name in {"version", "help"}:
        return [*rest, f"--{name}"]
    if name in _COMMAND_ADVICE:
        raise MisuseError(f"{name} is no command here; {_COMMAND_ADVICE[name]}")
    if name not in _SCANS and (name != "scan" or _FOREIGN.isdisjoint(word.partition("=")[0] for word in rest)):
        return args
    given = list(_parse(rest))
    names = {option for option, _ in given}
    if name == "scan" and _FOREIGN.isdisjoint(names):
        return args  # the word was the value of an option, or a target
    if (name == "protect" or "--pre-commit" in names) and names.isdisjoint({"--staged", "--help", "-h"}):
        raise MisuseError(
            "changes that are not staged are not scanned by themselves; `gossip scan --staged` scans those that are, "
            "`gossip scan --no-history` the tracked files"
        )
    if names >= {"--redact", "--show-secrets"}:
        raise MisuseError("--redact and --show-secrets exclude each other")
    if names & {"--no-color", "--no-colour"}:
        os.environ["NO_COLOR"] = "1"
    ours = [_switch(_SCANS.get(name, "")), *(one for pair in given for one in _equivalents(*pair))]
    # A repeated pattern is kept, because it may undo a negated one.
    pairs = [
        one for at, one in enumerate(ours) if one and (one[0] in {"--exclude", "--include"} or one not in ours[:at])
    ]
    if name != "scan" or names & {"--report-path", "-r"}:
        pairs = _one_report(pairs)
    if names.isdisjoint({"-q", "--quiet"}):
        say(f"gossip: running {_shown(pairs)}\n")
    return _words(pairs)


def _parse(args: list[str]) -> Iterator[Pair]:
    """Parse Gossip's and foreign options, and targets. Raises MisuseError for an option with no equivalent."""
    from gossip.flows.cli.scan import scan

    flags = {word: getattr(param, "is_flag", True) for param in scan.params for word in param.opts}
    flags |= dict.fromkeys((word for param in scan.params for word in (*param.secondary_opts, "-h", "--help")), True)
    flags |= dict.fromkeys(_SWITCHES, True) | dict.fromkeys(_VALUED, False)
    left = deque(args)
    while left:
        word = left.popleft()
        option, equals, value = word.partition("=")
        if word == "--":
            yield from (("", target) for target in left)
            return
        if word == "-" or not word.startswith("-"):
            yield "", word
        elif word == "-j" and not (left and left[0].isdecimal()):
            yield "--json", None  # trufflehog's
        elif option not in flags and word[:2] in flags:
            left.extendleft((f"-{word[2:]}" if flags[word[:2]] else word[2:], word[:2]))
        elif option not in flags:
            raise MisuseError(f"{option}: {_REFUSED.get(option, 'no such option; see `gossip scan --help`')}")
        elif flags[option]:
            yield from () if value == "false" else ((option, None),)
        elif equals or left:
            yield option, value if equals else left.popleft()
        else:
            raise MisuseError(f"{option}: needs a value")


def _switch(word: str) -> Pair | None:
    return ("", word) if word == "-" else (word, None) if word else None


def _equivalents(option: str, value: str | None) -> list[Pair | None]:
    """Return the options of Gossip that stand for one option."""
    if option == "--exclude-globs":
        return [("--exclude", _from_pathspec(glob)) for glob in (value or "").split(",")]
    if option == "--max-target-megabytes":
        return [] if value == "0" else [("--max-file-size", f"{value}MB")]
    return [_equivalent(option, value)]


def _from_pathspec(glob: str) -> str:
    """Rewrite a glob that trufflehog passes to `git log`, where it starts at the root and `*` matches slashes too.

    >>> [_from_pathspec(glob) for glob in ("*.md", "vendor", "docs/*.md", "*/test/*")]
    ['*.md', '/vendor', 'docs/**/*.md', '**/*/test/**/*']
    """
    if "/" not in glob.rstrip("/"):
        return glob if glob[:1] in ("", "*") else f"/{glob}"
    return "/".join(f"**/{part}" if part.startswith("*") and part != "**" else part for part in glob.split("/"))


def _equivalent(option: str, value: str | None) -> Pair | None:
    """Return Gossip's form of an option, or None if none is needed. Raises MisuseError for an unsupported value."""
    if value is None:
        return _switch(_SWITCHES.get(option, option))
    if option in {"", "--source", "-s", "--directory"}:
        return "", value.removeprefix("file://")
    if option in {"--log-level", "-l"} or (option, value) in {("--exit-code", "1"), ("--log-opts", "--all")}:
        return None
    if option == "--exit-code":
        if value != "0":
            raise MisuseError("--exit-code: findings end a scan with 1, and nothing else does; --exit-zero makes it 0")
        return "--exit-zero", None
    if option == "--log-opts":
        commits = _RANGE.fullmatch(value)
        if commits is None or commits[1].endswith("."):
            raise MisuseError("--log-opts: choose commits with --since BASE (for BASE..HEAD), --branch or --ref")
        return "--since", commits[1]
    if option == "--max-decode-depth":
        return ("--decode", "off") if value == "0" else ("--decode-depth", value)
    return {**_RENAMED, "-f": "--format"}.get(option, option), value


def _one_report(pairs: list[Pair]) -> list[Pair]:
    """Reconcile --format with --output: gitleaks applies the format to the report file, Gossip to stdout.

    Raises MisuseError if the file's extension implies another format.
    """
    from gossip.connectors.report.display import shell_line
    from gossip.connectors.report.formats import FORMATS

    fmt, path = (dict(pairs).get(option) or "" for option in ("--format", "--output"))
    if fmt not in FORMATS or not path:
        return pairs
    if path.lower().endswith(FORMATS[fmt].extensions):
        return [pair for pair in pairs if pair[0] != "--format"]
    printed = [pair for pair in pairs if pair[0] != "--output"]
    if path in {"-", "/dev/stdout"}:
        return printed
    raise MisuseError(f"a report has the format that its name tells; run `{_shown(printed)} > {shell_line(path)}`")


def _words(pairs: list[Pair]) -> list[str]:
    targets = [value or "" for option, value in pairs if not option] or [os.curdir]
    options = [word for pair in pairs if pair[0] for word in pair if word is not None]
    return ["scan", *(f"./{name}" if name.startswith("-") and name != "-" else name for name in targets), *options]


def _shown(pairs: list[Pair]) -> str:
    """Return the command line for display, without values that may hold credentials."""
    from gossip.flows.process.command_line import command

    words = _words([(option, "..." if option in _HIDDEN else value) for option, value in pairs])
    return command(*words)
