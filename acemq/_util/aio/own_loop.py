"""Whether a caller runs on the event loop that an object belongs to."""

import asyncio
import os
import threading
from weakref import WeakSet


class OwnLoop:
    """The event loop that runs when this is made."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self._thread = threading.get_ident()
        _all.add(self)

    @classmethod
    def forget_threads(cls) -> None:
        """Call in a forked child: it has the thread id of its parent, and the parent's loop seems to run."""
        for each in _all:
            each._thread = 0

    def is_current(self) -> bool:
        """Whether the caller runs on it."""
        # A thread runs one loop at a time. On Python 3.11, asking for the running one is a system call.
        if threading.get_ident() == self._thread:
            return self.loop.is_running()
        try:
            is_moved = asyncio.get_running_loop() is self.loop
        except RuntimeError:
            return False
        if is_moved:
            self._thread = threading.get_ident()
        return is_moved


_all = WeakSet[OwnLoop]()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=OwnLoop.forget_threads)
