"""A real Gitea on loopback. Tests share it through the fixture `gitea`, and each makes an organisation of its own."""

from __future__ import annotations

import getpass
import json
import os
import shutil
import subprocess
import urllib.request
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path

import pytest

from tests.support.realgit import git
from tests.support.s3 import free_port, running

USER = "ada"
_LOGGED = "{{.Ctx.Req.Method}} {{.Ctx.Req.URL.RequestURI}} {{.ResponseWriter.Status}} {{.ResponseWriter.Size}}"
_numbers = count()


@dataclass(frozen=True)
class Gitea:
    """A running server, with the token of its administrator."""

    folder: Path
    port: int
    token: str

    @property
    def web(self):
        """The URL of the server."""
        return f"http://127.0.0.1:{self.port}"

    def name(self, path, options=""):
        """The `org://` name of an organisation or a repository."""
        return f"org+http://127.0.0.1:{self.port}/{path}?kind=gitea{options and '&'}{options}"

    def url(self, path):
        """The URL to clone."""
        return f"{self.web}/{path}.git"

    def api(self, method, path, body=None, kind="application/json"):
        """Send a request as the administrator, and return the parsed response."""
        data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
        headers = {"Authorization": f"token {self.token}", "Content-Type": kind}
        request = urllib.request.Request(f"{self.web}/api/v1{path}", data, headers, method=method)
        with urllib.request.urlopen(request) as response:
            return json.loads(response.read() or "null")

    def organisation(self):
        """Make an organisation, and return its name."""
        return self.api("POST", "/orgs", {"username": f"team{next(_numbers)}"})["username"]

    def create(self, path, **settings):
        """Make an empty repository."""
        owner, name = path.split("/")
        return self.api("POST", f"/orgs/{owner}/repos", {"name": name, "default_branch": "main", **settings})

    def push(self, folder, path, *refspecs):
        """Push from a local repository."""
        login = f"http.extraHeader=Authorization: token {self.token}"
        git(folder, "-c", login, "push", "-q", self.url(path), *(refspecs or ["HEAD:refs/heads/main"]))

    def requests(self):
        """The lines of the access log: method, path, status and bytes. The newest may not be written yet."""
        return (self.folder / "logs" / "access.log").read_text().splitlines()


def _settings(folder, port):
    sections = {
        "server": {"HTTP_ADDR": "127.0.0.1", "HTTP_PORT": port, "ROOT_URL": f"http://127.0.0.1:{port}/"}
        | {"DISABLE_SSH": "true", "OFFLINE_MODE": "true", "GRACEFUL_HAMMER_TIME": "1s"},
        "database": {"DB_TYPE": "sqlite3", "PATH": folder / "gitea.db", "SQLITE_JOURNAL_MODE": "WAL"}
        | {"SQLITE_TIMEOUT": 30000},
        "security": {"INSTALL_LOCK": "true"},
        "repository": {"ALLOW_FORK_INTO_SAME_OWNER": "true"},
        "api": {"MAX_RESPONSE_ITEMS": 5},  # so that short lists have several pages
        "cron": {"ENABLED": "false"},
        "cron.update_checker": {"ENABLED": "false"},
        "log": {"MODE": "file", "LEVEL": "Info", "ROOT_PATH": folder / "logs", "logger.access.MODE": "file"}
        | {"ACCESS_LOG_TEMPLATE": _LOGGED},
    }
    lines = [f"RUN_USER = {getpass.getuser()}", "I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true"]
    for section, values in sections.items():
        lines += [f"[{section}]", *(f"{key} = {value}" for key, value in values.items())]
    return "\n".join(lines) + "\n"


@contextmanager
def gitea_server(folder):
    """Run a server with all its files in a folder. Skips the test if Gitea is not installed."""
    if (program := shutil.which("gitea")) is None:
        pytest.skip("needs gitea on the path")
    port = free_port()
    (folder / "app.ini").write_text(_settings(folder, port))
    command = ["env", "-i", f"PATH={os.environ['PATH']}", f"HOME={folder}", f"USER={getpass.getuser()}", program]
    command += ["--work-path", str(folder), "--custom-path", str(folder), "--config", str(folder / "app.ini")]

    def run(words):
        return subprocess.run([*command, *words.split()], check=True, capture_output=True, text=True).stdout

    run("migrate")
    run(f"admin user create --admin --username {USER} --email ada@example.org --random-password")
    token = run(f"admin user generate-access-token --username {USER} --scopes all --raw").split()[-1]
    with running([*command, "web"], port, folder):
        yield Gitea(folder, port, token)
