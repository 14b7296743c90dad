"""Connecting to remote repositories through libgit2: logins, time limits, ref lists and error classes.

libgit2 checks certificates and SSH host keys, and nothing here turns that off. Logins go only to libgit2 and are never
stored. Each is tried once, when the server asks: the URL's own, then a token from the environment that belongs to the
host, then Git's credential helpers. For SSH, the agent is tried, then the keys in ~/.ssh.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import pygit2
from pygit2.enums import CredentialType, Option

from gossip.connectors.git.remote.urls import Login, parse_remote
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.connectors.git.remote.urls import Remote

TOKEN = "GOSSIP_GIT_TOKEN"  # noqa: S105 - the name of a variable, as the next one
TOKEN_USER = "GOSSIP_GIT_USER"  # noqa: S105
SSH_KEY = "GOSSIP_GIT_SSH_KEY"
HELPER_SECONDS = 15.0
"""The time limit for a credential helper, which must not wait for user input."""
SSH_KEYS = ("id_ed25519", "id_ecdsa", "id_rsa")
_HELPER_BYTES_MAX = 1 << 16
_LOOPBACK = frozenset({"localhost", "127.0.0.1", "[::1]"})
_ANY_USER = "x-access-token"
"""GitHub and Gitea accept any user name with a token."""
REASON_CHARS_MAX = 300
_PERMANENT = re.compile(
    r"status code: (40[0-9]|41[0-9])|authentication|certificate|host ?key|not found|does not exist|not exported|denied"
    r"|not permitted|failed to resolve path|could not find repository|unsupported|object format"
    r"|invalid (url|content|pkt)|content[ -]type|unexpected content|too many redirects|cannot redirect|no such file"
)
_USUAL = ("refs/heads/main", "refs/heads/master")
_TRANSIENT = re.compile(r"status code: (408|425|429|5\d\d)")
_HOST_KEY = "the server's key is not in ~/.ssh/known_hosts, or is another one; connect once with ssh to check it"
_CLONE = "clone it with Git, and scan the clone"
_HINTS = (
    ("status code: 404", "check the URL; a private repository may need a login"),
    ("status code: 40", "the server refuses this"),
    ("status code: 429", "the server asks for fewer requests; try again later"),
    ("resolve address", "check the name of the host, and the network"),
    ("cannot redirect", "name that URL if you trust it"),
    ("certificate", "the server's certificate is not trusted; name your CA in SSL_CERT_FILE"),
    ("host key", _HOST_KEY),
    ("hostkey", _HOST_KEY),
    ("failed to resolve path", "no repository is there"),
    ("could not find repository", "no repository is there"),
    ("object format", _CLONE),
    ("extensions.refstorage", _CLONE),
)


def http_logins(remote: Remote, environ: Mapping[str, str]) -> Iterator[tuple[str, Login]]:
    """Yield (origin, login) for HTTP, likeliest first. Helpers run only after the earlier logins were refused."""
    if remote.login is not None:
        yield "the URL", remote.login
    yield from _tokens(remote, environ)
    filled = _from_helpers(remote, environ)
    if filled is not None:
        yield "Git's credential helper", filled


def _tokens(remote: Remote, environ: Mapping[str, str]) -> Iterator[tuple[str, Login]]:
    """The tokens in the environment that belong to the remote's host. Only for HTTPS or loopback connections."""
    host = remote.host.rsplit(":", 1)[0] if not remote.host.endswith("]") else remote.host
    if remote.scheme != "https" and host not in _LOOPBACK:
        return
    if environ.get(TOKEN):
        yield TOKEN, Login(environ.get(TOKEN_USER) or _ANY_USER, environ[TOKEN])
    if host in {"github.com", _host_of(environ.get("GITHUB_SERVER_URL", ""))}:
        for name in ("GITHUB_TOKEN", "GH_TOKEN"):
            if environ.get(name):
                yield name, Login(_ANY_USER, environ[name])
    if host in {"gitlab.com", environ.get("CI_SERVER_HOST")}:
        if environ.get("GITLAB_TOKEN"):
            yield "GITLAB_TOKEN", Login("oauth2", environ["GITLAB_TOKEN"])
        if environ.get("CI_JOB_TOKEN"):
            yield "CI_JOB_TOKEN", Login("gitlab-ci-token", environ["CI_JOB_TOKEN"])


