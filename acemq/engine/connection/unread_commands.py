"""Warns of commands that wait under this service's prefix, while their handler may read under another.

Only the queues of commands are checked. Any other queue may be read by a program without acemq, or by a nightly script.
"""

import logging
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from acemq._util.inspection import implements
from acemq.core.clock import Clock, sleep
from acemq.core.optional_parts import FindsUnread
from acemq.core.transport import Transport
from acemq.errors import AcemqError

log = logging.getLogger("acemq")

CHECK_AFTER_SECONDS = 30.0
"""A handler that starts at the same time as its sender has joined its group by then."""


class UnreadCommands:
    def __init__(
        self, transport: Transport, clock: Clock, run_background: Callable[[Coroutine[Any, Any, None], str], object]
    ) -> None:
        self._transport = transport
        self._clock = clock
        self._run_background = run_background
        self._watched: set[str] = set()

    def watch(self, queue: str) -> None:
        """Check the queue of a command once, in the background."""
        if queue not in self._watched and implements(self._transport, FindsUnread):
            self._watched.add(queue)
            self._run_background(self._check(self._transport, queue), f"looks for a reader of {queue}")

    async def _check(self, transport: FindsUnread, queue: str) -> None:
        await sleep(self._clock, CHECK_AFTER_SECONDS)
        with suppress(AcemqError, TimeoutError):  # A sender may lack the right to see the group.
            if (text := await transport.why_unread(queue)) is not None:
                log.warning("%s", text)
