"""A real thread in a program whose threads gevent has replaced by greenlets."""

import sys
import threading
from contextlib import AbstractContextManager, nullcontext
from typing import cast

_NEVER_SECONDS = 1e9


def start_in_real_thread(thread: threading.Thread) -> None:
    """Start a thread with an event loop. As a greenlet of the caller's thread, all others there would see that loop."""

    def start_and_join() -> None:
        with expecting_real_threads():
            thread.start()
            thread.join()

    if _has_greenlets():
        sys.modules["gevent.monkey"].get_original("_thread", "start_new_thread")(start_and_join, ())
    else:
        thread.start()


def expecting_real_threads() -> AbstractContextManager[object]:
    """Keep a timer pending. Without one, gevent takes the wait for another real thread for a deadlock."""
    if _has_greenlets():
        return cast("AbstractContextManager[object]", sys.modules["gevent"].Timeout(_NEVER_SECONDS))
    return nullcontext()


def block_real_thread() -> None:
    """Wait for ever. A wait of gevent would run its loop in this thread, while the exit frees that loop's memory."""
    new_lock = (
        sys.modules["gevent.monkey"].get_original("_thread", "allocate_lock") if _has_greenlets() else threading.Lock
    )
    with (lock := new_lock()):
        lock.acquire()


def _has_greenlets() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))
