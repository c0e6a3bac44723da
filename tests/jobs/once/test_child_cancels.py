"""A cancel with children commits with a function under `once`, and finds all jobs that such a step has enqueued."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import FatalError
from acemq.jobs import BlockingJobs, JobContext, JobFilter, Place
from tests.jobs.once.conftest import of_each_kind, on_each_database


def parent_task(shop, count):
    child = shop.jobs.task("child")(lambda number: None).options(delay=3600)

    @shop.app.once()
    async def start(session: AsyncSession = shop.session) -> None:
        await shop.jobs.enqueue_many(map(child.call, range(count)))

    @shop.jobs.task("parent")
    async def parent(job: JobContext):
        await job.step("start", start)

    return parent


async def pending_children(shop):
    await shop.jobs.run("default", until_idle=True)
    return (await shop.jobs.read.count(Place.ACTIVE, JobFilter(task="child"))).value


@on_each_database
@of_each_kind
@pytest.mark.parametrize("commits", [True, False])
async def test_the_children_are_cancelled_only_if_the_function_commits(shop, kind, commits):
    parent = await shop.run(parent_task(shop, 2))

    def withdraw_plain(session=shop.plain_session):
        BlockingJobs(shop.jobs).cancel(parent.id, by="amy", children=True)
        if not commits:
            raise FatalError("changed its mind")

    async def withdraw(session=shop.session):
        await asyncio.to_thread(withdraw_plain, session)

    job = await shop.run(shop.jobs.task("withdraw")(shop.app.once()(withdraw if kind == "async" else withdraw_plain)))
    assert (job.error_type, await pending_children(shop)) == ((None, 0) if commits else ("FatalError", 2))


@pytest.mark.full
async def test_a_step_that_returns_no_handles_keeps_the_ids_of_all_its_children(shop):
    parent = await shop.run(parent_task(shop, 120))
    await shop.jobs.cancel(parent.id, by="amy", children=True)
    assert await pending_children(shop) == 0
