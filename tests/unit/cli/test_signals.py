"""A signal ends a command, even where Python discards or wraps the exception of its handler."""

from __future__ import annotations

import signal
import subprocess
import sys

import pytest

PROGRAM = """
import os, sys, threading, time, weakref
from gossip.flows.cli import main
from gossip.flows.process.errors import Interrupted, interruptible

def send(*_):
    os.kill(os.getpid(), {number})
    time.sleep(0)

class Thing:
    __set_name__ = send

def callback():
    thing = Thing()
    ref = weakref.ref(thing, send)
    del thing
    time.sleep(60)

def class_definition():
    class Owner:
        thing = Thing()

def before_the_scan(**_):
    {place}()

def during_the_scan(**_):
    try:
        with interruptible():
            {place}()
    except Interrupted as stop:
        print("summary")
        sys.exit(128 + stop.number)

# As on a busy machine, a new thread gets far before the one that started it goes on.
start = threading.Thread.start
threading.Thread.start = lambda thread: (start(thread), time.sleep(0.05))
main._run = {moment}
main.main()
"""


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize(("moment", "out"), [("before_the_scan", ""), ("during_the_scan", "summary\n")])
@pytest.mark.parametrize("place", ["callback", "class_definition"])
def test_a_signal_during_an_import(place: str, moment: str, out: str, number: signal.Signals) -> None:
    """An import runs callbacks, whose exceptions Python prints and discards, and defines classes, where Python 3.11
    turns an exception into a RuntimeError. The command still ends as interrupted, without an error message.
    """
    program = PROGRAM.format(number=int(number), place=place, moment=moment)
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert (ran.returncode, ran.stdout, ran.stderr) == (128 + number, out, "")
