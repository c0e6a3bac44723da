"""What an operator sees of a workflow, and how a failed step is repeated."""

import asyncio
import json
from contextlib import suppress
from datetime import timedelta

import pytest

from acemq import ConfigurationError, RetryPolicy, Saga
from acemq.core.clock import sleep
from acemq.errors import JobFailedError, WaitTimeoutError
from acemq.jobs import JobContext
from acemq.jobs.values import MAX_RESULT_BYTES
from acemq.ops.jobs.job_search import is_retrying
from acemq.ops.jobs.jobs import failed_steps_of
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

HOUR = timedelta(hours=1)
NONE = RetryPolicy.none()


on_each_store = pytest.mark.parametrize(
    "world", full_after(1, ["memory", "sqlite", "postgresql", "mariadb", "redis"]), indirect=True
)


@pytest.fixture
def down():
    return {"ship"}


@pytest.fixture
def step(world, down):
    async def call(name) -> str:
        if name in down:
            raise ConnectionError("the carrier is away")
        return await world.do(name)

    return lambda job, name, **options: job.step(name, call, name, **options)


async def outline(jobs, handle):
    return [(each.kind, each.name, each.state, each.attempts) for each in await jobs.read.timeline(handle.id)]


@on_each_store
async def test_a_timeline_has_steps_waits_signals_and_children_in_their_order(world, jobs, start, step, down):
    parcel = jobs.task("parcel")(world.do)

    async def handler(job: JobContext):
        await step(job, "validate")
        await job.wait_for("approval", str)
        children = await job.step("start", jobs.enqueue_many, [parcel.call("a")])
        await job.wait_for_jobs("parcels", children)
        await step(job, "charge")
        await step(job, "ship")

    began = world.clock.now()
    handle = await start(handler, retry=RetryPolicy.fixed(9, HOUR))
    await world.advance(HOUR)
    await jobs.signal(handle.id, "approval", "amy")
    await world.advance(1.5 * HOUR)
    assert await outline(jobs, handle) == [
        ("step", "validate", "done", 1),
        ("wait", "approval", "ended", None),
        ("signal", "approval", "received", None),
        ("step", "start", "done", 1),
        ("child", "parcel", "succeeded", 1),
        ("wait", "parcels", "ended", None),
        ("step", "charge", "done", 1),
        ("step", "ship", "retrying", 2),
    ]
    down.clear()
    await world.result(handle)
    validate, _, signal, _, child, *_, ship = await jobs.read.timeline(handle.id)
    assert (validate.at, validate.result, signal.at, signal.result) == (began, "validate", began + HOUR, "amy")
    assert (await jobs.get(child.job_id)).arguments == {"what": "a"}
    assert (ship.state, ship.attempts, ship.error) == ("done", 3, "ConnectionError: the carrier is away")


@on_each_store
async def test_a_step_with_its_own_retries_is_a_failure_until_it_succeeds(world, jobs, start, step, down):
    async def handler(job: JobContext):
        await step(job, "ship", retry=RetryPolicy.fixed(9, HOUR))
        await job.wait_for("delivered", None)

    since = world.clock.now() - HOUR
    handle = await start(handler, retry=NONE)
    await world.advance(2.5 * HOUR)
    job, (ship,) = await handle.get(), await jobs.read.timeline(handle.id)
    assert (is_retrying(job), job.last_error) == (True, "the carrier is away (step 'ship' is retried)")
    assert (ship.state, ship.attempts, ship.error) == ("retrying", 3, "ConnectionError: the carrier is away")
    assert ("raise ConnectionError" in ship.traceback, ship.until) == (True, job.due_at)
    assert [each.outcome for each in await jobs.read.series(since=since, step=60)] == ["retried"] * 3
    down.clear()
    await world.advance(HOUR)
    assert not is_retrying(await handle.get())
    assert await outline(jobs, handle) == [("step", "ship", "done", 4), ("wait", "delivered", "waiting", None)]


