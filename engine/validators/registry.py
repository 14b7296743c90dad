"""The table of validators."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final

from gossip.engine.validators import (
    aws,
    azure,
    chat,
    checksum,
    gcp,
    jwt,
    keyring,
    logins,
    payments,
    private_key,
    sealed,
    wallets,
)
from gossip.engine.validators.base import Factory, plain

VALIDATORS: Final[Mapping[str, Factory]] = MappingProxyType(
    {
        "age": plain(wallets.age),
        "aws-access-key": plain(aws.access_key),
        "azure-annotated-key": plain(azure.annotated_key),
        "azure-sas": plain(azure.sas),
        "azure-storage-key": plain(azure.storage_key),
        "basic-auth": plain(logins.basic_auth),
        "bitcoin-wif": plain(wallets.bitcoin_wif),
        "connection-url": plain(logins.connection_url),
        "crc32-base62": checksum.crc32_base62,
        "discord-bot": plain(chat.discord_bot),
        "ethereum": plain(wallets.ethereum),
        "extended-key": plain(wallets.extended_key),
        "gcp-service-account": plain(gcp.service_account),
        "github": plain(checksum.github),
        "github-fine-grained": plain(checksum.github_fine_grained),
        "gitlab": plain(checksum.gitlab),
        "grafana": plain(checksum.grafana),
        "json-token": jwt.json_token,
        "jwt": plain(jwt.token),
        "luhn": plain(payments.luhn),  # gossip:allow
        "matrix": plain(checksum.matrix),
        "netbird": plain(checksum.netbird),
        "nostr": plain(wallets.nostr),
        "npm": plain(checksum.npm),
        "pgp-private-key": plain(keyring.pgp),
        "private-key": plain(private_key.armoured),
        "private-key-base64": plain(private_key.encoded),
        "putty-private-key": plain(keyring.putty),
        "pypi": plain(sealed.pypi),
        "sentry": plain(sealed.sentry),
        "slack": plain(chat.slack_token),
        "solana": plain(wallets.solana),
        "stellar-seed": plain(wallets.stellar_seed),
        "stripe": plain(payments.stripe),
        "telegram": plain(chat.telegram_bot),
    }
)
"""Every validator by its name in rule files, in order of names."""

assert list(VALIDATORS) == sorted(VALIDATORS), "the table of validators is in order of names"
