"""Work that has a moment by which it must be over."""

import asyncio
from datetime import timedelta

import pytest

from acemq._util.aio.deadline import Deadline


async def test_it_says_whether_it_was_over_in_time() -> None:
    assert await Deadline(timedelta(seconds=5)).wait_for(asyncio.sleep(0))
    assert not await Deadline(timedelta(milliseconds=50)).wait_for(asyncio.sleep(5))


async def test_work_that_needs_no_waiting_is_done_though_there_is_no_time() -> None:
    done = False

    async def work() -> None:
        nonlocal done
        done = True

    assert await Deadline(timedelta()).wait_for(work())
    assert done


@pytest.mark.parametrize("turns", range(4))
async def test_a_cancellation_that_comes_as_the_work_ends_is_not_lost(turns: int) -> None:
    over = asyncio.Event()
    stopping = asyncio.create_task(Deadline(timedelta(seconds=5)).wait_for(over.wait()))
    await asyncio.sleep(0.01)
    over.set()
    for _ in range(turns):
        await asyncio.sleep(0)
    if stopping.cancel():  # else it was over before
        with pytest.raises(asyncio.CancelledError):
            await stopping