def _host_of(url: str) -> str | None:
    return urlsplit(url).hostname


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


def key_files(environ: Mapping[str, str]) -> list[tuple[Path, Path | None]]:
    """The existing (private, public) SSH key files, in order. GOSSIP_GIT_SSH_KEY replaces the default list."""
    if environ.get(SSH_KEY):
        paths = [Path(os.path.expanduser(environ[SSH_KEY]))]
    else:  # pathlib would fail for a user without a home folder
        paths = [Path(os.path.expanduser("~/.ssh"), name) for name in SSH_KEYS]
    found = []
    for path in paths:
        if path.is_file():
            public = path.with_name(path.name + ".pub")
            found.append((path, public if public.is_file() else None))
    return found


@dataclass(frozen=True, slots=True)
class FetchLimits:
    """Time limits for a server, in seconds."""

    connect: float = 30.0
    """Time to establish the connection."""
    stall: float = 60.0
    """Time without receiving a byte."""
    total: float = 6 * 3600.0
    """Time for a whole fetch."""


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of a fetch."""

    objects: int
    objects_total: int
    bytes: int


class Refused(PermanentError):
    """The server accepted none of our logins."""


class Callbacks(pygit2.RemoteCallbacks):
    """The libgit2 callbacks for one connection."""

    def __init__(
        self,
        remote: Remote,
        limits: FetchLimits,
        progress: Callable[[Progress], None] | None = None,
        cancelled: Callable[[], bool] | None = None,
    ) -> None:
        super().__init__()
        self._remote = remote
        self.at = remote
        """The remote that is really contacted, since the user's Git configuration may rewrite the URL."""
        self._deadline = time.monotonic() + limits.total
        self._limits = limits
        self._progress = progress
        self._cancelled = cancelled or (lambda: False)
        self._logins = http_logins(remote, os.environ)
        self._keys: Iterator[Any] | None = None
        self.secrets: set[str] = set()
        self.tried: list[str] = []

    def credentials(self, url: str, username_from_url: str | None, allowed_types: CredentialType) -> Any:
        """The next login that was not tried. Raises Refused."""
        server = _parsed(url)
        if server is None or (server.scheme, server.host) != (self.at.scheme, self.at.host):
            raise Refused(f"{self._remote.name}: leads to another host, which asks for a login; name that URL instead")
        user = username_from_url or self._remote.user or "git"
        if allowed_types & CredentialType.USERPASS_PLAINTEXT and self.at.scheme != "ssh":
            return self._next_login()
        if allowed_types & CredentialType.SSH_KEY:
            if self._keys is None:
                self._keys = self._ssh_keys(user)
            found = next(self._keys, None)
            if found is not None:
                return found
        elif allowed_types & CredentialType.USERNAME:
            return pygit2.Username(user)
        raise self._refused()

    def _next_login(self) -> Any:
        for where, login in self._logins:
            self.tried.append(where)
            self.secrets |= _forms(login)
            return pygit2.UserPass(login.user, login.password)
        raise self._refused()

    def _ssh_keys(self, user: str) -> Iterator[Any]:
        if os.environ.get("SSH_AUTH_SOCK"):
            self.tried.append("the SSH agent")
            yield pygit2.KeypairFromAgent(user)
        for private, public in key_files(os.environ):
            self.tried.append(private.name)
            yield pygit2.Keypair(user, None if public is None else str(public), str(private), "")

    def _refused(self) -> Refused:
        name = self._remote.name
        if self._remote.scheme == "ssh":
            hint = f"load a key into the SSH agent, or name one in {SSH_KEY}"
        else:
            hint = f"set {TOKEN}, or a Git credential helper"
        if self.tried:
            return Refused(f"{name}: login refused (tried {', '.join(self.tried)}); {hint}")
        return Refused(f"{name}: asks for a login, and there is none; {hint}")

    def transfer_progress(self, stats: Any) -> None:
        """Called for every few objects. Raises RetryableError past the deadline or when cancelled."""
        self.check()
        if self._progress is not None:
            self._progress(Progress(stats.received_objects, stats.total_objects, stats.received_bytes))

    def sideband_progress(self, string: str) -> None:
        """Discard the server's progress text, and check the deadline."""
        self.check()

    def check(self) -> None:
        """Raises RetryableError if the fetch was cancelled or is past its deadline."""
        if self._cancelled():
            raise RetryableError(f"{self._remote.name}: fetch was cancelled")
        if time.monotonic() > self._deadline:
            raise RetryableError(f"{self._remote.name}: fetch took over {self._limits.total:.0f} s")


