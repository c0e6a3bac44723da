"""Limits the loops that repeat a step because the server's keys have changed meanwhile."""

import asyncio
import random

from acemq.core.transport import TimedOut

MAX_ATTEMPTS = 20
ATTEMPTS_WITHOUT_PAUSE = 2
PAUSE_STEP_SECONDS = 0.02


class Attempts:
    def __init__(self) -> None:
        self._count = 0

    async def again(self) -> None:
        """Return when the next attempt may begin. Raises `TimedOut` after the last one."""
        self._count += 1
        if self._count > MAX_ATTEMPTS:
            raise TimedOut(
                f"declarations in Redis were changed or lost during each of {MAX_ATTEMPTS} attempts. Check whether the "
                "server evicts keys, or another program deletes them"
            )
        if self._count > ATTEMPTS_WITHOUT_PAUSE:
            await asyncio.sleep(random.uniform(0, PAUSE_STEP_SECONDS * self._count))
