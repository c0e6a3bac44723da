"""Sagas as jobs: all steps are done or all are undone, or the job shows that it is half done."""

import asyncio
import tarfile
from contextlib import suppress
from datetime import timedelta

import httpx
import pytest

from acemq import (
    Ack,
    ConfigurationError,
    FatalError,
    JobFailedError,
    JobRefusedError,
    MemoryJobStore,
    NotWaitingError,
    RetryPolicy,
    Saga,
    TaskDefinitionError,
)
from acemq.jobs import Actor, JobFilter, JobIdempotency, Jobs, JobSnooze, Place, Retention, current_job
from acemq.jobs.values import JobFetchRequest, Requeue, Start
from acemq.testing import JobsHarness
from tests.jobs.cluster import AheadClock, end_of
from tests.jobs.databases import async_engine, job_store, new_database
from tests.jobs.program import IN_AN_HOUR, times
from tests.jobs.shop_saga import Receipt, Shop
from tests.jobs.worker.saga_runs import AWAY, ORDER, REFUSED, waits_for_retry
from tests.support.payloads import Order
from tests.support.tiers import full_after
from tests.support.waiting import until_async

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
ONCE, TWICE = RetryPolicy.none(), RetryPolicy.fixed(2, MINUTE)
FOREVER = RetryPolicy.forever(first=MINUTE).with_jitter(0)


@pytest.fixture
def shop():
    return Shop()


@pytest.fixture
async def impatient(jobs):
    """For calls that hang. The clock then jumps to the next time limit."""
    async with JobsHarness(jobs, patience=timedelta(seconds=0.5)) as harness:
        yield harness


async def progress(jobs, handle):
    saga = await jobs.read.saga(handle.id)
    return f"half done: {saga}" if saga.is_half_done else str(saga)


# Forward and backward


async def test_each_step_has_its_own_attempts_and_a_finished_one_is_not_repeated(jobs, harness, shop):
    shop.troubles = {"a": [AWAY], "c": [AWAY], "d": [AWAY]}
    handle = await jobs.saga(shop.saga(), retry=TWICE).enqueue(ORDER)
    job = await harness.run(handle)
    assert (job.task, job.state, str(shop)) == ("saga.place", "succeeded", "a a b c c d d")
    assert shop.keys == [f"{handle.id}/{call}" for call in shop.calls]
    assert await progress(jobs, handle) == "a done, b done, c done, d done"


@pytest.mark.parametrize("minutes", [2, pytest.param(55, marks=pytest.mark.full)])
async def test_each_step_and_undo_function_has_the_time_of_the_policy(minutes):
    jobs, shop = Jobs(MemoryJobStore()), Shop()
    shop.troubles = {"a": [AWAY], "b": [AWAY] * 99, "-a": [AWAY]}
    place = jobs.saga(shop.saga(), retry=RetryPolicy.fixed(99, MINUTE).give_up_after(minutes * MINUTE))
    async with JobsHarness(jobs) as harness:
        job = await harness.run(await place.enqueue(ORDER), DAY)
    assert (job.reason, str(shop)) == ("compensated", f"a a {'b ' * (minutes + 1)}-a -a")


@pytest.mark.parametrize(
    ("options", "calls"),
    full_after(
        1,
        [
            ({"retry": FOREVER}, 11),
            ({"retry": FOREVER.give_up_after(8 * MINUTE)}, 9),
            ({"retry": FOREVER, "timeout": 7.5 * MINUTE}, 8),
        ],
    ),
)
async def test_a_policy_needs_no_limit_of_attempts(shop, options, calls):
    jobs = Jobs(MemoryJobStore())
    shop.troubles = {"b": [AWAY] * 10 + [REFUSED], "-a": [AWAY] * 7}
    place = jobs.saga(shop.saga(), **options)
    async with JobsHarness(jobs) as harness:
        job = await harness.run(await place.enqueue(ORDER), DAY)
    assert (job.reason, str(shop)) == ("compensated", "a" + " b" * calls + " -a" * 8)


async def test_after_the_last_attempt_of_a_step_the_others_are_undone_in_reverse(jobs, harness, shop, told):
    shop.troubles = {"c": [AWAY, AWAY]}
    handle = await jobs.saga(shop.saga(), retry=TWICE, keep_result=HOUR).enqueue(ORDER)
    job = await harness.run(handle)
    assert str(shop) == "a b c c -b -a"
    assert shop.keys[-1] == f"{handle.id}/a/undo"
    assert (job.reason, job.error_type, job.last_error) == ("compensated", "ConnectionError", "step 'c' failed: away")
    assert await progress(jobs, handle) == "a undone, b undone, c failed"
    levels = {each.name: each.level for each in told}
    assert (levels["acemq.saga.compensating"], levels["acemq.job.dead"]) == ("warning", "info")
    with pytest.raises(JobFailedError, match="compensated"):
        await handle.result()


