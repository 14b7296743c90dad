"""Keys and region from the profiles of AWS, which the Delta library reads and obstore does not.

https://docs.aws.amazon.com/sdkref/latest/guide/file-format.html
"""

from __future__ import annotations

import configparser
import os
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

from gossip.schemas.errors import MisuseError, RetryableError

NO_KEYS = re.compile(r"AWS profile \S+ gives no keys \(\w+\)")
"""The client hands on only the words of what is raised where it asks for keys."""
_BEFORE_PROFILES = {"access_key_id", "web_identity_token_file"}
_INDIRECT = {"role_arn", "credential_process", "sso_session", "sso_start_url", "login_session"}
"""Of a profile that says how to get keys."""
_KEPT = timedelta(minutes=10)
"""Keys are rotated under a watch that runs for months. The client asks again five minutes before this time ends."""


def from_profile(settings: dict[str, str]) -> tuple[dict[str, str], Callable[[], dict[str, Any]] | None]:
    """The settings with what the profile adds, and what gives its keys where they are needed. Raises MisuseError."""
    name = settings.get("profile", "default")
    profile = _profile(name)
    region = settings.get("region") or settings.get("default_region") or profile.get("region")
    added = {"region": region, "endpoint": settings.get("endpoint") or profile.get("endpoint_url")}
    settings = settings | {key: value for key, value in added.items() if value}
    if settings.keys() & _BEFORE_PROFILES or settings.get("skip_signature", "").lower() == "true":
        return settings, None
    if profile.keys() & _INDIRECT:
        return settings, _by_botocore(name)
    return settings, partial(_written_keys, name) if "aws_access_key_id" in profile else None


def _profile(name: str) -> dict[str, str]:
    found: dict[str, str] = {}
    for variable, usual, sections in (
        ("AWS_CONFIG_FILE", "~/.aws/config", ("default" if name == "default" else "", f"profile {name}")),
        ("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", (name,)),
    ):
        parser = configparser.RawConfigParser(strict=False)
        with suppress(configparser.Error, UnicodeError):  # their words quote the line
            parser.read(os.path.expanduser(os.environ.get(variable, usual)), encoding="utf-8")
            for section in filter(parser.has_section, sections):
                found |= parser[section]
    return found


def _written_keys(name: str) -> dict[str, Any]:
    found: Mapping[str, str] = _profile(name)
    key, secret = found.get("aws_access_key_id", ""), found.get("aws_secret_access_key", "")
    return _keys(key, secret, found.get("aws_session_token"))


def _by_botocore(name: str) -> Callable[[], dict[str, Any]]:
    """Roles, single sign-on and programs are left to AWS's own library."""
    try:
        from botocore.session import Session
    except ImportError as err:
        raise MisuseError(f"AWS profile {name}: it needs botocore; install gossip-scan[s3], or give keys") from err
    session = Session(profile=name)

    def keys() -> dict[str, Any]:
        try:
            return _keys(*session.get_credentials().get_frozen_credentials()[:3])
        except Exception as err:  # of many kinds, and they may quote what a program has printed
            raise RetryableError(f"AWS profile {name} gives no keys ({type(err).__name__})") from None

    return keys


def _keys(key: str, secret: str, token: str | None) -> dict[str, Any]:
    return {"access_key_id": key, "secret_access_key": secret, "token": token, "expires_at": datetime.now(UTC) + _KEPT}
