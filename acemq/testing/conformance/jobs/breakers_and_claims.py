"""Group I: circuit breakers, and claims of idempotency keys."""

from acemq.jobs.values import (
    Breaker,
    BreakerReport,
    BreakerState,
    Bury,
    CompletedKey,
    DeadReason,
    Dedupe,
    FencedId,
    GiveBack,
    Inserted,
    JobOutcome,
    JobState,
    JobView,
    Place,
    Requeue,
    Retention,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import (
    HEARTBEAT_TIMEOUT,
    HOUR,
    MINUTE,
    OPERATOR,
    SECOND,
    START,
    Bench,
    retry,
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

BREAKER = Breaker()
OPEN_FOR = BREAKER.open_for


async def report(bench: Bench, failed: int = 0, succeeded: int = 0, *, generation: int = 0) -> BreakerState:
    (state,) = await bench.store.report(
        [BreakerReport(task="t", breaker=BREAKER, generation=generation, failed=failed, succeeded=succeeded)]
    )
    return state


class KeyScenarios(JobStoreHooks):
    @job_scenario("J-095", "a breaker opens by number and ratio")
    async def test_j095_opens(self, bench: Bench) -> None:
        assert (await report(bench, 4)).state == "closed"
        await bench.forward(BREAKER.within + SECOND)
        assert (await report(bench, 4)).state == "closed", "older failures do not count"
        await bench.forward(BREAKER.within + SECOND)
        assert (await report(bench, 0, 6)).state == "closed"
        assert (await report(bench, 5)).state == "closed"
        await bench.forward(BREAKER.within + SECOND)
        assert (await report(bench, 0, 5)).state == "closed"
        state = await report(bench, 5)
        assert (state.state, state.generation, state.until) == ("open", 1, await bench.store.now() + OPEN_FOR)
        assert await bench.store.breakers() == [state]

    @job_scenario("J-096", "an open breaker holds its task alone")
    async def test_j096_held(self, bench: Bench) -> None:
        (held,) = await bench.add()
        (free,) = await bench.add(task="u")
        await report(bench, 5)
        assert await bench.fetch_ids(10, tasks=("t", "u")) == [free]
        record = await bench.get(held)
        assert (record.state, record.fence, record.attempt) == (JobState.PENDING, 0, 0)
        assert (record.view, record.until) == (JobView.HELD, START + OPEN_FOR)

    @job_scenario("J-097", "a half-open breaker admits its probes")
    async def test_j097_half_open(self, bench: Bench) -> None:
        runs: list[FencedId] = []
        await bench.add(30)
        await report(bench, 5)
        await bench.forward(OPEN_FOR)

        async def probe() -> int:
            """Fetch from many workers at once, and start the only job."""
            fetched = await bench.at_once(bench.many, lambda store, place: bench.fetch(5, f"w{place}", store=store))
            (job,) = [job for jobs in fetched for job in jobs]
            assert await bench.start(job.job) == [True]
            assert job.breaker is not None
            runs.append(job.job)
            return job.breaker

        generation = await probe()
        state = await report(bench, 1, generation=generation)
        assert (state.state, state.generation) == ("open", generation + 1)
        await bench.bury(runs[-1])
        assert await bench.fetch() == []
        await bench.forward(OPEN_FOR)
        await probe()
        await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
        assert await bench.fetch() == [], "the worker of the probe is lost, and not yet recovered"
        await bench.store.recover(10)
        generation = await probe()
        assert (await report(bench, 0, 1, generation=generation)).state == "closed"
        assert len(await bench.fetch(10)) == 10

    @job_scenario("J-098", "a report from before the last opening changes nothing")
    async def test_j098_generations(self, bench: Bench) -> None:
        await report(bench, 5)
        await bench.forward(OPEN_FOR)
        state = await report(bench, 1, generation=0)
        assert (state.state, state.generation) == ("half_open", 1)
        assert (await report(bench, 0, 1, generation=0)).state == "half_open"
        assert (await report(bench, 0, 1, generation=1)).state == "closed"
        assert (await report(bench, 9, generation=0)).state == "closed"

    @job_scenario("J-099", "an operator opens and closes a breaker")
    async def test_j099_forced(self, bench: Bench) -> None:
        await bench.add()
        state = await bench.store.force_breaker("t", True, OPERATOR)
        assert (state.state, state.until, state.forced_by) == ("open", None, "amy")
        await bench.forward(HOUR)
        assert await bench.fetch() == []
        assert (await bench.store.force_breaker("t", False, OPERATOR)).state == "closed"
        assert len(await bench.fetch()) == 1
        assert [record.action for record in (await bench.store.audit(None, 10, target="t")).rows] == [
            "force_breaker"
        ] * 2

    @job_scenario("J-100", "an idempotency key belongs to one run, and then to its result")
    async def test_j100_claim(self, bench: Bench) -> None:
        await bench.add(2)
        first, second = await bench.run(2)
        assert await bench.claim("k", first) == ("claimed", None)
        assert await bench.claim("k", first) == ("claimed", None), "a repeated claim"
        assert await bench.claim("k", second) == ("in_progress", first.id)
        await bench.add(task="u")
        other = await bench.run_one(tasks=("u",))
        assert await bench.claim("k", other, task="u") == ("claimed", None)
        assert await bench.settle(Succeed(job=first, completed=CompletedKey("k", HOUR))) == [True]
        assert await bench.claim("k", second) == ("duplicate", first.id)
        assert await bench.settle(Succeed(job=second, duplicate_of=first.id)) == [True]
        record = await bench.get(second)
        assert (record.state, record.outcome) == (JobState.SUCCEEDED, "duplicate")
        assert first.id in (record.note or "")
        await bench.add()
        await bench.forward(HOUR - SECOND)
        assert (await bench.claim("k", third := await bench.run_one()))[0] == "duplicate"
        await bench.forward(2 * SECOND)
        assert await bench.claim("k", third) == ("claimed", None)

    @job_scenario("J-101", "every other end releases the claim")
    async def test_j101_released(self, bench: Bench) -> None:
        await bench.add(12)
        for end in ("retry", "give back", "snooze", "dead", "cancel", "lost"):
            first, second = await bench.run(2)
            assert (await bench.claim("k", first))[0] == "claimed", end
            assert (await bench.claim("k", second))[0] == "in_progress", end
            outcomes: dict[str, JobOutcome] = {
                "retry": retry(first, MINUTE),
                "give back": GiveBack(job=first),
                "snooze": Snooze(job=first, delay=MINUTE),
                "dead": Bury(job=first, reason=DeadReason.FATAL),
                "cancel": retry(first),
            }
            if end == "cancel":
                await bench.store.cancel(first.id, OPERATOR)
            if end in outcomes:
                assert await bench.settle(outcomes[end]) == [True]
            else:
                await bench.forward(HEARTBEAT_TIMEOUT / 2)
                await bench.heartbeat(second)
                await bench.forward(HEARTBEAT_TIMEOUT / 2 + SECOND)
                assert (await bench.store.recover(10)).zombie == 1
                # The job keeps its key for an inspection: J-260.
                bench.purged += (await bench.store.purge(Place.DEAD, [first.id], OPERATOR)).affected
            if end in ("retry", "give back", "snooze"):  # the job may keep its key until it ends
                await bench.store.cancel(first.id, OPERATOR)
            assert (await bench.claim("k", second))[0] == "claimed", end
            assert (await bench.claim("k", first)) == ("in_progress", first.id), "a run that has lost its job"
            await bench.bury(second)

    @job_scenario("J-102", "one key at once from many")
    async def test_j102_at_once(self, bench: Bench) -> None:
        await bench.add(bench.many)
        runs = await bench.run(bench.many)
        answers = await bench.at_once(len(runs), lambda store, place: store.claim("t", "k", runs[place]))
        (owner,) = [run for run, answer in zip(runs, answers, strict=True) if answer.answer == "claimed"]
        assert {answer.job_id for answer in answers} == {None, owner.id}
        assert await bench.claim("k", owner) == ("claimed", None)

    # The next two rules are as new as signals. They need that capability, so that an older store still passes.

    @job_scenario("J-260", "a job that needs an inspection keeps its claim until it ends again or is gone")
    async def test_j260_inspection(self, bench: Bench) -> None:
        store = bench.store
        for end in ("requeue", "purge", "retention", "none needed"):
            await bench.add()
            first = await bench.run_one(limits={"retry_after_crash": end == "none needed"})
            assert (await bench.claim("k", first))[0] == "claimed"
            if end == "purge":
                await bench.forward(2 * HEARTBEAT_TIMEOUT)
                assert (await store.recover(10)).zombie == 1
            else:
                await bench.settle(Bury(job=first, reason=DeadReason.TIMEOUT, abandoned=True))
            await bench.forward(2 * HOUR)
            await store.purge_expired(Retention(), 100)
            await bench.add()
            twin = await bench.run_one()
            if end != "none needed":
                assert await bench.claim("k", twin) == ("in_progress", first.id), end
            if end == "requeue":
                await store.requeue([first.id], Requeue(inspected=True), OPERATOR)
                assert await bench.claim("k", twin) == ("in_progress", first.id)
                again = await bench.run_one()
                assert (await bench.claim("k", again))[0] == "claimed"
                await bench.bury(again)
            elif end == "purge":
                bench.purged += (await store.purge(Place.DEAD, [first.id], OPERATOR)).affected
            elif end == "retention":
                bench.purged += (await store.purge_expired(Retention(done=HOUR, dead=HOUR), 100)).dead
            assert (await bench.claim("k", twin))[0] == "claimed", end
            await bench.bury(twin)

    @job_scenario("J-261", "a dedupe key counts under the former names of its task")
    async def test_j261_aliases(self, bench: Bench) -> None:
        for dedupe in (Dedupe("a", Until.DONE), Dedupe("b", HOUR), Dedupe("c", Until.STARTED, replace=True)):
            (old,) = await bench.add(task="old", dedupe=dedupe, payload="1")
            renamed = bench.job(aliases=("older", "old"), dedupe=dedupe, payload="2")
            assert await bench.insert(renamed) == [Inserted(old, was_new=False)]
            assert (await bench.get(old)).payload == ("2" if dedupe.replace else "1")
            await bench.succeed(await bench.run_one(tasks=("old",)))
            await bench.forward(HOUR + SECOND)
            assert await bench.insert(renamed) == [Inserted(renamed.id)]
