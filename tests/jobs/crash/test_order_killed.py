"""Locks and graphs on four worker processes, which are killed at random moments."""

import asyncio
import os
import random
import time
from collections import defaultdict
from itertools import groupby, pairwise

import pytest

from acemq.jobs import JobFilter, Place
from tests.jobs.cluster import on
from tests.jobs.databases import DATABASES
from tests.support.tiers import in_ci
from tests.support.waiting import until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

LOCKED_JOBS = int(os.environ.get("ACEMQ_LOCKED_JOBS", "1000"))
"""Full scale: 10,000."""
PLAN = {"concurrency": 15, "times": {"heartbeat": 1, "heartbeat_timeout": 900, "fetch_lease": 900}}
"""No live worker loses a job on a busy machine. The test ends the leases of those that it has killed."""


async def work_off_with_kills(cluster, moments):
    """Kill two workers whenever so many runs have begun. Returns when each process was gone."""
    workers, killed, moments = [cluster.spawn(**PLAN) for _ in range(4)], {}, sorted(moments)
    while moments or not await cluster.is_idle():
        await asyncio.sleep(0.1)
        began = cluster.recorder.lines("began")
        if moments and len(began) >= moments[0]:
            del moments[0]
            random.shuffle(workers)
            workers.sort(key=lambda each: each.pid == began[-1].pid)  # one of the two is at work
            for worker in (workers.pop(), workers.pop()):
                worker.kill()
                await until(lambda worker=worker: not worker.is_running)
                killed[worker.pid] = time.monotonic_ns()
            workers += [cluster.spawn(**PLAN) for _ in range(2)]
        await cluster.skip_waiting_times(killed)
    print(len(killed), "kills;", await cluster.worked_off())
    return killed


@on("sqlite", "mariadb", *in_ci("postgresql", "redis"))
async def test_jobs_of_50_locks_run_in_order_and_never_two_at_once(cluster):
    """JC-42, JC-47."""
    locks = [f"account-{random.randrange(50)}" for _ in range(LOCKED_JOBS)]
    tasks = cluster.tasks.once, cluster.tasks.again
    handles = await cluster.jobs.enqueue_many(
        random.choice(tasks).options(lock=lock).call(0.01, failures=int(random.random() < 0.03)) for lock in locks
    )
    killed = await work_off_with_kills(cluster, random.sample(range(1, LOCKED_JOBS * 3 // 4), 1 + LOCKED_JOBS // 2_000))

    lock_of, runs = {each.id: lock for each, lock in zip(handles, locks, strict=True)}, defaultdict(list)
    ends = {
        (line.id, line.deliveries): line.at for what in ("ended", "failed") for line in cluster.recorder.lines(what)
    }
    for line in cluster.recorder.lines("began"):
        runs[lock_of[line.id]].append(line)
    dead = await cluster.dead_reasons()
    assert set(dead.values()) <= {"zombie", "exhausted"}
    unseen = dead.keys() - set(cluster.recorder.ids("began"))  # killed between the start and the handler
    for lock in set(locks):
        enqueued = [id for id in lock_of if lock_of[id] == lock and id not in unseen]
        assert [id for id, _ in groupby(line.id for line in runs[lock])] == enqueued
        for one, following in pairwise(runs[lock]):
            assert (ends.get((one.id, one.deliveries)) or killed[one.pid]) < following.at


@on(*DATABASES, "redis")
async def test_in_a_graph_of_1_000_exactly_the_dependants_of_ten_failed_jobs_are_dead(cluster):
    """JC-02."""
    dice, failing, doomed, after = random.Random(7), set(), set(), []
    for number in range(1_000):
        after.append(dice.sample(range(number), dice.randint(1, 3)) if number >= 40 else [])
        if (failing | doomed) & set(after[-1]):
            doomed.add(number)
        elif len(failing) < min(10, number // 25):
            failing.add(number)
    handles = await cluster.jobs.enqueue_many(
        cluster.tasks.again.options(after=parents).call(0.02, failures=3 * (number in failing))
        for number, parents in enumerate(after)
    )
    ids = [each.id for each in handles]
    moments = random.sample(range(1, 1_000 - len(doomed)), 2)  # a third could use up the attempts of a job
    await work_off_with_kills(cluster, moments)

    dead = await cluster.dead_reasons()
    assert len(failing) == 10 < len(doomed)
    assert dead.keys() == {ids[number] for number in failing | doomed}
    assert {id for id in dead if dead[id] == "dependency"} == {ids[number] for number in doomed}

    for number in failing:
        await cluster.jobs.dead.edit(ids[number], revision=1, by="amy", arguments={})
    await cluster.jobs.dead.requeue_many([ids[number] for number in failing], by="amy")

    async def all_have_succeeded():
        return (await cluster.jobs.store.count(Place.ARCHIVE, JobFilter(), 2_000)).value == 1_000

    await until_async(all_have_succeeded, within=300)
    first_begin = {line.id: line.at for line in reversed(cluster.recorder.lines("began"))}
    last_end = {line.id: line.at for line in cluster.recorder.lines("ended")}
    for id, parents in zip(ids, after, strict=True):
        assert all(last_end[ids[parent]] < first_begin[id] for parent in parents)
