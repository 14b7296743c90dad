"""A repository whose files change, and what scans with and without a state say of its secrets."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import query
from gossip.flows.run.baseline import Collected
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.run.scan import Scan
from gossip.flows.scan.today import today_of
from gossip.schemas.config import ScanConfig
from gossip.schemas.units import Target
from tests.support.cli import scan
from tests.support.realgit import git

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gossip.connectors.report.today import Today

RULES = r"""
[[rules]]
id = "named"
regex = '''hidden_value="([^"]{4,80})"'''
"""


def named(value: str) -> bytes:
    """A line in which the rule finds a value."""
    return f'hidden_value="{value}"\n'.encode()


class Project:
    """A checkout or a plain folder, with a state beside it."""

    def __init__(self, folder: Path, *, repository: bool = True) -> None:
        self.root, self.state, self.rules = folder / "project", folder / "state", folder / "rules.toml"
        self.root.mkdir()
        self.rules.write_text(RULES)
        if repository:
            git(self.root, "init", "-q")

    def write(self, files: Mapping[str, bytes | None]) -> None:
        """Write files, and delete those that are None."""
        for path, data in files.items():
            (self.root / path).parent.mkdir(exist_ok=True)
            if data is None:
                (self.root / path).unlink()
            else:
                (self.root / path).write_bytes(data)

    def commit(self, files: Mapping[str, bytes | None]) -> str:
        """Write and commit files, and return the commit's id."""
        self.write(files)
        git(self.root, "add", "-A")
        git(self.root, "commit", "-qm", "Change", "--allow-empty")
        return git(self.root, "rev-parse", "HEAD").decode().strip()

    def today(self, **options: Any) -> dict[str | None, Today]:
        """Scan without the state, and return the result by value."""
        options |= {"rules": str(self.rules), "cache_folder": default_cache_folder(), "show_secrets": True}
        target = Target("git", str(self.root), "t", (("mode", "history"),))
        config, found = ScanConfig((target,), bytes(32), **options), Collected()
        summary = Scan(config).run(found)
        states = today_of(config, None, found.findings, summary)
        return {one.secret: states[one.secret_key] for one in found.findings}

    def scan(self, *options: str) -> list[tuple[str, str]]:
        """Scan with the state, and return the path and level of what is reported."""
        ran = scan("-j1", "--state", str(self.state), *options, str(self.root))
        assert ran.code in {0, 1, 3}, ran.err
        return [(one["path"], one["level"]) for one in ran.findings]

    def states(self) -> dict[int, str]:
        """The lake's states, by the length of the secret."""
        with closing(query(location(str(self.state / "lake")), "SELECT secret_bytes, state FROM findings")) as answer:
            return dict(answer.rows())

    def scanned(self) -> dict[int, str]:
        """Scan with the state and the one rule, and return the `states`."""
        self.scan("--rules", str(self.rules))
        return self.states()
