"""`MessageHarness(app)` with jobs: one clock for both, and no way to the stores of the program."""

import asyncio
import sqlite3
from contextlib import closing
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from sqlalchemy import create_engine, event
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq import (
    App,
    CapabilityError,
    ConfigurationError,
    DbJobStore,
    MemoryJobStore,
    RetryPolicy,
    Topology,
    with_savepoints,
)
from acemq.jobs import BlockingJobs, Dedupe, Jobs, Place, current_job
from acemq.testing import JobsHarness, MessageHarness
from tests.support.waiting import LIMIT, until

START = datetime(2027, 1, 1, tzinfo=UTC)
MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)


@pytest.fixture
def url(tmp_path):
    """A store that a test must not open."""
    yield f"sqlite:///{tmp_path}/real.db"
    assert not (tmp_path / "real.db").exists()


@pytest.fixture
def shop(url):
    """An order makes a job, which announces the invoice, whose plain handler makes another job."""
    app, jobs, plain = App("memory://real"), Jobs(url), []
    app.declare(Topology().queue("orders").queue("invoices"))
    mail = jobs.task("mail")(lambda order: plain.append(order))

    @jobs.task("bill")
    async def bill(order: str):
        await app.mq.send("invoices", order)

    @app.consume("orders", str)
    async def on_order(message):
        await bill.enqueue(message.payload)

    @app.consume("invoices", str)
    def on_invoice(message):
        with BlockingJobs(jobs) as blocking:
            blocking.enqueue(mail, message.payload)

    app.work(jobs, "default")
    return SimpleNamespace(app=app, jobs=jobs, bill=bill, mail=mail, mailed=plain)


def states(jobs):
    return [job.state for job in jobs]


async def test_one_call_settles_a_chain_of_messages_and_jobs_and_each_test_begins_empty(shop):
    for order in ("o-1", "o-2"):
        async with MessageHarness(shop.app) as h:
            await h.mq.send("orders", order)
            await h.run_until_idle()
            assert [(job.arguments, job.state) for job in h.enqueued(shop.mail)] == [({"order": order}, "succeeded")]
            assert h.clock.now() == START
            assert "jobs" in [part.name for part in (await h.mq.health()).parts]
    assert shop.mailed == ["o-1", "o-2"]


@pytest.mark.full
async def test_retries_delays_and_schedules_of_both_happen_in_the_order_of_time(url):
    app, jobs, events = App(), Jobs(url), []
    app.declare(Topology().queue("orders"))
    app.work(jobs, "default")

    def note(what):
        events.append((what, (h.clock.now() - START) / MINUTE))

    @jobs.task("act", retry=RetryPolicy.fixed(3, 25 * MINUTE))
    def act(how: str):
        note(f"job {how}")
        if how == "fail":
            raise OSError("down")

    @jobs.task("announce")
    async def announce():
        await app.mq.send("orders", "night", delay=HOUR)

    @app.consume("orders", str, retry=RetryPolicy.fixed(2, 30 * MINUTE))
    async def on_order(message):
        note(f"message {message.payload}")
        if message.payload == "fail":
            raise OSError("down")
        await act.enqueue(message.payload)

    jobs.schedule("nightly", "0 2 * * *", announce.call())
    async with MessageHarness(app) as h:
        await h.mq.send("orders", "fail", delay=10 * MINUTE)
        await act.enqueue("fail")
        await h.advance(3 * HOUR)
        assert events == [
            ("job fail", 0), ("message fail", 10), ("job fail", 25), ("message fail", 40), ("job fail", 50),
            ("message night", 180), ("job night", 180),
        ]  # fmt: skip
        assert [(job.task, job.attempt) for job in await h.dead_jobs()] == [("act", 3)]
        await h.advance(30 * DAY)
        assert len(h.enqueued(announce)) == 31


