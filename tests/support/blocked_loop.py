"""A clock on which a handler blocks the event loop for minutes, while the standby thread goes on."""

import threading

import pytest

from acemq.core import lease_standby
from acemq.core.clock import MovableClock, SystemClock
from tests.support.waiting import LIMIT_SECONDS, until

STEP_SECONDS = 5
READS_PER_STEP = 20
"""More than the standby needs to end one check and make a whole other one."""


class BlockingClock(MovableClock, SystemClock):
    """It is a `SystemClock`, because no other has a standby."""

    def __init__(self):
        super().__init__()
        self._earlier_threads = set(threading.enumerate())
        self._reads = threading.Semaphore(0)

    def standbys(self):
        threads = set(threading.enumerate()) - self._earlier_threads
        return [each for each in threads if each.name == lease_standby.STANDBY_THREAD_NAME]

    def monotonic(self):
        if lease_standby.is_standby_thread():
            self._reads.release()
        return super().monotonic()

    def block(self, seconds):
        """Like `time.sleep`. The timers that become due wait for the next `advance`."""
        self._let_standby_check()
        for _ in range(seconds // STEP_SECONDS):
            self._elapsed += STEP_SECONDS
            self._let_standby_check()

    def _let_standby_check(self):
        self._reads = threading.Semaphore(0)
        if self.standbys():
            assert all(self._reads.acquire(timeout=LIMIT_SECONDS) for _ in range(READS_PER_STEP))


@pytest.fixture
async def clock(monkeypatch):
    monkeypatch.setattr(lease_standby, "_CHECKS_PER_LEASE", 200_000)
    clock = BlockingClock()
    yield clock
    await until(lambda: not clock.standbys())
