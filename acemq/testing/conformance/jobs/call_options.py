"""Scenarios for the options of one call that need the store: expiry and debounce."""

import asyncio
from typing import Any

from acemq._util.inspection import implements
from acemq.jobs.stores import JobStore, TransactionalJobWriter
from acemq.jobs.values import (
    Bury,
    DeadReason,
    Dedupe,
    Inserted,
    JobFetchRequest,
    JobState,
    JobView,
    NewJob,
    Requeue,
    Until,
)
from acemq.testing.conformance.jobs.bench import HOUR, MINUTE, OPERATOR, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


class CallOptionScenarios(JobStoreHooks):
    @job_scenario("J-230", "a fetched job expires without an attempt, and a fetch shows its requeue")
    async def test_j230_expiry(self, bench: Bench) -> None:
        headers = {"acemq-start-within": "60.0", "tenant": "é"}
        (job,) = await bench.add(headers=headers, dedupe=Dedupe("k", until=Until.STARTED))
        (dependant,) = await bench.add(after=(job,))
        (fetched,) = await bench.fetch()
        assert (fetched.headers, fetched.scheduled_for, fetched.is_requeued) == (headers, START, False)
        assert await bench.settle(Bury(job=fetched.job, reason=DeadReason.EXPIRED)) == [True]
        record = await bench.get(job)
        assert (record.state, record.reason, record.attempt) == (JobState.DEAD, DeadReason.EXPIRED, 0)
        assert await bench.fetch() == []
        assert (await bench.get(dependant)).reason is DeadReason.DEPENDENCY
        await bench.store.requeue([job], Requeue(), OPERATOR)
        for _ in range(2):
            (fetched,) = await bench.fetch(fetch_id="lost")
            assert (fetched.headers, fetched.is_requeued) == (headers, True)
            assert [each.is_requeued for each in await bench.store.fetched("lost")] == [True]
            await bench.start(fetched.job)
            await bench.fail(fetched.job)
            await bench.forward(MINUTE)

    @job_scenario("J-231", "a waiting job gets the call and the due time of a new one")
    async def test_j231_replace(self, bench: Bench) -> None:
        (first,) = await bench.insert(_call(bench, 1, delay=MINUTE, headers={"a": "1"}, tags=("red",)))
        later = _call(bench, 2, delay=HOUR, headers={"b": "2"}, content_type="text/plain", priority=5)
        assert await bench.insert(later) == [Inserted(first.id, was_new=False)]
        record = await bench.get(first.id)
        assert (record.payload, record.content_type, record.headers) == ("2", "text/plain", {"b": "2"})
        assert (record.due_at, record.eligible_since, record.scheduled_for) == (START + HOUR,) * 3
        assert (record.view, record.revision, record.priority, record.tags) == (JobView.DELAYED, 2, 0, ("red",))
        await bench.forward(MINUTE)
        empty = await bench.request()
        assert not empty.jobs
        await bench.insert(_call(bench, 3, queue="other"))
        assert await bench.store.wait(["q"], HOUR, since=empty.seen), "the workers of its queue are woken"
        (fetched,) = await bench.fetch(10)
        assert (fetched.job.id, fetched.payload, fetched.headers) == (first.id, "3", {})

    @job_scenario("J-232", "a fetched job is replaced, and a started one is left alone")
    async def test_j232_fetched(self, bench: Bench) -> None:
        (first,) = await bench.insert(_call(bench, 1))
        (outdated,) = await bench.fetch()
        assert await bench.insert(_call(bench, 2)) == [Inserted(first.id, was_new=False)]
        assert await bench.start(outdated.job) == [False]
        (fetched,) = await bench.fetch()
        assert (fetched.payload, await bench.start(outdated.job, fetched.job)) == ("2", [False, True])
        (second,) = await bench.insert(_call(bench, 3, delay=HOUR))
        assert second.was_new
        await bench.fail(fetched.job)
        assert await bench.insert(_call(bench, 4, delay=HOUR)) == [Inserted(second.id, was_new=False)]
        assert [(await bench.get(each.id)).payload for each in (first, second)] == ["2", "4"]

    @job_scenario("J-233", "the last call of a batch counts, also when the batch is repeated")
    async def test_j233_batch(self, bench: Bench) -> None:
        (stored,) = await bench.insert(_call(bench, 0, key="old"))
        jobs = [_call(bench, number, key="new" if number % 2 else "old") for number in range(1, 7)]
        for repeated in (False, True):
            results = await bench.insert(*jobs, repeated=repeated)
            assert [each.id for each in results] == [jobs[0].id, stored.id] * 3
        assert {each.job.id: each.payload for each in await bench.fetch(10)} == {jobs[0].id: "5", stored.id: "6"}

    @job_scenario("J-234", "a replaced job keeps its place behind a lock")
    async def test_j234_locked(self, bench: Bench) -> None:
        await bench.insert(_call(bench, 1, lock="l"))
        running = await bench.run_one()
        await bench.insert(_call(bench, 2, lock="l"))
        await bench.add(lock="l")
        await bench.insert(_call(bench, 3, lock="l"))
        assert await bench.fetch() == []
        await bench.succeed(running)
        assert [each.payload for each in await bench.fetch(10)] == ["3"]

    @job_scenario("J-235", "a new job takes the key from one that keeps it beyond its start")
    async def test_j235_other_kinds(self, bench: Bench) -> None:
        for key, until in (("done", Until.DONE), ("timed", HOUR)):
            await bench.add(dedupe=Dedupe(key, until=until))
            running = await bench.run_one()
            (new,) = await bench.insert(_call(bench, 1, key=key, delay=HOUR))
            assert new.was_new
            await bench.succeed(running)
            assert await bench.insert(_call(bench, 2, key=key, delay=HOUR)) == [Inserted(new.id, was_new=False)]

    @job_scenario("J-236", "calls with one key at once leave one job")
    async def test_j236_at_once(self, bench: Bench) -> None:
        results = await bench.at_once(bench.many, lambda store, n: bench.insert(_call(bench, n), store=store))
        (job,) = {each.id for (each,) in results}
        assert (await bench.get(job)).revision == bench.many

    @job_scenario("J-237", "a call that meets a fetch and a start is never lost")
    async def test_j237_race(self, bench: Bench) -> None:
        started: dict[str, str] = {}

        async def work(store: JobStore) -> None:
            for each in await bench.fetch(10, store=store):
                if await bench.start(each.job, store=store) == [True]:
                    started[each.job.id] = each.payload

        for number in range(bench.rounds):
            await bench.insert(_call(bench, -1))

            async def act(store: JobStore, place: int, number: int = number) -> list[Inserted]:
                if place:
                    await work(store)
                    return []
                await asyncio.sleep(number % 10 / 1_000)
                return await bench.insert(_call(bench, number), store=store)

            inserted, _ = await bench.at_once(2, act)
            await work(bench.store)
            assert started[inserted[0].id] == str(number)

    @job_scenario("J-238", "replacing in the caller's transaction", "transactional")
    async def test_j238_transaction(self, bench: Bench) -> None:
        store = bench.store
        engine = self.engine()
        assert implements(store, TransactionalJobWriter)
        (first,) = await bench.insert(_call(bench, 1))
        try:
            async with engine.connect() as connection:
                async with connection.begin() as transaction:
                    await store.insert_in(connection, [_call(bench, 2)])
                    await transaction.rollback()
                assert (await bench.get(first.id)).payload == "1"
                async with connection.begin():
                    await store.insert_in(connection, [_call(bench, 0, key="snapshot", delay=HOUR, id="other")])
                    if not self.one_writer:
                        await bench.insert(_call(bench, 3))
                    assert await store.insert_in(connection, [_call(bench, 4)]) == [Inserted(first.id, was_new=False)]
                    if not self.one_writer:
                        request = JobFetchRequest(
                            fetch_id="f", worker="w", queues=("q",), tasks=frozenset("t"), most=1, lease=MINUTE
                        )
                        assert not (await store.fetch(request)).jobs, "it must not start with the old call"
        finally:
            await engine.dispose()
        bench.accepted.add("other")
        assert [each.payload for each in await bench.fetch(10)] == ["4"]

    @job_scenario("J-228", "a call never replaces a job that lacks its lock")
    async def test_j228_other_lock(self, bench: Bench) -> None:
        await bench.add(lock="b")
        running = await bench.run_one()
        inserted: list[Inserted] = []
        for number, lock in enumerate((None, "a", "b")):
            inserted += await bench.insert(_call(bench, number, lock=lock))
        assert [each.was_new for each in inserted] == [True] * 3
        free = await bench.fetch(10)
        assert sorted(each.payload for each in free) == ["0", "1"]
        assert await bench.start(*(each.job for each in free)) == [True, True]
        assert await bench.insert(_call(bench, 3)) == [Inserted(inserted[-1].id, was_new=False)]
        assert await bench.fetch() == []
        await bench.succeed(running)
        assert [each.payload for each in await bench.fetch(10)] == ["3"]

    @job_scenario("J-229", "a repeated batch with several locks for one key keeps its last call")
    async def test_j229_locks_in_a_batch(self, bench: Bench) -> None:
        jobs = [_call(bench, number, lock=lock) for number, lock in enumerate("aabba")]
        for repeated in (False, True):
            results = await bench.insert(*jobs, repeated=repeated)
            assert [each.was_new for each in results] == [True, False, True, False, True]
            assert [(await bench.get(job.id)).payload for job in jobs[::2]] == ["1", "3", "4"]


def _call(bench: Bench, number: int, key: str = "k", **fields: Any) -> NewJob:
    return bench.job(payload=str(number), dedupe=Dedupe(key, until=Until.STARTED, replace=True), **fields)
