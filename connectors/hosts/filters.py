"""The options of an `org://` name that choose repositories. They are applied here, and never by the host."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from typing import NamedTuple

from gossip.engine.durations import option_seconds
from gossip.engine.paths.options import bytes_of
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Repository

_GLOBS = ("name", "not-name", "topic", "not-topic", "language", "visibility")
FILTERS = (*_GLOBS, "forks", "archived", "max-size", "pushed")
_CHOICES = {"yes": None, "true": None, "no": False, "false": False, "only": True}
_VISIBILITIES = ("public", "internal", "private")


class Filters(NamedTuple):
    """The conditions that a repository must meet. None means that there is no such condition."""

    given: frozenset[str]
    """The names of the options."""
    globs: Mapping[str, list[str]]
    fork: bool | None
    archived: bool | None
    bytes_max: int | None
    idle_seconds_max: float | None

    def passes(self, repository: Repository, name: str, now: float) -> bool:
        """Whether to scan a repository whose path below the organisation is `name`. An unknown size or time passes."""
        texts = {
            "name": (name,),
            "topic": repository.topics,
            "language": (repository.language,),
            "visibility": (repository.visibility,),
        }
        for option, globs in self.globs.items():
            if _matches(texts[option.removeprefix("not-")], globs) == option.startswith("not-"):
                return False
        return (
            self.fork in (None, repository.fork)
            and self.archived in (None, repository.archived)
            and (self.bytes_max is None or (repository.size or 0) <= self.bytes_max)
            and (self.idle_seconds_max is None or now - (repository.pushed or now) <= self.idle_seconds_max)
        )


def filters_of(options: Mapping[str, list[str]]) -> Filters:
    """Return the filters among the options of a name. Raises MisuseError."""
    globs = {key: [one.strip() for one in ",".join(options[key]).split(",")] for key in _GLOBS if key in options}
    for glob in globs.get("visibility", ()):
        if not _matches(_VISIBILITIES, [glob]):
            raise MisuseError(f"visibility={glob}: write public, internal or private")
    size = single(options, "max-size")
    return Filters(
        frozenset(FILTERS).intersection(options),
        globs,
        _choice(options, "forks"),
        _choice(options, "archived"),
        bytes_of(size, "max-size") if size else None,
        age(options, "pushed"),
    )


def single(options: Mapping[str, list[str]], key: str) -> str:
    """Return the value of an option that cannot be repeated, or an empty string. Raises MisuseError."""
    if len(set(options.get(key, ()))) > 1:
        raise MisuseError(f"{key} is given twice")
    return options.get(key, [""])[0]


def age(options: Mapping[str, list[str]], key: str) -> float | None:
    """Return the seconds of an option, or None. Raises MisuseError."""
    if (text := single(options, key)).isdecimal():
        raise MisuseError(f"{key}={text}: give a unit, as in {text}d")
    return option_seconds(key, text) if text else None


def _choice(options: Mapping[str, list[str]], key: str) -> bool | None:
    if (value := single(options, key).lower() or "yes") not in _CHOICES:
        raise MisuseError(f"{key}={value}: write yes, no or only")
    return _CHOICES[value]


def _matches(texts: Iterable[str], globs: list[str]) -> bool:
    return any(fnmatchcase(text.casefold(), glob.casefold()) for text in texts for glob in globs)
