"""Reads the tables of a rule file: their known keys, their allowlists, and hints for likely mistakes."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import TYPE_CHECKING, Any, cast

from gossip.engine.rules.model import Allowlist, Condition, RegexTarget
from gossip.engine.tomltable import Table

if TYPE_CHECKING:
    from gossip.engine.rules.loading import Loading

_OLDER = {"entropies": "entropy", "file": "path", "files": "paths", "whitelist": "allowlist"}
"""Keys of gitleaks up to version 7, and their replacements."""
_OF_ALLOWLISTS = frozenset({"commits", "paths", "regexTarget", "regexes", "stopwords"})
_ID_LENGTH_MAX = 40
_ROOTED = re.compile(r"(?:\(\?[a-z]+\))?(?:\^\\?/|\^?\\?\./)")
"""Patterns that begin as `/src` or `./src`."""
TOP_KEYS = frozenset(
    {
        "allowlist",
        "allowlists",
        "betterleaksMinVersion",
        "description",
        "extend",
        "filter",
        "minVersion",
        "prefilter",
        "rules",
        "title",
    }
)
RULE_KEYS = frozenset(
    {
        "allowlist",
        "allowlists",
        "analyze",
        "assignment",
        "charClass",
        "components",
        "confidence",
        "confirmAny",
        "context",
        "counterexamples",
        "description",
        "entropy",
        "entropyGate",
        "examples",
        "filter",
        "formerly",
        "id",
        "keywords",
        "live",
        "minConfidence",
        "mustContain",
        "path",
        "prefilter",
        "reader",
        "references",
        "regex",
        "required",
        "revoke",
        "scorer",
        "secretGroup",
        "severity",
        "skipReport",
        "specificity",
        "tags",
        "tokenEfficiency",
        "uuid",
        "validate",
        "validator",
        "valueGroup",
        "verbatim",
    }
)
ALLOWLIST_KEYS = frozenset(
    {"commits", "condition", "description", "paths", "regexTarget", "regexes", "stopwords", "targetRules"}
)
CONFIDENCES = {"low": 3, "medium": 5, "high": 8}
"""The numbers for the confidence levels that other tools give in words."""
_CONDITIONS = {"": "OR", "OR": "OR", "||": "OR", "AND": "AND", "&&": "AND"}


def hint(key: str, known: Collection[str]) -> str:
    """Return a hint to append to the message about an unknown key; empty if there is none."""
    if key in ("useDefault", "disabledRules"):
        return "; it belongs under [extend]"
    if key in ("filter", "prefilter"):
        return "; it belongs above the first table"
    if key in _OF_ALLOWLISTS:
        return f"; it belongs under {'[[rules.allowlists]]' if 'keywords' in known else '[[allowlists]]'}"
    from difflib import get_close_matches

    older = _OLDER.get(key.lower())
    near = [older] if older in known else get_close_matches(key, known, 1, 0.8)
    return f"; did you mean {near[0]}?" if near else ""


def id_hint(entry: dict[str, Any]) -> str:
    """Return a hint to append to the message about a rule without an id."""
    if entry and entry.keys() <= {"allowlist", "allowlists"}:
        return "; an allowlist for all rules is [[allowlists]]"
    words = re.findall(r"[a-z0-9]+", str(entry.get("description", "")).lower())
    made = "-".join(words)[:_ID_LENGTH_MAX].strip("-")
    return f', such as "{made}"' if made else ""


def path_hint(pattern: str) -> str:
    """Return the reason why a path pattern can never match, or an empty string."""
    if _ROOTED.match(pattern):
        return "paths begin as in src/app.py, without / or ./; give ^src/"
    if "\\\\" not in pattern:
        return ""
    # Few paths have a backslash, and importing the parser takes as long as loading a rule file.
    from gossip.engine.rules.anchors import mandatory
    from gossip.engine.rules.syntax.parser import UnsupportedSyntaxError, parse

    try:
        needed = mandatory(parse(pattern).node, least=1)
    except UnsupportedSyntaxError:
        return ""
    only = any(all(b"\\" in literal for literal in anchors.literals) for anchors in needed)
    return "paths have slashes on every system, as in src/app.py" if only else ""


class Reader(Table):
    """One table of a rule file."""

    def __init__(
        self, where: str, data: dict[str, Any], known: frozenset[str] | set[str], loading: Loading | None = None
    ) -> None:
        """Raises MisuseError for an unknown key. With `loading` it only warns, as other tools ignore such a key."""
        self._loading = loading
        super().__init__(where, data, known)

    def _unknown(self, key: str, known: frozenset[str] | set[str]) -> None:
        if self._loading is None:
            super()._unknown(key, known)
        else:
            self._loading.warnings.append(
                f"{self.where}: key {key}: not known, so it changes nothing{hint(key, known)}"
            )

    def confidence(self) -> int | None:
        """Read the key `confidence`, a number or a word; None if it is absent."""
        value = self.data.get("confidence")
        if isinstance(value, str):
            if value.lower() not in CONFIDENCES:
                raise self.unfit("confidence", "must be a whole number from 0 to 10, or low, medium or high")
            return CONFIDENCES[value.lower()]
        return None if value is None else self.whole("confidence", 0, 10)

    def allowlists(self, loading: Loading, *, shared: bool) -> tuple[Allowlist, ...]:
        """Read `[[allowlists]]`, or the older `[allowlist]`. Those that allow nothing are left out."""
        older, many = self.tables("allowlist"), self.tables("allowlists")
        if older and many:
            raise self.error("allowlist", "stands beside allowlists; keep one form")
        read = (self._allowlist(entry, index, loading, shared=shared) for index, entry in enumerate(older or many))
        return tuple(allowlist for allowlist in read if allowlist is not None)

    def _allowlist(self, entry: dict[str, Any], index: int, loading: Loading, *, shared: bool) -> Allowlist | None:
        known = ALLOWLIST_KEYS if shared else ALLOWLIST_KEYS - {"targetRules"}
        reader = Reader(f"{self.where}: allowlist {index + 1}", entry, known, loading)
        condition = _CONDITIONS.get(reader.text("condition").upper())
        if condition is None:
            raise reader.unfit("condition", "must be OR or AND")
        target = reader.text("regexTarget") or "secret"
        if target not in ("secret", "match", "line"):
            raise reader.unfit("regexTarget", "must be secret, match or line")
        allowlist = Allowlist(
            description=reader.text("description"),
            condition=cast("Condition", condition),
            commits=tuple(commit.strip().lower() for commit in reader.texts("commits", allow_empty=False)),
            paths=reader.texts("paths", allow_empty=False),
            regexes=reader.texts("regexes", allow_empty=False),
            regex_target=cast("RegexTarget", target),
            stopwords=tuple(word.lower() for word in reader.texts("stopwords", allow_empty=False)),
            target_rules=reader.texts("targetRules", allow_empty=False),
        )
        for path in allowlist.paths:
            if said := path_hint(path):
                loading.warnings.append(f"{reader.where}: key paths: {path!r} finds nothing: {said}")
        if not (allowlist.commits or allowlist.paths or allowlist.regexes or allowlist.stopwords):
            loading.warnings.append(
                f"{reader.where}: allows nothing: it has none of commits, paths, regexes, stopwords"
            )
            return None
        return allowlist
