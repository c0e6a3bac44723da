"""Group K: lost connections, cancelled calls, and transactions that their callers keep open."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from acemq._util.inspection import implements
from acemq.errors import StoreUnavailableError
from acemq.jobs.stores import TransactionalJobWriter
from acemq.jobs.values import Dedupe, FencedId, JobState, Succeed, Until
from acemq.testing.conformance.hooks import Impossible
from acemq.testing.conformance.jobs.bench import DAY, HOUR, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.tcp_faults import TcpFaults
from acemq.testing.conformance.timing import time_factor


async def _through_cut[R](faults: TcpFaults, seconds: float, call: Callable[[], Awaitable[R]]) -> R:
    """Cut all connections so long after the call has begun, and repeat the call until it returns."""

    async def repeat() -> R:
        for _ in range(5):
            try:
                return await call()
            except StoreUnavailableError as error:
                if not error.transient:
                    raise
        return await call()

    calling = asyncio.create_task(repeat())
    await asyncio.wait((calling,), timeout=seconds)
    await faults.cut()
    return await calling


class FailureScenarios(JobStoreHooks):
    @job_scenario("J-123", "each step happens once, although its connection is cut")
    async def test_j123_cut(self, bench: Bench) -> None:
        store, faults = await self.make_behind_proxy(bench.clock)
        bench.stores.append(store)
        await store.open()
        moments = (0, 0.002, 0.008, 0.03)
        for seconds in moments:
            job = bench.job()
            await _through_cut(faults, seconds, partial(bench.insert, job, store=store, repeated=True))
            (fetched,) = await bench.fetch(10)
            assert await _through_cut(faults, seconds, partial(bench.start, fetched.job, store=store)) == [True]
            beat = await _through_cut(faults, seconds, partial(bench.heartbeat, fetched.job, store=store))
            assert beat.kept == {fetched.job}
            await _through_cut(faults, seconds, partial(store.settle, [Succeed(job=fetched.job)]))
            record = await bench.get(job.id)
            assert (record.state, record.attempt) == (JobState.SUCCEEDED, 1)
        assert sum(point.count for point in await bench.store.series(START, DAY, None)) == len(moments)

    @job_scenario("J-124", "a cancelled call is done whole or not at all")
    async def test_j124_cancelled(self, bench: Bench) -> None:
        for turns in range(8):
            await bench.add(3)
            outcomes = [Succeed(job=job) for job in await bench.run(3)]
            settling = asyncio.create_task(bench.store.settle(outcomes))
            for _ in range(turns * turns):
                await asyncio.sleep(0)
            settling.cancel()
            await asyncio.wait((settling,))
            assert await bench.store.settle(outcomes) in ([True] * 3, [False] * 3)
            assert {await bench.state(each.job) for each in outcomes} == {JobState.SUCCEEDED}

    @job_scenario("J-125", "an open transaction of a caller delays no other job", "transactional")
    async def test_j125_open_transaction(self, bench: Bench) -> None:
        store = bench.store
        assert implements(store, TransactionalJobWriter)
        if self.one_writer:
            raise Impossible("the store has one writer at a time")
        await bench.add()
        finishing = await bench.run_one()
        engine = self.engine()
        try:
            async with engine.connect() as connection, asyncio.timeout(15 * time_factor()):
                await store.insert_in(connection, [bench.job(dedupe=Dedupe("open", until=Until.DONE))])
                assert await store.finish_in(connection, Succeed(job=finishing))
                await bench.insert(*(bench.job(dedupe=Dedupe(f"k{number}", until=Until.DONE)) for number in range(12)))
                first, second, *others = await bench.run(20)
                assert (await bench.heartbeat(*others)).kept == set(others)
                await bench.succeed(*others)
                await bench.fail(first)
                await bench.bury(second)
                await bench.forward(HOUR)
                assert (await bench.store.recover(10)).total == 0, "the job belongs to the transaction"
        finally:
            await engine.dispose()
        assert (await bench.store.recover(10)).zombie == 1

    @job_scenario("J-126", "an old run beside the new one in a batch")
    async def test_j126_two_runs(self, bench: Bench) -> None:
        await bench.add()
        (fetched,) = await bench.fetch()
        old = FencedId(fetched.job.id, fetched.job.fence - 1)
        new = fetched.job
        assert await bench.start(old, new) == [False, True]
        assert await bench.settle(Succeed(job=old), Succeed(job=new)) == [False, True]
