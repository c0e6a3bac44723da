"""Many jobs, while workers are killed and stopped at random and the database server is killed."""

import asyncio
import itertools
import random
from collections import Counter, defaultdict
from contextlib import contextmanager, suppress

import pytest
from sqlalchemy.exc import DBAPIError

from acemq.errors import StoreUnavailableError
from acemq.jobs import Place
from tests.jobs.cluster import Cluster
from tests.jobs.pooled_program import Till
from tests.support.pooler import pooler_of
from tests.support.waiting import until, until_async

RESTARTS = 5
POOLED_SECONDS = 60
POOLED_TIMES = {"heartbeat": 3, "heartbeat_timeout": 9, "fetch_lease": 9, "recovery_interval": 3, "poll": 1}
PLAN = {"concurrency": 100, "times": {"heartbeat": 1, "heartbeat_timeout": 3, "fetch_lease": 3, "recovery_interval": 1}}
CENSUS = """SELECT (SELECT count(*) FROM acemq_jobs), (SELECT count(*) FROM acemq_jobs_done),
  (SELECT count(*) FROM acemq_jobs_dead),
  (SELECT coalesce(sum(n), 0) FROM acemq_job_series WHERE outcome = 'succeeded'),
  (SELECT count(*) FROM acemq_jobs_done WHERE task = 'pay'), (SELECT count(*) FROM payments)"""
"""One statement, which sees one moment."""
BUSY_WORKERS = "SELECT DISTINCT worker FROM acemq_jobs WHERE state > 0 AND task <> 'pay'"
"""After `finish_in`, the handler's own transaction locks a job, for as long as its process is stopped."""


async def kill_workers(cluster, seen, count=4, plan=PLAN):
    """Keep some workers, and kill one every few seconds."""
    workers = [cluster.spawn(**plan) for _ in range(count)]
    while True:
        await asyncio.sleep(random.uniform(1, 4))
        for each in [each for each in workers if not each.is_running]:
            # A worker may fail to start while the server is away. One that has worked never ends by itself.
            assert not cluster.recorder.lines("began", pid=each.pid), each.last_words()
            workers.remove(each)
        # On a busy machine, workers would otherwise be killed faster than they start.
        if len({line.pid for line in cluster.recorder.lines("ready")} & {each.pid for each in workers}) == count:
            workers.pop(random.randrange(count)).kill()
            seen["kills"] += 1
        workers += [cluster.spawn(**plan) for _ in range(count - len(workers))]


async def make_stale(cluster):
    """Stop a fifth worker again and again, until the others have recovered its jobs."""

    async def its_jobs_are_recovered():
        with suppress(DBAPIError):  # the server is away
            return not any(f":{worker.pid}:" in name for (name,) in await cluster.sql(BUSY_WORKERS))

    worker = cluster.spawn(**PLAN)
    await worker.ready(within=60)
    while True:
        await asyncio.sleep(random.uniform(1, 4))
        with cluster.stopped(worker):
            await until_async(its_jobs_are_recovered, within=300)


