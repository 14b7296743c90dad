"""The pictures of the manual: `python -m tests.bench.captures` runs commands on a terminal, and opens the page.

Needs Git and Chromium. All secrets and people are made up. With the arguments `FOLDER REPOSITORY...`, it captures scans of
these repositories into that folder instead.
"""

from __future__ import annotations

import io
import re
import subprocess
import sys
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from random import Random
from shutil import which
from tempfile import TemporaryDirectory

from rich.console import Console
from rich.terminal_theme import DEFAULT_TERMINAL_THEME, SVG_EXPORT_THEME
from rich.text import Text

from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.location import location
from gossip.connectors.lake.overview import VIEWS, overview
from gossip.connectors.lake.views import connect
from gossip.connectors.report.page.building import About, build_page
from tests.bench.report import fill
from tests.support import tokens
from tests.support.browser import chromium, opened
from tests.support.cli import ROOT
from tests.support.terminal import on_terminal

PICTURES = ROOT / "docs" / "pictures"
THEMES = {"dark": SVG_EXPORT_THEME, "light": DEFAULT_TERMINAL_THEME}
SECRETS = 300
_SCANS = (
    "gossip scan .",
    "betterleaks git -v --redact --no-banner .",
    "kingfisher scan . -n --redact --no-update-check",
)
_PEOPLE = ("Ada Example", "Bob Sample", "Chidi Muster", "Dana Test")
_FOLDERS = ("api", "billing", "ci", "deploy/prod", "deploy/staging", "jobs/export", "scripts", "services/search", "web")
_FILES = (".env", "config.py", "deploy.sh", "main.tf", "settings.ini")
_KINDS = (
    ("GITHUB_TOKEN", tokens.github),
    ("AWS_ACCESS_KEY_ID", tokens.aws_access_key),
    ("SLACK_TOKEN", tokens.slack),
    ("NPM_TOKEN", lambda rng: tokens.github(rng, "npm_")),
    ("API_SECRET", lambda rng: tokens.chars(rng, 32).encode()),
)


def make_shop(folder: Path) -> None:
    """A repository whose commits add a secret each; some replace those that their file had."""
    rng = Random(1)
    subprocess.run(["git", "init", "-q", folder], check=True)
    for number in range(SECRETS):
        file = folder / rng.choice(_FOLDERS) / rng.choice(_FILES)
        file.parent.mkdir(parents=True, exist_ok=True)
        name, make = rng.choice(_KINDS)
        with file.open(rng.choice("aww")) as out:
            out.write("\n" * rng.randrange(30) + f'{name}="{make(rng).decode()}"\n')
        date = datetime.now(UTC) - timedelta(days=4 * (SECRETS - number))
        git = ["git", "-C", folder, "-c", f"user.name={rng.choice(_PEOPLE)}", "-c", "user.email=dev@example.com"]
        subprocess.run([*git, "add", "-Af"], check=True)
        subprocess.run([*git, "commit", "-qm", "Settings", "--date", date.isoformat(timespec="seconds")], check=True)


def capture(name: str, line: str, folder: Path, into: Path = PICTURES) -> None:
    """Pictures of what a command leaves on terminals of two widths, in both themes."""
    for columns in (80, 120):
        console = Console(file=io.StringIO(), record=True, width=columns)
        text = Text.from_ansi(f"$ {line}\n{on_terminal(line, folder, columns, NO_COLOR='').text}".rstrip())
        console.print(text)
        widths = [row.cell_len for row in text.split()]
        print(f"{name} at {columns} columns: {len(widths)} lines, {sum(width > columns for width in widths)} too wide")
        for shade, theme in THEMES.items():
            picture = console.export_svg(title="", theme=theme, clear=False, unique_id="t")
            # A picture fetches no font.
            (into / f"{name}-{columns}-{shade}.svg").write_text(re.sub(r"@font-face \{[^}]*\}", "", picture))


def main() -> None:
    """Make all pictures anew."""
    PICTURES.mkdir(exist_ok=True)
    with TemporaryDirectory() as name:
        folder = Path(name)
        subprocess.run(["sh", ROOT / "docs/start/demo.sh", folder / "demo"], check=True)
        capture("first", "gossip scan .", folder / "demo")
        make_shop(folder / "shop")
        capture("scan", "gossip scan .", folder / "shop")
        on_terminal("gossip scan . --state ../state", folder / "shop")
        capture("findings", "gossip findings --state ../state", folder / "shop")
        capture_page(folder)


def capture_page(folder: Path) -> None:
    """Pictures of the page of a small company, in both themes."""
    fill(folder / "lake", findings=800, teams=6)
    now = datetime.now(UTC)
    with closing(connect(location(str(folder / "lake")), *VIEWS)) as connection:
        page = build_page(overview(connection, Wanted(), now), About("s3://example/lake", now, ""), {})
    (folder / "page.html").write_bytes(page)
    with chromium(1280, 995) as browser:
        for shade in THEMES:
            scheme = {"name": "prefers-color-scheme", "value": shade}
            browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [scheme]})
            opened(browser, (folder / "page.html").as_uri())
            browser.save_screenshot(PICTURES / f"page-{shade}.png")


def compare(into: Path, *repositories: Path) -> None:
    """Capture the scans of some repositories by Gossip, and by each of its peers that is installed."""
    into.mkdir(exist_ok=True)
    for repository in repositories:
        for line in _SCANS:
            if which(scanner := line.split()[0]):
                capture(f"{repository.name}-{scanner}", line, repository, into)


if __name__ == "__main__":
    if sys.argv[1:]:
        compare(*map(Path, sys.argv[1:]))
    else:
        main()
