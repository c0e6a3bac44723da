"""Writes log lines and diagnostics for an event loop in a thread of its own, from another thread.

A `logging.Handler` that publishes through `acemq.blocking` waits for that event loop, and `logging` holds the handler's
lock meanwhile. A line that the loop's thread logs itself would wait for the lock, and both would wait for ever.
"""

import logging
import os
import threading
import traceback
from collections.abc import Callable
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue

MAX_WAITING_LINES = 10_000
"""Lines and diagnostics that wait for a slow handler. Further ones are dropped, and a line says how many."""

_LOOP_LOGGERS = frozenset({"acemq", "aiormq", "asyncio", "opentelemetry", "psycopg", "sqlalchemy"})
"""Top names of the loggers that are used on the loop of a connection."""

_current = threading.local()
log = logging.getLogger("acemq")

if hasattr(os, "register_at_fork"):  # a child of the loop's thread has no log thread
    os.register_at_fork(after_in_child=lambda: vars(_current).clear())


class LogThread:
    """Passes on log lines and diagnostics of another thread, in order. The thread starts with the first line."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: SimpleQueue[Callable[[], object] | None] = SimpleQueue()
        self._dropped = 0
        self.thread: threading.Thread | None = None

    def serve(self) -> None:
        """Pass on what the current thread logs and reports, until `end`."""
        _current.log_thread = self
        for name, logger in tuple(logging.root.manager.loggerDict.items()):
            if not isinstance(logger, logging.Logger) or name.partition(".")[0] not in _LOOP_LOGGERS:
                continue
            if _pass_on not in logger.filters:
                # The filter goes before the program's own, which then see each record once.
                logger.filters.insert(0, _pass_on)

    def submit(self, call: Callable[[], object]) -> None:
        if self.thread is None:
            # Python does not wait for it at the end of the program.
            thread = threading.Thread(target=self._work, name=self._name, daemon=True)
            try:
                thread.start()
            except RuntimeError:  # the program ends, and starts no more threads
                call()
                return
            self.thread = thread
        if self._calls.qsize() < MAX_WAITING_LINES:
            self._calls.put(partial(copy_context().run, call))
        else:
            self._dropped += 1

    def _work(self) -> None:
        while (call := self._calls.get()) is not None:
            try:
                call()
            except Exception:
                traceback.print_exc()  # `logging` does the same with the error of a handler.
            del call  # The call would otherwise stay in memory while the thread waits.
            if self._dropped and self._calls.empty():
                dropped, self._dropped = self._dropped, 0
                log.warning("%d log lines and diagnostics were dropped: their handlers are too slow", dropped)

    def end(self) -> None:
        """Stop the thread after the lines that wait."""
        self._calls.put(None)

    def join(self, within: float) -> None:
        """Return when the thread has ended, or after `within` seconds. A call from the thread itself does not wait."""
        if self.thread is not None and threading.current_thread() is not self.thread:
            self.thread.join(within)


def _pass_on(record: logging.LogRecord) -> bool:
    """A filter of loggers. False: another thread passes the record on."""
    log_thread: LogThread | None = getattr(_current, "log_thread", None)
    if log_thread is None:
        return True
    log_thread.submit(partial(logging.getLogger(record.name).handle, record))
    return False


def report(call: Callable[[], None]) -> None:
    """Call a function of the program: at once, or in the log thread if the current thread has one."""
    log_thread: LogThread | None = getattr(_current, "log_thread", None)
    if log_thread is None:
        call()
    else:
        log_thread.submit(call)
