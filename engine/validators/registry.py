"""The table of validators. The module of a validator is imported when a rule first needs it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from types import MappingProxyType
from typing import Any, Final

from gossip.engine.validators.base import Factory, Options, Validator, plain


def _build(place: str, as_factory: Callable[[Any], Factory], options: Options) -> Validator:
    """Build a validator from the function that `module:function` names in this package."""
    module, _, name = place.partition(":")
    return as_factory(getattr(import_module(f"gossip.engine.validators.{module}"), name))(options)


def _plain(place: str) -> Factory:
    return partial(_build, place, plain)


def _with_options(place: str) -> Factory:
    return partial(_build, place, lambda factory: factory)


VALIDATORS: Final[Mapping[str, Factory]] = MappingProxyType(
    {
        "age": _plain("wallets:age"),
        "aws-access-key": _plain("aws:access_key"),
        "azure-annotated-key": _plain("azure:annotated_key"),
        "azure-sas": _plain("azure:sas"),
        "azure-storage-key": _plain("azure:storage_key"),
        "basic-auth": _plain("logins:basic_auth"),
        "bitcoin-wif": _plain("wallets:bitcoin_wif"),
        "connection-url": _plain("logins:connection_url"),
        "crc32-base62": _with_options("checksum:crc32_base62"),
        "discord-bot": _plain("chat:discord_bot"),
        "ethereum": _plain("wallets:ethereum"),
        "extended-key": _plain("wallets:extended_key"),
        "gcp-service-account": _plain("gcp:service_account"),
        "github": _plain("checksum:github"),
        "github-fine-grained": _plain("checksum:github_fine_grained"),
        "gitlab": _plain("checksum:gitlab"),
        "grafana": _plain("checksum:grafana"),
        "json-token": _with_options("jwt:json_token"),
        "jwt": _plain("jwt:token"),
        "luhn": _plain("payments:luhn"),  # gossip:allow
        "matrix": _plain("checksum:matrix"),
        "netbird": _plain("checksum:netbird"),
        "nostr": _plain("wallets:nostr"),
        "npm": _plain("checksum:npm"),
        "pgp-private-key": _plain("keyring:pgp"),
        "private-key": _plain("private_key:armoured"),
        "private-key-base64": _plain("private_key:encoded"),
        "putty-private-key": _plain("keyring:putty"),
        "pypi": _plain("sealed:pypi"),
        "sentry": _plain("sealed:sentry"),
        "slack": _plain("chat:slack_token"),
        "solana": _plain("wallets:solana"),
        "stellar-seed": _plain("wallets:stellar_seed"),
        "stripe": _plain("payments:stripe"),
        "telegram": _plain("chat:telegram_bot"),
    }
)
"""Every validator by its name in rule files, in order of names."""

assert list(VALIDATORS) == sorted(VALIDATORS), "the table of validators is in order of names"
