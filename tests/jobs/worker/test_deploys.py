"""Workers that are told to stop, and builds that replace each other."""

import asyncio
import os
import signal

import pytest

from acemq import DbJobStore
from acemq.jobs import Jobs
from tests.app.conftest import ONE_REQUEST_SECONDS
from tests.jobs.cluster import SERVERS, end_of, on, state_of
from tests.jobs.program import times
from tests.support.waiting import until_async


async def until_draining(cluster):
    async def a_worker_drains():
        return any(each.state == "draining" for each in await cluster.jobs.store.workers())

    await until_async(a_worker_drains)


@pytest.mark.full
@on("sqlite", *SERVERS, "redis")
async def test_sigterm_ends_each_kind_of_handler_in_its_own_way(cluster):
    """JC-14"""
    tasks = cluster.tasks
    expected = {
        await tasks.wait.enqueue(): ("succeeded", 1),
        await tasks.wait.enqueue(then="fail"): ("pending", 1),
        await tasks.wait.enqueue("never"): ("pending", 0),
        await tasks.refuse.enqueue(): ("fatal", 1),
    }
    left = [await tasks.ignore.enqueue(), await tasks.hang.enqueue()]
    worker = cluster.spawn(concurrency=6, times={"drain": 6, "stop_grace": 2})
    await cluster.noted("began", 6)
    waiting = await cluster.jobs.enqueue_many([tasks.once.call()] * 20)

    worker.terminate()
    await until_draining(cluster)
    cluster.recorder.note("go")

    assert await worker.ended() == 5, worker.last_words()
    expected |= dict.fromkeys(left, ("running", 1)) | dict.fromkeys(waiting, ("pending", 0))
    assert {each: await state_of(each) for each in expected} == expected
    assert all(each.id in worker.last_words() for each in left)
    cluster.skip(minutes=2)
    await cluster.recover()
    assert {await state_of(each) for each in left} == {("zombie", 1)}


@pytest.mark.full
@on("sqlite")
async def test_a_second_signal_ends_the_process_although_a_thread_never_ends(cluster):
    """JC-17, JC-22"""
    interrupted, hanging = await cluster.tasks.wait.enqueue(), await cluster.tasks.hang.enqueue()
    worker = cluster.spawn(times={"drain": 600})
    await cluster.noted("began", 2)

    os.kill(worker.pid, signal.SIGINT)
    await until_draining(cluster)
    await asyncio.sleep(ONE_REQUEST_SECONDS)
    os.kill(worker.pid, signal.SIGINT)

    assert await worker.ended() == 5, worker.last_words()
    assert (await state_of(interrupted), await state_of(hanging)) == (("pending", 0), ("running", 1))


@pytest.mark.full
@on("sqlite", *SERVERS)
async def test_a_success_is_archived_at_every_moment_of_a_drain(cluster):
    """JC-15"""
    await cluster.jobs.enqueue_many([cluster.tasks.once.call(n / 500) for n in (*range(499), 10**6)])
    async with cluster.jobs.work("default", concurrency=500, **times(drain=20.5)):
        await cluster.noted("began", 500)

    archived = await cluster.sql("SELECT id FROM acemq_jobs_done")
    given_back = await cluster.sql("SELECT id FROM acemq_jobs WHERE state = 0 AND attempt = 0 AND interruptions = 1")
    assert sorted(id for (id,) in archived) == sorted(cluster.recorder.ids("ended"))
    assert 0 < len(given_back) == 500 - len(archived) < 500


@pytest.mark.full
@on("sqlite", "redis")
async def test_deploys_cost_no_attempt_until_the_21st(cluster):
    """JC-16"""
    short, endless = await cluster.tasks.wait.enqueue(), await cluster.tasks.wait.enqueue("never")
    for deploy in range(1, 22):
        async with cluster.jobs.work("default", **times(drain=20.001)):
            await cluster.noted("began", deploy + min(deploy, 11))
            if deploy == 11:
                cluster.recorder.note("go")
                assert await end_of(short) == ("succeeded", 1)

    assert [each.counted for each in await cluster.jobs.store.attempts(short.id)] == [False] * 10
    assert (await endless.get()).reason == "interrupted"


async def test_an_old_build_leaves_the_jobs_of_a_new_task_alone(cluster):
    """JC-23"""
    async with Jobs(DbJobStore(cluster.url)) as build:
        build.task("once")(lambda: None)
        new, old = await cluster.tasks.again.enqueue(), await cluster.tasks.once.enqueue()
        async with build.work("default", **times()):
            assert await end_of(old) == ("succeeded", 1)
            untouched = await new.get()
            assert (untouched.view, untouched.fence) == ("unserved", 0)
            async with cluster.jobs.work("default", **times()):
                assert await end_of(new) == ("succeeded", 1)
