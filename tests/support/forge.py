"""Git's own HTTP server (`git http-backend`) on loopback, with a token that can expire, and paths that can fall silent."""

import base64
import hmac
import json
import os
import shutil
import socket
import subprocess
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pygit2

from tests.support.repo_base import RepoWriter

MAIN = "refs/heads/main"


class Loopback(ThreadingHTTPServer):
    """A server on a free port that runs within a `with` block. A subclass has `answer(request, body)`."""

    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Request)
        self.closed = threading.Event()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """Ignore a client that has left."""


class _Request(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        status, headers, body = self.server.answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        for name, value in (*headers.items(), ("Content-Length", len(body))):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET  # noqa: N815 - the library's name

    def log_message(self, *_):
        pass


class Forge(Loopback):
    """Serves the bare repositories of a folder. Like GitHub and GitLab, it lets any commit be fetched by its id."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.token, self.by_id = folder, "", True
        self.silent = ()
        """Requests whose method and path begin with one of these get no answer until it is taken out."""
        self.requests = []
        programs = subprocess.check_output([shutil.which("git"), "--exec-path"], text=True).strip()
        self._backend, self._path = f"{programs}/git-http-backend", f"{programs}:{os.environ['PATH']}"

    def url(self, name, token=""):
        """The URL of a repository."""
        login = token and "bot:" + token + "@"
        return f"http://{login}127.0.0.1:{self.server_port}/{name}.git"

    def push(self, name, files):
        """Add a commit with these files to a repository, which is created if necessary. Returns both tips."""
        path = self.folder / f"{name}.git"
        writer = RepoWriter(pygit2.Repository(path)) if path.exists() else RepoWriter.create(path, bare=True)
        before = () if writer.repo.head_is_unborn else (str(writer.repo.head.target),)
        kept = {entry.raw_name: entry.data for tip in before for entry in writer.repo[tip].tree}
        return "".join(before), writer.commit(kept | files, before, ref=MAIN, when=int(time.time()))

    def force(self, name, commit):
        """Move the branch to a commit."""
        pygit2.Repository(self.folder / f"{name}.git").references.create(MAIN, commit, force=True)

    def announce(self, name, tips, port, key):
        """Send the webhook of a push as GitHub does. Raises OSError."""
        event = {"ref": MAIN, "before": tips[0], "after": tips[1], "repository": {"clone_url": self.url(name)}}
        body = json.dumps(event).encode()
        signature = "sha256=" + hmac.new(key.encode(), body, "sha256").hexdigest()
        headers = {"X-Hub-Signature-256": signature, "X-GitHub-Event": "push", "Content-Type": "application/json"}
        request = urllib.request.Request(f"http://127.0.0.1:{port}/", body, headers)
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).close()

    def answer(self, request, body):
        """Status, headers and body of a response."""
        login = base64.b64decode(request.headers.get("Authorization", "").removeprefix("Basic ")).decode()
        if self.token and login.partition(":")[2] != self.token:
            return 401, {"WWW-Authenticate": 'Basic realm="git"'}, b""
        path, _, query = request.path.partition("?")
        self.requests.append(f"{request.command} {path}")
        while f"{request.command} {path}".startswith(self.silent) and not self.closed.wait(0.1):
            pass
        variables = {
            "PATH": self._path,
            "GIT_CONFIG_PARAMETERS": f"'uploadpack.allowAnySHA1InWant={self.by_id}'",
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROJECT_ROOT": str(self.folder),
            "PATH_INFO": path,
            "QUERY_STRING": query,
            "REQUEST_METHOD": request.command,
            "CONTENT_TYPE": request.headers.get("Content-Type", ""),
        }
        said = subprocess.run([self._backend], input=body, env=variables, capture_output=True, check=False).stdout
        head, _, content = said.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        return int(headers.pop("Status", "200")[:3]), headers, content


def free_port():
    """A port on which nothing listens."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]