async def test_a_timeline_names_the_step_that_has_used_up_the_time_limit(sim):
    @sim.jobs.task("t", timeout=5, retry=NONE)
    async def handler(job: JobContext):
        await job.step("hang", asyncio.Event().wait)

    handle = await handler.enqueue()
    await sim.jobs.work("default")
    await sim.advance(9)
    assert await outline(sim.jobs, handle) == [("step", "hang", "failed", 1)]


async def test_the_timeline_of_a_saga_has_its_undo_functions(world, jobs):
    async def refund(order, result): ...

    async def ship(order):
        raise ValueError("no such street")

    saga = Saga("s", str).step("withdraw", world.do).undo(refund).step("ship", ship)
    await world.run(handle := await jobs.saga(saga, retry=RetryPolicy.fixed(3, 1)).enqueue("a"))
    assert [each[1:] for each in await outline(jobs, handle)] == [
        ("withdraw", "done", 1),
        ("ship", "failed", 3),
        ("withdraw/undo", "done", 1),
    ]
    with pytest.raises(ConfigurationError, match="is a saga"):
        await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")


async def test_a_timeline_hides_what_the_program_hides():
    async with open_world(error_text=False) as world:

        @world.jobs.task("t", redact=["card"])
        async def handler(job: JobContext, card: str):
            await job.step("charge", world.do, card)
            with suppress(ValueError):
                await job.step("check", int, card, retry=RetryPolicy.fixed(2, 1))
            await job.sleep("nap", 1)

        await world.run(handle := await handler.enqueue("secret"))
        charge, check, _ = timeline = await world.jobs.read.timeline(handle.id)
        assert (charge.result, check.error, "secret" in str(timeline)) == ("•••", "ValueError", False)
        assert (await world.jobs.read.timeline(handle.id, revealed_by="amy"))[0].result == "secret"
        assert [each.action for each in (await world.jobs.audit.page()).rows] == ["reveal"]


async def test_a_result_of_the_largest_size_goes_without_its_time(world, jobs, start):
    async def handler(job: JobContext):
        await job.step("large", str, "a" * (MAX_RESULT_BYTES - len('{"result":""}')))

    await world.result(handle := await start(handler))
    assert [(each.state, each.at) for each in await jobs.read.timeline(handle.id)] == [("done", None)]


async def test_a_codec_that_refuses_unknown_fields_still_records_steps():
    class StrictCodec:
        content_type = "application/x-strict"

        def can_decode(self, content_type):
            return content_type == self.content_type

        def encode(self, value):
            return json.dumps(value).encode()

        def decode(self, body, into):
            return into(**json.loads(body))

    async with open_world(codec=StrictCodec()) as world:

        @world.jobs.task("t", keep_result=60)
        async def handler(job: JobContext) -> str:
            return await job.step("a", world.do, "a")

        assert await world.result(await handler.enqueue()) == "a"


# Repeating a step