@pytest.mark.parametrize("error", [REFUSED, KeyError("never retried")], ids=repr)
async def test_an_error_that_no_retry_repairs_begins_the_undoing_at_once(jobs, harness, shop, error):
    shop.troubles = {"b": [error]}
    handle = await jobs.saga(shop.saga(), retry=TWICE.except_for(KeyError)).enqueue(ORDER)
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "a b -a")


@pytest.mark.parametrize("error", [SystemExit(1), asyncio.CancelledError()], ids=repr)
async def test_an_exit_or_a_stray_cancellation_is_a_failure_of_the_step(jobs, harness, shop, error):
    shop.troubles = {"b": [error]}
    handle = await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER)
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "a b -a")


async def test_a_requeued_saga_never_turns_forward_again(jobs, harness, shop):
    shop.troubles = {"c": [REFUSED]}
    await harness.run(handle := await jobs.saga(shop.saga()).enqueue(ORDER))
    await jobs.dead.requeue(handle.id, by="amy")
    job = await harness.run(handle)
    assert (job.reason, job.last_error, str(shop)) == ("compensated", "step 'c' failed: refused", "a b c -b -a")


async def test_a_failed_undo_leaves_the_saga_unresolved_and_a_requeue_tries_only_that(jobs, harness, shop, names_of):
    shop.troubles = {"d": [REFUSED], "-c": [AWAY], "-b": [AWAY, AWAY]}
    job = await harness.run(handle := await jobs.saga(shop.saga(attempts=2, delay=timedelta())).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("unresolved", "a b c d -c -c -b -b -a")
    assert job.last_error == "'b' could not be undone: away (the saga ended with FatalError: step 'd' failed: refused)"
    assert await progress(jobs, handle) == "half done: a undone, b unresolved, c undone, d failed"
    assert "acemq.saga.unresolved" in names_of()

    shop.calls.clear()
    await jobs.dead.requeue(handle.id, by="amy")
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "-b")


async def test_each_undo_has_the_attempts_of_the_saga_and_holds_no_worker_between_them(jobs, harness, shop):
    shop.troubles = {"d": [REFUSED], "-c": [AWAY] * 4, "-b": [AWAY] * 2, "-a": [AWAY]}
    handle = await jobs.saga(shop.saga(), retry=RetryPolicy.fixed(3, HOUR)).enqueue(ORDER)
    await harness.advance(MINUTE)
    assert (await handle.get()).view == "retrying"
    job = await harness.run(handle)
    assert (job.reason, str(shop)) == ("unresolved", "a b c d -c -c -c -b -b -b -a -a")
    assert (job.error_type, job.last_error[:29]) == ("ConnectionError", "'c' could not be undone: away")

    shop.calls.clear()
    await jobs.dead.requeue(handle.id, by="amy")
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "-c -c")


async def test_a_step_reads_the_results_of_earlier_ones_and_the_last_is_that_of_the_job(jobs, harness, shop):
    seen = []

    async def ship(order: Order) -> list[Receipt]:
        results = current_job().step_results
        results["a"].step = "changed"
        seen.append(dict(results))
        if len(seen) == 1:
            raise AWAY
        with pytest.raises(KeyError, match=r"completed steps are \['a', 'b'\]"):
            results["ship"]
        return list(results.values())

    handle = await jobs.saga(shop.saga("ab").step("ship", ship), keep_result=DAY).enqueue(ORDER)
    await harness.run(handle)
    assert seen == [{"a": Receipt("a"), "b": Receipt("b")}] * 2
    assert await handle.result() == [Receipt("a"), Receipt("b")]


@pytest.mark.parametrize(
    ("answers", "end", "calls"),
    [
        ([JobSnooze(HOUR)] * 9 + [Ack.accept()], None, "a"),
        ([Ack.retry("not yet"), None], None, "a"),
        ([Ack.retry("not yet")] * 2, "compensated", "a -a"),
        ([Ack.reject("never")], "compensated", "a -a"),
    ],
)
async def test_a_step_can_return_the_outcomes_of_a_task(jobs, harness, shop, answers, end, calls):
    async def look(order: Order) -> Ack | None:
        return left.pop(0)

    left = list(answers)
    job = await harness.run(await jobs.saga(shop.saga("a").step("look", look), retry=TWICE).enqueue(ORDER))
    assert (job.state == "dead" and job.reason, str(shop), left) == (end or False, calls, [])


