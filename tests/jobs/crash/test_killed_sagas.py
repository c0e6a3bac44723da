"""A saga whose worker is killed is all done, all undone, or shown as half done."""

from datetime import timedelta

import pytest

from acemq.jobs import Jobs
from tests.crash.process import Workers
from tests.jobs.cluster import AheadClock, end_of
from tests.jobs.databases import job_store, new_database
from tests.jobs.program import Plan, times
from tests.jobs.sagas_program import CALLS, MOMENTS, POINTS, register
from tests.support.waiting import until_async

RARELY = [("sqlite", False), *((kind, fails) for kind in ("postgresql", "mariadb", "redis") for fails in (True, False))]


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("kind", "fails"), [("sqlite", True), *(pytest.param(*each, marks=pytest.mark.full) for each in RARELY)]
)
async def test_a_saga_killed_at_each_point_is_all_done_all_undone_or_unresolved(request, tmp_path, kind, fails):
    url, clock = new_database(request, kind), AheadClock()
    calls = CALLS if fails else CALLS[:4]
    points = POINTS[: len(calls) * len(MOMENTS)]

    async def recovered():
        await jobs.store.recover(100)
        return not any(queue.running for queue in await jobs.queues.all())

    with Workers(tmp_path) as workers:
        async with Jobs(job_store(url, create_schema=True, clock=clock)) as jobs:
            placing = register(jobs, workers.recorder)
            handles = await jobs.enqueue_many(placing.options(queue=point).call(fails) for point in points)
            killed = workers.run("tests.jobs.sagas_program", Plan(url, workers.record, queues=tuple(points)))
            assert await killed.ended(within=200) == 0, killed.last_words()

            clock.ahead += timedelta(minutes=10)
            await until_async(recovered)
            clock.ahead += timedelta(minutes=10)
            await jobs.work(*points, **times())
            for handle in handles:
                # The killed run may have made the call of `d`, and a lost connection in the next does not tell.
                is_unknown = handle.queue in ("after-record-c", "before-call-d", "after-call-d")
                end = "succeeded" if not fails else "unresolved" if is_unknown else "compensated"
                attempts = 2 if handle.queue == f"after-record-{calls[-1]}" else 1  # since the last record
                assert await end_of(handle) == (end, attempts), handle.queue

        for handle in handles:
            made = [(line.what, line.id) for line in workers.recorder.lines() if line.id.startswith(handle.id)]
            # Only a call between its effect and its record runs again, with the same key.
            expected = [call for call in calls for _ in range(2 if handle.queue == f"after-call-{call}" else 1)]
            assert [call for call, _ in made] == expected, handle.queue
            assert len(set(made)) == len({key for _, key in made}) == len(calls)
