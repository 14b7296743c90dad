"""Scans the made-up organisation on a real Gitea, and compares the CPU time with Kingfisher's.

    python -m tests.bench.organisation [--rounds N]

It needs `gitea` and `kingfisher` on the path. Run it in a network namespace that has only loopback. All repositories
are public, because Kingfisher sends no token over plain HTTP.
"""

import argparse
import json
import os
import statistics
import tempfile
from pathlib import Path

from tests.bench.measure import machine, measure
from tests.support.cli import command
from tests.support.gitea import gitea_server
from tests.support.organisation import Organisation


def _commands(gitea, made, state):
    scan, name = command("scan", "-q", "--json", "--show-secrets"), gitea.name(made.name)
    peer = ["kingfisher", "scan", "gitea", "--organization", made.name, "--api-url", f"{gitea.web}/api/v1/"]
    return {
        "Kingfisher": [*peer, "--repo-type", "all", "--no-validate", "--no-update-check", "--format", "jsonl"],
        "30 URLs": [*scan, *made.urls],
        "org://": [*scan, name],
        "org:// --state": [*scan, name, "--state", state],
        "the same again": [*scan, name, "--state", state],
        "with=all": [*scan, f"{name}&with=all"],
    }


def _run(gitea, made, words, folder):
    before = len(gitea.requests())
    run = measure(words, stdout=folder / "out", stderr=folder / "err", memory=False)
    assert run.exit_code in (0, 1, 200), (folder / "err").read_text()
    text = (folder / "out").read_text()
    packs = [line.split() for line in gitea.requests()[before:] if line.startswith("POST")]
    return {
        "CPU s": run.cpu_seconds,
        "wall s": run.wall_seconds,
        "secrets": sum(one in text for one in made.in_code | made.elsewhere),
        "MB fetched": sum(int(line[3]) for line in packs) / 1e6,
        "for forks": sum(int(line[3]) for line in packs if "/fork-" in line[1]) / 1e6,
        "MB scanned": json.loads(text.splitlines()[-1]).get("bytes", float("nan")) / 1e6,
    }


def main():
    """Print the medians of each way to scan."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds, results = parser.parse_args().rounds, {}
    with tempfile.TemporaryDirectory() as name, gitea_server(folder := Path(name)) as gitea:
        (folder / "made").mkdir()
        made = Organisation(gitea, folder / "made", scale=20, private=False)
        os.environ["GOSSIP_GIT_TOKEN"] = gitea.token
        for number in range(rounds):
            for title, words in _commands(gitea, made, str(folder / f"state{number}")).items():
                results.setdefault(title, []).append(_run(gitea, made, words, folder))
    print(machine())
    peer = statistics.median(run["CPU s"] for run in results["Kingfisher"])
    for title, runs in results.items():
        medians = {key: statistics.median(run[key] for run in runs) for key in runs[0]}
        figures = ", ".join(f"{value:.3g} {key}" for key, value in medians.items())
        print(f"{title:16}{medians['CPU s'] / peer:.2f} of Kingfisher's CPU time: {figures}")


if __name__ == "__main__":
    main()