async def test_a_middleware_cannot_turn_an_undone_saga_into_a_success(jobs, harness, shop):
    async def swallow(job, proceed):
        await proceed()

    jobs.use(swallow)
    shop.troubles = {"b": [REFUSED]}
    assert (await harness.run(await jobs.saga(shop.saga()).enqueue(ORDER))).reason == "compensated"


async def test_a_middleware_that_swallows_errors_cannot_turn_a_half_done_saga_into_a_success(jobs, harness, shop):
    async def swallow(job, proceed):
        with suppress(Exception):
            await proceed()

    async def too_large(order: Order) -> str:
        return "x" * 1_000_000

    jobs.use(swallow)
    await harness.run(handle := await jobs.saga(shop.saga("a").step("b", too_large)).enqueue(ORDER))
    assert await progress(jobs, handle) == "half done: a done, b unresolved"


@pytest.mark.parametrize("troubles", [{"c": [REFUSED], "-a": [AWAY]}, {"c": [AWAY]}])
async def test_a_saga_that_has_begun_is_undone_if_another_job_has_done_its_work(jobs, harness, shop, troubles):
    shop.troubles = {call: list(errors) for call, errors in troubles.items()}
    placing = jobs.saga(shop.saga("abc"), retry=IN_AN_HOUR, idempotency=JobIdempotency(key=lambda: "k", retention=DAY))
    first = await placing.enqueue(ORDER)
    await harness.advance(MINUTE)
    await jobs.store.cancel(first.id, Actor(by="amy"))
    assert (await harness.run(await placing.enqueue(ORDER))).state == "succeeded"
    await jobs.dead.requeue(first.id, by="amy")
    assert ((await harness.run(first)).reason, shop.calls[-1]) == ("compensated", "-a")
    shop.calls.clear()
    assert ((await harness.run(await placing.enqueue(ORDER))).state, str(shop)) == ("succeeded", "")


async def test_the_delay_of_an_undo_takes_no_real_time_in_a_harness(jobs, shop):
    shop.troubles = {"b": [REFUSED], "-a": [AWAY, AWAY]}
    async with JobsHarness(jobs, patience=DAY) as harness:
        job = await harness.run(await jobs.saga(shop.saga(attempts=3, delay=HOUR)).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("compensated", "a b -a -a -a")


async def test_a_step_cannot_finish_the_job(jobs, harness, shop):
    shop.troubles = {"b": [lambda: current_job().finish_in(None)]}
    job = await harness.run(await jobs.saga(shop.saga()).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("compensated", "a b -a")
    assert "middle of its saga" in job.last_error


# Time


@pytest.mark.parametrize("is_of_call", [False, True])
async def test_the_timeout_lets_a_step_end_and_does_not_cut_the_undoing(jobs, impatient, shop, is_of_call):
    _, released = shop.hang_at("c")
    shop.troubles["-b"] = [AWAY]
    placing = jobs.saga(shop.saga(attempts=2, delay=HOUR), timeout=None if is_of_call else MINUTE)
    handle = await placing.options(timeout=MINUTE if is_of_call else None).enqueue(ORDER)
    await impatient.advance(2 * MINUTE)
    released.set()
    assert ((await impatient.run(handle)).reason, str(shop)) == ("compensated", "a b c -c -b -b -a")


class ReadTimeoutError(Exception): ...


class RemoteProtocolError(Exception): ...


class WriteError(Exception):
    """In pymongo, this is a refusal by the server, such as that of a duplicate key."""


class ConnectTimeoutError(Exception): ...


@pytest.mark.parametrize(
    ("errors", "end"),
    full_after(
        3,
        [
            ([ReadTimeoutError(), ReadTimeoutError()], "unresolved"),
            ([TimeoutError(), AWAY], "unresolved"),
            ([AWAY, TimeoutError()], "unresolved"),
            ([TimeoutError(), REFUSED], "compensated"),
            ([ConnectTimeoutError(), AWAY], "compensated"),
            ([ConnectionResetError(), ConnectionRefusedError()], "unresolved"),
            ([AWAY, RemoteProtocolError()], "unresolved"),
            ([AWAY, httpx.ReadError("")], "unresolved"),
            ([AWAY, httpx.WriteError("")], "unresolved"),
            ([AWAY, httpx.ConnectError("")], "compensated"),
            ([AWAY, WriteError()], "compensated"),
            ([AWAY, tarfile.ReadError()], "compensated"),
            ([ConnectionResetError(), REFUSED], "compensated"),
            ([ConnectionRefusedError(), AWAY], "compensated"),
        ],
    ),
    ids=repr,
)
async def test_a_lost_answer_leaves_the_outcome_of_a_step_unknown_until_it_answers(jobs, harness, shop, errors, end):
    shop.troubles = {"b": list(errors)}
    job = await harness.run(await jobs.saga(shop.saga(), retry=TWICE).enqueue(ORDER))
    assert (job.reason, str(shop)) == (end, "a b b -a")


def wrapped(cause, kind=RuntimeError):
    error = kind("the payment has failed")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "end"),
    [
        (wrapped(TimeoutError()), "unresolved"),
        (wrapped(TimeoutError(), FatalError), "compensated"),
        (wrapped(TimeoutError(), KeyError), "compensated"),
        (wrapped(ValueError()), "compensated"),
    ],
    ids=["wrapped", "fatal", "excepted", "ordinary"],
)
async def test_the_cause_of_an_error_counts_unless_the_error_is_fatal(jobs, harness, shop, error, end):
    shop.troubles = {"b": [error]}
    job = await harness.run(await jobs.saga(shop.saga(), retry=ONCE.except_for(KeyError)).enqueue(ORDER))
    assert (job.reason, str(shop)) == (end, "a b -a")