async def test_jobs_run_unasked_as_messages_do_and_beside_each_other(shop):
    ready = asyncio.Event()

    @shop.jobs.task("wait")
    async def wait():
        await ready.wait()

    async with MessageHarness(shop.app, patience=HOUR) as h:
        await wait.enqueue()
        await h.mq.send("orders", "o-1")
        await until(lambda: shop.mailed)
        ready.set()
        await until(lambda: states(h.enqueued(wait)) == ["succeeded"])


async def test_a_job_that_runs_at_the_end_of_the_block_may_finish_and_publish(shop):
    started = asyncio.Event()

    @shop.jobs.task("slow")
    async def slow():
        started.set()
        await asyncio.sleep(0.02)
        await shop.app.mq.send("orders", "late")

    async with MessageHarness(shop.app) as h:
        await slow.enqueue()
        await started.wait()
    assert states(h.enqueued(slow)) == ["succeeded"]


@pytest.fixture
async def h(shop):
    async with MessageHarness(shop.app) as harness:
        yield harness


async def test_a_fixture_can_hold_the_harness_and_a_thread_can_enqueue(shop, h):
    await asyncio.to_thread(BlockingJobs(shop.jobs).enqueue, shop.bill, "o-1")
    await h.run_until_idle()
    assert shop.mailed == ["o-1"]


async def test_a_test_can_wait_for_a_job_as_in_production(shop, h):
    assert (await (await shop.mail.enqueue("o-1")).wait(LIMIT)).state == "succeeded"


async def test_run_until_idle_leaves_the_jobs_that_are_due_after_its_bound(shop):
    @shop.jobs.task("flaky", retry=RetryPolicy.fixed(9, timedelta(seconds=4)))
    async def flaky():
        raise OSError("down")

    async with MessageHarness(shop.app) as h:
        handle = await shop.mail.options(delay=DAY).enqueue("o-1")
        h.clock.call_later(1, lambda: None)
        await h.run_until_idle()
        assert h.clock.now() == START
        await flaky.enqueue()
        await h.run_until_idle()
        assert [(job.state, job.attempt) for job in h.enqueued(flaky)] == [("pending", 3)]
        assert (await h.run(handle)).finished_at == START + DAY


async def test_jobs_that_the_app_does_not_work_wait_in_memory_unless_the_test_names_them(shop, url):
    others = Jobs(f"{url}?prefix=other_")
    render = others.task("render")(lambda: None)
    async with MessageHarness(shop.app) as h:
        await render.enqueue()
        await shop.mail.options(queue="elsewhere").enqueue("o-1")
        await h.run_until_idle()
        assert states(h.enqueued(render) + h.enqueued(shop.mail)) == ["pending", "pending"]
    async with MessageHarness(jobs=others) as h:
        await render.options(queue="any").enqueue()
        await h.run_until_idle()
        assert states(h.enqueued(render)) == ["succeeded"]


async def test_jobs_made_in_the_test_share_the_memory_of_those_with_their_store(shop, url):
    async with MessageHarness(shop.app) as h, Jobs(url) as sender:
        await sender.task("mail")(lambda order: None).enqueue("o-1")
        await h.run_until_idle()
    assert shop.mailed == ["o-1"]


async def test_a_store_that_was_open_before_the_test_is_untouched_and_back_afterwards(tmp_path):
    app, ran = App(), []
    async with Jobs(f"sqlite:///{tmp_path}/staging.db") as jobs:
        mail = jobs.task("mail")(lambda to: ran.append(to))
        jobs.schedule("unreleased", "0 3 * * *", mail.call("test"))
        app.work(jobs, "default")
        waiting = await mail.enqueue("a customer")
        async with MessageHarness(app) as h:
            await jobs.close()  # as the lifespan of a web application does
            await h.advance(DAY)
        assert ran == ["test"]
        assert [job.id for job in (await jobs.read.page(Place.ACTIVE)).rows] == [waiting.id]
        assert not await jobs.store.schedules(None, 10, "")


