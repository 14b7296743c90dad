"""Loads rule files (TOML, a superset of the gitleaks v8 format)."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gossip.engine.rules import gates
from gossip.engine.rules.formats import betterleaks
from gossip.engine.rules.formats.detect import tables
from gossip.engine.rules.formats.gitleaks import known_ids
from gossip.engine.rules.live import live_table, with_check
from gossip.engine.rules.loading import Loading
from gossip.engine.rules.model import Allowlist, Rule, RuleSet
from gossip.engine.rules.selection import names, selected
from gossip.engine.rules.table import RULE_KEYS, TOP_KEYS, Reader, id_hint
from gossip.engine.structure.readers import READERS
from gossip.engine.tomltable import plain_keys
from gossip.engine.usertext import read_text
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.engine.live.model import Revoking

BUILTIN_DIR = Path(__file__).parent / "builtin"
EXTEND_DEPTH_MAX = 4
_REPLACED = {
    "assignment": "assignment",
    "charClass": "char_class",
    "confidence": "confidence",
    "confirmAny": "confirm_any",
    "components": "components",
    "context": "context",
    "counterexamples": "counterexamples",
    "description": "description",
    "entropy": "entropy",
    "entropyGate": "entropy_gate",
    "examples": "examples",
    "formerly": "formerly",
    "live": "live",
    "minConfidence": "min_confidence",
    "mustContain": "must_contain",
    "path": "path",
    "reader": "reader",
    "references": "references",
    "regex": "regex",
    "required": "components",
    "scorer": "scorer",
    "secretGroup": "secret_group",
    "severity": "severity",
    "skipReport": "skip_report",
    "uuid": "uuid",
    "validator": "validator",
    "valueGroup": "secret_group",
    "verbatim": "verbatim",
}
"""Keys with which a rule replaces what it inherits, and the fields that they fill."""


def load_builtin() -> RuleSet:
    """The rules that ship with Gossip, families in name order."""
    return _builtin(Loading())


def _builtin(loading: Loading) -> RuleSet:
    loading.defaults = True
    if loading.builtin is not None:
        kept = loading.builtin()
        loading.known.update(rule.id for rule in kept.rules)
        loading.renamed |= {name: rule.id for rule in kept.rules for name in rule.formerly}
        return kept
    families = [_load(path, 0, loading) for path in sorted(BUILTIN_DIR.glob("*.toml"))]
    rules = [rule for family in families for rule in family.rules]
    shared = tuple(allowlist for family in families for allowlist in family.allowlists)
    return RuleSet(_unique(rules, "the built-in rules"), shared)


def load_file(path: Path, loading: Loading | None = None) -> RuleSet:
    """Return the rules of one file, including those of the files that it extends.

    Raises MisuseError that names file, rule and key for anything that is not understood. If `loading` collects
    problems, a faulty rule is recorded there and left out.
    """
    loading = loading or Loading()
    found = _load(path, 0, loading)
    if not found.rules and not loading.problems:
        instead = "add [[rules]], or [extend] with useDefault = true"
        raise MisuseError(f"rule file {path}: holds no rule, so nothing would be found; {instead}")
    # Only now are all ids known: an allowlist of an extended file may target the rules of another file.
    shared, unknown = [], set[str]()
    for allowlist in found.allowlists:
        ids, absent = known_ids([loading.renamed.get(name, name) for name in allowlist.target_rules], loading.known)
        unknown.update(absent)
        if ids or not absent:  # else it is for rules that are not here
            shared.append(replace(allowlist, target_rules=ids))
    if unknown:
        said = f"no such rule, so nothing is allowed for it: {', '.join(sorted(unknown))}"
        loading.warnings.append(f"{path}: key targetRules: {said}")
    return replace(found, allowlists=tuple(shared), warnings=tuple(dict.fromkeys(loading.warnings)))


def advice(
    path: Path | None = None, builtin: Callable[[], RuleSet] = load_builtin
) -> tuple[dict[str, tuple[str, ...]], dict[str, Revoking | None]]:
    """Return, by rule id, the references on rotating each secret, and the `revoke` entry of each rule with a check.

    Without `path`, the built-in rules are used.
    """
    from gossip.engine.live.form import check_of

    rules = (builtin() if path is None else load_file(path, Loading(builtin=builtin))).rules
    revocations = {rule.id: check_of(rule.live).revoking for rule in rules if rule.live}
    return {rule.id: rule.references for rule in rules}, revocations


def load_selected(
    path: Path | None,
    enabled: tuple[str, ...] = (),
    disabled: tuple[str, ...] = (),
    builtin: Callable[[], RuleSet] = load_builtin,
    *,
    checks: bool = True,
) -> RuleSet:
    """The rules of a file (None: the built-in ones) that are enabled (all, if none is named) and not disabled.

    Each selector is `ID`, `tag:NAME` or `file:NAME`. Raises MisuseError as `load_file` does, and for a selector that
    names no rule. Rules whose id is disabled need not be understood. `checks`: as in `Loading`.
    """
    loading = Loading(left_out=frozenset(disabled), builtin=builtin, checks=checks)
    whole = load_file(path, loading) if path is not None else builtin()
    return selected(whole, enabled, disabled, loading.known)


def extended_path(path: str) -> str:
    """Return the path that a rule file extends, as it is written there, or "". Raises MisuseError."""
    loading = Loading(problems=[], checks=False)
    top = Reader(path, tables(read_text(path, what="rule file"), path, loading), TOP_KEYS, loading)
    return _extend_table(top, loading).text("path") if "extend" in top.data else ""


def _extend_table(top: Reader, loading: Loading) -> Reader:
    return Reader(f"{top.where}: [extend]", top.table("extend"), {"useDefault", "path", "disabledRules"}, loading)


def _load(path: Path, depth: int, loading: Loading) -> RuleSet:
    """Load one file and those that it extends, without the final checks of `load_file`."""
    text = read_text(path, what="rule file")
    return _rule_set(tables(text, str(path), loading), path, depth, loading)


def _rule_set(data: dict[str, Any], path: Path, depth: int, loading: Loading) -> RuleSet:
    top = Reader(str(path), data, TOP_KEYS, loading)
    for key in ("title", "description", "minVersion", "betterleaksMinVersion"):
        top.text(key)
    entries = [plain_keys(entry, RULE_KEYS) for entry in top.tables("rules")]
    base = _base(top, path, depth, loading)
    alone = not entries and "extend" not in top.data and not depth and path.parent != BUILTIN_DIR
    if alone and any(isinstance(value, dict | list) for value in top.data.values()):
        loading.warnings.append(f"{path}: has neither rules nor [extend]; the built-in rules are used")
        base = _builtin(loading)
    inherited = frozenset(rule.id for rule in base.rules)
    for entry in entries:
        if loading.renamed.get(str(entry.get("id"))) in inherited:
            entry["id"] = loading.renamed[entry["id"]]
    shared = base.allowlists + _for_counterparts(entries, inherited, path, loading)
    read = loading.each(
        lambda entry, n: (entry, _rule(entry, str(path), n, inherited, loading)),
        ((entry, n) for n, entry in enumerate(entries) if entry),
    )
    merged = {rule.id: rule for rule in base.rules}
    seen: set[str] = set()
    for entry, rule in read:
        if rule.id in seen:
            loading.warnings.append(f"{path}: rule {rule.id!r}: the id is used twice; only the last one counts")
        seen.add(rule.id)
        merged[rule.id] = _override(merged[rule.id], rule, entry) if rule.id in inherited else rule
        loading.renamed |= dict.fromkeys(rule.formerly, rule.id)
    loading.known.update(seen)
    try:
        shared += top.allowlists(loading, shared=True) + betterleaks.filters(top)
    except MisuseError as err:
        loading.refuse(err)
    linked = _linked(RuleSet(tuple(merged.values()), shared, str(path)), loading)
    return _with_foreign_checks(linked, {rule.id: entry for entry, rule in read}, loading)


def _with_foreign_checks(rule_set: RuleSet, entries: dict[str, dict[str, Any]], loading: Loading) -> RuleSet:
    """Return the rule set with other tools' checks translated, for the entries that have no key `live`."""
    said = {name: entry.get("validate", "") for name, entry in entries.items() if "live" not in entry}
    foreign = {name: check for name, check in said.items() if check != ""}
    if not foreign or not loading.checks:
        return rule_set
    from gossip.engine.rules.formats.checks.attach import with_translations  # lazy: imports slow hooks down

    return with_translations(rule_set, foreign, loading)


