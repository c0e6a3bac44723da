"""Suspended jobs, and the signals that wake them."""

import asyncio
from typing import Any, cast

import pytest

from acemq.errors import JobRefusedError, NotWaitingError
from acemq.jobs.stores import JobStore, TransactionalSignals
from acemq.jobs.stores.signals import (
    BEGAN,
    ENQUEUED,
    MAX_SIGNALS_PER_JOB,
    TIMED_OUT,
    StoredWait,
    as_entry,
    receipt_of,
    signal_entry,
    signals_for,
)
from acemq.jobs.values import (
    GROUP_HEADER,
    DeadReason,
    Dedupe,
    FencedId,
    GiveBack,
    JobEdit,
    JobFilter,
    JobView,
    Place,
    Requeue,
    Signal,
    Snooze,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, HOUR, OPERATOR, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

MONTH = 30 * DAY
WAIT = as_entry(StoredWait(START, None, "int", {"type": "integer"}))


def _signal(job: FencedId, value: object = 1, **fields: Any) -> Signal:
    given: dict[str, Any] = {"name": "ok", "value": as_entry(value), "plain": value, **fields}
    return Signal(job_id=job.id, **given)


async def _send(store: JobStore, job: FencedId, value: object = 1, **fields: Any) -> bool:
    return await store.signal(_signal(job, value, **fields))


async def _time_out(store: JobStore, job: FencedId, seen: int = 0) -> bool:
    return await store.signal(Signal(job_id=job.id, name="ok", value=TIMED_OUT, seen=seen))


async def _begin_wait(bench: Bench, **fields: Any) -> FencedId:
    await bench.add(**fields)
    run = await bench.run_one()
    assert await bench.store.record_step(run, BEGAN + "ok", WAIT)
    return run


async def _suspend(store: JobStore, run: FencedId) -> FencedId:
    snooze = Snooze(job=run, delay=MONTH, note="waits for ok", suspends=True, unless=(signal_entry("ok", 1),))
    assert await store.settle([snooze]) == [True]
    return run


class SignalScenarios(JobStoreHooks):
    @job_scenario("J-240", "a suspended job uses no attempt, does not expire, and is due at its time")
    async def test_j240_suspended(self, bench: Bench) -> None:
        run = await _suspend(bench.store, await _begin_wait(bench))
        job = await bench.get(run)
        due = START + MONTH
        assert (job.view, job.attempt, job.until, job.eligible_since) == (JobView.SUSPENDED, 0, due, due)
        await bench.forward(MONTH - HOUR)
        assert await bench.fetch() == []
        await bench.forward(HOUR)
        await bench.settle(Snooze(job=await bench.run_one(), delay=HOUR, note="not yet"))
        assert (await bench.get(run)).view is JobView.BUSY, "its age counts from the end of its wait"
        records = [(each.outcome, each.counted, each.text) for each in await bench.store.attempts(run.id)]
        assert records == [("snoozed", False, "waits for ok"), ("snoozed", False, "not yet")]

    @job_scenario("J-241", "a signal wakes only its own job, and counts once")
    async def test_j241_wakes(self, bench: Bench) -> None:
        store = bench.store
        run = await _suspend(store, await _begin_wait(bench, headers={GROUP_HEADER: "a"}))
        await store.edit(JobEdit(id=run.id, revision=1, run_at=START + 2 * MONTH), OPERATOR)
        await _suspend(store, await _begin_wait(bench))
        await bench.forward(2 * DAY)
        empty = await bench.request()
        assert not empty.jobs
        assert [await _send(store, run, each, actor=OPERATOR) for each in (1, 1, 2)] == [True, False, False]
        assert await store.wait(["q"], HOUR, since=empty.seen), "the workers of its queue are woken"
        assert signals_for("ok", await store.steps(run.id)) == [as_entry(1), as_entry(2)]
        records = (await store.audit(None, 10, target=run.id)).rows
        assert [each.detail for each in records if each.action == "signal"] == ["ok", "ok"]
        assert (await bench.get(run)).eligible_since == START + 2 * DAY
        assert await bench.fetch_ids(10) == [run.id]

    @job_scenario("J-242", "an early signal is kept, and cuts no delay or retry short")
    async def test_j242_early(self, bench: Bench) -> None:
        await bench.fail(retrying := await _begin_wait(bench), 2 * HOUR)
        (delayed,) = await bench.add(delay=HOUR)
        assert [await _send(bench.store, each) for each in (retrying, FencedId(delayed, 0))] == [True, True]
        assert await bench.fetch() == []
        await bench.forward(HOUR)
        await _suspend(bench.store, await bench.run_one())
        assert await bench.fetch_ids(10) == [delayed]

    @job_scenario("J-243", "a signal that meets the suspension is never missed")
    async def test_j243_race(self, bench: Bench) -> None:
        for number in range(bench.rounds):
            run = await _begin_wait(bench)

            async def act(store: JobStore, place: int, run: FencedId = run, number: int = number) -> object:
                await asyncio.sleep(number // 2 % 5 / 1_000 if place == number % 2 else 0)
                return await (_send(store, run) if place else _suspend(store, run))

            assert await bench.at_once(2, act) == [run, True]
            await bench.succeed(await bench.run_one())

    @job_scenario("J-244", "of signals and a timeout at once, exactly one is the first")
    async def test_j244_timeout(self, bench: Bench) -> None:
        for number in range(bench.rounds):
            run = await _begin_wait(bench)

            async def act(store: JobStore, place: int, run: FencedId = run, timer: int = number % 3) -> bool:
                try:
                    return await (_time_out(store, run) if place == timer else _send(store, run, place))
                except NotWaitingError:
                    return False

            results = await bench.at_once(3, act)
            stored = signals_for("ok", await bench.store.steps(run.id))
            first = results.index(True)
            assert results.count(True) == 1
            assert (stored == [TIMED_OUT]) if first == number % 3 else (stored[0] == as_entry(first))
            assert TIMED_OUT not in stored[1:]
        run = await _begin_wait(bench)
        assert await _send(bench.store, run)
        assert [await _time_out(bench.store, run, seen) for seen in (0, 1)] == [False, True]

    @job_scenario("J-245", "a signal that no wait can take is refused, and changes nothing")
    async def test_j245_refused(self, bench: Bench) -> None:
        store = bench.store
        (done, dead, late, waiting) = [await _begin_wait(bench) for _ in range(4)]
        await bench.succeed(done)
        await bench.bury(dead)
        assert await _time_out(store, late)
        for run in (done, dead, late, FencedId(bench.job().id, 0)):
            with pytest.raises(NotWaitingError):
                await _send(store, run)
        before = await bench.get(await _suspend(store, waiting))
        with pytest.raises(JobRefusedError, match="not of type int"):
            await _send(store, waiting, "one")
        assert await bench.get(waiting) == before
        assert [await store.steps(each.id) for each in (done, dead, waiting)] == [{BEGAN + "ok": WAIT}] * 3

    @job_scenario("J-246", "a job takes a limited number of signals, and always the awaited one")
    async def test_j246_limit(self, bench: Bench) -> None:
        store = bench.store
        run = await _begin_wait(bench)
        for number in range(MAX_SIGNALS_PER_JOB - 1):
            await store.record_step(run, signal_entry(f"s{number}", 1), as_entry(1))
        assert await _send(store, run, name="last")
        with pytest.raises(JobRefusedError, match="one too many"):
            await _send(store, run, name="another")
        assert await _send(store, run)

    @job_scenario("J-247", "a cancel ends a wait, and a requeued job waits again")
    async def test_j247_cancel(self, bench: Bench) -> None:
        store = bench.store
        (asleep, running) = [await _begin_wait(bench) for _ in range(2)]
        await store.cancel(running.id, OPERATOR)
        for run in (asleep, running):
            await _suspend(store, run)
        await store.cancel(asleep.id, OPERATOR)
        assert [(await bench.get(each)).reason for each in (asleep, running)] == [DeadReason.CANCELLED] * 2
        await store.requeue([asleep.id], Requeue(), OPERATOR)
        assert await _send(store, await _suspend(store, await bench.run_one()))
        assert await bench.fetch_ids(10) == [asleep.id]

    @job_scenario("J-227", "a cancelled job no longer counts as suspended")
    async def test_j227_count_after_cancel(self, bench: Bench) -> None:
        store = bench.store
        first, second, _ = [await _suspend(store, await _begin_wait(bench)) for _ in range(3)]
        await store.cancel(first.id, OPERATOR)
        await store.cancel_pending([second], OPERATOR, "")
        await bench.add(3)
        assert [(queue.pending, queue.suspended) for queue in await store.queues()] == [(4, 1)]

    @job_scenario("J-248", "a signal commits with the caller's transaction", "transactional")
    async def test_j248_transaction(self, bench: Bench) -> None:
        store = cast("TransactionalSignals", bench.store)
        engine = self.engine()
        try:
            for commits, is_late in ((False, False), (True, False), (True, not self.one_writer)):
                run = await _begin_wait(bench)
                if not is_late:
                    await _suspend(bench.store, run)
                async with engine.connect() as connection:
                    transaction = await connection.begin()
                    assert [await store.signal_in(connection, _signal(run)) for _ in range(2)] == [True, False]
                    if is_late:
                        await _suspend(bench.store, run)
                        assert await bench.fetch() == []
                    await (transaction.commit() if commits else transaction.rollback())
                assert len(signals_for("ok", await bench.store.steps(run.id))) == commits
                assert await bench.fetch_ids(10) == [run.id] * commits
        finally:
            await engine.dispose()

    @job_scenario("J-249", "signals of any name wake their job, keep their order, and count once by id")
    async def test_j249_queue(self, bench: Bench) -> None:
        store = bench.store
        run = await _suspend(store, await _begin_wait(bench))
        sent = [await _send(store, run, name=name, id=id) for name, id in ("b1", "a1", "b1", "b2")]
        assert (sent, await bench.fetch_ids(10)) == ([True, True, False, True], [run.id])
        steps = await store.steps(run.id)
        receipts = [receipt_of(signal_entry(*each), steps) for each in (("b", 1), ("a", 1), ("b", 2))]
        assert [(each.at, each.position) for each in receipts] == [(START, 1), (START, 2), (START, 3)]

        async def send(store: JobStore, place: int) -> bool:
            return await _send(store, run, name="c", id=str(place // 2))

        assert sorted(await bench.at_once(4, send)) == [False, False, True, True]
        assert len(signals_for("c", await store.steps(run.id))) == 2

    @job_scenario("J-262", "a record of progress counts attempts and interruptions anew")
    async def test_j262_progress(self, bench: Bench) -> None:
        await bench.add()
        await bench.settle(GiveBack(job=await bench.run_one()))
        await bench.fail(lost := await bench.run_one(), HOUR)
        await bench.forward(HOUR)
        run = await bench.run_one()
        for by, name, counts in ((lost, "a", (2, 1)), (run, ENQUEUED + "a", (2, 1)), (run, "a", (1, 0))):
            await bench.store.record_step(by, name, WAIT)
            job = await bench.get(run)
            assert (job.attempt, job.interruptions) == counts

    @job_scenario("J-263", "a job is found by its dedupe key for as long as it has it")
    async def test_j263_key(self, bench: Bench) -> None:
        store = bench.store
        (job_id,) = await bench.add(dedupe=Dedupe("k", HOUR))
        assert [await store.key_holder(*each) for each in (("t", "k"), ("t", "K"), ("u", "k"))] == [job_id, None, None]
        await bench.forward(2 * HOUR)
        assert await store.key_holder("t", "k") is None

    @job_scenario("J-267", "a job that has failed keeps a signal for its requeue, and stays dead")
    async def test_j267_failed(self, bench: Bench) -> None:
        store = bench.store
        run = await _suspend(store, await _begin_wait(bench))
        await bench.forward(MONTH)
        await bench.bury(await bench.run_one(), reason=DeadReason.TRANSIENT)
        before = await bench.get(run)
        assert [await _send(store, run) for _ in range(2)] == [True, False]
        assert (await bench.get(run), await bench.fetch()) == (before, [])
        await store.requeue([run.id], Requeue(), OPERATOR)
        await _suspend(store, await bench.run_one())
        assert signals_for("ok", await store.steps(run.id)) == [as_entry(1)]
        assert await bench.fetch_ids(10) == [run.id]

    @job_scenario("J-268", "jobs are listed by their dedupe key, also after they have freed it")
    async def test_j268_filter(self, bench: Bench) -> None:
        dead: list[str] = []
        for key in ("k", "K", "k ", "k"):
            dead += await bench.add_dead(dedupe=Dedupe(key, Until.DONE))
            await bench.forward(HOUR)
        await bench.add_dead()
        await bench.add_dead(task="u", dedupe=Dedupe("k", Until.DONE))
        done = await bench.add(dedupe=Dedupe("k", Until.DONE))
        await bench.succeed(await bench.run_one())
        active = await bench.add(dedupe=Dedupe("k", Until.DONE))
        await bench.add()
        match = JobFilter(task="t", dedupe_key="k")
        for place, ids in ((Place.DEAD, [dead[3], dead[0]]), (Place.ARCHIVE, done), (Place.ACTIVE, active)):
            assert [job.id for job in (await bench.store.page(place, match, None, 10)).rows] == ids
            assert (await bench.store.count(place, match, 10)).value == len(ids)