async def test_after_the_harness_the_app_starts_its_own_workers_again():
    app, jobs = App("memory://"), Jobs(MemoryJobStore())
    take = jobs.task("take")(lambda: None)
    app.work(jobs, "default")
    async with MessageHarness(app):
        pass
    async with app.lifespan():
        assert (await (await take.enqueue()).wait(MINUTE)).state == "succeeded"


@pytest.mark.parametrize("shares_clock", [True, False])
@pytest.mark.parametrize("jobs_first", [True, False])
async def test_the_two_harnesses_nest_in_either_order(shop, jobs_first, shares_clock):
    messages = MessageHarness(shop.app)
    jobs = JobsHarness(shop.jobs, clock=messages.clock if shares_clock else None)
    outer, inner = (jobs, messages) if jobs_first else (messages, jobs)
    async with outer, inner:
        await shop.mail.options(delay=HOUR).enqueue("later")
        await messages.mq.send("orders", "o-1")
        await messages.run_until_idle()
        assert shop.mailed == ["o-1"]
        await jobs.advance(HOUR)
        assert states(jobs.enqueued(shop.mail)) == states(messages.enqueued(shop.mail)) == ["succeeded"] * 2


async def test_two_apps_each_run_their_own_jobs(shop, url):
    other, jobs = App(), Jobs(f"{url}?prefix=other_")
    render = jobs.task("render")(lambda: None)
    other.work(jobs, "default")
    async with MessageHarness(shop.app) as first, MessageHarness(other) as second:
        assert (await second.run(await render.enqueue())).state == "succeeded"
        assert (await first.run(await shop.mail.enqueue("o-1"))).state == "succeeded"


@pytest.fixture
async def engine(tmp_path):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/test.db"))
    yield engine
    await engine.dispose()


@pytest.mark.parametrize("kind", ["connection", "session"])
async def test_a_job_of_a_transaction_exists_only_after_the_commit(shop, h, engine, kind):
    async with engine.connect() if kind == "connection" else AsyncSession(engine) as within:
        await shop.mail.enqueue_in(within, "rolled back")
        await within.rollback()
        async with within.begin():
            outer = await within.begin_nested()
            await shop.mail.enqueue_in(within, "in a savepoint that is older")
            await outer.rollback()
            handle = await shop.mail.enqueue_in(within, "o-1")
            async with within.begin_nested():
                await shop.mail.enqueue_in(within, "o-2")
                inner = await within.begin_nested()
                await shop.mail.enqueue_in(within, "in an inner savepoint")
                await inner.rollback()
            assert await handle.get() is None
    await h.run_until_idle()
    assert sorted(shop.mailed) == ["o-1", "o-2"]
    assert (await handle.get()).state == "succeeded"


async def test_a_commit_that_fails_stores_no_job(shop, h, engine):
    event.listen(engine.sync_engine, "connect", lambda driver, _: driver.cursor().execute("PRAGMA foreign_keys = ON"))
    async with engine.connect() as connection:
        await connection.exec_driver_sql(
            "CREATE TABLE t (id INT UNIQUE, up REFERENCES t(id) DEFERRABLE INITIALLY DEFERRED)"
        )
        await connection.exec_driver_sql("INSERT INTO t VALUES (1, 2)")
        await shop.mail.enqueue_in(connection, "o-1")
        with pytest.raises(IntegrityError):
            await connection.commit()
    assert h.enqueued(shop.mail) == []


async def test_a_thread_enqueues_in_its_transaction_and_a_duplicate_is_told(shop, h, tmp_path):
    engine = with_savepoints(create_engine(f"sqlite:///{tmp_path}/test.db"))
    once = shop.mail.options(dedupe=Dedupe("o-1", until=HOUR))

    def view():
        with engine.begin() as connection:
            return [once.enqueue_in_sync(connection, "o-1") for _ in range(2)]

    first, second = await asyncio.to_thread(view)
    await h.run_until_idle()
    assert (second.id, first.was_new, second.was_new, shop.mailed) == (first.id, True, False, ["o-1"])
    engine.dispose()