async def test_a_wrapped_timeout_among_the_retries_of_an_inner_step_leaves_a_doubt(jobs, harness):
    async def call() -> None:
        raise errors.pop(0)

    async def charge(order: Order) -> None:
        await current_job().step("call", call, retry=TWICE)

    errors = [wrapped(TimeoutError()), ConnectionRefusedError()]
    job = await harness.run(await jobs.saga(Saga("s", Order).step("charge", charge)).enqueue(ORDER))
    assert (job.reason, errors) == ("unresolved", [])


async def test_an_error_for_a_missing_approval_is_a_refusal(jobs, harness):
    async def approve(order: Order) -> None:
        try:
            await current_job().wait_for("approval", None, timeout=HOUR)
        except TimeoutError as error:
            raise LookupError("nobody has approved") from error

    job = await harness.run(await jobs.saga(Saga("s", Order).step("approve", approve), retry=ONCE).enqueue(ORDER))
    assert (job.reason, job.error_type) == ("compensated", "LookupError")


async def test_neither_a_snooze_nor_a_policy_ends_the_doubt_after_a_timeout(jobs, harness, shop):
    async def charge(order: Order) -> JobSnooze | None:
        if isinstance(answer := answers.pop(0), Exception):
            raise answer
        return answer

    answers = [TimeoutError(), JobSnooze(HOUR), AWAY]
    snoozing = jobs.saga(Saga("snoozing", Order).step("charge", charge), retry=TWICE)
    assert ((await harness.run(await snoozing.enqueue(ORDER))).reason, answers) == ("unresolved", [])
    shop.troubles = {"b": [TimeoutError()]}
    job = await harness.run(await jobs.saga(shop.saga(), retry=TWICE.except_for(TimeoutError)).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("unresolved", "a b -a")


async def test_a_step_that_is_cut_off_leaves_the_saga_half_done_also_after_a_requeue(jobs, impatient, shop, names_of):
    shop.hang_at("b")
    handle = await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER)
    for _ in range(2):
        job = await impatient.run(handle)
        assert (job.reason, job.fault, str(shop)) == ("unresolved", "half-done", "a b -a")
        assert job.last_error.startswith("step 'b' has an unknown outcome: timed out after 900 s")
        assert await progress(jobs, handle) == "half done: a undone, b unresolved"
        await jobs.dead.requeue(handle.id, by="amy")
    assert "acemq.saga.unresolved" in names_of()


async def test_a_step_that_has_timed_out_runs_again_before_a_cancel_undoes_it(jobs, harness, shop):
    shop.troubles = {"b": [TimeoutError()]}
    handle = await jobs.saga(shop.saga(), retry=IN_AN_HOUR).enqueue(ORDER)
    await harness.advance(MINUTE)
    await jobs.cancel(handle.id, by="amy")
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "a b b -b -a")


async def test_the_timeout_counts_over_all_attempts(jobs, harness, shop):
    shop.troubles = {"b": [AWAY] * 9}
    placing = jobs.saga(shop.saga(), retry=RetryPolicy.fixed(9, MINUTE), timeout=2.5 * MINUTE)
    assert ((await harness.run(await placing.enqueue(ORDER))).reason, str(shop)) == ("compensated", "a b b b -a")