@on_each_store
async def test_a_requeue_repeats_the_step_that_it_names(world, jobs, start, step, down, caplog):
    async def handler(job: JobContext):
        await step(job, "charge")
        try:
            await step(job, "ship", retry=RetryPolicy.fixed(2, 1))
        except ConnectionError:
            await step(job, "alert")
            await job.sleep("grace", 1)
            await step(job, "refund")
            raise
        await job.sleep("transit", 1)
        await step(job, "thank")

    handle = await start(handler)
    assert "requeue with --repeat-step ship" in (await world.run(handle)).last_error
    assert [each.name for each in await jobs.dead.steps_after(handle.id, "ship")] == ["alert", "grace", "refund"]
    down.clear()
    assert (await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")).affected == 1
    assert (await jobs.dead.requeue(handle.id, by="bob", repeat_step="ship")).skipped == {"gone": 1}
    await world.result(handle, HOUR)
    assert world.calls == ["charge", "alert", "refund", "ship", "thank"]
    assert [(each.by, each.detail) for each in (await jobs.audit.page()).rows] == [("amy", "repeats step 'ship'")]
    assert ("step", "ship", "done", 3) in await outline(jobs, handle)
    assert "goes on before" not in caplog.text


@on_each_store
@pytest.mark.parametrize("has_branches", [False, True], ids=["alone", "in a branch"])
async def test_a_requeue_repeats_a_wait_for_a_child_that_was_dead(world, jobs, start, step, caplog, has_branches):
    funds, children = [], []

    @jobs.task("payout", retry=NONE, keep_result=86_400)
    async def payout() -> int:
        return funds.pop()

    async def handler(job: JobContext) -> int:
        children[:] = await job.step("start", jobs.enqueue_many, [payout.call()])
        wait = job.wait_for_jobs("payouts", children)
        try:
            paid = (await asyncio.gather(wait, step(job, "mail")))[0] if has_branches else await wait
        except JobFailedError:
            await asyncio.sleep(0.01)
            await step(job, "alert")
            raise
        await step(job, "thank")
        return sum(paid)

    handle = await start(handler, retry=NONE)
    assert "--repeat-step payouts" in (job := await world.run(handle)).last_error
    assert await failed_steps_of(jobs, job) == ["payouts"]
    assert [each.name for each in await jobs.dead.steps_after(handle.id, "payouts")][-1:] == ["alert"]
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="payouts")
    assert (await world.run(handle)).state == "dead"  # The child was still dead.
    funds.append(500)
    await jobs.dead.requeue(children[0].id, by="amy")
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="payouts")
    assert await world.result(handle, HOUR) == 500
    assert [each for each in world.calls if each != "mail"] == ["alert", "thank"]
    assert (await jobs.audit.page()).rows[0].detail == "repeats step 'payouts'"
    assert "goes on before" not in caplog.text


@pytest.fixture
def alerting(step):
    async def handler(job: JobContext) -> str:
        try:
            return await job.wait_for("approval", str, timeout=3)
        except WaitTimeoutError:
            await step(job, "alert")
            raise

    return handler


@on_each_store
async def test_a_requeue_repeats_a_wait_that_has_timed_out(world, jobs, start, alerting):
    handle = await start(alerting, retry=NONE)
    assert await failed_steps_of(jobs, await world.run(handle)) == ["approval"]
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="approval")
    await world.advance(1)
    await jobs.signal(handle.id, "approval", "granted")
    assert (await world.result(handle), world.calls) == ("granted", ["alert"])


@on_each_store
async def test_a_repeated_wait_keeps_a_signal_that_comes_before_the_next_run(world, jobs, start, alerting):
    handle = await start(alerting, retry=NONE)
    await world.run(handle)
    await jobs.queues.pause("default", by="amy")
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="approval")
    await jobs.signal(handle.id, "approval", "granted")
    await jobs.queues.resume("default", by="amy")
    assert (await world.result(handle), world.calls) == ("granted", ["alert"])


async def test_a_timeline_shows_that_a_repeated_wait_is_waiting(world, jobs, start, alerting):
    handle = await start(alerting, retry=NONE)
    await world.run(handle)
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="approval")
    await world.advance(1)
    assert [state for kind, _, state, _ in await outline(jobs, handle) if kind == "wait"] == ["timed out", "waiting"]


async def test_an_expected_timeout_is_not_offered_as_the_repair_of_another_error(world, jobs, start, step):
    async def handler(job: JobContext):
        with suppress(WaitTimeoutError):
            await job.wait_for("objection", None, timeout=3)
        await step(job, "book")
        raise ValueError("no such account")

    job = await world.run(await start(handler, retry=NONE))
    assert (await failed_steps_of(jobs, job), "--repeat-step" in job.last_error) == ([], False)


@pytest.mark.parametrize("failure", ["step", "wait"])
async def test_a_timeout_is_not_offered_as_the_repair_of_errors_in_its_handler(world, jobs, start, step, failure):
    async def handler(job: JobContext):
        try:
            await job.wait_for("order", None, timeout=3)
        except TimeoutError:
            await step(job, "remind")
            await (job.step("charge", int, "x") if failure == "step" else job.wait_for("grace", None, timeout=3))

    job = await world.run(await start(handler, retry=NONE))
    assert (job.state, await failed_steps_of(jobs, job), "--repeat-step" in job.last_error) == ("dead", [], False)
    with pytest.raises(ConfigurationError, match="a plain requeue is enough"):
        await jobs.dead.requeue(job.id, by="amy", repeat_step="charge")


