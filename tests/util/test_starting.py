"""A task whose first step is taken at once is otherwise one like any other."""

import asyncio
import threading
from contextvars import ContextVar, copy_context

import pytest

from acemq._util.aio import start_eagerly

PLACE: ContextVar[str] = ContextVar("place", default="outside")


def start(work):
    return start_eagerly(work, asyncio.get_running_loop(), name="work", context=copy_context())


async def test_work_that_never_waits_has_ended_on_return():
    async def work():
        PLACE.set("inside")
        return asyncio.current_task(), PLACE.get()

    caller = asyncio.current_task()
    task = start(work())
    assert task.done()
    assert await task == (task, "inside")
    assert PLACE.get() == "outside"
    assert asyncio.current_task() is caller is not task


@pytest.mark.virtual_time
async def test_work_that_waits_goes_on_in_the_same_task_and_context():
    seen = []

    async def work():
        PLACE.set("inside")
        seen.append(asyncio.current_task())
        async with asyncio.timeout(0.01):
            await asyncio.sleep(0)
            seen.append((asyncio.current_task(), PLACE.get()))
            await asyncio.sleep(30)

    task = start(work())
    assert seen == [task]
    with pytest.raises(TimeoutError):  # what the first step has set ends this task, and no other
        await task
    assert seen == [task, (task, "inside")]


async def test_a_failure_at_the_first_step_is_the_task_s():
    async def work():
        raise LookupError("no such order")

    task = start(work())
    with pytest.raises(LookupError, match="no such order"):
        await task


async def test_the_end_of_the_program_at_the_first_step_reaches_the_caller_who_stays_the_current_task():
    async def work():
        raise SystemExit(3)

    caller = asyncio.current_task()
    with pytest.raises(SystemExit):
        start(work())
    assert asyncio.current_task() is caller


async def test_calls_of_other_threads_meanwhile_are_all_made():
    """They come between the making of a task and its first step."""
    loop, made, over = asyncio.get_running_loop(), [], threading.Event()

    def call():
        for number in range(20_000):
            loop.call_soon_threadsafe(made.append, number)
        over.set()

    async def work():
        return asyncio.current_task()

    thread = threading.Thread(target=call)
    thread.start()
    while not over.is_set():
        task = start(work())
        assert await task is task
        await asyncio.sleep(0)
    thread.join()
    await asyncio.sleep(0)
    assert sorted(made) == list(range(20_000))
