"""The logins for a Git host over HTTP. Fetches and requests to its API try the same ones, in the same order."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Iterator, Mapping
from urllib.parse import urlsplit

from gossip.connectors.git.remote.hosts import hosted_kind, stated_kind
from gossip.connectors.git.remote.urls import Login, Remote
from gossip.schemas.errors import PermanentError

TOKEN = "GOSSIP_GIT_TOKEN"  # noqa: S105 - the name of a variable, as the next one
TOKEN_USER = "GOSSIP_GIT_USER"  # noqa: S105
APP = "the GitHub App"
"""The origin of the logins that are made with an App's key."""
HELPER_SECONDS = 15.0
"""The time limit for a credential helper, which must not wait for user input."""
_HELPER_BYTES_MAX = 1 << 16
_LOOPBACK = frozenset({"localhost", "127.0.0.1", "[::1]"})
_ANY_USER = "x-access-token"
"""GitHub and Gitea accept any user name with a token."""


def http_logins(
    remote: Remote, environ: Mapping[str, str], unused: Callable[[str], object] = lambda _reason: None
) -> Iterator[tuple[str, Login]]:
    """Yield (origin, login), likeliest first. Ask for the next one only after a refusal. Raises GossipError.

    `unused` is told why a login that was set up for this host cannot be tried.
    """
    if remote.login is not None:
        yield "the URL", remote.login
    users = {TOKEN: _value(environ, TOKEN_USER) or _ANY_USER, **own_variables(remote, environ)}
    tokens = {name: Login(user, token) for name, user in users.items() if (token := _value(environ, name))}
    app = has_app(remote, environ)
    if is_confidential(remote):
        yield from _from_app(remote, environ, unused) if app else ()
        yield from tokens.items()
    elif origin := APP if app else next(iter(tokens), ""):
        unused(f"{origin} was not used, because plain HTTP would expose its token; use HTTPS")
    if (filled := _from_helpers(remote, environ)) is not None:
        yield "Git's credential helper", filled


def is_confidential(remote: Remote) -> bool:
    """Whether the connection is encrypted, or stays on this machine."""
    return remote.scheme == "https" or _host_name(remote) in _LOOPBACK


def has_app(remote: Remote, environ: Mapping[str, str]) -> bool:
    """Whether a GitHub App is set up, perhaps incompletely, and the remote is on a GitHub server."""
    wanted = environ.get("GOSSIP_GITHUB_APP_ID") or environ.get("GOSSIP_GITHUB_APP_KEY_FILE")
    return bool(wanted) and _kind(remote) == "github" and not remote.host.startswith("gist.")


def own_variables(remote: Remote, environ: Mapping[str, str]) -> dict[str, str]:
    """Return the variables whose tokens belong to the remote's host, each with the user that Git needs for it."""
    host, kind, found = _host_name(remote), _kind(remote), dict[str, str]()
    if kind == "github" and not f".{host}".endswith(".github.com"):
        found |= dict.fromkeys(("GH_ENTERPRISE_TOKEN", "GITHUB_ENTERPRISE_TOKEN"), _ANY_USER)
    if hosted_kind(host) == "github" or host == urlsplit(environ.get("GITHUB_SERVER_URL", "")).hostname:
        found |= dict.fromkeys(("GITHUB_TOKEN", "GH_TOKEN"), _ANY_USER)
    if host in {"gitlab.com", environ.get("CI_SERVER_HOST")}:
        found |= {"GITLAB_TOKEN": "oauth2", "CI_JOB_TOKEN": "gitlab-ci-token"}
    if host == "bitbucket.org" or (remote.kind == "bitbucket" and host in _LOOPBACK):
        user = "x-bitbucket-api-token-auth" if _value(environ, "BITBUCKET_EMAIL") else "x-token-auth"
        found["BITBUCKET_TOKEN"] = user
    if kind == "azure":
        found["AZURE_DEVOPS_EXT_PAT"] = ""
    return found


def _kind(remote: Remote) -> str:
    """Return the kind that the user or the domain states. A word in the name does not count: anyone can choose it."""
    return hosted_kind(_host_name(remote)) or remote.kind or stated_kind(remote.host)


def _host_name(remote: Remote) -> str:
    return remote.host if remote.host.endswith("]") else remote.host.rsplit(":", 1)[0]


def _value(environ: Mapping[str, str], name: str) -> str:
    """Return a variable without the line end or byte order mark of the file that it was read from."""
    return environ.get(name, "").removeprefix("\ufeff").strip()


def _from_app(
    remote: Remote, environ: Mapping[str, str], unused: Callable[[str], object]
) -> Iterator[tuple[str, Login]]:
    from gossip.connectors.git.remote.github_app import app_of, github_path

    try:
        for token in app_of(remote, environ).tokens(github_path(remote.path.removeprefix(remote.root))[0]):
            yield APP, Login(_ANY_USER, token)
    except PermanentError as err:  # the App may be meant for another server or account of this run
        unused(str(err))


def _from_helpers(remote: Remote, environ: Mapping[str, str]) -> Login | None:
    """The login from a non-interactive `git credential fill`. None if there is none, or Git is not installed."""
    git = shutil.which("git", path=environ.get("PATH"))
    if git is None:
        return None
    fields = {"protocol": remote.scheme, "host": remote.host, "path": remote.path.strip("/")}
    if remote.login is not None and remote.login.user:
        fields["username"] = remote.login.user
    request = "".join(f"{key}={value}\n" for key, value in fields.items()) + "\n"
    silent = {"GIT_TERMINAL_PROMPT": "0", "GIT_ASKPASS": "", "SSH_ASKPASS": "", "GCM_INTERACTIVE": "never"}
    try:
        done = subprocess.run(
            [git, "-c", "core.askPass=", "credential", "fill"],
            input=request.encode(),
            capture_output=True,
            timeout=HELPER_SECONDS,
            check=False,
            cwd=os.path.sep,
            env={**environ, **silent},
        )
    except (OSError, subprocess.TimeoutExpired):
        return None
    if done.returncode != 0:
        return None
    lines = done.stdout[:_HELPER_BYTES_MAX].decode("utf-8", "replace").splitlines()
    found = dict(line.split("=", 1) for line in lines if "=" in line)
    return Login(found.get("username", ""), found["password"]) if found.get("password") else None
