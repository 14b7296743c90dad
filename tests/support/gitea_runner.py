"""Plays a runner of Gitea Actions, so that the real server has a log and an artefact."""

from __future__ import annotations

import base64
import json
import time
import urllib.request
from hashlib import sha256

from tests.support.cli import TIMEOUT_SECONDS

_WORKFLOW = b"on: push\njobs:\n  build:\n    runs-on: here\n    steps:\n      - run: make\n"


def _send(url, body, headers, method="POST"):
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json", **headers}, method=method)
    with urllib.request.urlopen(request) as response:
        return json.loads(response.read())


def run_job(gitea, path, line, archive):
    """Commit a workflow, and end its job with one line in its log and a zip file as its artefact."""
    service = f"{gitea.web}/api/actions/runner.v1.RunnerService"
    gitea.api(
        "POST", f"/repos/{path}/contents/.gitea/workflows/a.yml", {"content": base64.b64encode(_WORKFLOW).decode()}
    )
    token = gitea.api("POST", f"/repos/{path}/actions/runners/registration-token")["token"]
    runner = _send(f"{service}/Register", {"name": "runner", "token": token, "labels": ["here"]}, {})["runner"]
    login = {"x-runner-uuid": runner["uuid"], "x-runner-token": runner["token"]}
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (task := _send(f"{service}/FetchTask", {}, login).get("task")):
        assert time.monotonic() < deadline
        time.sleep(0.1)
    _upload(gitea, task["context"], archive)
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    _send(
        f"{service}/UpdateLog", {"taskId": task["id"], "rows": [{"time": now, "content": line}], "noMore": True}, login
    )
    _send(f"{service}/UpdateTask", {"state": {"id": task["id"], "result": "RESULT_SUCCESS", "stoppedAt": now}}, login)


def _upload(gitea, context, archive):
    service = f"{gitea.web}/twirp/github.actions.results.api.v1.ArtifactService"
    login = {"Authorization": f"Bearer {context['gitea_runtime_token']}"}
    artefact = {"workflowRunBackendId": context["run_id"], "name": "build"}
    url = _send(f"{service}/CreateArtifact", artefact | {"version": 4}, login)["signedUploadUrl"]
    _send(f"{url}&comp=block", archive, {}, "PUT")
    digest = f"sha256:{sha256(archive).hexdigest()}"
    _send(f"{service}/FinalizeArtifact", artefact | {"size": len(archive), "hash": digest}, login)
