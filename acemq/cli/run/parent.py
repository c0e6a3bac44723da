"""The parent of a process that `--processes`, a limit or `--reload` has started, as that process sees it."""

import asyncio
import json
import socket
import sys
import threading
from concurrent.futures import Future
from contextlib import suppress

from acemq._util.aio.signals import StopSignals
from acemq.cli.run.probes import RunProbes

# Each line between parent and child begins with one of these words.
READY = "ready"
STOPPING = "stopping"
FINISHED = "finished"
"""The child has no more work, as with `--until-idle`."""
TURNED = "turned"
HEALTH = "health"
STOP = "stop"
DUE = "due"
"""The child has reached a limit."""
LEAVE = "leave"
"""The parent answers `DUE` with this word when it is the child's turn to be replaced."""
MAKES_ROOM = "room"
"""The child only finishes its work, and its successor may start. Its concurrency follows."""

NOT_READY = "not ready"
"""Follows `TURNED` while the child is not ready, as when its job store is away."""


class Parent:
    """Tells the parent of this process how its run goes, and stops it when the parent says so or is gone."""

    def __init__(self, descriptor: int, signals: StopSignals, probes: RunProbes) -> None:
        self._socket = socket.socket(fileno=descriptor)
        self._signals = signals
        self._probes = probes
        self._socket.set_inheritable(False)  # Processes that the program starts must not get it.
        self._turn: Future[None] = Future()
        self._turn.set_running_or_notify_cancel()  # a waiter that is cancelled leaves it as it is
        threading.Thread(target=self._listen, name="acemq parent", daemon=True).start()

    def tell(self, what: str, text: str = "") -> None:
        """Write a line, unless the parent is gone or suspended: this must not block the event loop."""
        if sys.platform != "win32":  # There, the commands start no child processes.
            with suppress(OSError):
                self._socket.send(f"{what} {text}\n".encode(), socket.MSG_DONTWAIT)

    async def wait_for_turn(self, why: str) -> None:
        """Ask to be replaced, and return when the parent agrees."""
        self.tell(DUE, why)
        await asyncio.wrap_future(self._turn)

    def _listen(self) -> None:
        told = 0
        with suppress(OSError), self._socket.makefile("r") as lines:
            for line in lines:
                what, _, text = line.strip().partition(" ")
                if what == STOP:
                    told = int(text)
                    self._signals.pass_on(told)
                elif what == LEAVE:
                    self._turn.set_result(None)
                elif what == HEALTH:
                    threading.Thread(target=self._tell_health, daemon=True).start()
        if not told:
            self._signals.pass_on(1)  # the parent was killed, and no one else would stop this process

    def _tell_health(self) -> None:
        self.tell(HEALTH, json.dumps(self._probes.health()))
