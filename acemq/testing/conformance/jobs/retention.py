"""Group J: the retention of one queue and of dead jobs, the lease for deleting, and the audit of revealed arguments."""

from datetime import timedelta
from typing import Any

import pytest

from acemq.errors import UnknownQueueError
from acemq.jobs.values import DeadReason, FailureText, JobFilter, Place, Requeue, Retention
from acemq.testing.conformance.jobs.bench import DAY, MINUTE, OPERATOR, SECOND, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


async def _purge(bench: Bench, most: int = 100) -> int:
    """Make one call with the default retention, and return how many dead jobs it has deleted."""
    purged = await bench.store.purge_expired(Retention(), most)
    bench.purged += purged.done + purged.dead
    assert purged.dead <= most
    return purged.dead


async def _purge_all(bench: Bench) -> None:
    while await _purge(bench, 1_000):
        pass


async def _stored(bench: Bench, *ids: str) -> list[str]:
    return [job_id for job_id in ids if await bench.store.get(job_id)]


async def _cancel(bench: Bench, *ids: str) -> None:
    for job_id in ids:
        await bench.store.cancel(job_id, OPERATOR)
    assert await bench.fetch(9) == []  # A store may leave the deaths of the followers to a fetch.


class RetentionScenarios(JobStoreHooks):
    @job_scenario("J-190", "the retention of a queue wins")
    async def test_j190_retention_of_a_queue(self, bench: Bench) -> None:
        async def deleted_after(days: int) -> tuple[int, int]:
            await bench.forward(days * DAY)
            purged = await bench.store.purge_expired(Retention(dead=30 * DAY), 100)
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

    @job_scenario("J-193", "by default, only cancelled and compensated jobs are deleted, and no half done saga")
    async def test_j193_failed_jobs_stay(self, bench: Bench) -> None:
        going = (DeadReason.CANCELLED, DeadReason.COMPENSATED)
        dead = {reason: (await bench.add_dead(reason=reason))[0] for reason in DeadReason}
        staying = [job_id for reason, job_id in dead.items() if reason not in going]
        staying += await bench.add(after=(dead[DeadReason.FATAL],))
        endless: dict[str, Any] = {"max_attempts": None, "max_age": None}
        staying += await bench.add(task="saga.order", **endless)
        saga = await bench.run_one(tasks=("saga.order",), limits=endless)
        await bench.bury(saga, reason=DeadReason.CANCELLED, failure=FailureText(error_type="", text="cancelled"))
        await bench.forward(30 * DAY - SECOND)
        assert await _purge(bench) == 0
        await bench.forward(SECOND)
        assert await _purge(bench) == 2
        await bench.forward(3_000 * DAY)
        assert await _purge(bench) == 0
        assert await _stored(bench, *staying) == staying

    @job_scenario("J-194", "the followers of a cancelled job are deleted before it, so that no requeue runs one")
    async def test_j194_followers_first(self, bench: Bench) -> None:
        (first,) = await bench.add()
        left, right = await bench.add(2, after=(first,))
        (joined,) = await bench.add(after=(left, right))
        (last,) = await bench.add(after=(joined, first))
        (slow,) = await bench.add(queue="r")
        (clean_up,) = await bench.add(after=(first, slow), after_end=True)
        await _cancel(bench, first)
        await bench.forward(31 * DAY)
        for _ in range(5):
            followers = await _stored(bench, left, right, joined, last)
            assert (await bench.store.requeue(followers, Requeue(), OPERATOR)).affected == 0
            assert await _purge(bench, 1) == 1
        assert await _purge(bench) == 0
        await bench.succeed(await bench.run_one(queues=("r",)))
        assert await bench.fetch_ids(9) == [clean_up]

    @job_scenario("J-195", "a cancelled job stays while its queue or a follower needs that, and holds up no other")
    async def test_j195_cancelled_jobs_that_stay(self, bench: Bench) -> None:
        await bench.add_dead(1_001, DeadReason.CANCELLED, queue="r")
        await bench.store.keep("r", DAY, 90 * DAY, OPERATOR)
        await bench.forward(SECOND)
        of_kept, of_young, alone = await bench.add(3)
        (between,) = await bench.add(after=(of_kept,))
        (kept,) = await bench.add(after=(between,), queue="r")
        await _cancel(bench, of_kept, of_young, alone)
        await bench.forward(29 * DAY)
        (young,) = await bench.add(after=(of_young,))
        assert await bench.fetch(9) == []
        jobs = (of_kept, between, kept, of_young, young, alone)
        for days, left in ((2, jobs[:5]), (30, jobs[:3]), (30, ())):
            await bench.forward(days * DAY)
            await _purge_all(bench)
            assert await _stored(bench, *jobs) == list(left)
            count = await bench.store.count(Place.DEAD, JobFilter(), 10_000)
            assert count.value == (1_001 + len(left) if left else 0)

    @job_scenario("J-196", "a long chain and a wide fan are deleted with the cancelled job")
    async def test_j196_many_followers(self, bench: Bench) -> None:
        chain = [bench.job()]
        for _ in range(bench.many):
            chain.append(bench.job(after=(chain[-1].id,)))
        fan = [bench.job(after=(chain[-1].id,)) for _ in range(1_100)]
        await bench.insert(*chain, *fan, bench.job(after=tuple(job.id for job in fan)))
        await _cancel(bench, chain[0].id)
        await bench.forward(31 * DAY)
        await _purge_all(bench)
        assert bench.purged == len(bench.accepted)
