"""Drains the workers that still run in background threads when the program ends."""

import asyncio
import atexit
import os
import threading
from weakref import WeakKeyDictionary

from acemq._util.aio.exit_hooks import before_pools_close, finish_in_loops
from acemq.jobs.worker.worker import Worker

_running: WeakKeyDictionary[Worker, asyncio.AbstractEventLoop] = WeakKeyDictionary()


def drain_at_program_end(worker: Worker) -> None:
    """Drain the worker at the normal end of the program, if the current event loop runs then."""
    _running[worker] = asyncio.get_running_loop()


def _drain_all() -> None:
    running = [(worker, loop) for worker, loop in list(_running.items()) if loop.is_running()]
    _running.clear()
    finish_in_loops((worker.close(), loop) for worker, loop in running)


def _drain_if_last_thread() -> None:
    """Drain before Python closes its thread pools, which jobs and stores may need, unless the program goes on."""
    if not any(map(_keeps_program_alive, threading.enumerate())):
        _drain_all()


def _keeps_program_alive(thread: threading.Thread) -> bool:
    code = getattr(thread, "_target", None) or type(thread)
    is_of_pool = getattr(code, "__module__", None) in ("concurrent.futures.thread", "concurrent.futures.process")
    return not (thread.daemon or is_of_pool or thread is threading.current_thread())


atexit.register(_drain_all)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_running.clear)
before_pools_close(_drain_if_last_thread)
