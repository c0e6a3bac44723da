"""Each death is reported once, and says what tells it from others."""

import asyncio
import gc
import logging
import time
import types
import weakref

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore, FatalError, LogContext, MemoryJobStore, RetryPolicy, connect, with_savepoints
from acemq.jobs import Breaker, JobContext, JobIdempotency, Jobs
from acemq.jobs.values import GiveBack, Snooze
from acemq.testing.conformance.jobs.bench import DAY, HOUR, OPERATOR, SECOND, retry
from tests.jobs.databases import job_store, new_database
from tests.jobs.worker.each_store import bench as bench
from tests.support.waiting import until

ONCE = RetryPolicy.none()


def deaths(told):
    return [each for each in told if each.name == "acemq.job.dead"]


# On every store


async def test_deaths_that_the_store_decides_are_reported_once(bench, told):
    async with Jobs(bench.store, on_diagnostic=told.append) as jobs, Jobs(bench.store, on_diagnostic=told.append):
        jobs.task("t")(lambda: None)
        await bench.add()
        lost = await bench.run_one()
        (dependant,) = await bench.add(after=(lost.id,), task="u")
        (cancelled,) = await bench.add(delay=DAY)
        await bench.forward(HOUR)
        await bench.store.recover(10)
        await bench.store.recover(10)
        await jobs.cancel(cancelled, by="amy")
        health = await jobs.health()

    expected = {lost.id: "zombie", dependant: "dependency", cancelled: "cancelled"}
    assert sorted(each.message_id for each in deaths(told)) == sorted(expected)
    for each in deaths(told):
        assert (each.level, each.queue) == ("info" if each.message_id == cancelled else "error", "q")
        assert f"dead, {expected[each.message_id]}" in each.message
        assert ("task=u" if each.message_id == dependant else "task=t") in each.message
    assert [part.status for part in health.parts if part.name == "jobs.dead" and cancelled in part.detail] == ["up"]


@pytest.mark.ci
@pytest.mark.parametrize("kind", ["sqlite", "redis"])
def test_deaths_are_reported_after_the_store_has_moved_to_another_event_loop(request, kind, told):
    def tell_slowly(diagnostic):
        time.sleep(0.1)  # the close waits for it, also in the log thread of the background loop
        told.append(diagnostic)

    jobs = Jobs(job_store(new_database(request, kind)), on_diagnostic=tell_slowly)
    task = jobs.task("t")(lambda: None)

    async def cancel_one():
        handle = await task.options(delay=DAY).enqueue()
        await jobs.cancel(handle.id, by="amy")
        return handle.id

    ids = [asyncio.run(cancel_one()) for _ in range(4)]
    asyncio.run(jobs.close())
    assert [each.message_id for each in deaths(told)] == ids


async def test_jobs_that_were_lost_together_return_one_after_the_other(bench):
    ids = await bench.add(3)
    await bench.run(3, limits={"retry_after_crash": True})
    await bench.forward(HOUR)
    await bench.store.recover(10)

    now = await bench.store.now()
    assert [(await bench.get(each)).due_at - now for each in ids] == [10 * SECOND, 12 * SECOND, 14 * SECOND]


async def test_a_job_keeps_its_idempotency_key_until_it_ends(bench):
    for end in (lambda run: retry(run, HOUR), lambda run: Snooze(job=run, delay=HOUR), lambda run: GiveBack(job=run)):
        await bench.add(2)
        first, twin = await bench.run(2)
        await bench.claim("k", first)
        await bench.settle(end(first))
        assert await bench.claim("k", twin) == ("in_progress", first.id)
        await bench.store.cancel(first.id, OPERATOR)
        assert await bench.claim("k", twin) == ("claimed", None)
        await bench.bury(twin)


async def test_jobs_with_one_key_under_two_names_do_not_wait_for_each_other(bench):
    await bench.add(task="old")
    await bench.add(task="new")
    old, new = await bench.run(2, tasks=("old", "new"))
    await bench.claim("k", old, task="old")
    await bench.claim("k", new, task="new")

    assert (await bench.store.claim_with_aliases("new", ["old"], "k", new)).answer == "in_progress"
    assert (await bench.store.claim_with_aliases("old", ["new"], "k", old)).answer == "claimed"
    assert (await bench.store.claim_with_aliases("new", ["old"], "k", new)).job_id == old.id


async def test_a_renamed_task_remembers_its_idempotency_keys(bench):
    charged, once = [], JobIdempotency(key=lambda order: order, retention=DAY)

    async def charge(order: str) -> None:
        charged.append(order)

    async with Jobs(bench.store) as old, Jobs(bench.store) as new:
        for jobs, name, aliases in ((old, "charge", []), (new, "billing.charge", ["charge"])):
            handle = await jobs.task(name, aliases=aliases, idempotency=once)(charge).enqueue("o-7")
            await jobs.run("default", until_idle=True)
        assert ((await handle.get()).outcome, charged) == ("duplicate", ["o-7"])


# Reports of the worker


async def test_a_failure_of_a_job_that_was_just_cancelled_is_reported_as_its_death(jobs, told):
    @jobs.task("t")
    async def fail(job: JobContext) -> None:
        await jobs.cancel(job.id, by="amy")
        raise ConnectionError

    await fail.enqueue()
    await jobs.run("default", until_idle=True)

    (death,) = deaths(told)
    assert [each for each in told if each.level != "info"] == []
    assert "dead, cancelled" in death.message
    assert isinstance(death.failure, ConnectionError)


