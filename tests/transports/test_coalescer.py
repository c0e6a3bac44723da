"""Calls that share a trip, each with a time limit of its own on one timer of all."""

import asyncio
import time
from collections.abc import Sequence

import pytest

from acemq.transports.base.coalescer import Coalescer


@pytest.mark.virtual_time
async def test_each_call_is_given_up_when_its_own_time_is_over_and_no_other() -> None:
    release = asyncio.Event()

    async def act(items: list[int]) -> Sequence[int]:
        await release.wait()
        return [10 * item for item in items]

    coalescer: Coalescer[int, int] = Coalescer(act, max_concurrent=1, max_items=10, may_send=lambda: True)

    async def ask(item: int, within: float) -> tuple[Sequence[int] | None, float]:
        began = time.monotonic()
        try:
            return await coalescer.submit([item], within).future, time.monotonic() - began
        except TimeoutError:
            return None, time.monotonic() - began

    async with asyncio.timeout(5):
        long, short, middle, soon = (asyncio.create_task(ask(*each)) for each in ((1, 30), (2, 0.2), (3, 0.4), (4, 0)))
        for task, limit in ((soon, 0), (short, 0.2), (middle, 0.4)):
            answer, took = await task
            assert answer is None
            assert limit <= took < 3
        assert not long.done()
        release.set()
        answer, _ = await long
        assert answer == [10]
        # Nothing is under way any more, and the next is watched over as the first was.
        release.clear()
        answer, took = await ask(5, 0.1)
        assert answer is None
        assert 0.1 <= took < 3
        with pytest.raises(TimeoutError, match="no answer"):
            await coalescer.submit([6], 0).future
        release.set()
        await coalescer.wait_idle()
    assert coalescer.outstanding == 0


async def test_who_is_cancelled_only_stops_waiting() -> None:
    done: list[int] = []

    async def act(items: list[int]) -> Sequence[None]:
        await asyncio.sleep(0.05)
        done.extend(items)
        return [None] * len(items)

    coalescer: Coalescer[int, None] = Coalescer(act, max_concurrent=1, max_items=10, may_send=lambda: True)
    asked = coalescer.submit([1, 2], 5)
    waiting = asked.future
    await asyncio.sleep(0.01)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    await coalescer.wait_idle()
    assert done == [1, 2]


async def test_a_batch_begins_after_a_turn_with_input_also_under_an_eager_task_factory():
    loop, events = asyncio.get_running_loop(), []

    async def act(items):
        events.append("batch")
        return items

    coalescer = Coalescer(act, max_concurrent=1, max_items=10, may_send=lambda: True)
    loop.set_task_factory(asyncio.eager_task_factory)
    try:
        request = coalescer.submit([1], 30)
        loop.call_soon(events.append, "input")
        await request.future
    finally:
        loop.set_task_factory(None)
    assert events == ["input", "batch"]
