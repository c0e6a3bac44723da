"""A server that has lost a fetch, by a failover or a restore, does not give its fencing token again."""

from datetime import timedelta

import pytest

from acemq.jobs.values import Place, Succeed
from acemq.testing.conformance.jobs.bench import OPERATOR
from tests.jobs.databases import DATABASES, new_database
from tests.support.tiers import full_after
from tests.support.waiting import until_async


@pytest.mark.parametrize("kind", full_after(1, [*DATABASES, "redis"]))
async def test_run_from_before_a_restore_cannot_end_the_next_one(request, kind, opened):
    bench = await opened(new_database(request, kind), clock=None)
    store, job = bench.store, bench.job()
    await store.insert([job])
    old = await bench.run_one()
    later = await store.now() + timedelta(seconds=0.25)

    async def is_later():
        return await store.now() > later

    await bench.succeed(old)
    await store.purge(Place.ARCHIVE, [job.id], OPERATOR)
    await store.insert([job])  # as a backup from before the fetch has it
    await until_async(is_later)
    new = await bench.run_one()
    assert old.fence < new.fence < 2**31
    assert await store.settle([Succeed(job=old), Succeed(job=new)]) == [False, True]
