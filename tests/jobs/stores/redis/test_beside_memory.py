"""Random graphs with locks go through the same states in Redis as in memory."""

import random

import pytest

from acemq import MemoryJobStore
from acemq.jobs import JobFilter, Place
from acemq.jobs.values import Bury, DeadReason, Requeue, Succeed
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import MINUTE, OPERATOR, SECOND, Bench, retry
from tests.support.tiers import full_after


async def random_step(bench, dice, ids):
    store, some = bench.store, dice.sample(ids, min(len(ids), 6))
    match dice.choice(("insert", "insert", "run", "run", "crash", "cancel", "requeue", "requeue", "purge")):
        case "insert":
            jobs = []
            for _ in range(3):
                after = tuple(dice.sample(some, min(len(some), dice.randrange(3))))
                order = {"lock": dice.choice((None, "a", "b")), "after": after, "after_end": dice.random() < 0.2}
                jobs.append(bench.job(task=dice.choice("tu"), priority=dice.randrange(2), **order))
                some.append(jobs[-1].id)
            return await bench.insert(*jobs)
        case "run":
            runs = await bench.run(4, tasks="tu")
            ends = [(Succeed(job=run), retry(run, SECOND), Bury(job=run, reason=DeadReason.FATAL)) for run in runs]
            return runs, await bench.settle(*map(dice.choice, ends))
        case "crash":
            await bench.run(2, tasks="tu", limits={"retry_after_crash": dice.random() < 0.5})
            await bench.forward(2 * MINUTE)
            return await store.recover(10)
        case "cancel":
            return [await store.cancel(id, OPERATOR) for id in some[:1]]
        case "requeue":
            return await store.requeue(some, Requeue(inspected=True), OPERATOR)
        case _:
            return await store.purge(Place.DEAD, some[:1], OPERATOR)


async def history(bench, seed):
    dice, jobs, events = random.Random(seed), [], []
    await bench.heartbeat()
    for _ in range(60):
        await bench.forward(SECOND)
        events.append(await random_step(bench, dice, [job.id for job in jobs]))
        jobs = [job for place in Place for job in (await bench.store.page(place, JobFilter(), None, 200)).rows]
        events += [(job.id, job.state, job.view, job.reason, job.attempt) for job in jobs]
        events += await bench.store.queues()
    return events


@pytest.mark.parametrize("seed", full_after(1, range(3)))
async def test_the_same_steps_leave_the_same_jobs(bench, seed):
    model = Bench(JobStoreConformance())
    model.store = MemoryJobStore(clock=model.clock)
    for found, expected in zip(await history(bench, seed), await history(model, seed), strict=True):
        assert found == expected
