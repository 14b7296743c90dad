"""Runs `gossip` as `tests.support.guarded` does, and also logs each fork, which is the only effect of `--jobs`."""

from __future__ import annotations

import os
import runpy


def _log_fork() -> None:
    with open(os.environ["GOSSIP_TEST_FORKS"], "a", encoding="utf-8") as log:
        log.write("fork ")


if __name__ == "__main__":
    os.register_at_fork(before=_log_fork)
    runpy.run_module("tests.support.guarded", run_name="__main__")
