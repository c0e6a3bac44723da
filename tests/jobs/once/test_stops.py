"""A task under `once` that leaves its work because of `job.cancelled` commits nothing."""

import asyncio
from contextlib import suppress

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import RetryPolicy
from acemq.jobs import JobContext
from tests.jobs.once.conftest import entry, of_each_kind
from tests.support.waiting import LIMIT, until


@of_each_kind
async def test_a_task_that_sees_its_time_limit_and_returns_nothing_is_rolled_back(shop, kind):
    async def load(job: JobContext, session: AsyncSession = shop.session) -> None:
        await session.execute(entry("half"))
        while not job.cancelled:
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(0.01)

    def load_plain(job: JobContext, session: Session = shop.plain_session) -> None:
        session.execute(entry("half"))
        asyncio.run(until(lambda: job.cancelled))

    job = await shop.run(shop.jobs.task("load", timeout=0.5)(shop.app.once()(load if kind == "async" else load_plain)))
    assert (job.state, shop.entries()) == ("dead", [])


async def test_a_stop_gives_back_a_workflow_with_one_attempt_if_it_cuts_a_step_under_once(shop):
    @shop.app.once()
    async def book(session: AsyncSession = shop.session) -> None:
        await session.execute(entry("booked"))
        shop.calls.append("book")
        if len(shop.calls) == 1:
            await asyncio.Event().wait()

    @shop.jobs.task("order", retry=RetryPolicy.none())
    async def order(job: JobContext) -> None:
        await job.step("book", book)

    handle = await order.enqueue()
    async with shop.jobs.work("default", drain=30.001, stop_grace=30):
        await until(lambda: shop.calls)
    async with shop.jobs.work("default"):
        assert ((await handle.wait(LIMIT)).state, shop.entries()) == ("succeeded", ["booked"])
