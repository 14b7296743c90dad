"""Rules, allowlists and rule sets as plain values; nothing here is compiled."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from functools import cache, cached_property
from typing import Any, Literal

from gossip.engine.identity import TAG_RULE, derive, policy_hash, rules_digest, var
from gossip.engine.roles import ROLES_VERSION
from gossip.engine.scorer.model import scorer_version
from gossip.schemas.finding import has_format

GENERIC_TAG = "generic"
"""A match of a rule with this tag is dropped if another rule finds overlapping bytes."""

RegexTarget = Literal["secret", "match", "line"]
Condition = Literal["OR", "AND"]


@dataclass(frozen=True, slots=True)
class Allowlist:
    """Checks that suppress a match. `condition` says whether one of them is enough, or all must hold."""

    description: str = ""
    condition: Condition = "OR"
    commits: tuple[str, ...] = ()
    paths: tuple[str, ...] = ()
    regexes: tuple[str, ...] = ()
    regex_target: RegexTarget = "secret"
    stopwords: tuple[str, ...] = ()
    target_rules: tuple[str, ...] = ()
    """Global allowlists only: the rules that it applies to; empty means every rule."""
    content: tuple[Any, ...] | None = None
    """A filter over the finding, as a tree of `filters.syntax`. If set, the checks above are ignored."""
    place: tuple[Any, ...] | None = None
    """A filter over the attributes of the occurrence, which must hold as well."""

    def canonical(self) -> list[object]:
        """Return the fields that affect results, in a form that can be hashed."""
        checks = (self.commits, self.paths, self.regexes, self.stopwords, self.target_rules)
        expressions = [] if self.content is None else [self.content, self.place]
        return [self.condition, self.regex_target, *[sorted(check) for check in checks], *expressions]


@dataclass(frozen=True, slots=True)
class EntropyGate:
    """Options of the entropy test, beside the rule's `entropy` threshold."""

    min_length: int = 1
    """A shorter secret is not tested, and gains no confidence from its entropy."""
    max_length: int = 256
    """Only this many leading bytes of a secret are measured."""
    min_entropy: float | None = None
    """Floor of the min-entropy, log2(n / most frequent byte's count), in bits."""
    digit_penalty: bool = False
    """Take 1.2 / log2(length) bits off a secret of digits alone."""


@dataclass(frozen=True, slots=True)
class CharClass:
    """Rejects a match amid prose: `max_lower_pct` percent of lower-case letters in a window of `min_window` bytes."""

    max_lower_pct: int = 95
    min_window: int = 32


@dataclass(frozen=True, slots=True)
class LocalContext:
    """Requirements on the line of a secret. All that are enabled must hold."""

    lookbehind: int = 256
    lookahead: int = 256
    same_line_assignment: bool = False
    quoted: bool = False
    key_names: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Component:
    """Another rule's match that must lie near a rule's own: the parts make one finding."""

    rule: str
    """Id of the other rule; it may be one that is not reported by itself."""
    within_lines: int | None = None
    within_bytes: int | None = None
    within_columns: int | None = None
    optional: bool = False
    """The component is reported if present, but not required."""


@cache
def _plain(part: EntropyGate | CharClass | LocalContext | Component) -> dict[str, Any]:
    """Return the part as a dict for JSON. Cached, because most rules share a few values."""
    return asdict(part)


