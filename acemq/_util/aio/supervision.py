"""Runs endless work, and starts it again after a bug in it."""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from typing import Any

RESTART_PAUSE_SECONDS = 1.0

log = logging.getLogger("acemq")


def supervise(run: Callable[[], Coroutine[Any, Any, None]], name: str) -> asyncio.Task[None]:
    """Run endless work in a task. If it fails, log that at once and start it again after a pause.

    Without this, one unexpected exception would stop a consumer or connection for good.
    """
    return asyncio.create_task(_run_again(run, name), name=name)


async def _run_again(run: Callable[[], Coroutine[Any, Any, None]], name: str) -> None:
    while True:
        try:
            return await run()
        except Exception:
            log.critical("%s: failed by a bug in acemq; it begins again", name, exc_info=True)
        await asyncio.sleep(RESTART_PAUSE_SECONDS)
