"""The time limit of a server for statements ends acemq's writes, and the program's own."""

import asyncio

import pytest
import sqlalchemy as sa

from acemq import RetryPolicy
from acemq.jobs import JobContext
from tests.jobs.databases import execute
from tests.support.waiting import until

pytestmark = [pytest.mark.full, pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)]


@pytest.fixture(autouse=True)
def limited_statements(shop):
    if shop.url.startswith("mysql"):
        pytest.skip("MySQL has such a limit only for reads")
    setting = "statement_timeout = 500" if shop.url.startswith("postgresql") else "max_statement_time = 0.5"

    def limit(connection, *_):
        connection.cursor().execute(f"SET {setting}")
        connection.commit()

    for engine in (shop.engine.sync_engine, shop.plain_engine):
        sa.event.listen(engine, "checkout", limit)


@pytest.mark.parametrize("has_once", [False, True], ids=["plain", "once"])
async def test_the_record_of_a_step_outlasts_a_locked_table(shop, caplog, has_once):
    calls = []
    maintenance = shop.plain_engine.connect()
    mode = "IN EXCLUSIVE MODE" if shop.url.startswith("postgresql") else "READ"

    def charge(*_):
        calls.append("charge")
        if len(calls) == 1:
            maintenance.exec_driver_sql(f"LOCK TABLE acemq_job_steps {mode}")

    step = shop.booking("plain", charge) if has_once else charge

    @shop.jobs.task("pay", retry=RetryPolicy.none())
    async def pay(job: JobContext) -> None:
        await job.step("charge", step, "card")

    running = asyncio.create_task(shop.run(pay))
    try:
        await until(lambda: len(calls) > 2 or "waits for the job store" in caplog.text or running.done())
    finally:
        maintenance.invalidate()
    assert (await running).state == "succeeded"
    if has_once:
        assert shop.entries() == ["card"]
    else:
        assert calls == ["charge"]


async def test_a_slow_statement_of_a_step_is_its_own_failure(shop):
    slow = "SELECT pg_sleep(20)" if shop.url.startswith("postgresql") else "INSERT INTO entries SELECT SLEEP(20)"
    book = shop.booking("plain", lambda session: session.execute(sa.text(slow)))

    @shop.jobs.task("pay", retry=RetryPolicy.fixed(2, 0))
    async def pay(job: JobContext) -> None:
        await job.step("book", book, "card")

    job = await shop.run(pay)
    assert (job.state, shop.calls, execute(shop.url, "SELECT label FROM entries")) == ("dead", ["card", "card"], [])
