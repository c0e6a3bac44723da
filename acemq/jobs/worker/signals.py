"""Runs a worker until the process is told to stop."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager, suppress
from datetime import timedelta

from msgspec.structs import replace

from acemq._aio import Opening
from acemq.clock import check_duration
from acemq.errors import ConfigurationError
from acemq.jobs.worker.worker import HURRIED_LIMIT, Worker, WorkerDrainResult

MARGIN = timedelta(seconds=5)
"""Time between the end of a drain and the kill: for the last writes and the end of the program."""

_handlers: list[Callable[[], None]] = []
"""One for each worker that runs until a signal. A process has only one handler for each signal."""
_installed = ExitStack()


def check_kill_after(kill_after: timedelta | None, drain: timedelta) -> None:
    if kill_after is not None and check_duration("kill_after", kill_after) < drain + MARGIN:
        raise ConfigurationError(
            f"drain={drain} and {MARGIN} for the end of the program are {drain + MARGIN}, longer than "
            f"kill_after={kill_after}: each deploy would cut off work. Shorten drain=, or let the system wait longer"
        )


async def run_until_signal(opening: Opening[Worker]) -> WorkerDrainResult:
    told, told_again = asyncio.Event(), asyncio.Event()

    async def stop(worker: Worker) -> None:
        await told.wait()
        worker.stop()
        await told_again.wait()
        worker.within(HURRIED_LIMIT)

    with _handling_signals(lambda: (told_again if told.is_set() else told).set()):
        worker = await _open_unless(told, opening)
        if worker is None:
            return WorkerDrainResult()
        stopping = asyncio.create_task(stop(worker))
        try:
            async with worker:
                await worker.stopped()
        finally:
            stopping.cancel()
    drained = await worker.drain()
    return replace(drained, cut_short=told_again.is_set() and bool(drained.interrupted))


async def _open_unless(told: asyncio.Event, opening: Opening[Worker]) -> Worker | None:
    """Open the worker. `None`: a signal came first, as it may while the store does not respond."""
    opened, signalled = asyncio.ensure_future(opening), asyncio.create_task(told.wait())
    try:
        await asyncio.wait((opened, signalled), return_when="FIRST_COMPLETED")
    finally:
        opened.cancel()
        signalled.cancel()
    return opened.result() if opened.done() else None


@contextmanager
def _handling_signals(handle: Callable[[], None]) -> Generator[None]:
    loop = asyncio.get_running_loop()
    for each in () if _handlers else (signal.SIGTERM, signal.SIGINT):
        with suppress(NotImplementedError):  # Windows
            before = signal.getsignal(each)
            loop.add_signal_handler(each, _tell_all)
            _installed.callback(signal.signal, each, before or signal.SIG_DFL)
            _installed.callback(loop.remove_signal_handler, each)
    _handlers.append(handle)
    try:
        yield
    finally:
        _handlers.remove(handle)
        if not _handlers:
            _installed.close()


def _tell_all() -> None:
    for handle in _handlers:
        handle()
