"""Finds the login for a registry in the configuration of Docker or Podman, and in their credential helpers."""

from __future__ import annotations

import base64
import json
import os
import re
import subprocess
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from gossip.connectors.images.names import DOCKER_HUB, normal_host
from gossip.engine.usertext import read_text
from gossip.schemas.errors import MisuseError

HELPER_SECONDS = 15
TOKEN_USER = "<token>"  # noqa: S105 - a user name
"""The user of a login whose secret is an OAuth refresh token."""
_VARIABLE = "DOCKER_AUTH_CONFIG"
_HUB_KEY = "https://index.docker.io/v1/"
_HELPER = re.compile(r"[\w.-]+")


@dataclass(frozen=True)
class RegistryLogin:
    """A login, and the file, variable or helper that it is from."""

    origin: str
    user: str = field(repr=False)
    secret: str = field(repr=False)

    @property
    def basic(self) -> str:
        """The value of the header `Authorization`."""
        return "Basic " + base64.b64encode(f"{self.user}:{self.secret}".encode("utf-8", "surrogateescape")).decode()


def find_login(host: str, repository: str, environ: Mapping[str, str]) -> tuple[RegistryLogin | None, list[str]]:
    """Return the first login for a repository, and what was wrong with the files and helpers before it.

    These problems are no errors, because a public image can be read in spite of them.
    """
    problems: list[str] = []
    for origin in _origins(environ):
        try:
            config = json.loads((environ[origin] if origin == _VARIABLE else read_text(origin)).strip() or "{}")
            if login := _from_helper(config, host, environ, problems) or _stored(config, host, repository, origin):
                return login, problems
        except MisuseError as err:
            problems.append(str(err))
        except json.JSONDecodeError as err:
            problems.append(f"{origin} is not JSON (line {err.lineno}, column {err.colno})")
        except (AttributeError, RecursionError, TypeError, ValueError):
            problems.append(f"{origin} does not have the form of Docker's configuration")
    return None, problems


def _origins(environ: Mapping[str, str]) -> Iterator[str]:
    if environ.get(_VARIABLE):
        yield _VARIABLE
    home = environ.get("HOME") or os.path.expanduser("~")
    folders = environ.get("XDG_RUNTIME_DIR"), environ.get("XDG_CONFIG_HOME") or os.path.join(home, ".config")
    files = (
        os.path.join(environ.get("DOCKER_CONFIG") or os.path.join(home, ".docker"), "config.json"),
        environ.get("REGISTRY_AUTH_FILE", ""),
        *(os.path.join(folder, "containers", "auth.json") for folder in folders if folder),
    )
    yield from filter(os.path.exists, files)


def _normal_key(key: str) -> str:
    """Docker writes a host or a URL, whose path means nothing. Podman may write a host with a namespace."""
    host, _, path = key.rpartition("://")[2].partition("/")
    return normal_host(host) if "://" in key else f"{normal_host(host)}/{path}".rstrip("/")


def _stored(config: Any, host: str, repository: str, origin: str) -> RegistryLogin | None:
    entries = {_normal_key(key): entry for key, entry in (config.get("auths") or {}).items() if entry}
    key = max((key for key in entries if f"{host}/{repository}/".startswith(f"{key}/")), key=len, default="")
    entry = entries.get(key, {})
    user, secret = entry.get("username", ""), entry.get("password")
    if entry.get("identitytoken"):
        user, secret = TOKEN_USER, entry["identitytoken"]
    elif entry.get("auth"):
        user, secret = base64.b64decode(entry["auth"] + "==").decode("utf-8", "surrogateescape").split(":", 1)
    return RegistryLogin(origin, user, secret.rstrip("\r\n")) if secret else None


def _from_helper(config: Any, host: str, environ: Mapping[str, str], problems: list[str]) -> RegistryLogin | None:
    helpers = {_normal_key(key): name for key, name in (config.get("credHelpers") or {}).items()}
    if not (name := helpers.get(host, config.get("credsStore"))):
        return None
    if not _HELPER.fullmatch(name):  # with a slash it would be a path in the working folder
        raise ValueError(name)
    program, key = f"docker-credential-{name}", _HUB_KEY if host == DOCKER_HUB else host
    try:
        done = subprocess.run(
            [program, "get"], input=key.encode(), capture_output=True, timeout=HELPER_SECONDS, check=False, env=environ
        )
        if b"credentials not found" in done.stdout + done.stderr:
            return None
        done.check_returncode()
        found = json.loads(done.stdout)
        return RegistryLogin(program, found.get("Username", ""), str(found["Secret"])) if found["Secret"] else None
    except OSError as err:
        problems.append(f"{program} cannot be run ({err.strerror})")
    except subprocess.TimeoutExpired:
        problems.append(f"{program} did not answer in {HELPER_SECONDS} s")
    except (LookupError, TypeError, ValueError, subprocess.CalledProcessError):
        problems.append(f"{program} failed")  # its output may hold the login
    return None
