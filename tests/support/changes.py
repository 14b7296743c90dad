"""A change in a repository, and which of its secrets are called new by each way to scan one."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.git.modes.push import BYTES_MAX, HIDDEN, OBJECTS_MAX, TIPS
from gossip.flows.run.baseline import Collected
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.run.scan import Scan
from gossip.schemas.config import ScanConfig
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Loss
    from tests.support.repo_base import RepoWriter

Places = list[tuple[str, str]]
"""Path and secret."""


def collected(
    rules: Path | None, kind: str, where: Path, losses: list[Loss] | None = None, **options: str
) -> list[Finding]:
    """The findings of one target. `losses` takes what could not be scanned; without it there must be nothing."""
    target = Target(kind, str(where), "t", tuple(sorted(options.items())))
    config = ScanConfig(
        (target,), bytes(32), rules=rules and str(rules), cache_folder=default_cache_folder(), show_secrets=True
    )
    reporter = Collected()
    summary = Scan(config).run(reporter)
    if losses is None:
        assert not summary.losses
    else:
        losses += summary.losses_named
    return reporter.findings


def _found(rules: Path | None, kind: str, where: Path, losses: list[Loss] | None = None, **options: str) -> Places:
    found = collected(rules, kind, where, losses, **options)
    return sorted((finding.path, finding.secret or "") for finding in found)


def staged(rules: Path | None, writer: RepoWriter, tip: str, **options: str) -> Places:
    """What `scan --staged` says of an index that holds the files of a commit."""
    index = writer.repo.index
    index.read_tree(writer.repo[tip].tree)
    index.write()
    return _found(rules, "git", writer.root, mode="staged", **options)


def since(
    rules: Path | None, writer: RepoWriter, base: str, tip: str, losses: list[Loss] | None = None, **options: str
) -> Places:
    """What `scan --since` says of a branch that is checked out."""
    writer.ref("refs/heads/change", tip)
    writer.repo.set_head("refs/heads/change")
    found = _found(rules, "git", writer.root, losses, mode="since", since=base, **options)
    writer.repo.set_head("refs/heads/main")
    return found


def pushed(rules: Path | None, writer: RepoWriter, base: str, tip: str, **options: str) -> Places:
    """What a hook says of a push on what the server has."""
    limits = {OBJECTS_MAX: "1000", BYTES_MAX: "1000000"}
    return _found(rules, "pushed", writer.root, **{TIPS: f"{tip}=refs/heads/change", HIDDEN: base, **limits, **options})


def every_way(rules: Path | None, writer: RepoWriter, base: str, tip: str) -> dict[str, Callable[..., Places]]:
    """By name, the ways to scan the change from a commit on `main` to another one."""
    return {
        "staged": partial(staged, rules, writer, tip),
        "since": partial(since, rules, writer, base, tip),
        "pushed": partial(pushed, rules, writer, base, tip),
    }
