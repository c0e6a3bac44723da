"""A thread that waits for a coroutine in another thread, and meanwhile makes the calls that only it can make."""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from acemq._util.aio.portal import Portal


class WaitingThread:
    """Serves one coroutine, which hands it calls such as those on the thread's database connection."""

    def __init__(self) -> None:
        self._calls: asyncio.Queue[tuple[Callable[[], object], Future[Any]]] = asyncio.Queue()
        self._served: int | None = None

    @property
    def serves_caller(self) -> bool:
        """Whether the coroutine is under way, and runs in the thread of the caller."""
        return threading.get_ident() == self._served

    def wait_for[T](self, portal: Portal, work: Callable[[], Awaitable[T]]) -> T:
        """Run `work` in the loop of the portal, and return or raise what it does."""

        async def run() -> T:
            self._served = threading.get_ident()
            try:
                return await work()
            finally:
                self._served = None
                self._calls.shutdown()

        async def start() -> asyncio.Task[T]:
            return asyncio.create_task(run())

        task = portal.call(start)
        try:
            with suppress(asyncio.QueueShutDown):
                while True:
                    _answer(*portal.call(self._calls.get))
            return portal.call(lambda: task)
        finally:
            with suppress(RuntimeError):  # The loop is closed.
                task.get_loop().call_soon_threadsafe(
                    task.cancel
                )  # If the wait was interrupted, no call gets an answer.

    async def call[T](self, work: Callable[[], T]) -> T:
        """Make a call in the waiting thread."""
        answer = Future[T]()
        self._calls.put_nowait((work, answer))
        return await asyncio.wrap_future(answer)


def _answer(work: Callable[[], object], answer: Future[Any]) -> None:
    if answer.set_running_or_notify_cancel():
        try:
            answer.set_result(work())
        except Exception as error:
            answer.set_exception(error)
