"""A task under `once` that leaves its work because of `job.cancelled` commits nothing."""

import asyncio
from contextlib import suppress

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq.jobs import JobContext
from tests.jobs.once.conftest import entry, of_each_kind
from tests.waiting import until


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
