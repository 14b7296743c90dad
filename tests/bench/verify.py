"""What asking costs: `python -m tests.bench.verify` has 300 secrets in 1,000 places, and a server that takes 20 ms.

The peer is a bare client with the same two connections. Then runs are killed at random times until one ends.
"""

from __future__ import annotations

import http.client
import os
import shutil
import signal
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from random import Random

from gossip.flows.verify.sending import AT_ONCE
from tests.bench.measure import machine
from tests.support.provider import THREE_HUNDRED, Desk, Provider, plant_a_thousand


def _bare(provider: Provider) -> None:
    def ask(secret: str) -> None:
        with closing(http.client.HTTPConnection("127.0.0.1", provider.port)) as connection:
            connection.request("GET", "/api.github.com/user", headers={"Authorization": f"Bearer {secret}"})
            connection.getresponse().read()

    with ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(ask, THREE_HUNDRED))


def _killed(desk: Desk, provider: Provider) -> int:
    """How often it was killed."""
    rng, kills = Random(1), 0
    while (limit := len(provider.heard) + rng.randrange(10, 50)) < len(THREE_HUNDRED):
        running = desk.start("verify", "--state", desk.state, *provider.all)
        while len(provider.heard) < limit and running.poll() is None:
            time.sleep(0.005)
        time.sleep(rng.uniform(0, 0.03))
        os.killpg(running.pid, signal.SIGKILL)
        running.communicate()
        kills += 1
    desk.verify(*provider.all)
    return kills


def main() -> None:
    """Print requests and seconds of each way."""
    print(machine())
    with tempfile.TemporaryDirectory() as folder, Provider() as provider:
        desk = Desk(Path(folder))
        plant_a_thousand(desk, provider)
        took = {}
        for name in ("bare client", "gossip verify", "once more"):
            provider.heard.clear()
            began = time.monotonic()
            _bare(provider) if name == "bare client" else desk.verify(*provider.all)
            took[name] = time.monotonic() - began
            print(f"{name}: {len(provider.heard)} requests, {took[name]:.1f} s, {took[name] / took['bare client']:.2f}")
        shutil.rmtree(desk.state / "lake" / "liveness")
        kills = _killed(desk, provider)
        ((rows,),) = desk.rows("SELECT count(*) FROM liveness")
        print(f"killed {kills} times: {len(provider.heard)} requests for {len(provider.tokens)} secrets, {rows} rows")


if __name__ == "__main__":
    main()