@pytest.fixture
def reporting(step):
    async def handler(job: JobContext):
        await step(job, "charge")
        try:
            await step(job, "ship")
        except ConnectionError:
            await step(job, "alert")
            raise

    return handler


async def test_a_step_that_is_repeated_too_early_can_be_repeated_again(world, jobs, start, reporting, down):
    await world.run(handle := await start(reporting, retry=NONE))
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    assert (await world.run(handle)).state == "dead"
    down.clear()
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    await world.result(handle)
    assert world.calls == ["charge", "alert", "ship"]


@pytest.mark.full
@on_each_store
async def test_no_step_is_repeated_if_the_job_has_run_since_it_was_read(world, jobs, start, reporting):
    async def requeue_after_a_colleague(*call):
        del world.link.requeue
        await jobs.dead.requeue(handle.id, by="bob")
        await world.run(handle)
        return await world.link.store.requeue(*call)

    await world.run(handle := await start(reporting, retry=NONE))
    world.link.requeue = requeue_after_a_colleague
    assert (await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")).skipped == {"gone": 1}


@pytest.mark.parametrize("in_branches", [False, True])
async def test_several_failed_steps_are_repeated_together(world, jobs, start, step, down, in_branches):
    async def attempt(job, name):
        with suppress(ConnectionError):
            return await step(job, name, retry=NONE)

    async def handler(job: JobContext):
        calls = (attempt(job, name) for name in "abcd")
        results = await asyncio.gather(*calls) if in_branches else [await each for each in calls]
        await step(job, "report")
        assert all(results)
        await job.sleep("nap", 1)

    down.update("bd")
    await world.run(handle := await start(handler, retry=NONE))
    down.clear()
    await jobs.dead.requeue(handle.id, by="amy", repeat_step=["b", "d"])
    await world.result(handle, HOUR)
    assert world.calls == ["a", "c", "report", "b", "d"]


async def test_the_steps_that_a_task_group_has_cancelled_run_again_with_the_failed_one(world, jobs, start, step, down):
    async def slowly(name):
        await asyncio.sleep(2)
        await world.do(name)

    async def handler(job: JobContext):
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(job.step("pack", slowly, "pack"))
                group.create_task(step(job, "ship"))
                group.create_task(job.step("print", slowly, "print"))
        except ExceptionGroup:
            with suppress(TimeoutError):
                await asyncio.wait_for(job.step("page", slowly, "page"), 1)
            await step(job, "alert")
            raise

    await world.run(handle := await start(handler, retry=NONE))
    down.clear()
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    await world.result(handle, HOUR)
    assert sorted(world.calls) == ["alert", "pack", "print", "ship"]
    (audited,) = (await jobs.audit.page()).rows
    assert ("'pack'" in audited.detail, "'page'" in audited.detail) == (True, False)


async def test_a_step_that_its_handler_has_timed_out_is_repeated(world, jobs, start, step, down):
    async def ship():
        await asyncio.sleep(9 if down else 0.5)
        await world.do("ship")

    async def handler(job: JobContext):
        try:
            await asyncio.wait_for(job.step("ship", ship), 1)
        except TimeoutError:
            await step(job, "alert")
            raise

    await world.run(handle := await start(handler, retry=NONE))
    down.clear()
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    await world.result(handle, HOUR)
    assert world.calls == ["alert", "ship"]


@pytest.mark.parametrize(
    ("name", "text"),
    [("charge", "has done step 'charge'"), ("shop", "name one of 'ship'"), (7, "name of a step"), ([], "name of a")],
)
async def test_only_a_failed_step_can_be_repeated(world, jobs, start, reporting, name, text):
    await world.run(handle := await start(reporting, retry=NONE))
    with pytest.raises(ConfigurationError, match=text):
        await jobs.dead.requeue(handle.id, by="amy", repeat_step=name)
    assert (await handle.get()).state == "dead"


@pytest.mark.parametrize("comes_back", [False, True])
async def test_after_a_repeat_a_wait_goes_on_only_if_the_job_comes_to_it(world, jobs, start, step, down, comes_back):
    async def handler(job: JobContext):
        try:
            await step(job, "ship", retry=NONE)
        except ConnectionError:
            await job.wait_for("advice", str)
        await job.wait_for("advice" if comes_back else "delivery", str)

    handle = await start(handler)
    await world.advance(HOUR)
    await jobs.cancel(handle.id, by="amy")
    await world.advance(HOUR)
    down.clear()
    assert (await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")).affected == 1
    await world.advance(HOUR)
    waits = {name: state for kind, name, state, _ in await outline(jobs, handle) if kind == "wait"}
    assert waits == ({"advice": "waiting"} if comes_back else {"advice": "cancelled", "delivery": "waiting"})


async def test_a_failed_inner_step_comes_before_later_steps(world, jobs, start, step):
    async def handler(job: JobContext):
        async def deliver():
            await step(job, "ship")

        await step(job, "charge")
        try:
            await job.step("deliver", deliver)
        except ConnectionError:
            await step(job, "refund")
        await step(job, "thank")

    await world.run(handle := await start(handler, retry=RetryPolicy.fixed(2, 1)))
    assert [each[1] for each in await outline(jobs, handle)] == ["charge", "ship", "deliver", "refund", "thank"]


async def minutes_of(jobs, handle):
    """Return the beginning and the end of each step and wait, in minutes since the enqueue."""
    created_at = (await handle.get()).created_at
    entries = [each for each in await jobs.read.timeline(handle.id) if each.kind != "signal"]
    return {
        each.name: tuple(at and round((at - created_at).total_seconds() / 60) for at in (each.began_at, each.ended_at))
        for each in entries
    }


async def test_a_timeline_tells_how_long_each_step_and_wait_took(world, jobs, start, step):
    async def work(minutes: int) -> None:
        await sleep(world.clock, 60 * minutes)

    parcel = jobs.task("parcel", timeout=HOUR)(work)

    async def handler(job: JobContext):
        await job.step("validate", work, 2)
        await job.step("charge", work, 3)
        await job.wait_for("approval", str)
        await job.sleep("cool-off", 600)
        await job.wait_for_jobs("parcels", await job.step("start", jobs.enqueue_many, [parcel.call(4)]))
        with suppress(TimeoutError):
            await job.wait_for("review", str, timeout=360)
        with suppress(ConnectionError):
            await step(job, "ship", retry=RetryPolicy.fixed(3, 300))
        await job.wait_for("return", str)

    handle = await start(handler, timeout=HOUR)
    await world.advance(HOUR / 2)
    await jobs.signal(handle.id, "approval", "amy")
    await world.advance(HOUR)
    assert await minutes_of(jobs, handle) == {
        "validate": (0, 2),
        "charge": (2, 5),
        "approval": (5, 30),
        "cool-off": (30, 40),
        "start": (40, 40),
        "parcel": (40, 44),
        "parcels": (40, 44),
        "review": (44, 50),
        "ship": (50, 60),
        "return": (60, None),
    }


async def test_parallel_steps_have_their_own_durations(world, jobs, start):
    async def handler(job: JobContext):
        async def branch(**minutes):
            for name, length in minutes.items():
                await job.step(name, sleep, world.clock, 60 * length)

        await branch(before=1)
        await asyncio.gather(branch(slow=9), branch(first=2, second=3))
        await branch(after=1)

    handle = await start(handler, timeout=HOUR)
    await world.advance(HOUR)
    expected = {"before": (0, 1), "first": (1, 3), "second": (3, 6), "slow": (1, 10), "after": (10, 11)}
    assert await minutes_of(jobs, handle) == expected
