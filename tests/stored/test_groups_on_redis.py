"""Jobs of groups that 0.2 has moved beside a later release. It knew no groups, so it has left their indexes behind."""

import pytest

from acemq import RedisJobStore
from acemq.jobs import JobFilter, Place, Retention
from acemq.jobs.values import GROUP_HEADER
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, Bench
from tests.stored import DATA, dumps


@pytest.fixture
async def bench(redis_url, dump):
    """The dumps were written by the clock of such a bench."""
    dumps.load("redis", redis_url, (DATA / "0.2" / "beside-groups" / f"{dump}.jsonl").read_text())
    bench = Bench(JobStoreConformance())
    await bench.begin(RedisJobStore(redis_url, clock=bench.clock))
    yield bench
    await bench.close()


@pytest.mark.parametrize("dump", ["recovered"])
async def test_a_recovered_run_frees_its_place_under_the_cap(bench):
    await bench.forward(2 * MINUTE)
    assert len(await bench.fetch(2)) == 1


@pytest.mark.parametrize("dump", ["taken"])
async def test_a_requeued_job_is_fetched_and_a_running_one_is_not_although_the_counts_agree(bench):
    (requeued,) = (await bench.store.page(Place.ACTIVE, JobFilter(task="t"), None, 10)).rows
    assert [each.job.id for each in await bench.fetch(10, tasks="tu")] == [requeued.id]


@pytest.mark.parametrize("dump", ["mixed"])
async def test_no_job_is_stranded_and_no_key_is_left_after_random_steps_of_both(bench, redis_server):
    store = bench.store
    await bench.forward(HOUR)
    await store.recover(1_000)
    while (await store.count(Place.ACTIVE, JobFilter(), 1)).value:
        await bench.forward(MINUTE)
        jobs = await bench.fetch(100, tasks="tu")
        assert jobs
        assert len({each.headers.get(GROUP_HEADER, each.job.id) for each in jobs}) == len(jobs)
        await bench.start(*(each.job for each in jobs))
        await bench.succeed(*(each.job for each in jobs))

    await bench.forward(999 * DAY)
    await store.purge_expired(Retention(dead=30 * DAY), 1_000)
    left = {key.removeprefix("{acemq:jobs}:") for key in redis_server.execute("KEYS", "*")}
    assert left == {"store:layout", "store:counts", "queues", "queue:q", "task:t", "task:u"}
