"""Kept results and recorded steps."""

from contextlib import AsyncExitStack
from datetime import timedelta

from acemq._util.inspection import implements
from acemq.jobs.stores import JobStore, TransactionalJobWriter
from acemq.jobs.values import (
    MAX_ENTRY_BYTES,
    STEP_NAME_LIMIT,
    EncodedResult,
    FencedId,
    GiveBack,
    KeptResult,
    Place,
    Requeue,
    Retention,
    Succeed,
    TaskResult,
)
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, OPERATOR, SECOND, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

ONE = EncodedResult('{"result": "é\N{COLLISION SYMBOL}"}', "application/json")
LARGE = EncodedResult("A" * (MAX_ENTRY_BYTES * 4 // 3 + 3), "application/msgpack;base64")


def _success(job: FencedId, value: EncodedResult = ONE, keep: timedelta = HOUR) -> Succeed:
    return Succeed(job=job, result=KeptResult(value, keep))


class ResultScenarios(JobStoreHooks):
    @job_scenario("J-160", "a result is stored with the success, and kept for its time")
    async def test_j160_results(self, bench: Bench) -> None:
        ids = [*await bench.add(4), bench.job().id]
        short, long, plain, _ = await bench.run(4)
        await bench.forward(30 * SECOND)
        assert await bench.settle(_success(short), _success(long, LARGE, DAY), Succeed(job=plain)) == [True] * 3
        other = await bench.open()
        await bench.forward(HOUR - SECOND)
        assert await other.results(ids) == {short.id: TaskResult("t", ONE), long.id: TaskResult("t", LARGE)}
        await bench.forward(SECOND)
        assert list(await other.results(ids)) == [long.id]
        assert (await bench.store.purge_expired(Retention(), 100)).done == 0
        assert list(await other.results(ids)) == [long.id]
        assert await other.results([]) == {}

    @job_scenario("J-167", "the longest result")
    async def test_j167_longest(self, bench: Bench) -> None:
        most = bench.store.capabilities.max_result
        assert most >= MAX_ENTRY_BYTES
        binary = EncodedResult("A" * (most * 4 // 3 + 3), "application/msgpack;base64")
        text = EncodedResult("é\\'" * (most // 4), "application/json")
        await bench.add(2)
        values = dict(zip(await bench.run(2), (binary, text), strict=True))
        for run, value in values.items():
            assert await bench.store.record_step(run, "long", value)
            assert await bench.store.steps(run.id) == {"long": value}
        assert await bench.settle(*(_success(run, value) for run, value in values.items())) == [True, True]
        found = await (await bench.open()).results([run.id for run in values])
        assert found == {run.id: TaskResult("t", value) for run, value in values.items()}

    @job_scenario("J-161", "a run that has lost its job stores no result and no step")
    async def test_j161_fenced(self, bench: Bench) -> None:
        (job,) = await bench.add()
        old = await bench.run_one()
        await bench.fail(old, timedelta())
        assert not await bench.store.record_step(old, "pending", ONE)
        (new,) = await bench.fetch()
        assert not await bench.store.record_step(new.job, "fetched", ONE)
        await bench.start(new.job)
        assert not await bench.store.record_step(old, "stale", ONE)
        assert await bench.settle(_success(old, LARGE)) == [False]
        assert await bench.store.results([job]) == {}
        assert await bench.settle(_success(new.job)) == [True]
        assert await bench.settle(_success(new.job, LARGE)) == [False]
        assert not await bench.store.record_step(new.job, "ended", ONE)
        assert await bench.store.results([job]) == {job: TaskResult("t", ONE)}
        assert await bench.store.steps(job) == {}

    @job_scenario("J-162", "a result commits with the caller's transaction", "transactional")
    async def test_j162_finish_in(self, bench: Bench) -> None:
        (job,) = await bench.add()
        run = await bench.run_one()
        store = bench.store
        assert implements(store, TransactionalJobWriter)
        async with AsyncExitStack() as stack:
            engine = self.engine()
            stack.push_async_callback(engine.dispose)
            for commits in (False, True):
                async with engine.connect() as connection:
                    transaction = await connection.begin()
                    assert await store.finish_in(connection, _success(run))
                    await (transaction.commit() if commits else transaction.rollback())
                assert await bench.store.results([job]) == ({job: TaskResult("t", ONE)} if commits else {})

    @job_scenario("J-163", "steps outlast a retry, a shutdown, a lost worker and a requeue")
    async def test_j163_steps(self, bench: Bench) -> None:
        (job,) = await bench.add()

        async def run_with(step: str) -> FencedId:
            run = await bench.run_one()
            assert await bench.store.record_step(run, step, ONE)
            return run

        await bench.fail(await run_with("a"), timedelta())
        assert await bench.settle(GiveBack(job=await run_with("b"))) == [True]
        await run_with("c")
        await bench.forward(2 * MINUTE)
        assert (await bench.store.recover(10)).zombie == 1
        await bench.store.purge_expired(Retention(), 100)
        await bench.store.requeue([job], Requeue(inspected=True), OPERATOR)
        await bench.succeed(await run_with("d"))
        assert await (await bench.open()).steps(job) == dict.fromkeys("abcd", ONE)

    @job_scenario("J-164", "names of steps are compared exactly, and the first result stays")
    async def test_j164_names(self, bench: Bench) -> None:
        await bench.add(2)
        run, other = await bench.run(2)
        names = ("a", "A", "a ", "ä", "state", "'%s :x/{", "\N{COLLISION SYMBOL}" * STEP_NAME_LIMIT)

        async def record(store: JobStore, number: int) -> bool:
            return await store.record_step(run, names[number % len(names)], LARGE)

        assert all(await bench.at_once(2 * len(names), record))
        assert await bench.store.record_step(run, "a", ONE)
        assert await bench.store.steps(run.id) == dict.fromkeys(names, LARGE)
        assert await bench.store.steps(other.id) == {}

    @job_scenario("J-165", "results and steps are deleted with their job")
    async def test_j165_deleted(self, bench: Bench) -> None:
        ids = await bench.add(4)
        store = bench.store
        runs = await bench.run(4)
        for run in runs:
            assert await store.record_step(run, "a", ONE)
        await bench.settle(*(_success(run, keep=DAY) for run in runs[:2]))
        await bench.bury(*runs[2:])
        await store.purge(Place.ARCHIVE, [ids[0]], OPERATOR)
        await store.purge(Place.DEAD, [ids[2]], OPERATOR)
        assert [bool(await store.steps(job)) for job in ids] == [False, True, False, True]
        assert list(await store.results(ids)) == [ids[1]]
        await bench.forward(2 * HOUR)
        await store.purge_expired(Retention(done=HOUR, dead=HOUR), 100)
        bench.purged = 4
        assert [await store.steps(job) for job in ids] == [{}] * 4
        assert await store.results(ids) == {}

    @job_scenario("J-166", "the result of a dependency lasts as long as its job")
    async def test_j166_dependencies(self, bench: Bench) -> None:
        ids = await bench.add(3)
        runs = await bench.run(3)
        await bench.add(after=(ids[0],))
        await bench.settle(*map(_success, runs))
        await bench.add(after=(ids[1],))
        await bench.fetch(tasks=["none"])
        await bench.forward(6 * DAY)
        await bench.store.purge_expired(Retention(), 100)
        assert await bench.store.results(ids) == dict.fromkeys(ids[:2], TaskResult("t", ONE))
        await bench.forward(DAY)
        bench.purged = (await bench.store.purge_expired(Retention(), 100)).done
        assert (bench.purged, await bench.store.results(ids)) == (3, {})
