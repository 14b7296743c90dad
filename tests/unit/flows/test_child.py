"""What holds of every child process. The parents here are new processes: that of the tests has threads."""

from __future__ import annotations

import multiprocessing
import signal
import subprocess
import sys
import time
from collections.abc import Iterable

import pytest

from gossip.flows.process.child import start_child
from tests.support.cli import TIMEOUT_SECONDS, environment

PARENT = """
import os, signal, sys, time
from gossip.flows.process.child import run_in_child, start_child
from gossip.flows.process.errors import ClusterError
from gossip.schemas.errors import PermanentError, RetryableError

def fail(error):
    raise error
"""


def run(code: str) -> tuple[int, str]:
    """Exit code and output of a parent, once its children have let go of that output too."""
    done = subprocess.run(
        [sys.executable, "-u", "-c", PARENT + code],
        env=environment(),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


def test_children_end_with_a_parent_that_is_killed() -> None:
    """Else they would hold its state locked."""
    code = "for _ in 'ab': start_child('c', lambda: (time.sleep(60), print('alive')), print)\nos.kill(os.getpid(), 9)"
    assert run(code) == (-signal.SIGKILL, "")


def test_signals_are_the_parents() -> None:
    """Also those that come right after the fork."""
    code = """
gate = os.pipe()
child = start_child("c", lambda: os.read(gate[0], 1), print)
for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
    os.kill(child.pid, number)
os.write(gate[1], b".")
child.join()
print(child.exitcode)
"""
    assert run(code) == (0, "0\n")


def test_the_parent_hears_how_work_ended() -> None:
    """With its result, or with the child's own words, and whether another attempt is of use."""
    code = """
for work in (int, lambda: fail(RetryableError("later")), lambda: fail(PermanentError("never")), lambda: os._exit(7)):
    try:
        print(run_in_child(work))
    except ClusterError as err:
        print(err, err.permanent)
"""
    assert run(code) == (0, "0\nlater False\nnever True\na child process ended with status 7 False\n")


ENDING = """
import ctypes, threading
from gossip.flows.process import child

libc, key, lock, unlocked = ctypes.CDLL(None), ctypes.c_uint(), ctypes.c_int(), []
ctypes.pythonapi.Py_IncRef(ctypes.py_object(lock))  # the thread still reads it while the interpreter frees its objects
libc.pthread_spin_init(ctypes.byref(lock), 0)
libc.pthread_spin_lock(ctypes.byref(lock))
if sys.version_info < (3, 13):
    libc.pthread_key_create(ctypes.byref(key), libc.pthread_spin_lock)
    thread = threading.Thread(target=libc.pthread_setspecific, args=(key, ctypes.byref(lock)))
    thread.start()
    thread.join()
else:  # `join` waits for destructors, so only a library's own thread can be in this state
    libc.pthread_create(ctypes.byref(ctypes.c_ulong()), None, libc.pthread_spin_lock, ctypes.byref(lock))
"""
"""A thread that was joined, and is still busy with the destructor of a library's own data: until `lock` is unlocked."""


def test_no_fork_while_a_thread_is_ending() -> None:
    """OpenSSL's destructor takes a lock, which would stay taken in the child: its first TLS connection would hang."""
    code = """
child._SETTLE_SECONDS = 600
threading.Timer(0.3, lambda: (unlocked.append(True), libc.pthread_spin_unlock(ctypes.byref(lock)))).start()
print(run_in_child(lambda: unlocked))
"""
    assert run(ENDING + code) == (0, "[True]\n")


def test_a_thread_that_never_rests_is_not_waited_for_for_ever() -> None:
    """It may be one of a program that uses Gossip."""
    assert run(ENDING + "print(run_in_child(lambda: unlocked))") == (0, "[]\n")


def test_threads_that_sleep_or_are_pythons_are_not_waited_for() -> None:
    """Libraries keep pools of the first kind; the second are their owner's business."""
    code = """
import ctypes, threading
from gossip.flows.process import child

libc, child._SETTLE_SECONDS = ctypes.CDLL(None), 600
libc.pthread_create(ctypes.byref(ctypes.c_ulong()), None, libc.pause, None)
lock = ctypes.byref(ctypes.c_int())
libc.pthread_spin_init(lock, 0)
libc.pthread_spin_lock(lock)
threading.Thread(target=libc.pthread_spin_lock, args=(lock,), daemon=True).start()
print(run_in_child(int))
"""
    assert run(code) == (0, "0\n")


def test_a_signal_that_waited_for_the_fork_leaves_no_child(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its handler raises before the caller has the child, which would then be waited for at exit, for ever."""
    mask, before = signal.pthread_sigmask, set(multiprocessing.active_children())

    def interrupted(how: int, numbers: Iterable[int]) -> object:
        earlier = mask(how, numbers)
        if how == signal.SIG_SETMASK:
            raise InterruptedError
        return earlier

    monkeypatch.setattr(signal, "pthread_sigmask", interrupted)
    with pytest.raises(InterruptedError):
        start_child("late", lambda: time.sleep(3), lambda _err: None)
    assert set(multiprocessing.active_children()) <= before


def test_a_parent_does_not_wait_for_a_child_that_it_has_lost() -> None:
    """A signal may interrupt the code that would have recorded or ended the child."""
    program = f"{PARENT}\nstart_child('lost', lambda: time.sleep(3600), fail)\nsys.exit(130)"
    done = subprocess.run(
        [sys.executable, "-c", program], env=environment(), timeout=TIMEOUT_SECONDS, capture_output=True, check=False
    )
    assert (done.returncode, done.stderr) == (130, b"")
