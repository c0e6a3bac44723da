"""The open long polls of all subscriptions. SQS has no call that ends one, so they outlast a stop or a pause."""

import asyncio
from collections.abc import Callable, Container, Coroutine
from math import ceil
from typing import Any, NamedTuple

from .reconnector import AwsReconnector


class _OpenPoll(NamedTuple):
    queue: str
    ends_at: float
    """When the poll ends if no message comes before, by the event loop's clock."""
    is_wanted: Callable[[], bool]


class OpenPolls:
    def __init__(self, server: AwsReconnector) -> None:
        self._server = server
        self._open: dict[asyncio.Task[None], _OpenPoll] = {}

    def start(self, queue: str, poll: Coroutine[Any, Any, None], is_wanted: Callable[[], bool]) -> asyncio.Task[None]:
        """`is_wanted`: whether its subscription would deliver what the poll gets now."""
        task = self._server.track(poll)
        self._open[task] = _OpenPoll(queue, self._server.time() + self._server.options.wait_seconds, is_wanted)
        task.add_done_callback(self._open.pop)
        return task

    def seconds_until_unwanted_end(self, queue: str) -> int:
        """Return how long polls may still take messages of this queue only to requeue them."""
        polls = (poll for task, poll in self._open.items() if poll.queue == queue and not task.done())
        now = self._server.time()
        return max((max(ceil(poll.ends_at - now), 1) for poll in polls if not poll.is_wanted()), default=0)

    def cancel(self, queues: Container[str]) -> None:
        for task, poll in self._open.items():
            if poll.queue in queues:
                task.cancel()
