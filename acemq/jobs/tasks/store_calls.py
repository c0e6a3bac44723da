"""Calls of a store that may be unreachable."""

import logging
import random
from collections.abc import Awaitable, Callable

from acemq._util.aio.pauses import Pauses
from acemq.core.clock import Clock, InterruptibleSleep, sleep
from acemq.engine.telemetry import JOB_STORE_UNAVAILABLE, Diagnostic, Reporter
from acemq.errors import StoreError, StoreUnavailableError

log = logging.getLogger("acemq")

TRIES = 3
_FIRST_SECONDS = 0.5
_LONGEST_SECONDS = 30.0
_LOG_AGAIN_SECONDS = 60.0


class Outages:
    """Tracks which loops of a worker get no response from the store. It reports one outage for all of them."""

    def __init__(self, store: str, clock: Clock, report: Reporter) -> None:
        self._store = store
        self._clock = clock
        self._report = report
        self._reported_at = 0.0
        self.errors: dict[str, StoreError] = {}
        """The last error of each step that fails. A store may take heartbeats and refuse settlements."""
        self.pauses = InterruptibleSleep(clock)

    def of(self, step: str) -> Outage:
        return Outage(self, step)

    @property
    def problem(self) -> str:
        """Empty while the store responds."""
        errors = tuple(self.errors.values())  # a health check asks from its own thread
        return next((f"the job store {self._store} does not respond: {error}" for error in errors), "")

    def failed(self, step: str, error: StoreError) -> None:
        now = self._clock.monotonic()
        is_first = not self.errors
        self.errors[step] = error
        if is_first or now - self._reported_at >= _LOG_AGAIN_SECONDS:
            self._reported_at = now
            text = f"the job store {self._store} does not respond: {error}; the worker tries again"
            self._report(Diagnostic(JOB_STORE_UNAVAILABLE, "error", text))

    def responded(self, step: str) -> None:
        del self.errors[step]
        self.try_now()
        if not self.errors:
            log.info("the job store %s responds again", self._store)

    def try_now(self) -> None:
        """End the pauses of all loops."""
        self.pauses.end()


class Outage:
    """The failures in a row of one loop, for its back-off."""

    def __init__(self, outages: Outages, step: str) -> None:
        self._outages = outages
        self._step = step
        self._failures = 0

    @property
    def error(self) -> StoreError | None:
        """The last one. `None` while the store responds."""
        return self._outages.errors.get(self._step)

    async def pause(self, error: StoreError, *, longest: float = _LONGEST_SECONDS) -> None:
        """Count a failure, and wait for the next try. The wait ends early when another loop reaches the store again."""
        self._outages.failed(self._step, error)
        seconds = min(longest, _FIRST_SECONDS * 2 ** min(self._failures, 10))
        self._failures += 1
        await self._outages.pauses.pause(random.uniform(seconds / 2, seconds))

    def responded(self) -> None:
        if self._failures:
            self._failures = 0
            self._outages.responded(self._step)


async def try_again[T](call: Callable[[], Awaitable[T]], clock: Clock) -> T:
    """Make a call that is safe to repeat, up to three times."""
    pauses = Pauses(0.2, _LONGEST_SECONDS)
    for _ in range(TRIES - 1):
        try:
            return await call()
        except StoreUnavailableError as error:
            if not error.transient:
                raise
        await sleep(clock, pauses.next() * random.uniform(1, 1.5))
    return await call()
