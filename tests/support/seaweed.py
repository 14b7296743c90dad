"""SeaweedFS, a real S3 server, with the arguments of the compose file."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.support import s3
from tests.support.workflows import load

SERVICES = load("deploy/docker/compose.yml")["services"]
_OTHER_PORTS = ("master.port", "volume.port", "filer.port")


def store_command(folder: Path) -> tuple[list[str], int]:
    """The command that the image makes of the service's, moved to free ports of loopback, and the port of S3."""
    first, *options = SERVICES["store"]["command"]
    assert {"-s3.port=9000", "-s3.ip.bind=0.0.0.0"} <= set(options)
    names = [name + suffix for name in ("s3.port", *_OTHER_PORTS) for suffix in ("", ".grpc")]
    with ExitStack() as held:
        ports = {name: held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for name in names}
    moved = ["-s3.ip.bind=127.0.0.1", *(f"-{name}={port}" for name, port in ports.items())]
    return ["weed", first, f"-dir={folder}", "-volume.max=0", *options, *moved], ports["s3.port"]


@contextmanager
def seaweed(folder: Path) -> Iterator[int]:
    """Run the server and yield the port of S3. It takes its keys from the environment."""
    (folder / "data").mkdir()
    command, port = store_command(folder / "data")
    with s3.running(command, port, folder, kill=True):
        yield port
