"""What tests ask the system about processes. Where it does not answer, these raise `CannotBeHad`."""

import os
from contextlib import suppress
from functools import cache

import psutil

from tests.support.lacking import CannotBeHad


@cache
def _are_visible() -> bool:
    try:
        psutil.Process().status()
    except psutil.Error, OSError:
        return False
    return True


def process(pid: int | None = None) -> psutil.Process:
    """Return the process with this id, or else the caller's own."""
    if not _are_visible():  # Each process would seem to have ended, and tests would pass without a proof.
        raise CannotBeHad("this system does not show its processes")
    return psutil.Process(pid or os.getpid())


def is_running(pid: int) -> bool:
    """A process that has ended and waits for its parent does not run."""
    with suppress(psutil.NoSuchProcess):
        return process(pid).status() != psutil.STATUS_ZOMBIE
    return False


def children(pid: int | None = None) -> list[int]:
    """Return the ids of the children, oldest first, also of those that have ended and wait for their parent."""
    with suppress(psutil.NoSuchProcess):
        return [each.pid for each in sorted(process(pid).children(), key=lambda each: (each.create_time(), each.pid))]
    return []


def resident_bytes(pid: int | None = None) -> int:
    return process(pid).memory_info().rss
