"""Group J: what can be read, how long it is kept, notifications, and the life of a store."""

import asyncio
import threading
import time
import traceback
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest

from acemq.errors import ConfigurationError, JobRefusedError, SchemaMissingError, StoreUnavailableError
from acemq.jobs.stores import JobStore
from acemq.jobs.values import (
    CompletedKey,
    Count,
    DeadReason,
    Dedupe,
    FailureText,
    GiveBack,
    JobFilter,
    JobState,
    Place,
    Progress,
    Purged,
    Requeue,
    Retention,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, OPERATOR, SECOND, START, Bench, retry
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.timing import time_factor


async def _until_quiet(store: JobStore) -> None:
    """Return after a wait that has lasted its time. A store may wake workers in vain, as when it begins to listen."""
    for _ in range(10):
        began = time.perf_counter()
        if not await store.wait(("q",), SECOND / 5):
            tick = time.get_clock_info("monotonic").resolution  # On Windows, a timer can end one tick of 16 ms early.
            assert time.perf_counter() - began > 0.19 - tick, "the wait has ended early"
            return
    raise AssertionError("every wait ends as if there were work")


class ReadingScenarios(JobStoreHooks):
    @job_scenario("J-103", "how long jobs have waited, by reason")
    async def test_j103_lag(self, bench: Bench) -> None:
        await bench.store.force_breaker("u", True, OPERATOR)
        await bench.add(task="u")
        await bench.add(queue="r")
        await bench.store.pause("r", OPERATOR)
        await bench.forward(HOUR - 10 * SECOND)
        (job,) = await bench.add()
        await bench.add(delay=HOUR)
        await bench.forward(10 * SECOND)
        q, r = await bench.store.queues()
        assert (q.pending, q.oldest_due, q.oldest_held, q.oldest_paused) == (3, START + HOUR - 10 * SECOND, START, None)
        assert (r.pending, r.oldest_due, r.oldest_held, r.oldest_paused) == (1, None, None, START)
        await bench.bury(await bench.run_one())
        assert (await bench.store.queues())[0].oldest_due is None
        await bench.store.requeue([job], Requeue(), OPERATOR)
        assert (await bench.store.queues())[0].oldest_due == START + HOUR

    @job_scenario("J-104", "pages stay right while jobs come and go")
    async def test_j104_pages(self, bench: Bench) -> None:
        jobs = await bench.add(1_000)
        seen: list[str] = []
        page = await bench.store.page(Place.ACTIVE, JobFilter(), None, 200)
        while True:
            seen += [row.id for row in page.rows]
            if page.next is None:
                break
            await bench.forward(SECOND)
            await bench.add(50)
            await bench.succeed(*await bench.run(20))
            page = await bench.store.page(Place.ACTIVE, JobFilter(), page.next, 200)
        assert len(seen) == len(set(seen))
        assert seen == sorted(seen, reverse=True), "newest first"
        done = {row.id for row in (await bench.store.page(Place.ARCHIVE, JobFilter(), None, 200)).rows}
        assert set(jobs) - done <= set(seen)
        for most in (0, 201):
            with pytest.raises(ConfigurationError):
                await bench.store.page(Place.ACTIVE, JobFilter(), None, most)

    @job_scenario("J-105", "a count is exact up to its ceiling")
    async def test_j105_counts(self, bench: Bench) -> None:
        await bench.add(1_200)
        assert await bench.store.count(Place.ACTIVE, JobFilter(), 1_000) == Count(1_000, exact=False)
        assert await bench.store.count(Place.ACTIVE, JobFilter(), 1_201) == Count(1_200, exact=True)
        assert await bench.store.count(Place.DEAD, JobFilter(), 1_000) == Count(0, exact=True)

    @job_scenario("J-106", "dead jobs by their cause")
    async def test_j106_faults(self, bench: Bench) -> None:
        for number, size in ((1, 5), (2, 10), (3, 15)):
            for part in (1, size - 1):
                await bench.add(part)
                failure = FailureText(error_type=f"E{number}", text=f"order {part}", fault=f"f{number}")
                await bench.bury(*await bench.run(part), failure=failure)
                await bench.forward(SECOND)
        faults = {fault.fault: fault for fault in await bench.store.faults(JobFilter(), 1_000)}
        assert {name: fault.count for name, fault in faults.items()} == {"f1": 5, "f2": 10, "f3": 15}
        first = faults["f1"]
        assert (first.reason, first.error_type) == (DeadReason.FATAL, "E1")
        assert (first.first, first.last) == (START, START + SECOND)
        assert (await bench.get(first.sample)).fault == "f1"
        assert first.text == "order #"
        assert [fault.fault for fault in await bench.store.faults(JobFilter(), 15)] == ["f3"], "of the newest"

    @job_scenario("J-107", "the newest 50 runs are kept")
    async def test_j107_attempts(self, bench: Bench) -> None:
        (job,) = await bench.add()
        for _ in range(60):
            assert await bench.settle(GiveBack(job=await bench.run_one(), most=100)) == [True]
        assert [each.fence for each in await bench.store.attempts(job)] == list(range(11, 61))

    @job_scenario("J-108", "a series of how runs ended")
    async def test_j108_series(self, bench: Bench) -> None:
        await bench.add(3)
        first, second, third = await bench.run(3)
        await bench.forward(2 * SECOND)
        await bench.succeed(first)
        await bench.forward(MINUTE)
        await bench.fail(second)
        await bench.forward(MINUTE)
        await bench.bury(third)
        wanted = [
            (START, "succeeded", 1, 2 * SECOND, 2 * SECOND),
            (START + MINUTE, "retried", 1, MINUTE + 2 * SECOND, MINUTE + 2 * SECOND),
            (START + 2 * MINUTE, "dead", 1, 2 * MINUTE + 2 * SECOND, 2 * MINUTE + 2 * SECOND),
        ]
        await bench.store.requeue([third.id], Requeue(), OPERATOR)
        bench.purged += (await bench.store.purge(Place.ARCHIVE, [first.id], OPERATOR)).affected
        points = await bench.store.series(START, MINUTE, "q")
        assert [(point.at, point.outcome, point.count, point.total, point.longest) for point in points] == wanted
        assert {(point.queue, point.task) for point in points} == {("q", "t")}
        assert len(await bench.store.series(START + MINUTE, MINUTE, None)) == 2
        assert {point.at for point in await bench.store.series(START, HOUR, None)} == {START}
        assert await bench.store.series(START, MINUTE, "r") == []

    @job_scenario("J-109", "old rows are deleted step by step")
    async def test_j109_retention(self, bench: Bench) -> None:
        key = Dedupe("k", until=MINUTE)
        (active,) = await bench.add(queue="old")
        await bench.add_dead(3)
        await bench.heartbeat(worker="gone")
        await bench.forward(24 * DAY)
        await bench.add(3, dedupe=key)
        await bench.add(2)
        for run in await bench.run(10):
            await bench.claim(run.id, run)
            assert await bench.settle(Succeed(job=run, completed=CompletedKey(run.id, HOUR))) == [True]
        await bench.forward(7 * DAY)
        (young,) = await bench.add()
        await bench.succeed(await bench.run_one())
        (dead,) = await bench.add_dead()
        steps: list[Purged] = []
        while (purged := await bench.store.purge_expired(Retention(dead=30 * DAY), 2)).total:
            bench.purged += purged.done + purged.dead
            steps.append(purged)
        assert [step.done for step in steps if step.done] == [2, 1]
        assert [step.dead for step in steps if step.dead] == [2, 1]
        assert sum(step.keys for step in steps) == 4, "a dedupe key, and three claims"
        assert await bench.store.workers() == []
        states = [await bench.state(job) for job in (active, young, dead)]
        assert states == [JobState.PENDING, JobState.SUCCEEDED, JobState.DEAD]
        forever = Retention(done=None, dead=None, audit=None, series=None, occurrences=None)
        await bench.forward(1_000 * DAY)
        kept = await bench.store.purge_expired(forever, 100)
        assert (kept.done, kept.dead) == (0, 0)

    @job_scenario("J-110", "waiting workers are notified")
    async def test_j110_notification(self, bench: Bench) -> None:
        store = await bench.use_own_clock()
        other = await bench.open() if store.capabilities.push else store
        (dead,) = await bench.add_dead()
        await bench.add(queue="r")
        changes: dict[str, Callable[[], Awaitable[object]]] = {
            "insert": lambda: bench.insert(bench.job(), store=other),
            "requeue": lambda: other.requeue([dead], Requeue(), OPERATOR),
            "resume": lambda: other.resume("q", OPERATOR),
        }
        patience = 10 * SECOND * time_factor()
        for name, change in changes.items():
            if name == "resume":
                await store.pause("q", OPERATOR)
            await _until_quiet(store)
            waiting = asyncio.create_task(store.wait(("q", "s"), patience))
            await asyncio.sleep(0)
            began = time.perf_counter()
            await change()
            assert await waiting, name
            bench.measured[f"notified of {name}, ms"] = round((time.perf_counter() - began) * 1000, 1)
        await _until_quiet(store)
        fetched = await bench.request(0)
        await bench.add()
        await _until_quiet(store)
        assert await store.wait(("q",), patience, since=fetched.seen), "the job came between the fetch and the wait"

    @job_scenario("J-111", "the tables are made once")
    async def test_j111_schema(self, bench: Bench) -> None:
        stores = [await self.make_neighbour(bench.clock) for _ in range(4)]
        bench.stores += stores
        with pytest.raises(SchemaMissingError, match="acemq jobs schema"):
            await stores[0].check()
        with pytest.raises(SchemaMissingError):
            await stores[0].check()
        created = await asyncio.gather(*(store.create() for store in stores))
        assert created.count(True) == 1
        assert not await stores[0].create()
        await stores[0].check()

    @job_scenario("J-112", "a closed store refuses and leaves nothing")
    async def test_j112_close(self, bench: Bench) -> None:
        before = set(threading.enumerate())
        store = await bench.open()
        await store.now()

        async def wait() -> None:
            with suppress(StoreUnavailableError):  # The wait may have been woken in vain just before the close.
                while await store.wait(("q",), HOUR):
                    pass

        waiting = asyncio.create_task(wait())
        await asyncio.sleep(0.05)
        await store.close()
        async with asyncio.timeout(10 * time_factor()):
            await asyncio.wait((waiting,))
        assert not waiting.cancelled()
        assert not waiting.exception()
        await store.close()
        for call in (store.insert([bench.job()]), store.get("x"), store.now()):
            with pytest.raises(StoreUnavailableError):
                await call
        for thread in set(threading.enumerate()) - before:
            if not thread.name.startswith("asyncio_"):
                await asyncio.to_thread(thread.join, 10 * time_factor())
                assert not thread.is_alive(), thread.name
        await store.open()
        await store.now()

    @job_scenario("J-113", "two stores in one database")
    async def test_j113_neighbours(self, bench: Bench) -> None:
        (job,) = await bench.add()
        other = await self.make_neighbour(bench.clock)
        bench.stores.append(other)
        await other.create()
        await other.open()
        assert await other.get(job) is None
        assert await bench.fetch(store=other) == []
        assert await other.queues() == []

    @job_scenario("J-114", "the store's own clock")
    async def test_j114_own_clock(self, bench: Bench) -> None:
        store = await bench.use_own_clock()
        assert datetime.now(UTC) - 5 * SECOND < await store.now() < datetime.now(UTC) + 5 * SECOND
        (job,) = await bench.add(delay=SECOND / 2)
        async with asyncio.timeout(10 * time_factor()):
            while not (fetched := await bench.request(lease=HOUR)).jobs:
                await asyncio.sleep(0.05)
        record = await bench.get(job)
        assert fetched.now >= fetched.jobs[0].due_at == record.created_at + SECOND / 2
        assert (await store.recover(10)).total == 0

    @job_scenario("J-115", "each step repeated after a lost response")
    async def test_j115_lost_responses(self, bench: Bench) -> None:
        job = bench.job()
        for repeated in (False, True):
            await bench.insert(job, repeated=repeated)
        await bench.fetch(fetch_id="lost")
        (fetched,) = await bench.store.fetched("lost")
        for _ in range(2):
            assert await bench.start(fetched.job) == [True]
        assert [await bench.settle(retry(fetched.job, timedelta())) for _ in range(2)] == [[True], [False]]
        await bench.bury(await bench.run_one())
        acted = [await bench.store.requeue([job.id], Requeue(), OPERATOR) for _ in range(2)]
        assert [each.affected for each in acted] == [1, 0]
        await bench.succeed(await bench.run_one())
        record = await bench.get(job.id)
        assert (record.state, record.fence, record.attempt) == (JobState.SUCCEEDED, 3, 1)
        assert len(await bench.store.attempts(job.id)) == 2

    @job_scenario("J-116", "a server that does not respond")
    async def test_j116_unreachable(self, bench: Bench) -> None:
        store, secret = await self.make_unreachable()
        with pytest.raises(StoreUnavailableError) as failed:
            await store.open()
        assert failed.value.transient
        assert failed.value.__cause__ is not None
        assert secret not in "".join(traceback.format_exception(failed.value))
        assert secret not in repr(store)
        await store.close()

    @job_scenario("J-117", "odd text")
    async def test_j117_odd_text(self, bench: Bench) -> None:
        longest = "a" * 128
        odd = "🎈 \u202eabc\u202c é"
        same = bench.job(task=longest, queue=longest, node="n" * 64, created_by="ü" * 128, tags=("é" * 64, odd))
        await bench.insert(same)
        record = await bench.get(same.id)
        assert (record.task, record.queue, record.node) == (longest, longest, "n" * 64)
        assert (record.created_by, set(record.tags)) == ("ü" * 128, {"é" * 64, odd})
        await bench.add(queue="Q", task="T")
        assert await bench.fetch(10) == [], "names differ by case"
        assert await bench.store.get(odd) is None
        assert (await bench.store.count(Place.ACTIVE, JobFilter(queue=odd), 10)).value == 0
        await bench.store.cancel(same.id, OPERATOR, odd * 100)
        assert (await bench.get(same.id)).cancel_note == odd * 100
        keys = ("a", "A", "a ", "á", odd, "🎈" * 255)
        inserted = await bench.insert(*(bench.job(dedupe=Dedupe(key, until=Until.DONE), queue="k") for key in keys))
        assert all(each.was_new for each in inserted)
        for fields in ({"tags": ("a\0",)}, {"created_by": "\ud800"}, {"payload": "\0"}, {"headers": {"a": "\udfff"}}):
            with pytest.raises(JobRefusedError):
                await bench.add(1, **fields)
        await bench.add()
        run = await bench.run_one()
        await bench.heartbeat(run, progress={run: Progress(1, f"{odd}\0\ud800")})
        assert (await bench.get(run)).progress_note == f"{odd}\ufffd\ufffd"
        text = "x" * 3_900 + f"{odd}\0\ud800"
        await bench.bury(run, failure=FailureText(error_type="E", text=text, traceback=text, fault="f"))
        record = await bench.get(run)
        assert record.last_error == record.traceback == "x" * 3_900 + f"{odd}\ufffd\ufffd"
