"""The store of the compose file: the real SeaweedFS with that file's arguments, and Gossip with its storage options."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from tests.support import s3
from tests.support.cli import ROOT, gossip, scan
from tests.support.hooks import secret
from tests.support.packages import needs
from tests.support.seaweed import SERVICES, store_command

ENDPOINT = "http://store:9000"


def make_bucket(endpoint: str) -> tuple[int, str]:
    """Run the service `bucket`, and return its exit code and what it says."""
    program = (ROOT / "deploy/docker/demo.py").read_text().replace(ENDPOINT, endpoint)
    command = [sys.executable, "-c", program, *SERVICES["bucket"]["command"]]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


def test_the_stack_does_not_start_without_keys(monkeypatch: pytest.MonkeyPatch) -> None:
    """Compose gives empty ones. The watch waits for the service that refuses them."""
    for name in SERVICES["bucket"]["environment"]:
        monkeypatch.setenv(name, "")
    assert make_bucket("http://127.0.0.1:9") == (1, "Set STORE_ACCESS_KEY and STORE_SECRET_KEY in the file .env.\n")
    assert SERVICES["watch"]["depends_on"]["bucket"] == {"condition": "service_completed_successfully"}


@needs("bytewax")
@pytest.mark.skipif(not shutil.which("weed"), reason="needs weed, of SeaweedFS")
def test_the_store_holds_a_lake_and_a_share(rules: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Gossip tries the conditional writes before it makes either. Without the keys, nothing can be read."""
    keys = SERVICES["store"]["environment"]
    assert keys == SERVICES["bucket"]["environment"] == {name: SERVICES["watch"]["environment"][name] for name in keys}
    for name in ("data", "files"):
        (tmp_path / name).mkdir()
    (tmp_path / "files/a.py").write_text(secret(1))
    (tmp_path / "key").write_bytes(os.urandom(32))
    command, port = store_command(tmp_path / "data")
    endpoint = f"http://127.0.0.1:{port}"
    for name in keys:
        monkeypatch.setenv(name, s3.environment(port)[name])
    watch = [word.replace(ENDPOINT, endpoint) for word in SERVICES["watch"]["command"]]
    lake = [word for word in watch if word.startswith(("--lake=", "--storage-option="))]
    with s3.running(command, port, tmp_path, kill=True):
        urllib.request.urlopen(SERVICES["store"]["healthcheck"]["test"][-1].replace("9000", str(port))).close()
        assert [make_bucket(endpoint) for _ in range(2)] == [(0, "The bucket gossip is ready.\n")] * 2
        ran = scan(
            "--share=one",
            "--same-paths",
            f"--tenant-key-file={tmp_path}/key",
            "--rules",
            rules,
            *lake,
            str(tmp_path / "files"),
        )
        assert (ran.code, len(ran.findings)) == (1, 1), ran.err
        read = gossip("query", "--format=jsonl", *lake, "SELECT finding_id FROM findings")
        assert read.records == [{"finding_id": ran.findings[0]["finding_id"]}], read.err
        with pytest.raises(urllib.error.HTTPError, match="403") as refused:
            urllib.request.urlopen(f"{endpoint}/gossip/")
        refused.value.close()