def _parsed(url: str) -> Remote | None:
    try:
        return parse_remote(url)
    except MisuseError:
        return None


def _forms(login: Login) -> set[str]:
    from urllib.parse import quote

    return {login.password, quote(login.password, safe=""), quote(login.password)} - {""}


@contextmanager
def talking(remote: Remote, limits: FetchLimits, callbacks: Callbacks) -> Iterator[None]:
    """Set libgit2's time limits, and convert its errors to one-line Gossip errors without logins."""
    # These options are process-wide, so the last caller wins. They only bound the wait for a dead server.
    pygit2.option(Option.SET_SERVER_CONNECT_TIMEOUT, int(limits.connect * 1000))
    pygit2.option(Option.SET_SERVER_TIMEOUT, int(limits.stall * 1000))
    try:
        yield
    except (GossipError, pygit2.GitError, KeyError, ValueError, OSError) as err:
        # pygit2's frames are in a reference cycle, and would keep the connection open until a garbage collection.
        traceback.clear_frames(err.__traceback__)
        err.__traceback__ = None
        if isinstance(err, GossipError):
            raise
        raise explained(remote, err, callbacks) from None


def explained(remote: Remote, err: Exception, callbacks: Callbacks) -> GossipError:
    """A libgit2 error as a PermanentError or RetryableError, with logins masked and a hint added."""
    text = " ".join(str(err.args[0] if err.args else err).split())
    for secret in sorted(callbacks.secrets, key=len, reverse=True):
        text = text.replace(secret, "***")
    text = without_credentials(text)[:REASON_CHARS_MAX]
    lower = text.lower()
    hint = next((f"; {hint}" for part, hint in _HINTS if part in lower), "")
    said = f"{remote.name}: {text}{hint}"
    if "status code: 401" in lower or "authentication replays" in lower:
        return callbacks._refused()  # noqa: SLF001 - the same module
    if _PERMANENT.search(lower) and not _TRANSIENT.search(lower):
        return PermanentError(said)
    return RetryableError(said)


def connect(remote: Remote, git: Any, callbacks: Callbacks) -> None:
    """Connect a libgit2 remote, through a proxy if the environment names one."""
    callbacks.at = _parsed(git.url) or remote
    git.connect(callbacks=callbacks, proxy=True)


def fetch_one(remote: Remote, repository: Any, refspec: str, limits: FetchLimits, callbacks: Callbacks) -> None:
    """Fetch one refspec from a repository's `origin`, on a connection of its own. Raises GossipError."""
    with talking(remote, limits, callbacks):
        origin = repository.remotes["origin"]
        connect(remote, origin, callbacks)
        origin.fetch([refspec], callbacks=callbacks, proxy=True)


def heads(git: Any) -> tuple[dict[str, str], str]:
    """The refs of a connected remote (hex ids by name, without peeled tags), and the branch that HEAD names, if any.

    If the server does not name it, a branch at HEAD's commit is chosen, as `git clone` does.
    """
    found: dict[str, str] = {}
    head = ""
    for each in git.list_heads(connect=False):
        if each.name is None or each.name.endswith("^{}"):
            continue
        found[each.name] = str(each.oid)
        if each.name == "HEAD" and each.symref_target:
            head = each.symref_target
    if not head and "HEAD" in found:
        same = sorted(name for name, oid in found.items() if name.startswith("refs/heads/") and oid == found["HEAD"])
        head = next((name for name in (*_USUAL, *same) if name in same), "")
    return found, head