async def test_an_undo_that_hangs_does_not_keep_the_others_from_running(jobs, impatient, shop):
    shop.troubles = {"c": [REFUSED]}
    shop.hang_at("-b")
    job = await impatient.run(await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("unresolved", "a b c -b -a")


async def test_only_a_saga_that_has_not_begun_expires(jobs, harness, shop):
    shop.troubles = {"b": [AWAY]}
    placing = jobs.saga(shop.saga(), retry=IN_AN_HOUR).options(expires_in=MINUTE, lock="one")
    first, second = await placing.enqueue(ORDER), await placing.enqueue(ORDER)
    assert ((await harness.run(second)).reason, (await first.get()).state) == ("expired", "succeeded")
    assert (str(shop), await progress(jobs, second)) == ("a b b c d", "no step has ended")


async def test_a_run_that_has_only_expired_leaves_no_step_in_doubt(jobs, harness, shop):
    shop.troubles = {"a": [AWAY]}
    handle = await jobs.saga(shop.saga(), retry=ONCE).options(expires_in=MINUTE).enqueue(ORDER)
    await jobs.queues.pause("default", by="amy")
    await harness.advance(HOUR)
    await jobs.queues.resume("default", by="amy")
    assert (await harness.run(handle)).reason == "expired"
    await jobs.dead.requeue(handle.id, by="amy")
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "a")


# Waits


async def approval(order: Order) -> bool:
    return await current_job().wait_for("approval", bool, timeout=3 * DAY)


async def test_a_step_and_an_undo_can_wait(jobs, harness, shop):
    shop.troubles = {
        "b": [lambda: approval(ORDER)] * 2,
        "d": [REFUSED],
        "-a": [lambda: current_job().sleep("z", DAY)] * 2,
    }
    handle = await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER)
    await harness.advance(DAY)
    assert ((await handle.get()).view, str(shop)) == ("suspended", "a b")
    await jobs.signal(handle.id, "approval", True)
    job = await harness.run(handle)
    assert (job.reason, job.attempt, str(shop)) == ("compensated", 1, "a b b c d -c -b -a -a")


@pytest.mark.parametrize("how", ["cancel", "timeout of the saga", "timeout of the wait"])
@pytest.mark.parametrize(("has_undo", "end"), [(False, "compensated"), (True, "unresolved")])
async def test_a_wait_that_is_cut_off_is_in_doubt_if_its_step_has_an_undo(jobs, harness, shop, how, has_undo, end):
    async def withdraw(order: Order, approved: bool) -> None:
        raise AssertionError("the step has no result")

    saga = shop.saga("a").step("approve", approval)
    placing = jobs.saga(saga.undo(withdraw) if has_undo else saga, timeout=DAY if "saga" in how else None)
    handle, began = await placing.enqueue(ORDER), harness.clock.now()
    await harness.advance(HOUR)
    if how == "cancel":
        assert await jobs.cancel(handle.id, by="amy") == "requested"
    job = await harness.run(handle)
    assert (job.reason, str(shop)) == (end, "a -a")
    assert job.finished_at - began == {"cancel": HOUR, "timeout of the saga": DAY}.get(how, 3 * DAY)


async def test_a_signal_before_the_timeout_is_read_and_one_during_the_undoing_is_refused(jobs, harness, shop):
    shop.troubles = {"-a": [AWAY]}
    placing = jobs.saga(shop.saga("a").step("approve", approval), timeout=DAY, retry=IN_AN_HOUR)
    in_time, late = await placing.enqueue(ORDER), await placing.enqueue(ORDER)
    await harness.advance(HOUR)
    await jobs.queues.pause("default", by="amy")
    await jobs.signal(in_time.id, "approval", True)
    await harness.advance(DAY)
    await jobs.queues.resume("default", by="amy")
    await harness.advance(MINUTE)
    assert ((await in_time.get()).state, (await late.get()).view) == ("succeeded", "retrying")
    with pytest.raises(NotWaitingError, match="timeout"):
        await jobs.signal(late.id, "approval", True)


async def test_an_undo_with_its_own_attempts_can_wait(jobs, harness, shop):
    async def settle():
        await current_job().sleep("settle", timedelta())
        if shop.calls.count("-a") == 1:
            raise AWAY

    shop.troubles = {"b": [REFUSED], "-a": [settle] * 2}
    job = await harness.run(await jobs.saga(shop.saga(attempts=2)).enqueue(ORDER))
    assert (job.reason, str(shop)) == ("compensated", "a b -a -a")


async def test_a_saga_whose_first_step_waits_has_begun(jobs, harness):
    handle = await jobs.saga(Saga("place", Order).step("a", approval)).options(expires_in=MINUTE).enqueue(ORDER)
    await harness.advance(HOUR)
    await jobs.signal(handle.id, "approval", True)
    assert (await harness.run(handle)).state == "succeeded"


