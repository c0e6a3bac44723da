"""The work for a signal does not grow with the earlier signals of its job."""

import pytest

from acemq.jobs import JobContext
from tests.support.calls import Calls


@pytest.mark.parametrize("has_ids", [False, True], ids=["values", "ids"])
async def test_ten_times_the_signals_take_at_most_twelve_times_the_calls(world, jobs, has_ids):
    @jobs.task("cart", keep_result=60)
    async def cart(job: JobContext, count: int) -> list[int]:
        await job.wait_for("checkout", None)
        return [await job.wait_for(f"item {number}", int, signal="item") for number in range(count)]

    async def calls_for(count):
        handle = await cart.enqueue(count)
        with Calls() as calls:
            for number in range(count):
                await jobs.signal(handle.id, "item", number, id=str(number) if has_ids else None)
            await jobs.signal(handle.id, "checkout")
            assert await world.result(handle) == [*range(count)]
        return calls.count

    await calls_for(1)
    assert await calls_for(250) <= 12 * await calls_for(25)


async def test_a_sender_does_no_work_for_the_waits_that_have_ended(world, jobs, start):
    async def cart(job: JobContext) -> None:
        for number in range(300):
            await job.wait_for(f"item {number}", int, signal="item")

    async def calls_after(numbers):
        for number in numbers:
            await jobs.signal(handle.id, "item", number, id=str(number))
        await world.run_until_idle()
        with Calls() as calls:
            assert await jobs.signal(handle.id, "item", 0, id=f"after {numbers}")
        return calls.count

    handle = await start(cart)
    assert await calls_after(range(10)) * 1.2 >= await calls_after(range(10, 100))
