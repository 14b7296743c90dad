"""Scans of repositories in this process, with one rule."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from gossip.flows.run.baseline import Collected
from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from tests.support.cli import TOKEN_RULES
from tests.support.realgit import git
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.schemas.config import ScanConfig
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


def token(number: int) -> str:
    """A secret that the rule finds."""
    return plain_token(number).decode()


def started(folder: Path, *options: str) -> Path:
    """A new repository in a folder, with one commit of the file `a`."""
    repo = folder / "repo"
    git(folder, "init", "-q", "-b", "main", *options, "repo")
    (repo / "a").write_text("a\n")
    git(repo, "add", "a")
    commit(repo, "Start")
    return repo


def commit(repo: Path, message: str, *options: str) -> str:
    """Commit what is staged, and return the commit's id."""
    git(repo, "commit", "-q", "--allow-empty", "-m", message, *options)
    return git(repo, "rev-parse", "HEAD").decode().strip()


def config_for(repo: Path, rules: str = TOKEN_RULES, **options: Any) -> ScanConfig:
    """The settings of a scan that shows secrets."""
    (repo.parent / "rules.toml").write_text(rules)
    path = str(repo.parent / "rules.toml")
    return scan_config([str(repo)], rules=path, tenant_key=bytes(32), show_secrets=True, **options)


def run(config: ScanConfig) -> tuple[list[Finding], Summary]:
    """The findings of a scan, ordered by secret and path, and its summary."""
    collected = Collected()
    summary = Scan(config).run(collected)
    return sorted(collected.findings, key=lambda one: (one.secret, one.path)), summary


def found(repo: Path, **options: Any) -> list[tuple[str | None, str]]:
    """The secret and path of each finding of a scan, which must be complete."""
    findings, summary = run(config_for(repo, **options))
    assert summary.losses_named == []
    return [(one.secret, one.path) for one in findings]
