"""Group H: ticks and manual runs of schedules."""

from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import count
from typing import Any

import pytest
from msgspec.structs import replace

from acemq.errors import ScheduleBusyError, StoreFullError, StoreUnavailableError
from acemq.jobs.schedules.planning import plan_tick
from acemq.jobs.stores import JobStore
from acemq.jobs.values import JobFilter, Place, Requeue
from acemq.jobs.values.schedules import Overlap, Scope, Tick
from acemq.testing.conformance.hooks import Impossible
from acemq.testing.conformance.jobs.bench import HOUR, MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.jobs.schedule_steps import (
    NAME,
    SCHEDULE,
    history,
    next_minute,
    plan,
    save,
    send,
    stored,
    tick_now,
    trigger,
)


class TickScenarios(JobStoreHooks):
    @job_scenario("J-081", "a tick makes one job, and its repetition none")
    async def test_j081_tick(self, bench: Bench) -> None:
        await save(bench)
        await bench.add(queue="other")
        seen = (await bench.request()).seen
        await bench.forward(MINUTE + SECOND)
        tick = await plan(bench)
        assert await send(bench, tick) == await history(bench) == [tick.due[0].occurrence]
        assert await send(bench, tick) is None
        assert (await stored(bench)).checked_until == bench.clock.now()
        assert await bench.store.wait(["q"], HOUR, since=seen)
        (job,) = await bench.fetch(10)
        assert (job.occurrence, job.scheduled_for) == ("nightly:20270101000100:cluster", START + MINUTE)
        (record,) = (await bench.store.page(Place.ACTIVE, JobFilter(schedule=NAME), None, 10)).rows
        assert (record.schedule, record.occurrence, record.due_at) == (NAME, job.occurrence, bench.clock.now())
        assert await send(bench, replace(tick, seen=tick.until)) == [], "a known occurrence is left out"

    @job_scenario("J-082", "of many ticks at once, one wins")
    async def test_j082_at_once(self, bench: Bench) -> None:
        await save(bench, overlap=Overlap.ALLOW)
        await bench.forward(MINUTE)
        ticks = [await plan(bench) for _ in range(bench.many)]
        results = await bench.at_once(bench.many, lambda store, number: send(bench, ticks[number], store))
        assert results.count(None) == bench.many - 1
        assert len(await history(bench)) == len(await bench.fetch(10)) == 1

    @job_scenario("J-083", "an early tick is refused")
    async def test_j083_early(self, bench: Bench) -> None:
        await save(bench)
        await bench.forward(MINUTE - timedelta(milliseconds=1))
        tick = plan_tick(await stored(bench), "", START + MINUTE)
        assert await send(bench, tick) is None
        await bench.forward(timedelta(milliseconds=1))
        assert await send(bench, tick)

    @job_scenario("J-084", "a tick from before an edit, or of a disabled schedule, is refused")
    async def test_j084_stale(self, bench: Bench) -> None:
        await save(bench)
        await bench.forward(MINUTE)
        tick = await plan(bench)
        await save(bench, window=HOUR)
        assert await send(bench, tick) is None
        await save(bench, enabled=False)
        assert await send(bench, await plan(bench)) is None
        assert ((await stored(bench)).checked_until, await history(bench)) == (START, [])

    @job_scenario("J-085", "missed occurrences have one record, and no job")
    async def test_j085_missed(self, bench: Bench) -> None:
        await save(bench, cron="@hourly")
        await bench.forward(4.5 * HOUR)
        await tick_now(bench)
        (job,) = await bench.fetch_ids(10)
        found = [(each.outcome, each.count, each.job_id) for each in await history(bench)]
        assert found == [("missed", 3, None), ("made", 1, job)]

    @job_scenario("J-086", "without overlap, occurrences are skipped while a job is active")
    async def test_j086_skip(self, bench: Bench) -> None:
        await save(bench)
        _, job = await next_minute(bench)
        assert await next_minute(bench) == ("skipped", job)
        (fetched,) = await bench.fetch()
        assert await next_minute(bench) == ("skipped", job)
        await bench.start(fetched.job)
        assert await next_minute(bench) == ("skipped", job)
        await bench.fail(fetched.job)
        assert await next_minute(bench) == ("skipped", job)
        await bench.bury(await bench.run_one())
        for _ in range(2):
            assert (await next_minute(bench))[0] == "made"
            await bench.succeed(await bench.run_one())
        await bench.store.requeue([job], Requeue(), OPERATOR)
        assert await next_minute(bench) == ("skipped", job)
        await save(bench, "other")
        await bench.forward(2 * MINUTE)
        first, second = await tick_now(bench, "other")
        assert (first.outcome, second.outcome, second.job_id) == ("made", "skipped", first.job_id)

    @job_scenario("J-087", "two ticks and a manual run at once make one job")
    async def test_j087_overlap_at_once(self, bench: Bench) -> None:
        async def act(ticks: list[Tick], store: JobStore, number: int) -> None:
            with suppress(ScheduleBusyError):
                await (send(bench, ticks[number], store) if number < len(ticks) else trigger(bench, store=store))

        await save(bench)
        for _ in range(bench.rounds):
            await bench.forward(MINUTE)
            first = await plan(bench)
            await bench.forward(MINUTE)
            second = plan_tick(replace(SCHEDULE, checked_until=first.until), "", bench.clock.now())
            await bench.at_once(3, partial(act, [first, second]))
            runs = await bench.run(10)
            assert len(runs) == 1
            await bench.succeed(*runs)

    @job_scenario("J-088", "with overlap, each occurrence gets a job")
    async def test_j088_allow(self, bench: Bench) -> None:
        await save(bench, overlap=Overlap.ALLOW)
        made = [await next_minute(bench) for _ in range(3)]
        assert made == [("made", job) for job in await bench.fetch_ids(10)]

    @job_scenario("J-089", "each node has its own occurrences and jobs")
    async def test_j089_nodes(self, bench: Bench) -> None:
        await save(bench, scope=Scope.NODE)
        jobs: dict[str, str] = {}
        for node in ("a", "a.b"):
            begin = await plan(bench, node=node)
            assert (begin.seen, await send(bench, begin), await send(bench, begin)) == (None, [], None)
            _, jobs[node] = await next_minute(bench, node)
        ids = [each.id for each in await history(bench)]
        assert ids == ["nightly:20270101000100:node/a", "nightly:20270101000200:node/a.b"]
        assert [each.checked_until for each in await bench.store.schedules(None, 10, "a")] == [START + MINUTE]
        for node, job in jobs.items():
            assert await bench.fetch_ids(10, node=node) == [job]

    @job_scenario("J-091", "a manual run is recorded, and overlaps like an occurrence")
    async def test_j091_trigger(self, bench: Bench) -> None:
        await save(bench, enabled=False)
        job = await trigger(bench)
        (run,) = await history(bench)
        assert (run.id, run.triggered_by) == (f"nightly:manual:{job}", "amy")
        assert (await bench.get(job)).occurrence == run.id
        with pytest.raises(ScheduleBusyError) as busy:
            await trigger(bench)
        assert busy.value.job_id == job
        await save(bench, enabled=True)
        assert await next_minute(bench) == ("skipped", job)
        forced = await trigger(bench, Overlap.ALLOW)
        audit = (await bench.store.audit(None, 10, NAME)).rows
        assert [(each.action, each.sample) for each in audit] == [("trigger", (forced,)), ("trigger", (job,))]

    @job_scenario("J-093", "a tick that fails in the middle changes nothing")
    async def test_j093_failpoints(self, bench: Bench) -> None:
        store: Any = bench.store
        if not hasattr(store, "failpoint"):
            raise Impossible("the store has no failpoints")

        def fail(left: list[None], name: str) -> None:
            if not left:
                raise StoreUnavailableError(name, transient=False)
            left.pop()

        await save(bench)
        await bench.forward(MINUTE)
        tick = await plan(bench)
        for passed in count():
            store.failpoint = partial(fail, [None] * passed)
            try:
                assert await send(bench, tick)
            except StoreUnavailableError:
                continue
            finally:
                store.failpoint = None
            assert passed, "the tick has passed no failpoint"
            break
        assert [each.job_id for each in await history(bench)] == await bench.fetch_ids(10)

    @job_scenario("J-143", "the jobs of a schedule keep their tags and lock")
    async def test_j143_options(self, bench: Bench) -> None:
        await save(bench, call=replace(SCHEDULE.call, tags=("x",), lock="l"), overlap=Overlap.ALLOW)
        await bench.forward(2 * MINUTE)
        first, second = await tick_now(bench)
        assert (await bench.store.count(Place.ACTIVE, JobFilter(tag="x"), 10)).value == 2
        for occurrence in (first, second):
            (run,) = await bench.run(10)
            await bench.succeed(run)
            assert (await bench.get(run)).occurrence == occurrence.id

    @job_scenario("J-144", "a full store refuses a tick whole", "max_active")
    async def test_j144_full(self, bench: Bench) -> None:
        outer = bench
        bench = Bench(self)  # The census does not see the small store.
        outer.stores.append(await bench.begin(await self.make_small(bench.clock, 2)))
        await save(bench, overlap=Overlap.ALLOW)
        await bench.add()
        await bench.forward(2 * MINUTE)
        with pytest.raises(StoreFullError):
            await tick_now(bench)
        await bench.succeed(await bench.run_one())
        assert [each.outcome for each in await tick_now(bench)] == ["made", "made"]
