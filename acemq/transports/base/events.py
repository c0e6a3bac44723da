"""Wake-up events whose `wait` has a time limit. Tasks wake in the order in which they began to wait."""

import asyncio

from acemq._util.aio.task_set import resolve


class TimedEvent:
    """An event whose `wait` has a time limit. It stays set until it is cleared."""

    __slots__ = ("_waiting", "is_set")

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[None], None] = {}
        self.is_set = False

    def set(self) -> None:
        self.is_set = True
        for waiting in self._waiting:
            if not waiting.done():
                waiting.set_result(None)

    def clear(self) -> None:
        """Reset the event, before looking for what it announced."""
        self.is_set = False

    async def wait(self, seconds: float | None = None) -> bool:
        """Return whether the event was set within that many seconds."""
        if self.is_set:
            return True
        if seconds is not None and seconds <= 0:
            return False
        waiting: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting[waiting] = None
        timer = None
        if seconds is not None:
            timer = asyncio.get_running_loop().call_later(seconds, resolve, waiting)
        try:
            await waiting
        finally:
            if timer is not None:
                timer.cancel()
            self._waiting.pop(waiting, None)
        return self.is_set


class Condition:
    """Wakes all tasks that wait now. A task that begins to wait later needs the next call."""

    __slots__ = ("_waiting",)

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[None], None] = {}

    def notify_all(self) -> None:
        for waiting in self._waiting:
            if not waiting.done():
                waiting.set_result(None)
        self._waiting.clear()

    async def wait(self, within: float | None = None) -> bool:
        """Wait for the next `notify_all`. `within`: seconds. False after a timeout."""
        if within is not None and within <= 0:
            return False
        waiting: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting[waiting] = None
        try:
            async with asyncio.timeout(within):
                await waiting
        except TimeoutError:
            return False
        finally:
            self._waiting.pop(waiting, None)
        return True
