"""The content of notifications. A message is the JSON object that a webhook receives, and never holds a secret."""

from __future__ import annotations

import hashlib
import json
from collections import Counter
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from gossip.connectors.report.kinds import kind_of
from gossip.schemas.credentials import without_credentials
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import RANKS, iso

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.engine.rules.model import Rule

Message = dict[str, Any]
Labels = dict[str, dict[str, str]]
"""The labels of targets, by the names of the targets."""

VERSION = 1
LISTED_MAX = 1000
"""Most secrets or targets that one message lists. Its counts stay exact."""
_LISTED_BYTES_MAX = 800_000
"""Many servers refuse a body of more than a megabyte."""
_GROUPS_MAX, _ERROR_CHARS_MAX = 100, 300
_LISTED = ("finding_id", "secret_hash", "rule_id", "level", "target", "path", "line", "commit", "author", "link")
_COPIED = (*_LISTED, "email", "date", "reopened", "live")


class Notice(NamedTuple):
    """A message that has not been routed yet. One message may have several notices, as more becomes known."""

    message: Message
    backfill: bool = False
    """Whether it goes into a digest."""
    news: bool = True
    """If False, only a verdict or a place is new, which concerns only the routes by liveness or by owners."""

    @property
    def is_further_place(self) -> bool:
        """Whether it tells the owners of another file about a new secret."""
        return not (self.news or self.message["live"])

    @property
    def key(self) -> str:
        """Identifies the notice, so that a repeated one is dropped."""
        key = "/".join(self.message.get(name, "") for name in ("id", "level", "live"))
        return f"{key}/{id_of(self.message['owners'])}" if self.is_further_place else key


def id_of(*parts: object) -> str:
    """Return an id that depends only on its parts."""
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:32]


def _message(kind: str, *identity: object) -> Message:
    return {
        "type": kind,
        "id": f"msg_{id_of(kind, *identity)}",
        "version": VERSION,
        "timestamp": iso(datetime.now(UTC)),
    }


def secret_message(target_id: str, found: Mapping[str, Any], rule: Rule | None, again: str = "") -> Message:
    """Return the message for the fields of a finding. `again` identifies the fix that has turned out false."""
    how, page = "Revoke it where it was issued. Deleting the line is not enough.", ""
    if rule is not None:
        from gossip.engine.live.form import check_of

        revoking = check_of(rule.live).revoking if rule.live else None
        how, page = revoking or (how, next(iter(rule.references), ""))
    return (
        _message("secret", target_id, found["secret_hash"], again)
        | {name: "" if found.get(name) is None else found[name] for name in _COPIED}
        | {"container_path": list(found.get("container_path") or ())}
        | {"kind": kind_of(found["rule_id"], rule.description if rule else ""), "revoke": how, "revoke_url": page}
        | {"owners": list(found.get("owners") or ()), "labels": dict(found.get("labels") or ())}
    )


def labelled(message: Message, labels: Labels) -> Message:
    """Return a queued message with the current labels of its targets. One of an earlier version also lacks `owners`."""
    if message["type"] != "secret":
        return message | {"targets": [one | {"labels": labels.get(one["target"], {})} for one in message["targets"]]}
    own = labels.get(message["target"], message.get("labels", {}))
    return message | {"owners": message.get("owners", []), "labels": own}


def targets_message(kind: str, errors: Mapping[str, tuple[float, str]], *identity: object) -> Message:
    """Return the message `unreadable` or `recovered`, given since when and why each target has failed."""
    targets = [
        {
            "target": name,
            "since": iso(datetime.fromtimestamp(since, UTC)),
            "error": without_credentials(error, message=True)[:_ERROR_CHARS_MAX],
        }
        for name, (since, error) in sorted(errors.items())
    ]
    return _message(kind, *(identity or targets)) | {"count": len(targets), "targets": targets}


def digest_message(secrets: Iterable[Message]) -> Message | None:
    """Return one message for any number of secrets, or None for none. Its id does not depend on their order."""
    levels, targets, identity = Counter[str](), set(), 0
    owners, labels = Counter[str](), Counter[tuple[str, str]]()
    first: list[Message] = []
    for secret in secrets:
        levels[secret["level"]] += 1
        targets.add(secret["target"])
        owners.update(secret["owners"] or [""])
        labels.update(secret["labels"].items())
        identity ^= int(id_of(secret["id"]), 16)
        first.append({name: secret[name] for name in (*_LISTED, "kind", "live", "owners", "labels")})
        if len(first) > 2 * LISTED_MAX:
            first = sorted(first, key=_urgency)[:LISTED_MAX]
    if not first:
        return None
    counts = {"count": levels.total(), "target_count": len(targets), "levels": {name: levels[name] for name in LEVELS}}
    groups = {
        "by_owner": [{"owner": owner, "count": count} for owner, count in _largest(owners)],
        "by_label": [{"label": name, "value": value, "count": count} for (name, value), count in _largest(labels)],
    }
    return _message("digest", identity) | counts | {"secrets": listed(sorted(first, key=_urgency))} | groups


def _largest(counts: Counter[Any]) -> list[tuple[Any, int]]:
    return sorted(counts.items(), key=lambda group: (-group[1], group[0]))[:_GROUPS_MAX]


def listed(items: list[Message]) -> list[Message]:
    """Return as many of the first items as fit into a message."""
    items = items[:LISTED_MAX]
    while len(json.dumps(items)) > _LISTED_BYTES_MAX:
        items = items[: len(items) // 2]
    return items


def _urgency(secret: Message) -> tuple[Any, ...]:
    return RANKS.get(secret["live"], 0), LEVELS.index(secret["level"]), secret["target"], secret["path"], secret["line"]
