"""Group J: the retention of one queue, the lease for deleting, and the audit of revealed arguments."""

from __future__ import annotations

from datetime import timedelta

import pytest

from acemq.errors import UnknownQueueError
from acemq.jobs.values import Retention
from acemq.testing.conformance.jobs.bench import DAY, MINUTE, OPERATOR, SECOND, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


class RetentionScenarios(JobStoreHooks):
    @job_scenario("J-190", "the retention of a queue wins")
    async def test_j190_retention_of_a_queue(self, bench: Bench) -> None:
        async def deleted_after(days: int) -> tuple[int, int]:
            await bench.forward(days * DAY)
            purged = await bench.store.purge_expired(Retention(), 100)
            bench.purged += purged.done + purged.dead
            return purged.done, purged.dead

        for queue, number in (("q", 1), ("r", 2)):
            await bench.add(number, queue=queue)
            await bench.succeed(*await bench.run(number, queues=(queue,)))
            await bench.add_dead(number, queue=queue)
        await bench.store.keep("q", DAY, 90 * DAY, OPERATOR)
        views = {each.name: (each.keep_done, each.keep_dead) for each in await bench.store.queues()}
        assert views == {"q": (DAY, 90 * DAY), "r": (None, None)}
        assert [await deleted_after(days) for days in (0, 2, 30)] == [(0, 0), (1, 0), (2, 2)]
        await bench.store.keep("q", None, None, OPERATOR)
        assert await deleted_after(0) == (0, 1)
        with pytest.raises(UnknownQueueError):
            await bench.store.keep("misspelt", DAY, DAY, OPERATOR)
        assert [(each.action, each.target) for each in (await bench.store.audit(None, 10)).rows] == [("keep", "q")] * 2

    @job_scenario("J-191", "one worker at a time deletes expired rows")
    async def test_j191_retention_lease(self, bench: Bench) -> None:
        for _ in ("no lease yet", "an expired lease"):
            left = await bench.at_once(8, lambda store, number: store.lease_retention(f"w{number}", MINUTE))
            assert sorted(left) == [timedelta(), *[MINUTE] * 7]
            assert not await bench.store.lease_retention(f"w{left.index(timedelta())}", 2 * MINUTE)
            await bench.forward(2 * MINUTE - SECOND)
            assert await bench.store.lease_retention("other", MINUTE) == SECOND
            await bench.forward(SECOND)

    @job_scenario("J-192", "revealing arguments is audited")
    async def test_j192_reveal(self, bench: Bench) -> None:
        (job,) = await bench.add_dead()
        assert await bench.store.reveal(job, OPERATOR) == await bench.get(job)
        assert await bench.store.reveal(bench.job().id, OPERATOR) is None
        (record,) = (await bench.store.audit(None, 10)).rows
        assert (record.action, record.target, record.by, record.detail) == ("reveal", job, OPERATOR.by, None)
