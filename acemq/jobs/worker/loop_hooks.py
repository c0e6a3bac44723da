"""The methods of the event loop that a worker wraps while it runs."""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack

from acemq._guards import follow_started_work
from acemq.jobs.worker.workflow.timers import follow_timers


def follow_handlers(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Make the loop tell each run of its handler's threads, tasks and timers. Returns a function that ends this."""
    ends = ExitStack()
    for follow in (follow_started_work, follow_timers):
        ends.callback(follow(loop))
    return ends.close
