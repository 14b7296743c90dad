"""Typed, strict reading of one TOML table. Every error names the place, the key and what would be right."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, cast

from gossip.engine.rules.hints import hint, path_hint
from gossip.engine.rules.model import Allowlist, Condition, RegexTarget
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.engine.rules.loading import Loading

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
"""What other tools say in words."""
_SHOWN_MAX = 60
_NUMBER = re.compile(r"[0-9]{1,9}(?:\.[0-9]{1,9})?")
_CONDITIONS = {"": "OR", "OR": "OR", "||": "OR", "AND": "AND", "&&": "AND"}


def plain_keys(data: dict[str, Any], known: frozenset[str] | set[str]) -> dict[str, Any]:
    """The same table with known keys as we spell them: gitleaks does not care for their case. Those of YAML may be
    numbers.
    """
    if data.keys() <= known:
        return data
    ours = {key.lower(): key for key in known - data.keys()}
    return {key if key in known else ours.get(str(key).lower(), str(key)): value for key, value in data.items()}


def _unquoted(value: object) -> object:
    """The number that a text spells out, as gitleaks reads it; else the value itself."""
    if isinstance(value, str) and _NUMBER.fullmatch(value):
        return float(value) if "." in value else int(value)
    return value


class Reader:
    """One table of a rule file. `where` starts every message."""

    def __init__(
        self, where: str, data: dict[str, Any], known: frozenset[str] | set[str], loading: Loading | None = None
    ) -> None:
        """Raises MisuseError for a key that is not known. With `loading`, as for tables that other tools read too, such
        a key is a warning: it changes nothing there either.
        """
        self.where = where
        self.data = plain_keys(data, known)
        for key in sorted(self.data.keys() - known):
            if loading is None:
                raise self.error(key, f"unknown key; known are {', '.join(sorted(known))}")
            loading.warnings.append(f"{where}: key {key}: not known, so it changes nothing{hint(key, known)}")

    def error(self, key: str, what: str) -> MisuseError:
        """The error for one key of this table."""
        return MisuseError(f"{self.where}: key {key}: {what}")

    def unfit(self, key: str, what: str) -> MisuseError:
        """The error for a value of one key, which it names."""
        said = repr(self.data.get(key))
        return self.error(key, f"{what}, not {said if len(said) <= _SHOWN_MAX else type(self.data[key]).__name__}")

    def text(self, key: str) -> str:
        """A string, empty if absent."""
        value = self.data.get(key, "")
        if not isinstance(value, str):
            raise self.error(key, f"must be a string, not {type(value).__name__}")
        return value

    def texts(self, key: str, *, allow_empty: bool = True) -> tuple[str, ...]:
        """A list of strings, empty if absent."""
        value = self.data.get(key, [])
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise self.unfit(key, "must be a list of strings")
        if not allow_empty and not all(value):
            raise self.error(key, "holds an empty string, which would hold everywhere")
        return tuple(value)

    def flag(self, key: str) -> bool:
        """A truth value, false if absent."""
        value = self.data.get(key, False)
        if not isinstance(value, bool):
            raise self.unfit(key, "must be true or false")
        return value

    def whole(self, key: str, least: int, most: int, *, default: int = 0) -> int:
        """A whole number within bounds."""
        value = _unquoted(self.data.get(key, default))
        if isinstance(value, bool) or not isinstance(value, int) or not least <= value <= most:
            raise self.unfit(key, f"must be a whole number from {least} to {most}")
        return value

    def number(self, key: str, least: float, most: float) -> float | None:
        """A number within bounds, None if absent or switched off."""
        value = _unquoted(self.data.get(key))
        if value is None or value is False:
            return None
        if isinstance(value, bool) or not isinstance(value, int | float) or not least <= value <= most:
            raise self.unfit(key, f"must be a number from {least} to {most}")
        return float(value)

    def confidence(self) -> int | None:
        """`confidence` as a number or a word, None if absent."""
        value = self.data.get("confidence")
        if isinstance(value, str):
            if value.lower() not in CONFIDENCES:
                raise self.unfit("confidence", "must be a whole number from 0 to 10, or low, medium or high")
            return CONFIDENCES[value.lower()]
        return None if value is None else self.whole("confidence", 0, 10)

    def choice(self, key: str, choices: tuple[str, ...], default: str) -> str:
        """One of some strings."""
        value = self.data.get(key, default)
        if value not in choices:
            raise self.unfit(key, f"must be one of {', '.join(choices)}")
        return str(value)

    def table(self, key: str) -> dict[str, Any]:
        """A sub-table."""
        value = self.data[key]
        if not isinstance(value, dict):
            raise self.error(key, "must be a table")
        return value

    def tables(self, key: str) -> list[dict[str, Any]]:
        """A list of sub-tables, empty if absent. `[key]` is one of them, or none if it is empty, as in gitleaks."""
        value = self.data.get(key, [])
        if isinstance(value, dict) and not (value and all(isinstance(item, dict) for item in value.values())):
            return [value] if value else []
        if not isinstance(value, list) or not all(isinstance(item, dict) for item in value):
            named = ", each with its id" if key == "rules" and isinstance(value, dict) else ""
            raise self.error(key, f"must be tables: [[{key}]]{named}")
        return value

    def allowlists(self, loading: Loading, *, shared: bool) -> tuple[Allowlist, ...]:
        """`[[allowlists]]`, or the older `[allowlist]`; those that allow nothing are left out."""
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