def _for_counterparts(
    entries: list[dict[str, Any]], inherited: frozenset[str], path: Path, loading: Loading
) -> tuple[Allowlist, ...]:
    """Move the allowlists of entries that override an absent rule to the rules that find the same secrets.

    Returns those allowlists and empties each such entry, whose other keys apply to a different regex.
    """
    found: list[Allowlist] = []
    for number, entry in enumerate(entries):
        name = entry.get("id")
        if not name or name in inherited or entry.keys() & {"regex", "path"} or not loading.defaults:
            continue
        where = f"{path}: rule {name!r}"
        ids, _ = known_ids((str(name),), inherited)
        allowlists = Reader(where, entry, RULE_KEYS, loading).allowlists(loading, shared=False)
        found += [replace(allowlist, target_rules=ids) for allowlist in allowlists if ids]
        said = f"its allowlists hold for {', '.join(ids)}" if ids and allowlists else "the entry changes nothing"
        loading.warnings.append(f"{where}: no such rule here, and no regex; {said}")
        entries[number] = {}
    return tuple(found)


def _linked(rule_set: RuleSet, loading: Loading) -> RuleSet:
    """Return the rule set with components and this file's checks validated. A component is another rule's regex."""
    known = {rule.id: rule for rule in rule_set.rules}
    kept = []
    for rule in rule_set.rules:
        components = []
        for component in rule.components:
            component = replace(component, rule=loading.renamed.get(component.rule, component.rule))  # noqa: PLW2901
            named = known.get(component.rule)
            if named is not None and named is not rule and named.regex is not None:
                components.append(component)
            else:
                what = "no such rule" if named is None else "must be another rule, with a regex"
                loading.refuse(MisuseError(f"{rule.source}: rule {rule.id!r}: component {component.rule!r}: {what}"))
        linked = replace(rule, components=tuple(components)) if rule.components else rule
        try:
            kept.append(with_check(linked, known) if rule.live and rule.source == rule_set.source else linked)
        except MisuseError as err:
            if rule.id not in loading.left_out:
                loading.refuse(err)
    return replace(rule_set, rules=tuple(kept))


