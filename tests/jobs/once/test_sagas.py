"""A saga knows whether a step with `once` has happened."""

import asyncio
import time

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import RetryPolicy, Saga
from acemq.jobs import JobSnooze
from tests.jobs.once.conftest import entry, of_each_kind, on_each_database


def saga_with(shop, last, **options):
    @shop.app.once()
    async def refund(label: str, booked: str, session: AsyncSession = shop.session) -> None:
        await session.execute(entry(f"refund {booked}"))

    saga = Saga("pay", str).step("debit", shop.booking("async")).undo(refund).step("credit", last, **options)
    return shop.jobs.saga(saga, retry=RetryPolicy.fixed(2, 0), keep_result=60)


@on_each_database
@of_each_kind
async def test_a_step_that_raises_a_timeout_has_not_happened(shop, kind):
    def time_out(session):
        raise TimeoutError

    job = await shop.run(saga_with(shop, shop.booking(kind, time_out)), "a")
    assert (job.reason, shop.entries()) == ("compensated", ["a", "refund A"])


@pytest.mark.full
@on_each_database
async def test_a_step_that_reaches_its_time_limit_has_not_happened(shop):
    @shop.app.once()
    async def hang(label: str, session: AsyncSession = shop.session) -> None:
        await session.execute(entry("credit"))
        await asyncio.Event().wait()

    job = await shop.run(saga_with(shop, hang, timeout=0.5), "a")
    assert (job.reason, shop.entries()) == ("compensated", ["a", "refund A"])


async def test_a_plain_step_that_commits_after_its_time_limit_is_done(shop):
    await shop.run(saga_with(shop, shop.booking("plain", lambda _: time.sleep(0.1)), timeout=0.01), "a")
    assert (await shop.handle.result(), shop.calls, shop.entries()) == ("A", ["a", "a"], ["a", "a"])


async def test_a_step_that_puts_the_job_off_past_its_timeout_has_not_happened(shop):
    async def undo(label: str, booked: str) -> None: ...

    book = shop.booking("plain", lambda _: time.sleep(0.3) or JobSnooze(60))
    job = await shop.run(shop.jobs.saga(Saga("pay", str).step("book", book).undo(undo), timeout=0.3), "a")
    assert (job.reason, shop.entries()) == ("compensated", [])
