"""Runs a worker until the process is told to stop."""

import asyncio
from datetime import timedelta

from msgspec.structs import replace

from acemq._util.aio import Opening, is_cancelled
from acemq._util.aio.signals import HURRIED_LIMIT, StopSignals
from acemq.errors import ConfigurationError
from acemq.jobs.worker.worker import Worker, WorkerDrainResult

MARGIN = timedelta(seconds=5)
"""Time between the end of a drain and the kill: for the last writes and the end of the program."""


def check_kill_after(kill_after: timedelta | None, drain: timedelta) -> None:
    if kill_after is not None and kill_after < drain + MARGIN:
        raise ConfigurationError(
            f"a stop can take {(drain + MARGIN).total_seconds():g} s, {MARGIN.seconds} s more than the drain, but the "
            f"kill comes after {kill_after.total_seconds():g} s. Shorten the drain, or let the system wait longer"
        )


async def run_until_signal(opening: Opening[Worker]) -> WorkerDrainResult:
    loop = asyncio.get_running_loop()
    opened = asyncio.ensure_future(opening)
    signals = StopSignals(lambda: loop.call_soon_threadsafe(opened.cancel))  # the store may not respond

    def stop(worker: Worker) -> None:
        worker.stop()
        if signals.count > 1:
            worker.within(HURRIED_LIMIT)

    signals.begin()
    try:
        async with await opened as worker:
            signals.react_by(lambda: loop.call_soon_threadsafe(stop, worker))
            drained = await worker.stopped()
    except asyncio.CancelledError:
        if is_cancelled() or not signals.count:
            raise
        return WorkerDrainResult()
    finally:
        signals.end()
    return replace(drained, cut_short=signals.count > 1 and bool(drained.interrupted))
