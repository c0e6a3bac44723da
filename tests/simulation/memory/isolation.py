"""Removes from a run everything that differs between two runs: real time, chance, threads and garbage collection."""

import gc
import logging
import random
import warnings
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

from tests.simulation.memory.loops import EPOCH, Task, all_tasks


@contextmanager
def isolated(scheduler, seed, errors):
    """`errors` receives what acemq logs as a fault of its own. The rest of its log is dropped."""

    def wall_time():
        return EPOCH.timestamp() + scheduler.monotonic()

    numbers = {}

    def number_of(wait):
        """The memory transport keeps its waits in a set, whose order would depend on their addresses."""
        return numbers.setdefault(id(wait), (len(numbers), wait))[0]

    replacements = {
        "acemq.core.clock.ClockWait.__hash__": number_of,
        "time.monotonic": scheduler.monotonic,
        "time.perf_counter": scheduler.monotonic,
        "time.time": wall_time,
        "acemq.patterns.ordered.sharing.token_hex": lambda size: random.randbytes(size).hex(),
        "asyncio.Task": Task,
        "asyncio.all_tasks": all_tasks,
        # It watches the loop from a thread, in real time, and only reports.
        "acemq._util.aio.loop_watch.LoopWatch.begin": lambda watch: None,
    }
    with ExitStack() as stack:
        for name, replacement in replacements.items():
            stack.enter_context(patch(name, replacement))
        for name in ("acemq", "sqlalchemy"):
            logger = logging.getLogger(name)
            stack.enter_context(patch.multiple(logger, handlers=[_OwnFaults(errors)], propagate=False))
            stack.callback(logger.setLevel, logger.level)
            logger.setLevel(logging.ERROR)
        stack.callback(random.setstate, random.getstate())
        random.seed(seed)
        if gc.isenabled():
            stack.callback(gc.enable)
            gc.disable()
        yield
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # killed processes leave connections that were never returned
            gc.collect(0)


class _OwnFaults(logging.Handler):
    def __init__(self, errors):
        super().__init__()
        self._errors = errors

    def emit(self, record):
        if "inside the library" in str(record.msg):
            self._errors.append(self.format(record))