async def test_an_exception_after_finish_in_is_reported(tmp_path, told):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    async with Jobs(DbJobStore(engine), on_diagnostic=told.append) as jobs:

        @jobs.task("charge")
        async def charge(job: JobContext) -> None:
            async with engine.begin() as connection:
                await job.finish_in(connection)
            raise ConnectionError("no receipt")

        handle = await charge.enqueue()
        await jobs.run("default", until_idle=True)
        assert (await handle.get()).state == "succeeded"
    await engine.dispose()

    (error,) = [each for each in told if each.level == "error"]
    assert (error.name, error.message_id, str(error.failure)) == (
        "acemq.job.failed.after.commit", handle.id, "no receipt",
    )  # fmt: skip


async def test_each_death_has_its_exception_in_the_log_and_its_traceback_once(jobs, caplog):
    @jobs.task("t", retry=ONCE)
    async def fail() -> None:
        raise ConnectionError

    await jobs.enqueue_many([fail.call()] * 3)
    await jobs.run("default", until_idle=True)

    records = [each for each in caplog.records if each.levelno == logging.ERROR]
    assert [(each.msg.split(":")[0], each.exc_info[0]) for each in records] == [("acemq.job.dead", ConnectionError)] * 3
    assert ["in fail" in each.exc_text for each in records] == [True, False, False]


async def test_the_health_of_a_connection_names_the_last_death_and_stays_up():
    async with connect("memory://") as mq, mq.jobs(MemoryJobStore()) as jobs:
        handle = await jobs.task("t")(lambda: None).enqueue()
        await jobs.cancel(handle.id, by="amy")
        (part,) = [part for part in (await mq.health()).parts if part.name == "jobs"]
    assert (part.status, handle.id in part.detail) == ("up", True)


async def test_log_lines_of_a_handler_name_its_job(jobs):
    record = logging.makeLogRecord({})
    handle = await jobs.task("mail")(lambda: LogContext().filter(record)).enqueue()
    await jobs.run("default", until_idle=True)

    assert (record.message_id, record.correlation_id) == (handle.id, handle.id)
    assert (record.task, record.queue, record.attempt) == ("mail", "default", 1)


async def test_a_breaker_that_was_taken_off_its_task_closes(sim):
    async def fail() -> None:
        raise ConnectionError

    await sim.jobs.task("sync", retry=ONCE, breaker=Breaker(failures=1))(fail).enqueue()
    await sim.jobs.run("default", until_idle=True)
    await sim.advance(31)
    new, running = sim.program(), []

    @new.task("sync")
    async def sync() -> None:
        running.append(1)
        await sim.sleep(10)

    assert "half open" in {part.name: part.detail for part in (await new.health()).parts}["jobs.breaker sync"]
    await new.enqueue_many([sync.call()] * 5)
    await new.work("default")
    await sim.advance(15)
    assert len(running) == 5


# Faults


async def test_a_fault_is_one_cause_in_one_task(jobs):
    client = types.ModuleType("client")
    exec("def check(): raise OSError", vars(client))

    def ask():
        client.check()

    def tell():
        client.check()

    def act(asks: bool) -> None:
        (ask if asks else tell)()

    mail, refund = (jobs.task(name, retry=ONCE)(act) for name in ("mail", "refund"))
    await jobs.enqueue_many([mail.call(True), mail.call(True), mail.call(False), refund.call(True)])
    await jobs.run("default", until_idle=True)

    assert sorted(fault.count for fault in await jobs.dead.faults()) == [1, 1, 2]


async def test_texts_tell_faults_apart_but_their_numbers_do_not(jobs):
    @jobs.task("ship", retry=ONCE)
    async def ship(text: str) -> None:
        raise OSError(text)

    await jobs.enqueue_many([ship.call(text) for text in ("label 7 exists", "label 81 exists", "try later")])
    await jobs.run("default", until_idle=True)

    assert [fault.count for fault in await jobs.dead.faults()] == [2, 1]


async def test_a_group_is_described_by_its_errors(jobs):
    async def part(is_down):
        raise ConnectionError("the warehouse is down") if is_down else KeyError("price")

    @jobs.task("report", retry=ONCE)
    async def report(is_down: bool) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(part(is_down))

    down, _ = await jobs.enqueue_many([report.call(True), report.call(False)])
    await jobs.run("default", until_idle=True)

    assert (await down.get()).last_error.startswith("ConnectionError: the warehouse is down")
    assert len(await jobs.dead.faults()) == 2


@pytest.mark.parametrize("how", ["plain", "step", "step_sync"])
async def test_the_variables_of_a_failed_thread_are_freed_without_the_collector(how, caplog):
    caplog.set_level(logging.CRITICAL, "acemq")  # a record keeps its exception
    images = []

    def resize() -> None:
        image = set()
        images.append(weakref.ref(image))
        raise FatalError("the upload has failed")

    async def step(job: JobContext) -> None:
        await job.step("resize", resize)

    def step_sync(job: JobContext) -> None:
        job.step_sync("resize", resize)

    gc.disable()
    try:
        async with Jobs(MemoryJobStore()) as jobs, jobs.work("default"):
            await jobs.task("t")({"plain": resize, "step": step, "step_sync": step_sync}[how]).enqueue()
            await until(lambda: images and images[0]() is None)
    finally:
        gc.enable()
