"""acemq puts back what it has replaced in the program's event loop."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import Annotated

import pytest

from acemq import App, Depends, MemoryJobStore, Topology, connect
from acemq._util.aio import own_lookups
from acemq.errors import StoreError
from acemq.jobs import Jobs
from acemq.testing import JobsHarness, MessageHarness
from tests.support.waiting import until


@asynccontextmanager
async def worker(store=None):
    async with Jobs(store or MemoryJobStore()) as jobs, jobs.work("default"):
        yield


async def open_session():
    yield "session"


@asynccontextmanager
async def consumer():
    """It has handled a message with a dependency."""
    handled = asyncio.Event()

    async def handle(message, session: Annotated[str, Depends(open_session)]):
        handled.set()

    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", str, handle, concurrency=2):
            await mq.send("orders", "o-1")
            await handled.wait()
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


@pytest.mark.parametrize("is_async", [True, False])
async def test_a_program_without_dependencies_or_jobs_leaves_the_loop_alone(is_async):
    loop = asyncio.get_running_loop()
    seen = []

    def replaced_methods():
        return {name: value for name, value in vars(loop).items() if hasattr(type(loop), name)}

    def handle(message):
        seen.append(replaced_methods())

    async def handle_async(message):
        handle(message)

    before = replaced_methods()
    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", str, handle_async if is_async else handle):
            await mq.send("orders", "o-1")
            await until(lambda: seen)
    assert seen == [before]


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
