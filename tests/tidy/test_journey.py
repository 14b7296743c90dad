"""The journey on the architecture page is the one that a scan takes."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

from tests.support.cli import ROOT, TOKEN_RULES, environment
from tests.support.packages import needs
from tests.support.repos import BUILDERS, plain_token

STOP = re.compile(r"^\| \d+ \w+ \| `(.+?)`: `(.+?)` \|", re.MULTILINE)
TRACED = """
import datetime, json, sys
import deltalake, duckdb, pyarrow.dataset, gossip.flows.scan.command
from gossip.flows.cli.main import main
from gossip.operators import commit

commit.COMMIT_INTERVAL = datetime.timedelta(hours=1)  # a slow machine would commit the plan's mark by itself
stops, met = json.loads(sys.argv.pop()), []

def see(frame, event, _value):
    name = frame.f_code.co_qualname
    if event == "call" and name in stops and name not in met and frame.f_code.co_filename.endswith(stops[name]):
        met.append(name)

sys.settrace(see)
try:
    main()
finally:
    print(json.dumps(met))
"""


@needs("bytewax")
def test_the_stops_come_in_their_order(tmp_path: Path) -> None:
    """Fewer than fifteen; each is first called after the one before it."""
    stops = {name: file for file, name in STOP.findall((ROOT / "docs/inside/architecture.md").read_text("utf-8"))}
    repo = BUILDERS["packed"](tmp_path / "repo", plain_token)
    (tmp_path / "rules.toml").write_text(TOKEN_RULES)
    words = ["scan", str(repo.path), "--rules", "rules.toml", "--state", "state", "--all", "-j", "1", json.dumps(stops)]
    ran = subprocess.run(
        [sys.executable, "-c", TRACED, *words], cwd=tmp_path, env=environment(), capture_output=True, check=False
    )
    assert (ran.returncode, json.loads(ran.stdout.splitlines()[-1])) == (1, list(stops)), ran.stderr
    assert 10 <= len(stops) < 15
