"""An order that waits for an approval continues exactly once, wherever its worker is killed."""

from datetime import timedelta

import pytest

from acemq.jobs import Jobs
from tests.crash.process import Workers
from tests.jobs.cluster import AheadClock, end_of
from tests.jobs.databases import job_store, new_database
from tests.jobs.program import Plan, times
from tests.jobs.waits_program import POINTS, register
from tests.support.tiers import in_ci
from tests.support.waiting import until_async


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize("kind", ["sqlite", *in_ci("postgresql"), "mariadb", "redis"])
async def test_an_order_killed_at_each_point_of_its_wait_continues_once(request, tmp_path, kind):
    url, clock = new_database(request, kind), AheadClock()

    async def recovered():
        await jobs.store.recover(100)
        return not any(queue.running for queue in await jobs.queues.all())

    with Workers(tmp_path) as workers:
        async with Jobs(job_store(url, create_schema=True, clock=clock)) as jobs:
            order = register(jobs, workers.recorder)
            handles = await jobs.enqueue_many(order.options(queue=point).call() for point in POINTS)
            killed = workers.run("tests.jobs.waits_program", Plan(url, workers.record, queues=tuple(POINTS)))
            assert await killed.ended(within=200) == 0, killed.last_words()

            clock.ahead += timedelta(minutes=10)
            await until_async(recovered)
            clock.ahead += timedelta(minutes=10)
            for handle in handles:
                if handle.queue.startswith("approved"):
                    was_sent = handle.queue.endswith(("waited", "ship"))
                    assert await jobs.signal(handle.id, "approval", True) is not was_sent, handle.queue
            await jobs.work(*POINTS, **times())
            for handle in handles:
                attempts = 2 if handle.queue.endswith(("after-ship", "after-release")) else 1  # since the last record
                assert await end_of(handle) == ("succeeded", attempts), handle.queue

        for handle in handles:
            made = [line.what for line in workers.recorder.lines() if line.id.startswith(handle.id)]
            calls = ("reserve", "ship" if handle.queue.startswith("approved") else "release")
            # Only a call between its effect and its record runs again, with the same key.
            assert made == [call for call in calls for _ in range(1 + handle.queue.endswith(f"before-{call}"))]
