"""A replay leaves the sleeps and timeouts of other work as long as they are."""

import asyncio
import time
from contextlib import suppress
from itertools import pairwise

import pytest

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs
from acemq.jobs.formats.notes import notes_of
from tests.jobs.workflows.races import by_wait, slow_step

pytestmark = pytest.mark.virtual_time


async def tick(times, count):
    for _ in range(count):
        times.append(time.monotonic())
        await asyncio.sleep(1)


def gaps(times):
    return {round(later - earlier) for earlier, later in pairwise(times)}


async def two_steps(job, seconds):
    for name in "xy":
        await job.step(name, asyncio.sleep, seconds)


@pytest.mark.parametrize("seconds", [2.2, 8.5, 20])
async def test_a_rate_limit_holds(replayed, seconds, caplog):
    async def code(job):
        await asyncio.gather(tick(times := [], 12), two_steps(job, seconds))
        return gaps(times)

    assert await replayed(code) == [{1}] * 3
    assert "goes on" not in caplog.text


async def test_a_heartbeat_keeps_its_pace_and_holds_up_nothing(replayed):
    async def code(job):
        heartbeat = asyncio.create_task(tick(times := [], 999))
        await two_steps(job, 20.2)
        with suppress(TimeoutError):
            await asyncio.wait_for(slow_step(job, 60), 9.3)
        heartbeat.cancel()
        return gaps(times), len(times)

    assert await replayed(code) == [({1}, 50), ({1}, 10), ({1}, 10)]


@pytest.mark.parametrize(("seconds", "is_done"), [(1.2, True), (9.5, False), (20, False)])
async def test_a_task_that_polls_the_steps_of_another_has_the_same_result(replayed, seconds, is_done):
    async def poll(task):
        return any([await by_wait(task, 1) for _ in range(12)])

    async def code(job):
        task = asyncio.create_task(two_steps(job, seconds))
        return await asyncio.gather(poll(task), task)

    assert await replayed(code) == [[is_done, None]] * 3


async def test_a_producer_may_set_the_pace_of_steps(replayed):
    async def produce(queue):
        for number in range(9):
            await asyncio.sleep(2)
            queue.put_nowait(number)

    async def consume(job, queue):
        return [await job.step(f"item {await queue.get()}", asyncio.sleep, 3, 1) for _ in range(9)]

    async def code(job):
        return await asyncio.gather(produce(queue := asyncio.Queue()), consume(job, queue))

    assert await replayed(code) == [[None, [1] * 9]] * 3


@pytest.mark.parametrize(
    ("first", "retry", "limit"),
    [([9, 9], [0.7, 0.7], 1), ([9], [0.7] * 20, 1), ([9], [9], 30)],
    ids=["several timeouts", "further calls", "a longer limit"],
)
async def test_a_call_has_its_whole_time_in_a_retry(world, start, first, retry, limit):
    async def fetch(durations, limit):
        return [await by_wait(request(each), limit) for each in durations]

    def request(seconds):
        response = asyncio.Future()
        asyncio.get_running_loop().call_later(seconds, response.set_result, "from a server")
        return response

    async def handler(job: JobContext):
        in_time, _ = await asyncio.gather(fetch(first, 1) if job.fence == 1 else fetch(retry, limit), two_steps(job, 3))
        assert all(in_time)

    await world.result(await start(handler, retry=RetryPolicy.fixed(2, 1)))


async def test_tasks_between_two_steps_need_no_notes(world, replayed):
    async def code(job):
        await job.step("list", asyncio.sleep, 0)
        await asyncio.gather(*(asyncio.sleep(1) for _ in range(50)))
        await slow_step(job, 0)
        return [note for note in notes_of(await world.link.steps(job.id)) if note.kind == "timers"]

    assert await replayed(code) == [[]] * 3


async def test_a_replay_that_departs_because_of_a_heartbeat_begins_nothing(world, start):
    async def handler(job: JobContext):
        heartbeat = asyncio.create_task(tick(times := [], 99))
        await two_steps(job, 3)
        heartbeat.cancel()
        name = "refund" if len(times) > 3 else "ship"
        await job.step(name, world.do, name)
        await job.sleep("nap", 60)

    await start(handler)
    await world.advance(61)
    assert world.calls == ["refund"]


async def test_the_timers_of_earlier_runs_do_not_use_up_the_time_limit():
    jobs = Jobs(MemoryJobStore())

    @jobs.task("t", retry=RetryPolicy.none(), timeout=10, keep_result=60)
    async def handler(job: JobContext) -> None:
        for month in range(4):
            warning = asyncio.create_task(asyncio.sleep(4))
            await job.step(f"bill {month}", asyncio.sleep, 5)
            warning.cancel()
            await job.sleep(f"month {month}", 2)

    async with jobs, jobs.work("default"):
        await (await handler.enqueue()).result()