async def test_two_steps_cannot_share_a_wait(jobs, harness, shop):
    shop.troubles = {"a": [lambda: approval(ORDER)], "b": [AWAY, *[lambda: approval(ORDER)] * 200]}
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    await jobs.signal(handle.id, "approval", True)
    assert "belongs to step 'a' already" in (await harness.run(handle)).last_error


# Cancels and stops


async def test_a_cancel_lets_the_running_step_end_and_undoes_it_too(jobs, impatient, shop):
    _, released = shop.hang_at("b")
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    await impatient.advance(MINUTE)
    assert await jobs.cancel(handle.id, by="amy") == "requested"
    await impatient.advance(MINUTE)
    released.set()
    assert (await impatient.run(handle)).reason == "compensated"
    assert (str(shop), await progress(jobs, handle)) == ("a b -b -a", "a undone, b undone, c stopped")


async def test_a_cancel_between_two_attempts_undoes_the_saga(jobs, harness, shop):
    shop.troubles = {"c": [AWAY]}
    handle = await jobs.saga(shop.saga(), retry=IN_AN_HOUR).enqueue(ORDER)
    await harness.advance(MINUTE)
    assert await jobs.cancel(handle.id, by="amy") == "requested"
    assert ((await harness.run(handle, MINUTE)).reason, str(shop)) == ("compensated", "a b c -b -a")


async def test_a_cancel_just_before_the_failure_of_a_step_undoes_the_saga(jobs, harness, shop):
    async def cancel_and_fail():
        await jobs.cancel(current_job().id, by="amy")
        raise AWAY

    shop.troubles = {"b": [cancel_and_fail]}
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    assert ((await harness.run(handle)).reason, str(shop)) == ("compensated", "a b -a")


async def test_a_cancel_before_the_start_is_that_of_any_job(jobs, harness, shop):
    handle = await jobs.saga(shop.saga()).options(delay=HOUR).enqueue(ORDER)
    assert await jobs.cancel(handle.id, by="amy") == "done"
    assert ((await handle.get()).reason, await progress(jobs, handle)) == ("cancelled", "no step has ended")


async def interrupt_at(jobs, shop, call):
    reached, _ = shop.hang_at(call)
    async with jobs.work("default", **times(drain=20.01)):
        await reached.wait()


async def test_a_stop_costs_no_attempt_and_the_next_worker_continues(jobs, shop):
    shop.troubles = {"d": [REFUSED]}
    handle = await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER)
    for call in ("b", "-b"):
        await interrupt_at(jobs, shop, call)
    async with jobs.work("default", **times()):
        assert await end_of(handle) == ("compensated", 1)
    assert str(shop) == "a b b c d -c -b -b -a"


async def test_an_interrupted_step_runs_again_before_a_cancel_undoes_it(jobs, shop):
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    await interrupt_at(jobs, shop, "b")
    await jobs.cancel(handle.id, by="amy")
    async with jobs.work("default", **times()):
        assert await end_of(handle) == ("compensated", 1)
    assert str(shop) == "a b b -b -a"


async def test_a_stop_after_a_cancel_leaves_the_undoing_to_the_next_worker(jobs, shop):
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    reached, _ = shop.hang_at("b")
    async with jobs.work("default", **times(drain=20.01)):
        await reached.wait()
        await jobs.cancel(handle.id, by="amy")

    async def is_undone():
        return (await handle.get()).reason == "compensated"

    async with jobs.work("default", **times(recovery_interval=0.05)):
        await until_async(is_undone)
    assert str(shop) == "a b b -b -a"


# Lost workers


async def lose_a_run(jobs, clock):
    """Start the job as a worker would, and let its lease expire."""
    tasks = frozenset({"saga.place"})
    request = JobFetchRequest(fetch_id="f", worker="lost", queues=("default",), tasks=tasks, most=1, lease=MINUTE)
    (run,) = (await jobs.store.fetch(request)).jobs
    await jobs.store.start([Start(job=run.job, lease=MINUTE, max_attempts=None, max_age=None, retry_after_crash=True)])
    clock.ahead += HOUR
    assert (await jobs.store.recover(1)).retried == 1
    clock.ahead += HOUR


@pytest.mark.parametrize(
    ("retry", "lost_runs", "end", "calls"),
    [
        (ONCE, 5, "succeeded", "a b b c d"),
        (ONCE, 6, "exhausted", "a b"),
        (FOREVER.give_up_after(MINUTE), 6, "succeeded", "a b b c d"),
        (FOREVER.give_up_after(MINUTE), 7, "exhausted", "a b"),
    ],
)
async def test_lost_runs_never_count_as_the_failure_of_a_step(shop, retry, lost_runs, end, calls):
    clock = AheadClock()
    async with Jobs(MemoryJobStore(clock=clock)) as jobs:
        handle = await jobs.saga(shop.saga(), retry=retry).enqueue(ORDER)
        await interrupt_at(jobs, shop, "b")
        for _ in range(lost_runs):
            await lose_a_run(jobs, clock)
        async with jobs.work("default", **times()):
            assert ((await end_of(handle))[0], str(shop)) == (end, calls)
            if end == "exhausted":
                assert await progress(jobs, handle) == "half done: a done"
                await jobs.dead.requeue(handle.id, by="amy")
                assert await end_of(handle) == ("succeeded", 1)


