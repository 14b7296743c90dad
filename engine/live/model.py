"""What a check is: the table `[rules.live]`, read. `docs/rules/live.md` says what every key means.

A request to a provider and its answer, as plain values. Both may hold a secret: neither is ever shown.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

from gossip.schemas.live import LiveStatus


class Unasked(Exception):
    """No answer is to be had. `reason` is one of `schemas.live.REASONS`, and all that is said."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass(frozen=True, slots=True, repr=False)
class Request:
    """What is sent, over https unless the user has named another server."""

    method: str
    host: str
    """In lower case; with `:port` where that is not 443."""
    path: str
    """With its query."""
    headers: Mapping[str, str]
    body: bytes = b""


@dataclass(frozen=True, slots=True, repr=False)
class Answer:
    """What came back."""

    status: int
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    """By their names in lower case."""
    whole: bool = True
    """False where the body is only the beginning of a longer one."""


SECRET = "secret"  # noqa: S105 - the name in braces
ANY = "*"
"""In a path: every item of a list. As a value: whatever is there and not null."""
HEADER = "header:"
Effect = Literal["none", "issues", "prolongs", "counts"]
Basis = Literal["read", "partly read", "inferred"]


@dataclass(frozen=True, slots=True)
class Condition:
    """One way in which an answer gives a verdict. All its parts must hold; of the values of a part, one."""

    gives: LiveStatus
    reason: str = ""
    statuses: tuple[int, ...] = ()
    json: tuple[tuple[str, tuple[object, ...]], ...] = ()
    headers: tuple[tuple[str, tuple[object, ...]], ...] = ()
    texts: tuple[str, ...] = ()
    is_list: bool = False
    unless: tuple[Condition, ...] = ()

    @property
    def proves(self) -> bool:
        """Whether it looks for something that the provider says, and not at the status alone."""
        return bool(self.json or self.headers or self.texts or self.is_list)


class Companion(NamedTuple):
    """A value that must stand near the secret: an entry of `with`."""

    name: str
    regex: str
    group: int
    """0: the first group that took part and is not empty, or the match of a regex without groups."""
    within_lines: int
    default: str | None
    rule: str
    """The rule that `regex` was taken from, if any."""
    example: str
    """A made-up line in which it finds the value; with placeholders, as the examples of rules."""
    pair: bool
    """The secret is none without it, as the id of a key: where it is missing, a run is still complete."""
    use: Literal["sent", "host", "guard"]
    """In the request; in its host alone; or nowhere: then it only says that the secret is of the check's kind."""


class Example(NamedTuple):
    """A made-up answer, and what the check must make of it."""

    gives: str
    """A status, or `unclear: REASON`."""
    answer: Answer


class Revoking(NamedTuple):
    """What a person does with a secret that works."""

    how: str
    page: str


@dataclass(frozen=True)
class Check:
    """How one kind of secret is asked about. Texts with `{name}` in them are templates."""

    method: str
    host: str
    """Empty where the secret is the whole address."""
    path: str
    headers: Mapping[str, str]
    basic: str | None
    form: Mapping[str, str] | None
    json: Any
    kind: str
    companions: tuple[Companion, ...]
    hosts: tuple[str, ...]
    regions: tuple[str, ...]
    self_hosted: bool
    conditions: tuple[Condition, ...]
    """In the order in which they are tried."""
    facts: Mapping[str, str]
    control: bool
    effect: Effect
    endpoint: str
    """Its name for `--endpoint`; empty where the host is no fixed one and the rule gives none."""
    rate: float
    ttl_days: float
    digest: str
    """Changes with whatever decides request and verdict, and with nothing else: 64 hex digits."""
    answers: tuple[Example, ...]
    revoking: Revoking | None
    source: str
    basis: Basis

    @property
    def fixed_host(self) -> str:
        """The host, where no value is in it; else empty."""
        return "" if "{" in self.host else self.host

    @property
    def needs_control(self) -> bool:
        """Whether a made-up secret must be refused before an answer is believed."""
        return self.control or any(one.gives == "live" and not one.proves for one in self.conditions)