async def count_and_restart(cluster, server, total, seen):
    active = total
    while active or seen["restarts"] < RESTARTS:
        await asyncio.sleep(0.5)
        [(active, done, dead, done_by_series, paid, payments)] = await cluster.sql(CENSUS)
        assert (active + done + dead, done_by_series, payments) == (total, done, paid)
        seen["counts"] += 1
        if seen["restarts"] < min(RESTARTS, (total - active) * (RESTARTS + 1) // total):
            await asyncio.to_thread(server.restart)
            seen["restarts"] += 1


@pytest.mark.full
@pytest.mark.timeout(1_800)
@pytest.mark.parametrize(("server", "total"), [("postgresql", 200_000), ("mariadb", 20_000)], indirect=["server"])
async def test_each_job_ends_exactly_once_whatever_is_killed(server, total, tmp_path):
    """JC-10"""
    async with Cluster(server.create_database("jobs"), tmp_path) as cluster:
        tasks, seen = cluster.tasks, Counter()
        rare = [tasks.pay.call(), tasks.again.call(failures=1), tasks.again.call(failures=3), tasks.again.call(1)]
        thousand = ([tasks.once.call(), tasks.again.call()] * 248 + rare) * 2
        accepted = [each.id for _ in range(total // 1_000) for each in await cluster.jobs.enqueue_many(thousand)]

        async with asyncio.TaskGroup() as group:
            faults = group.create_task(kill_workers(cluster, seen)), group.create_task(make_stale(cluster))
            await count_and_restart(cluster, server, total, seen)
            for each in faults:
                each.cancel()

        ends = await cluster.sql("SELECT id, task, fence, outcome FROM acemq_jobs_done")
        ends += await cluster.sql("SELECT id, task, fence, reason FROM acemq_jobs_dead")
        unsuccessful = set(await cluster.sql("SELECT job_id, fence FROM acemq_job_attempts"))
        payments = await cluster.sql("SELECT job FROM payments")

    fences, returned = defaultdict(list), {(line.id, line.deliveries) for line in cluster.recorder.lines("ended")}
    for line in cluster.recorder.lines("began"):
        fences[line.id].append(line.deliveries)
    kinds = Counter((task, end) for _, task, _, end in ends)
    seen["stale runs"] = sum(len(cluster.recorder.lines(f"acemq.job.{each}")) for each in ("conflict", "lease.lost"))
    print(dict(seen), dict(kinds))

    assert sorted(id for id, *_ in ends) == sorted(accepted)
    assert sorted(payments) == sorted((id,) for id, task, *_ in ends if task == "pay")
    dead = {kind for kind in kinds if kind[1] != "succeeded"}
    assert dead <= {("once", "zombie"), ("again", "transient"), ("again", "exhausted")}
    assert seen["kills"] > 0
    assert seen["stale runs"] > 0
    for id, task, fence, end in ends:
        assert len(fences[id]) == len(set(fences[id])) <= {"once": 1, "again": 3, "pay": 50}[task]
        if end == "succeeded":  # by its last run, and by no stale one
            assert fence == max(fences[id])
            assert (id, fence) not in unsuccessful
            assert (id, fence) in returned or task == "pay"


async def keep_enqueueing(till, accepted):
    """Keep a short backlog, which a busy machine can work off, too."""
    for number in itertools.count():
        with suppress(StoreUnavailableError):  # After this error, the job may exist or not.
            if (await till.jobs.read.count(Place.ACTIVE)).value < 20:
                accepted.append((await (till.pay if number % 2 else till.order).enqueue(number)).id)
                continue
        await asyncio.sleep(0.2)


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("server", ["postgresql"], indirect=True)
async def test_through_pgbouncer_no_job_is_lost_and_none_under_once_takes_effect_twice(server, tmp_path):
    direct, accepted, seen = server.create_database("jobs"), [], Counter()

    async def kill_one_more():
        before = seen["kills"], len(accepted)
        await asyncio.sleep(POOLED_SECONDS / 2)
        await until(lambda: seen["kills"] > before[0] and len(accepted) > before[1], within=300)

    with contextmanager(pooler_of)(direct) as pooled:
        async with Cluster(direct, tmp_path) as cluster:
            url = f"postgresql+psycopg://test@{pooled}"
            plan = {"program": "tests.jobs.pooled_program", "url": url, "concurrency": 3, "times": POOLED_TIMES}
            till = Till(url, cluster.recorder)
            cluster.push_async_callback(till.engine.dispose)
            async with till.jobs, asyncio.TaskGroup() as group:
                killing = group.create_task(kill_workers(cluster, seen, 2, plan))
                enqueueing = group.create_task(keep_enqueueing(till, accepted))
                await kill_one_more()
                await asyncio.to_thread(server.restart)
                await kill_one_more()
                enqueueing.cancel()
                killing.cancel()
            cluster.spawn(**plan)
            ends = await cluster.worked_off(within=300)
            done = await cluster.sql("SELECT id, task, payload FROM acemq_jobs_done")
            payments = await cluster.sql("SELECT job FROM payments")
            results = await cluster.sql("SELECT job_id FROM acemq_job_results")

    print(dict(seen), len(accepted), "accepted", dict(ends))
    assert {end for end, _ in ends} == {"succeeded"}
    assert set(accepted) <= {id for id, *_ in done}
    assert sorted(payments) == sorted(results) == sorted((id,) for id, task, _ in done if task == "pay")
    paid, receipts = (sorted(payload for _, task, payload in done if task == each) for each in ("pay", "receipt"))
    assert paid == receipts != []
