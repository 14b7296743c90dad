"""Routes say which receiver gets which messages. A URL may hold a token, so no error or name repeats it."""

from __future__ import annotations

import hashlib
import os
import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from gossip.connectors.notify.messages import listed
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import LIVE_STATUSES, WORKING
from gossip.schemas.repositories import TOPICS

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.connectors.notify.messages import Message, Notice

TYPES = ("secret", "digest", "unreadable", "recovered")
_KEYS = ("url", "level", "live", "liveness", "targets", "types", "labels", "owners")
_VARIABLE = re.compile(r"\$\{(\w+)\}|\A\$(\w+)\Z")
_SCHEME = re.compile(r"[A-Za-z0-9]{1,20}://")
_HASH_ROUNDS = 20_000


@dataclass(frozen=True)
class Route:
    """A receiver with the conditions that a message must meet. An empty condition allows everything."""

    url: str = field(repr=False)
    written: str = field(repr=False)
    """The URL before its variables were replaced."""
    name: str
    """The name of the receiver in the log."""
    levels: tuple[str, ...] = ()
    liveness: tuple[str, ...] = ()
    targets: tuple[str, ...] = ()
    types: tuple[str, ...] = TYPES
    labels: tuple[str, ...] = ()
    """Each is `name=glob`. A target must match one glob of every name; a label that it lacks is empty."""
    owners: tuple[str, ...] = ()
    """Globs in lower case. The empty one matches secrets without owners."""

    @property
    def is_webhook(self) -> bool:
        """Whether the receiver gets JSON, and not a text through Apprise."""
        return self.url.lower().startswith(("http://", "https://"))

    def covers(self, kind: str, about: Message) -> bool:
        """Whether the route takes this type of message about a target. A pattern may match from any slash on."""
        target, wanted = about["target"], [text.partition("=")[::2] for text in self.labels]
        matched = {name for name, glob in wanted if _label_matches(name, about["labels"].get(name, ""), glob)}
        if matched != dict(wanted).keys():
            return False
        names = {target, target.rstrip("/").removesuffix(".git")}
        globs = (start + pattern for pattern in self.targets or ("*",) for start in ("", "*[/:]"))
        return kind in self.types and any(fnmatchcase(name.lower(), glob.lower()) for glob in globs for name in names)

    def takes(self, notice: Notice) -> bool:
        """Whether the route takes the notice of a secret."""
        secret = notice.message
        news = notice.news or (notice.is_further_place and bool(self.owners))
        owners = [owner.lower() for owner in secret["owners"]] or [""]
        return (
            (secret["live"] in self.liveness if self.liveness else news)
            and secret["level"] in (self.levels or LEVELS)
            and any(_matches(owner, glob) for glob in self.owners or ("*",) for owner in owners)
            and self.covers("digest" if notice.backfill and news else "secret", secret)
        )


def _label_matches(name: str, value: str, glob: str) -> bool:
    return _matches(value, glob) or (name == TOPICS and any(_matches(one, glob) for one in value.split(",")))


def _matches(text: str, glob: str) -> bool:
    return text == glob or fnmatchcase(text, glob)


def by_receiver(routes: Iterable[Route], key: bytes) -> dict[str, list[Route]]:
    """Group routes by the ids of their receivers. The hash is slow because a URL may hold a password."""
    found: dict[str, list[Route]] = {}
    for route in routes:
        name = hashlib.pbkdf2_hmac("sha256", os.fsencode(route.written), key, _HASH_ROUNDS, 8).hex()
        found.setdefault(name, []).append(route)
    return found


def routed(notice: Notice, routes: Sequence[Route]) -> Message | None:
    """Return the message that a receiver with these routes gets for a notice, if any."""
    message = notice.message
    if message["type"] != "secret":
        own = [one for one in message["targets"] if any(r.covers(message["type"], one) for r in routes)]
        return message | {"count": len(own), "targets": listed(own)} if own else None
    taking = [route for route in routes if route.takes(notice)]
    if any(route.liveness for route in taking):  # the receiver may have had the secret before it had a verdict
        return message | {"id": f"{message['id']}_{'live' if message['live'] in WORKING else message['live']}"}
    return message if taking else None


