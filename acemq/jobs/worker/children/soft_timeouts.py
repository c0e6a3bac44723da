"""The `soft_timeout` of a task: the worker sends a signal, which becomes an exception in the function in the child.

The worker gives that child no other job, so a late signal harms none.
"""

import os
import signal
import sys
from collections.abc import Callable
from traceback import walk_stack
from types import FrameType

from acemq.errors import SoftTimeoutError

_SIGNAL: int | None = getattr(signal, "SIGVTALRM", None)
"""Programs have their own uses for SIGALRM and SIGUSR1. Windows has none of the three."""
_PROTECTED_PACKAGES = ("acemq", "logging")
"""An exception in their code could leave half a message in the pipe, or a lock held."""
_WRAPPING_MODULES = (
    "acemq._drivers.sql.hooks",
    "acemq._drivers.sql.watch.connections",
    "acemq.jobs.tasks.task",
    "acemq.contrib.django.backend_task",
    "acemq.contrib.django.children",
    "acemq.contrib.django.old_connections",
    "acemq.contrib.django.watch",
    "acemq.patterns.once.other_sessions",
)
"""Their frames only pass on a call of the program, such as a query or the direct call of another task."""


def interrupt(pid: int) -> None:
    if _SIGNAL is not None:
        os.kill(pid, _SIGNAL)


def listen_for_interrupt() -> None:
    if _SIGNAL is not None:
        signal.signal(_SIGNAL, _interrupted)


def call_interruptibly[R](function: Callable[..., R], /, *args: object, **kwargs: object) -> R:
    """Call the function of a task. The frame of this call marks where `SoftTimeoutError` may be raised."""
    return function(*args, **kwargs)


def _interrupted(number: int, frame: FrameType | None) -> None:
    """Raise now, or at the first instruction where that is safe. Python ends a trace whose function has raised."""
    if frame is not None:
        _raise_if_in_function(frame)
        for each, _ in walk_stack(frame):
            each.f_trace = _raise_if_in_function
            each.f_trace_opcodes = True
        sys.settrace(_raise_if_in_function)


def _raise_if_in_function(frame: FrameType, *_: object) -> None:
    for each, _line in walk_stack(frame):
        if each.f_code is call_interruptibly.__code__ and each is not frame:
            raise SoftTimeoutError
        module = str(each.f_globals.get("__name__"))
        if module.partition(".")[0] in _PROTECTED_PACKAGES and module not in _WRAPPING_MODULES:
            return
