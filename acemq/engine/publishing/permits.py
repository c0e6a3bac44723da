"""Limits the number of publishes that the broker has not answered.

Without a limit, a fast publisher would fill the memory with messages that wait for their confirm. So a publish takes a
permit first, and returns it after the broker's answer. A plain semaphore is not enough: one queue that stops confirming
would collect all permits, and block the publishes to every other queue.

So the share of a destination depends on the permits that are still free. With `limit=1000` there are 1,125 permits. If
three destinations stop confirming, one after the other:

    destination   free before   it gets   free afterwards   why it gets no more
    first         1,125         1,000     125               1,000 is not below 8 * 125
    second        125           112       13                112 is not below 8 * 13
    third         13            12        1                 12 is not below 8 * 1

Each permit is in one of three states: free, used by a publish whose caller still waits, or *owed*. It is owed if the
caller has stopped waiting, but the broker may not have answered yet. `_held` counts both used and owed permits.
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import Callable
from datetime import timedelta

_TIMES_FREE = 8
"""A destination may have this many times the free permits."""
_MAX_DESTINATIONS = 10_000


class Permits:
    """Allows at most `limit` unanswered publishes to one destination, over every path of a connection.

    A destination is an exchange, or a queue that is published to directly. One that does not answer leaves permits for
    all others: there are an eighth more than `limit`, and a destination gets another one only while it has less than
    eight times the free ones. (Network switches share their buffers by such a dynamic threshold.)

    A cancelled publish keeps its permit, as the message may be on its way. The permit is free again when the
    transport's own count (`outstanding`) shows that the broker has answered.
    """

    def __init__(self, limit: int, outstanding: Callable[[], int]) -> None:
        self.limit = limit
        self._all = self._free = limit + limit // _TIMES_FREE
        self._outstanding = outstanding
        self._held = defaultdict[str, int](int)
        """Permits in use by destination. With many destinations, those without permits are removed."""
        self._owed: deque[str] = deque()
        """Destinations of cancelled publishes that keep their permits, the oldest first."""
        self._waiting: dict[str, dict[asyncio.Future[int], int]] = {}
        """Callers that wait for permits, by destination and in order, with the most that each can use."""
        self._check: asyncio.TimerHandle | None = None

    @property
    def in_use(self) -> int:
        self._reclaim()
        return self._all - self._free

    def try_take(self, destination: str = "") -> bool:
        held = self._held[destination]
        if held < _TIMES_FREE * self._free and destination not in self._waiting:
            self._free -= 1
            self._held[destination] = held + 1
            if len(self._held) > _MAX_DESTINATIONS:
                self._forget()
            return True
        return False

    def _forget(self) -> None:
        self._held = defaultdict(int, {destination: held for destination, held in self._held.items() if held})

    async def take_up_to(self, most: int, within: timedelta, destination: str = "") -> int:
        """Return 1 to `most` permits, as many as the destination can have. 0: there was none in time."""
        self._reclaim()
        if destination not in self._waiting and (taken := self._take(most, destination)):
            return taken
        waiter: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._waiting.setdefault(destination, {})[waiter] = most
        self._grant()
        self._schedule_check()
        try:
            async with asyncio.timeout(within.total_seconds()):
                return await waiter
        except TimeoutError:
            return _granted(waiter)
        except BaseException:
            self.give(_granted(waiter), destination)
            raise
        finally:
            self._remove_waiter(waiter, destination)

    def _take(self, most: int, destination: str) -> int:
        held = self._held[destination]
        # This applies the rule of `try_take` to n permits at once. The last of them is allowed if
        # held + n - 1 < 8 * (free - n + 1). So the largest n is (8 * free - held) / 9, rounded up.
        room = -((held - _TIMES_FREE * self._free) // (_TIMES_FREE + 1))
        taken = min(most, room, self._free)
        if taken <= 0:
            return 0
        self._free -= taken
        self._held[destination] = held + taken
        return taken

    def give(self, count: int, destination: str = "") -> None:
        self._free += count
        self._held[destination] -= count
        if self._waiting:
            self._grant()

    def owe(self, count: int, destination: str = "") -> None:
        self._owed.extend([destination] * count)
        self._reclaim()
        self._grant()
        if self._waiting:
            self._schedule_check()

    def shortage(self, within: timedelta, destination: str = "") -> str:
        held = self._held[destination]
        return (
            f"{self.in_use} publishes are without an answer, {self.limit} are allowed to one exchange or queue, and "
            f"none of the {held} to {destination or 'several'!r} was answered within {within.total_seconds():g} s; "
            "publish slower, or in batches"
        )

    def _reclaim(self) -> None:
        if self._owed:
            awaited = self._all - self._free - len(self._owed)
            still = max(self._outstanding() - awaited, 0)
            while len(self._owed) > still:
                # The transport tells how many publishes are unanswered, but not which. The newest owed permit is
                # freed first, because the oldest ones belong to destinations that do not answer.
                self._free += 1
                self._held[self._owed.pop()] -= 1

    def _grant(self) -> None:
        # Permits are handed over directly: a caller that is only woken may find that another one took them.
        # Destinations take turns.
        waiting = self._waiting
        in_vain = 0
        while self._free > 0 and in_vain < len(waiting):
            destination = next(iter(waiting))
            waiters = waiting.pop(destination)
            waiter, most = next(iter(waiters.items()))
            if not waiter.done() and (taken := self._take(most, destination)):
                waiter.set_result(taken)
            if waiter.done():
                del waiters[waiter]
                in_vain = 0
            else:
                in_vain += 1
            if waiters:
                waiting[destination] = waiters

    def _remove_waiter(self, waiter: asyncio.Future[int], destination: str) -> None:
        waiters = self._waiting.get(destination)
        if waiters is not None:
            waiters.pop(waiter, None)
            if not waiters:
                del self._waiting[destination]

    def _schedule_check(self) -> None:
        # No task awaits timed-out publishes, so check them regularly while another publish waits for a permit.
        if self._owed and self._check is None:
            self._check = asyncio.get_running_loop().call_later(0.05, self._check_owed)

    def _check_owed(self) -> None:
        self._check = None
        self._reclaim()
        self._grant()
        if self._waiting:
            self._schedule_check()


def _granted(waiter: asyncio.Future[int]) -> int:
    """Return the permits that a caller got at the very moment when it was cancelled, or out of time."""
    return waiter.result() if waiter.done() and not waiter.cancelled() else 0