async def test_finish_in_ends_a_job_if_its_transaction_is_committed(shop, engine):
    @shop.jobs.task("book", retry=RetryPolicy.fixed(1, MINUTE))
    async def book(commit: bool):
        async with engine.connect() as connection:
            await current_job().finish_in(connection)
            await (connection.commit() if commit else connection.rollback())
        raise OSError("afterwards")

    async with MessageHarness(shop.app) as h:
        assert [(await h.run(await book.enqueue(each))).state for each in (True, False)] == ["succeeded", "dead"]


async def test_a_store_without_transactions_refuses_them_as_in_production(engine):
    jobs = Jobs(MemoryJobStore())
    async with MessageHarness(jobs=jobs), engine.begin() as connection:
        with pytest.raises(CapabilityError, match=r"Use enqueue\(\)"):
            await jobs.task("take")(lambda: None).enqueue_in(connection)


async def test_the_transaction_of_a_driver_is_refused_until_the_test_gives_a_database(shop, h, engine, tmp_path):
    with closing(sqlite3.connect(tmp_path / "test.db")) as driver:
        driver.execute("BEGIN")
        with pytest.raises(CapabilityError, match=r"test database: JobsHarness\(jobs, clock=h.clock, store="):
            shop.bill.enqueue_in_sync(driver, "o-1")
        async with JobsHarness(shop.jobs, clock=h.clock, store=DbJobStore(engine, clock=h.clock)):
            shop.bill.enqueue_in_sync(driver, "o-2")
            driver.commit()
            await h.run_until_idle()
    assert shop.mailed == ["o-2"]


async def test_a_worker_that_a_start_function_registers_runs_in_the_harness(url):
    app, jobs = App(), Jobs(url)
    take = jobs.task("take")(lambda: None)

    @app.on_start
    async def load(mq):
        app.work(jobs, "default")

    async with MessageHarness(app) as h:
        assert (await h.run(await take.enqueue())).state == "succeeded"


async def test_a_worker_that_the_test_has_started_keeps_its_store_and_is_refused_in_an_app():
    app, jobs = App(), Jobs(MemoryJobStore())
    take = jobs.task("take")(lambda: None)
    async with jobs.work("default"):
        async with MessageHarness(app) as h:
            assert (await (await take.enqueue()).wait(MINUTE)).state == "succeeded"
            with pytest.raises(ConfigurationError, match="not in this harness"):
                h.enqueued(take)
        app.work(jobs, "default")
        with pytest.raises(ConfigurationError, match="enter the MessageHarness first"):
            await MessageHarness(app).__aenter__()


@pytest.mark.full
async def test_messages_and_jobs_that_cause_each_other_for_ever_fail_the_test(url, monkeypatch):
    monkeypatch.setattr("acemq.testing.stepped_worker.MAX_RUNS_PER_INSTANT", 20)
    app, jobs = App(), Jobs(url)
    app.declare(Topology().queue("ping"))
    app.work(jobs, "default")

    @jobs.task("pong")
    async def pong():
        await app.mq.send("ping", 1)

    @app.consume("ping", int)
    async def ping(message):
        await pong.enqueue()

    async with MessageHarness(app) as h:
        await pong.enqueue()
        with pytest.raises(AssertionError, match=r"the clock (stands|stood)"):
            await h.run_until_idle()


@pytest.mark.parametrize("options", [{"jobs": "shop.jobs:jobs"}, {"jobs": [None]}, {"patience": "3"}])
def test_wrong_options_are_refused(options):
    with pytest.raises(ConfigurationError, match=next(iter(options))):
        MessageHarness(**options)


async def test_a_worker_that_a_service_starts_gets_a_memory_store_too(url):
    app, ran = App(), []

    @app.running
    async def reports(mq):
        jobs = mq.jobs(DbJobStore(url))

        @jobs.task("report")
        async def report():
            ran.append(h.clock.now())

        async with jobs.work("default"):
            await report.options(delay=MINUTE).enqueue()
            yield

    async with MessageHarness(app) as h:
        await h.advance(2 * MINUTE)
    assert ran == [START + MINUTE]