def parse_routes(given: object, where: str) -> tuple[Route, ...]:
    """Return the routes of a URL, a mapping, or a list of these. Nothing is contacted. Raises MisuseError."""
    entries = given if isinstance(given, list | tuple) else [] if given is None else [given]
    return tuple(_route(entry, f"{where} {number}") for number, entry in enumerate(entries, 1))


def _route(entry: object, where: str) -> Route:
    keys: dict[str, Any] = entry if isinstance(entry, dict) else {"url": entry}
    if not isinstance(keys.get("url"), str) or not set(keys) <= set(_KEYS):
        raise MisuseError(f"{where}: must be a URL, or a mapping with url and any of {', '.join(_KEYS[1:])}")
    levels = _words(keys, "level", LEVELS, where)
    if isinstance(keys.get("level"), str):
        levels = LEVELS[: [*map(str, LEVELS)].index(levels[0]) + 1]
    if keys.get("live", True) is not True:
        raise MisuseError(f"{where}: live: can only be true; choose other verdicts with liveness")
    liveness = _words(keys, "liveness", LIVE_STATUSES, where) + (tuple(sorted(WORKING)) if "live" in keys else ())
    owners = tuple(map(str.lower, _globs(keys["owners"], f"{where}: owners"))) if "owners" in keys else ()
    labels = _labels(keys["labels"], f"{where}: labels") if "labels" in keys else ()
    types = _words(keys, "types", TYPES, where) or (("secret", "digest") if liveness or owners else TYPES)
    url = _expanded(keys["url"], where)
    name = f"{where} ({url.partition(':')[0]})"
    route = Route(url, keys["url"], name, levels, liveness, _words(keys, "targets", (), where), types, labels, owners)
    if not route.is_webhook:
        from gossip.connectors.notify.services import Service

        Service(url, name)
    elif not _is_web_address(url):
        raise MisuseError(f"{where}: not a valid URL; check its host and port, and percent-encode special characters")
    return route


def _words(keys: dict[str, Any], key: str, choices: Sequence[str], where: str) -> tuple[str, ...]:
    if key not in keys:
        return ()
    words = keys[key] if isinstance(keys[key], list) else [keys[key]]
    if not words or not all(isinstance(one, str) and (one.lower() in choices if choices else one) for one in words):
        raise MisuseError(f"{where}: {key}: must be {', '.join(choices) or 'a pattern'}, or a list of these")
    return tuple(word.lower() for word in words)


def _globs(given: Any, where: str) -> list[str]:
    globs = given if isinstance(given, list) else [given]
    if not globs or not all(isinstance(glob, str) for glob in globs):
        raise MisuseError(f"{where}: must be a pattern in quotes, or a list of these")
    return globs


def _labels(given: object, where: str) -> tuple[str, ...]:
    if not (given and isinstance(given, dict) and all(isinstance(name, str) and "=" not in name for name in given)):
        raise MisuseError(f"{where}: must be a mapping, such as {{team: payments}}")
    return tuple(f"{name}={glob}" for name, globs in given.items() for glob in _globs(globs, f"{where}: each value"))


def _expanded(written: str, where: str) -> str:
    def value(found: re.Match[str]) -> str:
        if text := os.environ.get(found[1] or found[2], "").strip():
            return text
        raise MisuseError(f"{where}: the environment variable {found[1] or found[2]} is not set")

    url = _VARIABLE.sub(value, written.strip())
    if not _SCHEME.match(url):
        raise MisuseError(f"{where}: not a URL; write https://HOST/PATH, or a service's URL such as slack://TOKENS")
    return url


def _is_web_address(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return bool((parts.hostname or "").encode("idna")) and parts.port != 0 and all("!" <= c <= "~" for c in url)
    except ValueError:
        return False
