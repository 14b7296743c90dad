"""Connecting to remote repositories through libgit2: logins, time limits, ref lists and error classes.

libgit2 checks certificates and SSH host keys, and nothing here turns that off. Logins go only to libgit2 and are never
stored. They are tried when the server asks, for HTTP in the order of `http_logins`.
For SSH, the agent is tried, then the keys in ~/.ssh.
"""

from __future__ import annotations

import os
import re
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pygit2
from pygit2.enums import CredentialType, Option

from gossip.connectors.git.remote.logins import TOKEN, http_logins
from gossip.connectors.git.remote.rate_limits import RateLimitedError
from gossip.connectors.git.remote.urls import Login, parse_remote
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.connectors.git.remote.urls import Remote

SSH_KEY = "GOSSIP_GIT_SSH_KEY"
SSH_KEYS = ("id_ed25519", "id_ecdsa", "id_rsa")
REASON_CHARS_MAX = 300
_PERMANENT = re.compile(
    r"status code: (4[01][0-9]|451)|authentication|certificate|host ?key|not found|does not exist|not exported|denied"
    r"|not permitted|failed to resolve path|could not find repository|unsupported|object format"
    r"|invalid (url|content|pkt)|content[ -]type|unexpected content|too many redirects|cannot redirect|no such file"
)
_USUAL = ("refs/heads/main", "refs/heads/master")
_TRANSIENT = re.compile(r"status code: (408|425|5\d\d)")
_HOST_KEY = "the server's key is not in ~/.ssh/known_hosts, or is another one; connect once with ssh to check it"
_CLONE = "clone it with Git, and scan the clone"
_HINTS = (
    ("status code: 404", "check the URL; a private repository may need a login"),
    ("status code: 403", "the server refuses this: it is blocked, or the login lacks a right or single sign-on"),
    ("status code: 451", "the host has blocked it for legal reasons"),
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
        self._unused: list[str] = []
        self._logins = http_logins(remote, os.environ, self._unused.append)
        self.login: Login | None = None
        """The HTTP login that was sent last."""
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
            self.login = login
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
            hint = "; ".join(self._unused) or f"set {TOKEN}, or a Git credential helper"
        if self.tried:
            return Refused(f"{name}: login refused (tried {', '.join(dict.fromkeys(self.tried))}); {hint}")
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
    if "unexpected authentication failure" in lower:  # libgit2 asks for another login only on a new connection
        return RetryableError(f"{remote.name}: the login was refused during the fetch; has it expired?")
    if "status code: 429" in lower:
        return RateLimitedError(said, replace(callbacks.at, login=callbacks.login))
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
