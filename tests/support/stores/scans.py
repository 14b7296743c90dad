"""Scans of a mock of a store by the command line."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from tests.support.cli import TOKEN_RULES, Ran, gossip
from tests.support.stores.azure import Azure
from tests.support.stores.gcs import Gcs
from tests.support.stores.github import Github
from tests.support.stores.s3 import S3
from tests.support.stores.web import Web

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    import pytest

    from tests.support.stores.service import Service

RETRY_DEADLINE = "GOSSIP_STORE_PATIENCE"
BUCKETS = ("s3", "gcs", "azure")


class Outcome(NamedTuple):
    """All that a scan says."""

    code: int
    paths: list[str]
    losses: list[tuple[str, str, str]] = []  # noqa: RUF012 - nobody changes it
    """Kind, where and detail."""
    notes: dict[str, int] = {}  # noqa: RUF012 - nor this
    err: bytes = b""


def outcome(ran: Ran) -> Outcome:
    """Of a scan with JSON Lines as its output."""
    losses = sorted((loss["kind"], loss["where"], loss["detail"]) for loss in ran.summary["losses_named"])
    return Outcome(
        ran.code, sorted(found["path"] for found in ran.findings), losses, ran.summary.get("notes", {}), ran.err
    )


class Scans:
    """Of one service, with the rule of the tests, and with one state."""

    def __init__(self, service: Service, folder: Path) -> None:
        self.service = service
        self.rules = folder / "rules.toml"
        self.rules.write_text(TOKEN_RULES)
        self.state = f"--state={folder / 'state'}"

    def line(self, target: str, *more: str) -> list[str]:
        """The arguments of a scan of a path in the service, or of a URL."""
        url = target if "://" in target else self.service.url(target)
        return ["scan", "--format=jsonl", f"--rules={self.rules}", "--jobs=1", *self.service.options, *more, url]

    def __call__(self, target: str = "", *more: str) -> Outcome:
        """Scan quietly."""
        return outcome(gossip(*self.line(target, "-q", *more)))

    def remembered(self, target: str = "") -> Outcome:
        """Scan with the state."""
        return self(target, self.state)

    def states(self) -> list[str]:
        """What the state says of each finding, sorted."""
        return sorted(one["state"] for one in gossip("findings", self.state, "-f", "jsonl").records if "state" in one)


@contextmanager
def scans_of(kind: str, folder: Path, patch: pytest.MonkeyPatch) -> Iterator[Scans]:
    """A service that runs, and is not waited for."""
    kinds = {"azure": Azure, "gcs": Gcs, "github": lambda: Github(folder / "tls"), "s3": S3, "web": Web}
    with kinds[kind]() as service:
        for name, value in {**service.environment, RETRY_DEADLINE: "0"}.items():
            patch.setenv(name, value)
        yield Scans(service, folder)
