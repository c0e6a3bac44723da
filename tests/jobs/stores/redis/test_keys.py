"""The index of ended jobs by their dedupe keys. `tests/released` has the jobs that 0.9 ends."""

from acemq.jobs import JobFilter, Place, Retention
from acemq.jobs.values import Dedupe, Requeue, Until
from acemq.testing.conformance.jobs.bench import DAY, OPERATOR, SECOND
from tests.jobs.stores.redis.server import PREFIX, contents

KEY = Dedupe("k", Until.DONE)


async def ids_of_key(bench, place, key="k", **more):
    page = await bench.store.page(place, JobFilter(task="t", dedupe_key=key, **more), None, 10)
    return [job.id for job in page.rows]


async def end_others(bench, count):
    await bench.insert(*(bench.job(dedupe=Dedupe(f"k{number}", Until.DONE)) for number in range(2 * count)))
    runs = await bench.run(2 * count)
    await bench.succeed(*runs[:count])
    for run in runs[count:]:
        await bench.bury(run)
    await bench.forward(SECOND)


async def test_the_search_for_a_key_does_not_read_the_other_ended_jobs(bench, redis_server):
    async def commands():
        redis_server.execute("CONFIG", "RESETSTAT")
        assert await ids_of_key(bench, Place.ARCHIVE) == done
        assert await ids_of_key(bench, Place.DEAD) == []
        return int(redis_server.info("stats")["total_commands_processed"])

    done = await bench.add(dedupe=KEY)
    await bench.succeed(await bench.run_one())
    await end_others(bench, 1)
    beside_few = await commands()
    await end_others(bench, 50)
    assert await commands() == beside_few


async def test_the_jobs_of_a_key_come_in_pages_and_by_their_times(bench):
    ids = []
    for _ in range(3):
        await bench.forward(SECOND)
        ids += await bench.add(dedupe=KEY)
        await bench.bury(await bench.run_one())
    match = JobFilter(dedupe_key="k")
    first = await bench.store.page(Place.DEAD, match, None, 2)
    second = await bench.store.page(Place.DEAD, match, first.next, 2)
    assert [job.id for job in (*first.rows, *second.rows)] == ids[::-1]
    middle = first.rows[1].finished_at
    assert await ids_of_key(bench, Place.DEAD, since=middle) == [ids[2], ids[1]]
    assert await ids_of_key(bench, Place.DEAD, until=middle) == [ids[0]]


async def test_a_requeue_and_the_retention_remove_a_job_from_the_index(bench, redis_server):
    def indexes():
        return [key.removeprefix(PREFIX) for key in contents(redis_server) if ":keys:" in key]

    await bench.add(delay=999 * DAY)  # It keeps the lists of the task.
    ids = await bench.add(dedupe=KEY)
    await bench.bury(await bench.run_one())
    assert indexes() == ["dead:keys:q t"]
    await bench.store.requeue(ids, Requeue(), OPERATOR)
    await bench.succeed(await bench.run_one())
    assert indexes() == ["archive:keys:q t"]
    await bench.forward(100 * DAY)
    await bench.store.purge_expired(Retention(), 100)
    assert indexes() == []
