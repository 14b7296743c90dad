"""Machines for tests of shares: each a process group with a folder and a network of its own; a Git server, a lake."""

from __future__ import annotations

import json
import os
import signal
import time
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.lake.views import connect
from gossip.flows.share.status import read_share
from tests.chaos.making import KEY
from tests.chaos.network import Network
from tests.support.cli import ROOT, TIMEOUT_SECONDS, TOKEN_RULES, environment
from tests.support.fleet import make_fleet
from tests.support.gitserver import GitServer
from tests.support.lake_store import BUCKET, LakeStore, options_of, storage_options
from tests.support.warm import PARENT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.support.topics import Kafka

LEASE = 3.0
SHARE = "test"
OCCURRENCES = """
SELECT kind, occurrence_id, finding_id, rule_id, target, path, "start", "end", line, object_id, "commit", preview
FROM occurrence_rows ORDER BY ALL
"""
"""Without units: they depend on how a mirror is packed."""


@dataclass(frozen=True)
class Fleet:
    """Repositories on a server, the file that lists them, and the rules that find their secrets."""

    folder: Path
    port: int
    urls: list[str]

    @property
    def listed(self) -> Path:
        """The file of `--targets`."""
        return self.folder / "targets.txt"

    @property
    def rules(self) -> Path:
        """The file of `--rules`."""
        return self.folder / "rules.toml"


def served_fleet(folder: Path, count: int) -> Iterator[Fleet]:
    """For a fixture."""
    names = make_fleet(folder, count)
    with GitServer(folder) as server:
        urls = [server.url(name) for name in names]
        fleet = Fleet(folder, int(urls[0].split(":")[2].partition("/")[0]), urls)
        fleet.listed.write_text("".join(f"{url}\n" for url in urls))
        fleet.rules.write_text(TOKEN_RULES)
        yield fleet


class Host:
    """A running `gossip`, under the driver."""

    def __init__(self, folder: Path, network: Network, line: list[str], env: dict[str, str]) -> None:
        self.folder, self.network = folder, network
        variables = {**environment(), "GOSSIP_TENANT_KEY": KEY, "GOSSIP_TEST_NETWORK": network.path, **env}
        with open(os.devnull, "rb") as nothing, (folder / "out").open("ab") as out, (folder / "err").open("ab") as err:
            self.process = PARENT.start("tests.chaos.driver", line, variables, ROOT, (nothing, out, err))

    @property
    def said(self) -> str:
        """Its stderr so far."""
        return (self.folder / "err").read_text()

    @property
    def findings(self) -> list[dict[str, Any]]:
        """Those on its stdout so far."""
        records = map(json.loads, (self.folder / "out").read_bytes().split(b"\n")[:-1])
        return [record for record in records if record["type"] == "finding"]

    def signal(self, number: int) -> None:
        """Signal all of its processes, as long as it runs."""
        if self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, number)

    def end(self, number: int | None = None) -> int:
        """Its exit code, perhaps after a signal."""
        if number is not None:
            self.signal(number)
        return self.process.wait(TIMEOUT_SECONDS)


class Lab:
    """One lake, in a folder or on an S3 server, and the machines that were started for it."""

    def __init__(self, folder: Path, fleet: Fleet, *, s3: bool = False, kafka: Kafka | None = None) -> None:
        self.folder, self.fleet, self.hosts = folder, fleet, list[Host]()
        self._held = ExitStack()
        self.store = self._held.enter_context(LakeStore()) if s3 else None
        self.uri = f"s3://{BUCKET}/lake" if s3 else str(folder / "lake")
        self.lake = location(self.uri, options_of(self.store.port) if self.store else {})
        self._ports = [fleet.port, *([self.store.port] if self.store else ())]
        self._ports += [int(kafka.address.rpartition(":")[2])] if kafka else []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._held:
            for host in self.hosts:
                host.end(signal.SIGKILL)

    def start(self, name: str, *line: str, **env: str) -> Host:
        """A machine runs a command; one of the same name had the same folder."""
        folder = self.folder / name
        folder.mkdir(exist_ok=True)
        network = self._held.enter_context(closing(Network(self._ports)))
        options = storage_options(network.ports[self.store.port]) if self.store else []
        given = [*line, "-f", "jsonl", "--state", str(folder / "state"), *options]
        self.hosts.append(Host(folder, network, given if "-j" in line else [*given, "-j", "1"], env))
        return self.hosts[-1]

    def scan(self, name: str, *more: str, share: str = SHARE, **env: str) -> Host:
        """A machine of a shared scan of the fleet."""
        line = ["scan", "--share", share, "--lake", self.uri, "--lease", str(LEASE), "--rules", str(self.fleet.rules)]
        return self.start(name, *line, "--targets", str(self.fleet.listed), *more, **env)

    def watch(self, name: str, *more: str, to: str | None = None, **env: str) -> Host:
        """A machine of a shared watch of the fleet."""
        said = {"targets": self.fleet.urls, "rules": str(self.fleet.rules), "interval": 1, "to": to}
        file = self.folder / f"{name}.yaml"
        file.write_text(json.dumps(said | {"lake": self.uri, "share": SHARE, "lease": LEASE}))
        return self.start(name, "watch", str(file), *more, **env)

    def until(self, holds: Callable[[], object]) -> None:
        """Wait. What takes for ever fails the test with what the machines said."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not holds():
            assert time.monotonic() < deadline, self.said()
            time.sleep(0.1)

    def said(self) -> str:
        """All machines' stderr."""
        return "".join(f"--- {host.folder.name}\n{host.said}" for host in self.hosts)

    def rows(self, sql: str = OCCURRENCES) -> list[tuple[Any, ...]]:
        """What the lake answers; nothing before there is one."""
        with suppress(LakeMissingError), closing(connect(self.lake)) as connection:
            return connection.execute(sql).fetchall()
        return []

    def violations(self) -> list[str]:
        """What `gossip lake verify` objects to."""
        return [violation.check for violation in verify(self.lake).violations]

    def status(self) -> dict[str, Any]:
        """As `gossip status -f json` prints it."""
        return read_share(self.lake, SHARE)


def undisturbed(folder: Path, fleet: Fleet) -> list[tuple[Any, ...]]:
    """The occurrences of a scan of the fleet on one machine, without a share."""
    with Lab(folder, fleet) as lab:
        line = ["scan", "--lake", lab.uri, "--rules", str(fleet.rules), *fleet.urls]
        assert lab.start("alone", *line).end() == 1, lab.said()
        return lab.rows()