@dataclass(frozen=True)
class Rule:
    """One kind of secret. See `docs/rules/reference.md` for the meaning of every key."""

    id: str
    description: str = ""
    regex: str | None = None
    """RE2 syntax over bytes. None: the rule reports every file whose path matches `path`."""
    path: str | None = None
    secret_group: int = 0
    """0: the first group that took part and is not empty, else the whole match."""
    entropy: float | None = None
    """Least Shannon entropy of the secret, bits per byte."""
    entropy_gate: EntropyGate = EntropyGate()
    must_contain: str = ""
    """A literal that the window around a match must contain."""
    confirm_any: tuple[str, ...] = ()
    """Two-phase rules: the window must contain one of these literals before any costlier check is run."""
    assignment: bool = False
    """The window of a match holds an assignment of something of ten characters."""
    char_class: CharClass | None = None
    context: LocalContext | None = None
    uuid: bool = False
    """The secret may be a UUID; elsewhere those are identifiers, not secrets."""
    scorer: bool = False
    """A model scores each match: most are dropped, and the others take their confidence from the score."""
    validator: str = ""
    """Canonical JSON of the offline validator's specification; empty for none."""
    min_confidence: int | None = None
    """Matches with a lower confidence are dropped. None: derived, see `least_confidence`."""
    components: tuple[Component, ...] = ()
    keywords: tuple[str, ...] = ()
    tags: tuple[str, ...] = ()
    severity: str = "high"
    confidence: int | None = None
    """The rule's own reliability, 0 to 10. None: the confidence of a match comes from its evidence alone."""
    references: tuple[str, ...] = ()
    examples: tuple[str, ...] = ()
    counterexamples: tuple[str, ...] = ()
    verbatim: bool = False
    """Examples are texts as they are, without placeholders."""
    allowlists: tuple[Allowlist, ...] = ()
    skip_report: bool = False
    formerly: tuple[str, ...] = ()
    """Former ids of the rule, oldest first, so that findings keep their ids after a rename."""
    reader: str = "match"
    """Scored rules only: the reader that extracts names and values at a match; see `structure.readers`."""
    source: str = field(default="", compare=False, repr=False)
    """The file that defines it, for messages."""
    live: str = field(default="", repr=False)
    """JSON of the rule's check (see `engine.live.form`), or empty. It changes no finding, so is not fingerprinted."""

    @property
    def first_name(self) -> str:
        """The rule's original id, by which its findings are identified."""
        return self.formerly[0] if self.formerly else self.id

    @property
    def by_name(self) -> bool:
        """Whether the rule is scored and looks for common names, rather than for a form such as a database URL."""
        return self.scorer and self.reader != "connection"

    @property
    def depends_on_role(self) -> bool:
        """Whether only a guess says that a match is a secret, so that the role of its file can lower it."""
        return self.scorer or (GENERIC_TAG in self.tags and not has_format(self.tags))

    @cached_property
    def lowered_keywords(self) -> tuple[bytes, ...]:
        """The keywords as lower-case bytes, the form in which they are searched."""
        return tuple(keyword.lower().encode() for keyword in self.keywords)

    @cached_property
    def fingerprint(self) -> bytes:
        """32 bytes that change if and only if something changes that affects the rule's results."""
        canonical = [
            self.id,
            self.regex,
            self.path,
            self.secret_group,
            self.entropy,
            _plain(self.entropy_gate),
            [self.must_contain, sorted(self.confirm_any), self.assignment, self.uuid, self.validator],
            None if self.char_class is None else _plain(self.char_class),
            None if self.context is None else _plain(self.context),
            [_plain(component) for component in self.components],
            sorted(keyword.lower() for keyword in self.keywords),
            [self.confidence, self.min_confidence],
            sorted((allowlist.canonical() for allowlist in self.allowlists), key=json.dumps),
            self.skip_report,
            GENERIC_TAG in self.tags,
        ]
        if self.scorer:
            canonical.append(["scorer", scorer_version()])
        if self.depends_on_role:
            canonical.append(["roles", ROLES_VERSION])
        if self.reader != "match":
            canonical.append(["reader", self.reader])
        return derive(TAG_RULE, var(json.dumps(canonical, ensure_ascii=True).encode()))


@dataclass(frozen=True)
class RuleSet:
    """Every rule of a run and the allowlists that hold for all of them. Rule ids are unique."""

    rules: tuple[Rule, ...]
    allowlists: tuple[Allowlist, ...] = ()
    source: str = field(default="built-in", compare=False)
    """The origin of the rules, for messages."""
    warnings: tuple[str, ...] = field(default=(), compare=False)
    """Messages for the author about settings in the rule files that have no effect."""
    allow_comments: bool = True
    """Whether a comment such as `gossip:allow` suppresses a match. An option of the run, not part of the digest."""

    @cached_property
    def digest(self) -> bytes:
        """Digest of all rules and global allowlists, whatever their order."""
        shared = [derive(TAG_RULE, var(json.dumps(a.canonical()).encode())) for a in self.allowlists]
        return rules_digest([*(rule.fingerprint for rule in self.rules), *shared])

    @cached_property
    def policy_hash(self) -> bytes:
        """The identity of the policy, which decides whether earlier results are still valid."""
        return policy_hash(self.digest)
