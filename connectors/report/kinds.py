"""The kind of a secret in a few words, such as "GitLab access token"."""

from __future__ import annotations

from types import MappingProxyType
from typing import Final

from gossip.schemas import lazy

KIND_CHARS_MAX: Final = 48
_KIND_CHARS_USUAL: Final = 32
"""The length that fits beside the state and the author of a secret in 80 columns."""
_OPENING: Final = lazy.regex(r"(?:Detected|Discovered|Found|Identified|Uncovered) (?:an? )?(?:potential |possible )?")
"""The words with which gitleaks and its successors begin a description."""
_CLAUSE: Final = lazy.regex(r", (?:which|with|as|of|in|out|told|the|an?|\w+ing|\w+ly)\b|[;:.](?:\s|$)|\n")
_DETAIL: Final = lazy.regex(r" \(| (?:in|out of|of|with|without|for|from|on|at|that) ")
_KINDS: Final = MappingProxyType(
    {
        "amqp-connection-url": "AMQP connection address",
        "atlassian-data-center-token": "Atlassian Data Center token",
        "authorization-basic-header": "Login in an Authorization header",
        "authorization-value": "Authorization header value",
        "aws-git-url-password": "Password in an AWS Git URL",
        "azure-annotated-messaging-key": "Azure messaging key",
        "azure-endpoint-access-key": "Azure service access key",
        "azure-publish-profile-password": "Azure deployment password",
        "azure-shared-access-key": "Azure shared access key",
        "bitbucket-access-token": "Bitbucket access token",
        "cloudflare-access-service-token": "Cloudflare Access service token",
        "database-connection-url": "Database connection address",
        "drone-rpc-secret": "Drone or Woodpecker RPC secret",
        "ebay-client-secret": "eBay client secret",
        "elastic-cloud-password": "Elastic superuser password",
        "gcp-hmac-access-id": "Google Cloud Storage HMAC access id",
        "generic-annotated-default": "Default password or key",
        "generic-api-key": "Password or key",
        "generic-call-password": "Password or key in a call",
        "generic-command-password": "Password or key in a command",
        "generic-declared-default": "Default password or key",
        "generic-env-secret": "Password or key",
        "generic-key-value": "Key",
        "generic-named-value": "Password or key",
        "generic-table-cell": "Password or key in a table",
        "generic-translated-name": "Password or key",
        "generic-translated-table-cell": "Password or key in a table",
        "generic-url-password": "Password in a URL or command",
        "gitlab-pat": "GitLab access token",
        "http-basic-auth-url": "Password in a URL",
        "intra42-client-secret": "42 intranet client secret",
        "maven-settings-password": "Maven server password",
        "mixpanel-secret": "Mixpanel secret",
        "nuget-clear-text-password": "NuGet password",
        "pub-dev-credentials": "pub.dev refresh token",
        "settlemint-access-token": "SettleMint access token",
        "sidekiq-license-credentials": "Sidekiq licence credentials",
        "source-host-url-password": "Password in a Git URL",
        "trigger-dev-access-token": "Trigger.dev access token",
    }
)
"""Built-in rules whose descriptions do not begin with a short name of the kind."""


def kind_of(rule_id: str, description: str) -> str:
    """Return the start of a rule's description, or its id if that gives no short name.

    >>> kind_of("npm", "npm access token, which publishes packages."), kind_of("shop-key", "")
    ('npm access token', 'shop-key')
    """
    opening = _OPENING.match(description)
    kind = _KINDS.get(rule_id) or _CLAUSE.split(description[opening.end() if opening else 0 :], 1)[0].strip()
    short = _DETAIL.split(kind, 1)[0]
    names_provider = " " in short and short.lower().startswith(rule_id[:3])
    if len(kind) > (_KIND_CHARS_USUAL if names_provider else KIND_CHARS_MAX):
        kind = short
    return kind if 0 < len(kind) <= KIND_CHARS_MAX else rule_id
