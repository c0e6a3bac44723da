"""The script of `d8ddb2f` moves jobs in Redis, and knows neither groups nor signals."""

import asyncio
import json
import random
import subprocess
import sys
from collections import Counter
from contextlib import contextmanager
from datetime import timedelta

import pytest

from acemq import JobFilter, Place, RedisJobStore, Retention
from acemq._drivers.redis import LuaScript
from acemq.jobs.stores.redis import runner
from acemq.jobs.stores.signals import BEGAN, StoredWait, as_entry
from acemq.jobs.values import GROUP_HEADER, Bury, DeadReason, JobEdit, Requeue, Signal, Snooze, Succeed
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, OPERATOR, SECOND, START, Bench, retry

FILES = (
    *("prelude", "storage", "layout", "jobs", "order", "audit", "breakers", "rates", "enqueueing", "choosing"),
    *("fetching", "running", "settling", "recovery", "reading", "controls", "schedules", "retention", "main"),
)

OPERATE = """
import asyncio, json, sys, acemq

async def main(url, id):
    async with acemq.Jobs(url) as jobs:
        assert await jobs.read.explain(id)
        (listed,) = (await jobs.store.page(acemq.Place.ACTIVE, acemq.JobFilter(), None, 10)).rows
        (attempt,), (queue,) = await jobs.store.attempts(id), await jobs.queues.all()
        print(json.dumps([listed.view, attempt.text, queue.pending, await jobs.cancel(id, by="amy")]))

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.fixture
async def bench(redis_url):
    bench = Bench(JobStoreConformance())
    await bench.begin(RedisJobStore(redis_url, clock=bench.clock))
    yield bench
    await bench.close()


@pytest.fixture
def old(releases, monkeypatch):
    """Within `with old():`, the store runs the script of the release."""
    folder = releases["d8ddb2f"] / "acemq/stores/redis/jobs/lua"
    script = LuaScript("\n".join((folder / f"{name}.lua").read_text("utf-8") for name in FILES))

    @contextmanager
    def use():
        with monkeypatch.context() as patch:
            patch.setattr(runner, "SCRIPT", script)
            yield

    return use


def of(group):
    return {"headers": {GROUP_HEADER: group} if group else {}}


async def suspend(bench):
    await bench.add(max_age=MINUTE, **of("a"))
    run = await bench.run_one()
    await bench.store.record_step(run, BEGAN + "paid", as_entry(StoredWait(START, None, "int")))
    await bench.settle(Snooze(job=run, delay=DAY, note="waits", suspends=True))
    return run.id


@pytest.mark.full
async def test_the_release_reads_lists_and_cancels_a_suspended_job(bench, releases, redis_url):
    await bench.forward(3_650 * DAY)  # the release reads by the clock of the server
    id = await suspend(bench)
    command = [sys.executable, "-W", "ignore", "-c", OPERATE, redis_url, id]
    printed = await asyncio.to_thread(subprocess.check_output, command, cwd=releases["d8ddb2f"])
    assert json.loads(printed) == ["busy", "waits", 1, "done"]
    assert (await bench.get(id)).reason == "cancelled"


async def test_the_release_neither_runs_nor_buries_a_suspended_job(bench, old):
    id = await suspend(bench)
    await bench.forward(HOUR)
    with old():
        await bench.store.recover(10)
        await bench.store.purge_expired(Retention(), 10)
        assert not await bench.fetch()
    assert (await bench.get(id)).view == "suspended"
    assert await bench.store.signal(Signal(job_id=id, name="paid", value=as_entry(1), plain=1))
    with old():
        await bench.settle(Snooze(job=await bench.run_one(), delay=SECOND))
    assert (await bench.get(id)).view == "busy"


async def test_a_run_that_the_release_has_recovered_frees_its_place_under_the_cap(bench, old):
    await bench.add(2, **of("a"))
    await bench.store.cap_groups("q", 1, OPERATOR)
    await bench.run_one()
    await bench.forward(2 * MINUTE)
    with old():
        await bench.store.recover(10)
    assert len(await bench.fetch(2)) == 1


async def test_a_job_that_the_release_has_requeued_is_found_behind_a_capped_backlog(bench, old):
    (dead,) = await bench.add_dead(**of("b"))
    *_, last = await bench.add(600, **of("a"))
    await bench.store.cap_groups("q", 1, OPERATOR)
    await bench.run_one()
    await bench.forward(SECOND)
    with old():  # the number of jobs stays the same
        await bench.store.requeue([dead], Requeue(), OPERATOR)
        await bench.store.cancel(last, OPERATOR)
    found = []
    for _ in range(4):
        await bench.forward(10 * SECOND)
        found += await bench.fetch_ids(10)
    assert found == [dead]
    assert [(each.name, each.pending) for each in await bench.store.groups("q", 9)] == [("a", 598), ("b", 0)]


async def test_a_job_that_the_release_has_taken_is_not_fetched_again_while_the_counts_agree(bench, old):
    (dead,) = await bench.add_dead(**of("a"))
    await bench.add(**of("a"))
    with old():
        await bench.run_one()
        await bench.store.requeue([dead], Requeue(), OPERATOR)
    assert await bench.fetch_ids(10) == [dead]


async def test_a_backlog_that_the_release_has_run_hides_no_job(bench, old):
    *_, last = await bench.add(1_500, **of("a"))
    with old():
        await bench.succeed(*await bench.run(1_499))
    assert await bench.fetch_ids(10) == [last]


async def random_step(bench, dice, ids, runs):
    store, some = bench.store, dice.sample(ids, min(len(ids), 3))
    match dice.choice(("run", "run", "settle", "settle", "recover", "cancel", "requeue", "edit", "retain", "insert")):
        case "run":
            runs += await bench.run(dice.randint(1, 3), tasks="tu")
        case "settle" if runs:
            run = runs.pop()
            ends = Succeed(job=run), retry(run, timedelta()), retry(run, MINUTE), Bury(job=run, reason=DeadReason.FATAL)
            await bench.settle(dice.choice(ends))
        case "recover":
            await bench.forward(2 * MINUTE)
            await store.recover(10)
        case "cancel":
            await store.cancel(some[0], OPERATOR)
        case "requeue":
            await store.requeue(some, Requeue(inspected=True), OPERATOR)
        case "edit" if (job := await bench.get(some[0])).state == "pending":
            await store.edit(JobEdit(id=job.id, revision=job.revision, priority=dice.randrange(3)), OPERATOR)
        case "retain":
            await store.purge_expired(Retention(), 10)
        case _:
            ids += await bench.add(task=dice.choice("tu"))


@pytest.mark.parametrize("seed", range(4))
async def test_no_job_is_stranded_and_no_key_is_left_after_random_steps_of_both(bench, old, redis_server, seed):
    dice, ids, runs, store = random.Random(seed), [], [], bench.store
    for _ in range(40):
        fields = {"task": dice.choice("tu"), "lock": dice.choice((None, None, "l")), **of(dice.choice(("", *"abc")))}
        ids += await bench.add(delay=dice.choice((None, 3 * MINUTE)), **fields)
    await store.cap_groups("q", cap := dice.choice((1, 2)), OPERATOR)
    for _ in range(60):
        with old():
            await random_step(bench, dice, ids, runs)
        await random_step(bench, dice, ids, runs)

    await bench.forward(HOUR)
    await store.recover(1_000)
    while (await store.count(Place.ACTIVE, JobFilter(), 1)).value:
        await bench.forward(MINUTE)
        jobs = await bench.fetch(100, tasks="tu")
        assert jobs
        assert max(Counter(each.headers.get(GROUP_HEADER, each.job.id) for each in jobs).values()) <= cap
        await bench.start(*(each.job for each in jobs))
        await bench.succeed(*(each.job for each in jobs))

    await bench.forward(999 * DAY)
    await store.purge_expired(Retention(), 1_000)
    left = {key.removeprefix("{acemq:jobs}:") for key in redis_server.execute("KEYS", "*")}
    assert left == {"store:layout", "store:counts", "queues", "queue:q", "task:t", "task:u"}
