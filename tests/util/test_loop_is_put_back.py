"""acemq puts back what it has replaced in the program's event loop."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial

import pytest

from acemq import App, MemoryJobStore, Topology, connect
from acemq._util.aio import own_lookups
from acemq.errors import StoreError
from acemq.jobs import Jobs
from acemq.testing import JobsHarness, MessageHarness


@asynccontextmanager
async def worker(store=None):
    async with Jobs(store or MemoryJobStore()) as jobs, jobs.work("default"):
        yield


@asynccontextmanager
async def consumer():
    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", str, lambda _: None, concurrency=2):
            yield


def jobs_harness():
    return JobsHarness(Jobs(MemoryJobStore()))


def message_harness():
    return MessageHarness(App("memory://"))


@asynccontextmanager
async def connecting():
    with own_lookups():
        yield


each_user = pytest.mark.parametrize("user", [worker, consumer, jobs_harness, message_harness, connecting])


def state_of_loop():
    loop = asyncio.get_running_loop()
    return vars(loop).get("run_in_executor"), vars(loop).get("getaddrinfo"), loop.get_exception_handler()


@each_user
async def test_after_two_users_of_which_the_first_ends_first(user):
    before = state_of_loop()
    async with AsyncExitStack() as first:
        await first.enter_async_context(user())
        async with user():
            await first.aclose()
            assert state_of_loop() != before
    assert state_of_loop() == before


@each_user
async def test_after_an_error(user):
    before = state_of_loop()
    with suppress(ZeroDivisionError):
        async with user():
            raise ZeroDivisionError
    assert state_of_loop() == before


@each_user
async def test_after_a_cancellation(user):
    async def use():
        async with user():
            task.cancel()
            await asyncio.Event().wait()

    before = state_of_loop()
    task = asyncio.create_task(use())
    await asyncio.wait([task])
    assert task.cancelled()
    assert state_of_loop() == before


async def test_after_a_worker_that_could_not_start():
    class Broken(MemoryJobStore):
        async def heartbeat(self, *_, **__):
            raise StoreError("broken")

    before = state_of_loop()
    with pytest.raises(StoreError, match="broken"):
        async with worker(Broken()):
            pass
    assert state_of_loop() == before


async def test_a_method_that_the_program_has_set_before_or_meanwhile_stays():
    loop = asyncio.get_running_loop()
    loop.run_in_executor = earlier = partial(loop.run_in_executor)
    async with worker():
        pass
    assert loop.run_in_executor is earlier
    async with worker():
        loop.run_in_executor = later = partial(loop.run_in_executor)
    assert loop.run_in_executor is later
