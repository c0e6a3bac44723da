"""The two tools that keep the real clock out of tests: virtual time, and the search for short limits."""

import asyncio
import time

import pytest

from acemq.core.clock import SYSTEM
from tests.support.time_limits import short_limits
from tests.support.virtual_time import is_virtual


@pytest.mark.virtual_time
async def test_a_day_passes_on_all_clocks_without_a_wait():
    began, date = time.monotonic(), SYSTEM.now()

    await asyncio.sleep(86_400)

    assert time.monotonic() - began == pytest.approx(86_400, abs=0.001)
    assert round((SYSTEM.now() - date).total_seconds() / 3600) == 24


async def test_no_time_limit_passes_while_a_thread_works():
    assert is_virtual()

    async with asyncio.timeout(3600):
        await asyncio.to_thread(sum, range(1_000_000))

    assert not is_virtual()


@pytest.mark.parametrize(
    ("source", "count"),
    [
        ("assert time.monotonic() - began < 0.5", 1),
        ("took = time.perf_counter() - began\nassert 1.9 < took < 3", 1),
        ("await until(is_done, within=2)", 1),
        ("await asyncio.wait_for(work, 5)", 1),
        ("assert time.monotonic() - began > 0.5", 0),
        ("assert time.monotonic() - began < LIMIT_SECONDS", 0),
        ("if is_virtual():\n assert time.monotonic() - began < 0.5", 0),
        ("@pytest.mark.virtual_time\nasync def test():\n await until(is_done, within=2)", 0),
        ("with pytest.raises(TimeoutError):\n await asyncio.wait_for(work, 0.1)", 0),
    ],
)
def test_only_short_limits_on_real_time_are_refused(source, count):
    assert len(short_limits(source)) == count