async def test_an_undo_that_has_failed_is_not_repeated_after_each_lost_run(jobs, shop):
    shop.troubles = {"c": [REFUSED], "-b": [AWAY] * 9}
    handle = await jobs.saga(shop.saga(), retry=ONCE).enqueue(ORDER)
    for _ in range(2):
        await interrupt_at(jobs, shop, "-a")
    async with jobs.work("default", **times()):
        assert await end_of(handle) == ("unresolved", 1)
    assert str(shop) == "a b c -b -a -a -a"


# Deploys


@pytest.mark.parametrize(
    ("steps", "error"),
    [
        ("acd", "step 'b' is recorded as step 2, and saga 'place' no longer has it"),
        ("bacd", "step 'a' is recorded as step 1, and saga 'place' has it as step 2"),
        ("axbcd", "step 'b' is recorded as step 2, and saga 'place' has it as step 3"),
        ("a", "step 'b' is recorded as step 2, and saga 'place' no longer has it"),
    ],
)
async def test_changed_steps_make_the_job_unreadable_until_a_version_fits(jobs, shop, steps, error):
    handle = await jobs.saga(shop.saga()).enqueue(ORDER)
    await interrupt_at(jobs, shop, "c")

    async def run_with(steps):
        async with Jobs(jobs.store) as deployed:
            deployed.saga(shop.saga(steps))
            async with deployed.work("default", unreadable_after=0, **times()):
                return await handle.wait(MINUTE)

    job = await run_with(steps)
    assert (job.reason, str(shop), await progress(jobs, handle)) == ("unreadable", "a b c", "half done: a done, b done")
    assert job.last_error.startswith(error)
    await jobs.dead.requeue(handle.id, by="amy")
    assert ((await run_with("abcde")).state, str(shop)) == ("succeeded", "a b c c d e")


# Stores


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", "postgresql", "redis", pytest.param("mariadb", marks=pytest.mark.full)])
async def test_each_store_tells_the_ends_of_sagas_from_other_deaths(request, kind, shop, told):
    async def refuse():
        raise FatalError("unresolved: a text of the program")

    url = new_database(request, kind)
    async with Jobs(job_store(url, create_schema=True), on_diagnostic=told.append) as jobs:
        placing, refusing = jobs.saga(shop.saga("ab", attempts=1)), jobs.task("refuse")(refuse)
        shop.troubles = {"b": [REFUSED, REFUSED], "-a": [AWAY]}
        ends = {"cancelled": await refusing.enqueue(), "fatal": await refusing.enqueue()}
        await jobs.cancel(ends["cancelled"].id, by="amy")
        async with jobs.work("default", **times()):
            for reason in ("unresolved", "compensated"):
                ends[reason] = await placing.enqueue(ORDER)
                await ends[reason].wait(MINUTE)

        for reason, handle in ends.items():
            match = JobFilter(reason=reason)
            assert [(job.id, job.reason) for job in (await jobs.dead.page(match)).rows] == [(handle.id, reason)]
            assert (await jobs.read.count(Place.DEAD, match)).value == 1
            assert [fault.reason for fault in await jobs.dead.faults(match)] == [reason]
        (run,) = await jobs.read.attempts(ends["unresolved"].id)
        assert (run.reason, run.error_type) == ("unresolved", "ConnectionError")
        assert sorted(each.reason for each in told if each.name == "acemq.job.dead") == sorted(ends)

        shop.troubles = {"b": [AWAY]}
        async with jobs.work("default", **times()):
            await waits_for_retry(handle := await placing.enqueue(ORDER))
            await jobs.cancel(handle.id, by="amy")
            assert await end_of(handle) == ("compensated", 1)
        assert await progress(jobs, handle) == "a undone, b stopped"


