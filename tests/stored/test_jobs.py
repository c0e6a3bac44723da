"""Jobs, workflows and sagas of a release go on, and repeat no recorded step."""

import asyncio

import pytest

from acemq.jobs import DeadReason, JobFilter, Place
from tests.jobs.databases import DATABASES
from tests.stored import DATA, dumps, since
from tests.stored.opening import create_tables, written_since
from tests.stored.programs.branches import workflows_of
from tests.stored.programs.jobs import RATE, shop_at
from tests.stored.programs.once import bookings_on
from tests.support.waiting import LIMIT

pytestmark = pytest.mark.ci


@pytest.fixture
async def shop(url):
    async with shop_at(url, is_mended=True) as made:
        yield made


async def listed(jobs, place, queue, **filters):
    return (await jobs.store.page(place, JobFilter(queue=queue, **filters), None, 20)).rows


@written_since("0.1")
async def test_waiting_jobs_run_by_their_keys_locks_and_dependencies(shop):
    jobs = shop.jobs
    (done,) = await listed(jobs, Place.ARCHIVE, "results")
    assert await shop.echo.handle(done.id).result(LIMIT) == "Zoë €"
    assert [each.name for each in await jobs.schedules.all()] == ["yearly"]
    assert {each.name: each.rate for each in await jobs.queues.all()}["words"] == RATE

    await shop.once.enqueue("twice")
    await jobs.run("words", until_idle=True)
    assert sorted(shop.calls) == ["first", "last", "once", "second"]
    assert [word for word in shop.calls if word != "once"] == ["first", "second", "last"]
    assert [each.state for each in await listed(jobs, Place.ACTIVE, "words")] == ["pending"]


@written_since("0.1")
async def test_a_dead_job_goes_on_behind_its_step(shop):
    (dead,) = await listed(shop.jobs, Place.DEAD, "payments")
    assert (dead.attempt, dead.error_type) == (2, "ConnectionError")
    await shop.jobs.dead.requeue(dead.id, by="amy")
    await shop.jobs.run("payments", until_idle=True)
    assert (shop.calls, await shop.pay.handle(dead.id).result(LIMIT)) == (["ship"], "charge")


@written_since("0.4")
async def test_a_failed_step_can_be_repeated(shop, release):
    """Records had no times before 0.5."""
    shop.fulfilment()
    jobs = shop.jobs
    (dead,) = await listed(jobs, Place.DEAD, "fulfilments")
    timeline = {each.name: each for each in await jobs.read.timeline(dead.id)}
    assert (timeline["charge"].at is not None, timeline["ship"].state) == (release in since("0.5"), "failed")
    assert "alert" in {each.name for each in await jobs.dead.steps_after(dead.id, "ship")}
    await jobs.dead.requeue(dead.id, by="amy", repeat_step="ship")
    await jobs.run("fulfilments", until_idle=True)
    assert (shop.calls, (await jobs.get(dead.id)).state) == (["ship"], "succeeded")


@written_since("0.2")
async def test_sagas_keep_their_reasons_and_an_unresolved_one_can_be_undone(shop):
    shop.saga()
    jobs = shop.jobs
    (compensated,) = await listed(jobs, Place.DEAD, "sagas", reason=DeadReason.COMPENSATED)
    (unresolved,) = await listed(jobs, Place.DEAD, "sagas", reason=DeadReason.UNRESOLVED)
    assert (compensated.reason, compensated.error_type) == ("compensated", "FatalError")
    assert (unresolved.reason, unresolved.error_type) == ("unresolved", "FatalError")
    await jobs.dead.requeue(unresolved.id, by="amy")
    await jobs.run("sagas", until_idle=True)
    assert (shop.calls, (await jobs.get(unresolved.id)).reason) == (["refund"], "compensated")


@written_since("0.3")
async def test_a_suspended_job_and_saga_go_on_at_their_signal(shop):
    shop.waiting()
    jobs = shop.jobs
    waiting = await listed(jobs, Place.ACTIVE, "waiting")
    for job in waiting:
        assert await jobs.signal(job.id, "a", "got a")
    await jobs.run("waiting", until_idle=True)
    assert sorted(shop.calls) == ["got a", "got a", "got early", "got early"]
    assert [(await jobs.get(each.id)).state for each in waiting] == ["succeeded"] * 2


@pytest.mark.parametrize(
    ("task", "recorded"), [("limited", ["charge"]), ("parallel", ["book hotel", "book flight", "insure"])]
)
async def test_branches_of_python_3_11_continue_at_their_signal(tmp_path, task, recorded):
    url = f"sqlite:///{tmp_path}/shop.db"
    dumps.load("sqlite", url, (DATA / "0.8" / "python-3.11" / "sqlite.sql").read_text("utf-8"))
    await asyncio.to_thread(create_tables, url)
    async with shop_at(url, is_mended=True) as shop:
        workflow = {each.name: each for each in workflows_of(shop)}[task]
        (job,) = await listed(shop.jobs, Place.ACTIVE, "branches", task=task)
        assert await shop.jobs.signal(job.id, "go", "went")
        await shop.jobs.run("branches", until_idle=True)
        assert (shop.calls, await workflow.handle(job.id).result(LIMIT)) == (["went"], [*recorded, "went"])


@written_since("0.4", DATABASES)
async def test_steps_that_gain_once_are_neither_repeated_nor_left_out(engine):
    jobs, *_ = bookings_on(engine, calls := [], has_once=True)
    async with jobs:
        for job in await listed(jobs, Place.ACTIVE, "bookings"):
            assert await jobs.signal(job.id, "go")
        await jobs.run("bookings", until_idle=True)
    assert sorted(calls) == ["flow c", "saga 1/undo1"]


@written_since("0.1")
async def test_groups_take_turns(shop, release):
    """Stores had no groups before 0.3, so this needs their upgrade."""
    if release in since("0.3"):
        assert {each.name: each.group_cap for each in await shop.jobs.queues.all()}["groups"] == 1
    else:
        for group in "aaab":
            await shop.echo.options(queue="groups", group=group).enqueue(group)
    await shop.jobs.run("groups", until_idle=True, concurrency=1)
    assert (sorted(shop.calls[:2]), shop.calls[2:]) == (["a", "b"], ["a", "a"])
