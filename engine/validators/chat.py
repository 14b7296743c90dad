"""Tokens of chat services: Telegram and Discord bot tokens, which begin with the bot's id, and Slack tokens."""

from __future__ import annotations

from typing import Final

from gossip.engine.validators.base import INDETERMINATE, INVALID, Facts, Verdict
from gossip.engine.validators.codec import base64, utc
from gossip.schemas import lazy

_TELEGRAM: Final = lazy.regex(rb"([0-9]{6,12}):[A-Za-z0-9_-]{35}")
_DISCORD: Final = lazy.regex(rb"([A-Za-z0-9_-]{22,28})\.[A-Za-z0-9_-]{6}\.[A-Za-z0-9_-]{27,38}")
_SNOWFLAKE: Final = lazy.regex(rb"[1-9][0-9]{16,19}")
_DISCORD_EPOCH_MS: Final = 1_420_070_400_000

# The parts of Slack tokens after their prefix.
_ID: Final = rb"[0-9]{10,13}"
_USER: Final = rb"(?:" + _ID + rb"-){3}[A-Za-z0-9-]{28,34}"

_CONFIG_ACCESS: Final = lazy.regex(rb"[0-9]-[A-Za-z0-9]{163,166}")
_BOT: Final = lazy.regex(rb"(?:" + _ID + rb"-" + _ID + rb"[A-Za-z0-9-]*|[0-9]{8,14}-[A-Za-z0-9]{18,26})")
_USER_TOKEN: Final = lazy.regex(_USER)
_APP: Final = lazy.regex(rb"[0-9]-[A-Za-z0-9]+-[0-9]+-[A-Za-z0-9]+")
_LEGACY: Final = lazy.regex(rb"[0-9]+-[0-9]+-[0-9]+-[A-Fa-f0-9]+")
_WORKSPACE: Final = lazy.regex(rb"(?:[0-9]-)?[A-Za-z0-9]{8,48}")
_CONFIG_REFRESH: Final = lazy.regex(rb"[0-9]-[A-Za-z0-9]{146}")

_SLACK_STRICT: Final = (
    (b"xoxp-", "user", _USER_TOKEN),
    (b"xapp-", "app-level", _APP),
    (b"xoxo-", "legacy", _LEGACY),
    (b"xoxs-", "legacy", _LEGACY),
)
"""Prefixes with a single well-known form, so that a token which does not fit is invalid."""

_SLACK_LENIENT: Final = (
    (b"xoxe.xoxb-", "configuration-access", _CONFIG_ACCESS),
    (b"xoxe.xoxp-", "configuration-access", _CONFIG_ACCESS),
    (b"xoxb-", "bot", _BOT),
    (b"xoxa-", "workspace", _WORKSPACE),
    (b"xoxr-", "workspace-refresh", _WORKSPACE),
)
"""Prefixes that have other forms besides these, so that a token which does not fit is indeterminate."""


def telegram_bot(secret: bytes) -> Verdict:
    """Report the bot's id as a fact. Nothing in a Telegram token can be checked."""
    found = _TELEGRAM.fullmatch(secret)
    return INDETERMINATE if found is None else Verdict("indeterminate", (("bot", found[1].decode()),))


def discord_bot(secret: bytes) -> Verdict:
    """Check that the first part is the base64 of a snowflake id, which also gives the bot's creation time."""
    found = _DISCORD.fullmatch(secret)
    if found is None:
        return INDETERMINATE
    number = base64(found[1], url=True) or b""
    if _SNOWFLAKE.fullmatch(number) is None or int(number) >= 1 << 63:
        return INDETERMINATE
    created = utc(((int(number) >> 22) + _DISCORD_EPOCH_MS) // 1000)
    return Verdict("valid", (("bot", number.decode()), *((("created", created),) if created else ())))


def slack_token(secret: bytes) -> Verdict:
    """Check a token against the one of Slack's seven forms that its prefix selects. Other prefixes are indeterminate.

    Only the forms that have been stable for years can be invalid: user, app-level and legacy tokens.
    """
    for prefix, kind, form in _SLACK_LENIENT:
        if secret.startswith(prefix):
            return _valid_slack(kind, secret) if form.fullmatch(secret, len(prefix)) else INDETERMINATE
    for prefix, kind, form in _SLACK_STRICT:
        if secret.startswith(prefix):
            return _valid_slack(kind, secret) if form.fullmatch(secret, len(prefix)) else INVALID
    if secret.startswith(b"xoxe-"):
        return _slack_refresh(secret)
    return INDETERMINATE


def _slack_refresh(secret: bytes) -> Verdict:
    """Check an `xoxe-` token: a configuration refresh token or an older user token, by its first part's length."""
    first = secret[5:].partition(b"-")[0]
    if len(first) == 1:
        return _valid_slack("configuration-refresh", secret) if _CONFIG_REFRESH.fullmatch(secret, 5) else INDETERMINATE
    if first.isdigit() and 10 <= len(first) <= 13:
        return _valid_slack("user", secret) if _USER_TOKEN.fullmatch(secret, 5) else INVALID
    return INDETERMINATE


def _valid_slack(kind: str, secret: bytes) -> Verdict:
    facts: Facts = (("kind", kind),)
    parts = secret.split(b"-")
    if kind in ("bot", "user") and parts[1].isdigit():
        facts += (("workspace", parts[1].decode()),)
    return Verdict("valid", facts)