@pytest.mark.parametrize("kind", full_after(1, ["memory", "sqlite", "postgresql", "redis", "mariadb"]))
async def test_the_retention_keeps_half_done_sagas_and_no_other_dead_job(request, kind, shop):
    async def namesake():
        raise AWAY

    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store) as jobs:
        placing, amy = jobs.saga(shop.saga("ab", attempts=1), retry=IN_AN_HOUR), Actor(by="amy")
        other = jobs.task("saga.other", retry=IN_AN_HOUR)(namesake)
        shop.troubles = {"b": [REFUSED, AWAY, REFUSED], "-a": [AWAY]}
        async with jobs.work("default", **times()):
            await (unresolved := await placing.enqueue(ORDER)).wait(MINUTE)
            await waits_for_retry(cancelled := await placing.enqueue(ORDER))
            await (await placing.enqueue(ORDER)).wait(MINUTE)
            await waits_for_retry(no_saga := await other.enqueue())
        for handle in (cancelled, no_saga, await placing.enqueue(ORDER)):
            await store.cancel(handle.id, amy)
        await store.requeue([unresolved.id], Requeue(), amy)
        await store.cancel(unresolved.id, amy)

        at_once = Retention(done=timedelta.resolution, dead=timedelta.resolution)
        assert [(await store.purge_expired(at_once, 1)).dead for _ in range(4)] == [1, 1, 1, 0]
        kept = (await jobs.dead.page()).rows
        assert {job.id: job.fault for job in kept} == {unresolved.id: "half-done", cancelled.id: "half-done"}


@pytest.mark.parametrize("kind", full_after(1, ["memory", "sqlite", "redis"]))
async def test_a_worker_undoes_a_waiting_saga_that_the_store_has_buried(request, kind, shop):
    async def is_suspended():
        return (await handle.get()).view == "suspended"

    async def is_undone():
        return (await handle.get()).reason == "compensated"

    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store) as jobs:
        handle = await jobs.saga(shop.saga("a").step("approve", approval)).enqueue(ORDER)
        async with jobs.work("default", **times(recovery_interval=0.05)):
            await until_async(is_suspended)
            await store.cancel(handle.id, Actor(by="amy"))
            await until_async(is_undone)
    assert str(shop) == "a -a"


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgresql", pytest.param("mariadb", marks=pytest.mark.full)])
async def test_the_record_of_a_locked_job_waits_and_keeps_no_other_waiting(request, kind, shop):
    url = new_database(request, kind)
    reached, released = shop.hang_at("a")
    engine = async_engine(url)
    async with Jobs(job_store(url, create_schema=True)) as jobs:
        placing = jobs.saga(shop.saga("ab"))
        await jobs.work("default", **times())
        locked = await placing.enqueue(ORDER)
        await reached.wait()
        async with engine.begin() as connection:
            await connection.exec_driver_sql(f"SELECT id FROM acemq_jobs WHERE id = '{locked.id}' FOR UPDATE")
            released.set()
            assert await end_of(await placing.enqueue(ORDER)) == ("succeeded", 1)
            assert await progress(jobs, locked) == "no step has ended"
        assert await end_of(locked) == ("succeeded", 1)
    await engine.dispose()
    assert str(shop) == "a a b b"


# Bad input


async def unresolvable(order: Order) -> Missing: ...  # noqa: F821


async def of_one(order): ...


async def of_two(job, order): ...


@pytest.mark.parametrize(
    ("saga", "options", "kind", "text"),
    [
        ("place", {}, ConfigurationError, "Saga"),
        (Saga("place", Order), {}, ConfigurationError, "has no steps"),
        (Shop().saga(), {"max_age": HOUR}, (ConfigurationError, TypeError), "max_age"),
        (Shop().saga(), {"timeout": True}, ConfigurationError, "timeout"),
        (Shop().saga(["x" * 91]), {}, JobRefusedError, "90 characters"),
        (Shop().saga(map(str, range(301))), {}, TaskDefinitionError, "more than 300 steps"),
        (Saga("place", Order).step("a", unresolvable), {}, TaskDefinitionError, "cannot record step 'a'"),
        (Saga("place", Order).step("a", of_two), {}, ConfigurationError, r"of_two.*function of \(subject\)"),
        (Saga("place", Order).step("a", of_one).undo(of_one), {}, ConfigurationError, r"undo=.*\(subject, result\)"),
    ],
)
async def test_a_saga_that_cannot_be_a_task_is_refused_and_leaves_its_name_free(jobs, saga, options, kind, text):
    with pytest.raises(kind, match=text):
        jobs.saga(saga, **options)
    jobs.saga(Shop().saga())


async def test_a_wrong_subject_and_a_direct_call_are_refused(jobs, shop):
    placing = jobs.saga(shop.saga())
    with pytest.raises(JobRefusedError, match=r"do not fit task 'saga\.place'"):
        await placing.enqueue(7)
    with pytest.raises(ConfigurationError, match="enqueue it"):
        await placing(ORDER)
