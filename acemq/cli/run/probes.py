"""The health checks of a worker: is it live, is it ready, and can it do its work?"""

import asyncio
import time
from collections.abc import Callable, Coroutine, Mapping
from datetime import timedelta
from typing import Any, Protocol

from acemq._util.aio.signals import StopSignals
lazy from acemq.app import Run

STANDSTILL_SECONDS = 30.0
"""An event loop that has not turned for this time makes its process not live."""
TURN_SECONDS = 1.0
ANSWER_LIMIT = timedelta(seconds=3)

type Answer = tuple[bool, Mapping[str, object]]


class Probes(Protocol):
    """Answers of the paths `/live`, `/ready` and `/health`. Each call comes from a thread of its own."""

    def live(self) -> Answer: ...

    def ready(self) -> Answer: ...

    def health(self) -> Answer: ...


class RunProbes:
    """The checks of this process, from before the import of the program to its end."""

    def __init__(self, signals: StopSignals, on_turn: Callable[[], object]) -> None:
        """`on_turn` is called on the event loop, once a second while that turns."""
        self._run: Run | None = None
        self._turned_at: float | None = None
        self._signals, self._on_turn = signals, on_turn

    def watch(self, run: Run) -> None:
        """Answer for this run from now on. Call this on its event loop."""
        self._run = run
        self._turn()

    def _turn(self) -> None:
        self._turned_at = time.monotonic()
        self._on_turn()
        if self._run is not None:
            self._run.loop.call_later(TURN_SECONDS, self._turn)

    def live(self) -> Answer:
        failed = "" if self._run is None else self._run.why_not_live
        return answer(standstill(self._turned_at) or failed)

    def ready(self) -> Answer:
        problem = "starting" if self._run is None else self._run.why_not_ready
        return answer("stopping" if self._signals.count else problem)  # a blocked event loop has not seen the signal

    def health(self) -> Answer:
        run = self._run
        if run is None or not run.is_open or run.task.done():
            return answer("not connected")
        return ask_loop(run.loop, _health_of(run), "the event loop", more_seconds=TURN_SECONDS)


async def _health_of(run: Run) -> Answer:
    health = await run.mq.health(timeout=ANSWER_LIMIT)
    return health.status != "down", health.as_dict()


def ask_loop(
    loop: asyncio.AbstractEventLoop, ask: Coroutine[Any, Any, Answer], who: str, more_seconds: float
) -> Answer:
    try:
        return asyncio.run_coroutine_threadsafe(ask, loop).result(ANSWER_LIMIT.total_seconds() + more_seconds)
    except TimeoutError, RuntimeError:
        return answer(f"{who} does not answer")


def standstill(turned_at: float | None) -> str:
    """Return why an event loop is not live that last turned at this time. Empty if it is live or has not started."""
    still = 0.0 if turned_at is None else time.monotonic() - turned_at
    return f"the event loop has stood still for {still:.0f} s" if still > STANDSTILL_SECONDS else ""


def answer(problem: str) -> Answer:
    return not problem, {"status": "down", "detail": problem} if problem else {"status": "up"}