def _base(top: Reader, path: Path, depth: int, loading: Loading) -> RuleSet:
    """Return the rules that `[extend]` inherits, without the disabled ones."""
    base = RuleSet(())
    if "extend" not in top.data:
        return base
    extend = _extend_table(top, loading)
    if depth >= EXTEND_DEPTH_MAX:
        raise MisuseError(f"{path}: [extend] is nested deeper than {EXTEND_DEPTH_MAX} files; does one extend itself?")
    if extend.flag("useDefault"):
        base = _builtin(loading)
    other = extend.text("path")
    if other:
        near = path.parent / other
        found = _load(near if near.exists() else Path(other), depth + 1, loading)
        later = {rule.id: rule for rule in found.rules}
        kept = tuple(rule for rule in base.rules if rule.id not in later)
        base = RuleSet(kept + found.rules, base.allowlists + found.allowlists)
    said = extend.texts("disabledRules")
    absent = [one for one in said if one not in loading.left_out and not any(names(rule, one) for rule in base.rules)]
    ids, unknown = known_ids(absent, {rule.id for rule in base.rules})
    if unknown:
        where = f"{path}: [extend]: key disabledRules"
        loading.warnings.append(f"{where}: no such rule, so nothing is disabled by it: {', '.join(unknown)}")
    disabled = {*said, *ids}
    return replace(base, rules=tuple(r for r in base.rules if not any(names(r, one) for one in disabled)))


def _override(old: Rule, new: Rule, entry: dict[str, Any]) -> Rule:
    """Return `old` with the keys that `entry` sets taken from `new`; keywords, tags and allowlists are appended."""
    changed = {field: getattr(new, field) for key, field in _REPLACED.items() if key in entry}
    return replace(
        old,
        **changed,
        keywords=tuple(dict.fromkeys(old.keywords + new.keywords)),
        tags=tuple(dict.fromkeys(old.tags + new.tags)),
        allowlists=old.allowlists + new.allowlists,
        source=new.source,
    )


def _rule(data: dict[str, Any], file: str, index: int, inherited: frozenset[str], loading: Loading) -> Rule:
    name = data.get("id")
    where = f"{file}: rule {name!r}" if isinstance(name, str) and name else f"{file}: rule number {index + 1}"
    reader = Reader(where, data, RULE_KEYS, loading)
    rule_id = reader.text("id")
    if not rule_id:
        raise MisuseError(f"{where}: key id: a rule needs a non-empty id{id_hint(data)}")
    regex, path = reader.text("regex"), reader.text("path")
    if not regex and not path and rule_id not in inherited:
        raise MisuseError(f"{where}: key regex: a rule needs a regex or a path, unless [extend] brings one with its id")
    return Rule(
        id=rule_id,
        description=reader.text("description"),
        regex=regex or None,
        path=path or None,
        secret_group=reader.whole("valueGroup" if "valueGroup" in data else "secretGroup", 0, 99),
        entropy=reader.number("entropy", 0.0, 8.0),
        entropy_gate=gates.entropy_gate(reader),
        must_contain=reader.text("mustContain"),
        confirm_any=reader.texts("confirmAny", allow_empty=False),
        assignment=reader.flag("assignment"),
        char_class=gates.char_class(reader),
        context=gates.local_context(reader),
        scorer=reader.flag("scorer"),
        reader=reader.choice("reader", tuple(READERS), "match"),
        uuid=gates.uuid_allowed(reader, regex),
        validator=gates.validator(reader),
        min_confidence=reader.whole("minConfidence", 0, 10) if "minConfidence" in data else None,
        components=gates.components(reader, loading),
        keywords=reader.texts("keywords", allow_empty=False),
        tags=betterleaks.tags(reader, loading),
        severity=reader.choice("severity", ("low", "medium", "high", "critical"), "high"),
        confidence=reader.confidence(),
        references=reader.texts("references"),
        examples=reader.texts("examples"),
        counterexamples=reader.texts("counterexamples"),
        allowlists=reader.allowlists(loading, shared=False) + betterleaks.filters(reader),
        verbatim=reader.flag("verbatim"),
        skip_report=reader.flag("skipReport"),
        formerly=reader.texts("formerly", allow_empty=False),
        live=live_table(reader),
        source=file,
    )


def _unique(rules: list[Rule], where: str) -> tuple[Rule, ...]:
    seen: set[str] = set()
    for rule in rules:
        if rule.id in seen:
            raise MisuseError(f"{where}: rule {rule.id!r}: the id is used twice")
        seen.add(rule.id)
    return tuple(rules)
