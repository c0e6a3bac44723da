"""A transport does not pause long between attempts that have waited for a silent server."""

import asyncio
import logging

import pytest

from acemq import Backoff
from acemq.core.clock import SYSTEM
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog


class Failing(BaseReconnector):
    def __init__(self, attempt_seconds):
        failures = FailureLog(logging.getLogger("test"))
        super().__init__("s", clock=SYSTEM, pause_clock=SYSTEM, backoff=Backoff(), on_change=str, failures=failures)
        self._attempt_seconds = attempt_seconds

    async def _try_connect(self, deadline):
        self.attempts += 1
        await asyncio.sleep(self._attempt_seconds)
        return False

    async def _wait_for_loss(self):
        pass

    async def attempts_within(self, seconds):
        self.open_at_once()
        await asyncio.sleep(seconds)
        await self._stop_reconnecting()
        return self.attempts


@pytest.mark.virtual_time
async def test_the_pauses_grow_only_while_attempts_fail_at_once():
    assert await Failing(attempt_seconds=10).attempts_within(600) >= 58
    assert await Failing(attempt_seconds=0).attempts_within(600) < 100
