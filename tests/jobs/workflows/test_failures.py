"""Failures of steps in a replay, their own retries, and records that do not fit the code."""

import asyncio
import errno
import logging
from concurrent import futures
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
from functools import partial
from urllib.error import URLError

import httpx
import pydantic
import pytest

from acemq import Depends, FatalError, RetryPolicy, Saga, TaskDefinitionError
from acemq.jobs import JobContext, current_job
from acemq.jobs.jobs import tasks_of
from acemq.jobs.values import FencedId
from tests.support.tiers import full_after

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


@dataclass(slots=True)
class DeclinedError(Exception):
    amount: Decimal


def throw(error):
    raise error


def decline():
    request = httpx.Request("GET", "http://bank.invalid", headers={"authorization": "secret"})
    httpx.Response(402, request=request, json={}).raise_for_status()


async def fail(world, error=ConnectionError):
    await world.do("try")
    raise error


@pytest.mark.parametrize(
    ("call", "kind", "read"),
    [
        (partial(throw, DeclinedError(Decimal("1.50"))), DeclinedError, lambda error: error.amount),
        (partial(throw, OSError(errno.ENOENT, "gone", "a")), FileNotFoundError, lambda e: (e.errno, e.filename)),
        (partial(throw, KeyError("a")), KeyError, lambda error: error.args),
        (partial(throw, ExceptionGroup("g", [KeyError(1)])), ExceptionGroup, lambda error: repr(error.exceptions)),
        (decline, httpx.HTTPStatusError, lambda error: error.response.status_code),
        (lambda: b"\xff".decode(), UnicodeDecodeError, lambda error: (error.args, error.reason)),
        (partial(throw, URLError(TimeoutError("slow"))), URLError, lambda e: (type(e.reason), str(e.reason))),
        (decline, httpx.HTTPStatusError, lambda error: isinstance(error.response, httpx.Response)),
        (partial(throw, DeclinedError(range(0))), DeclinedError, lambda error: bool(error.amount)),
    ],
)
async def test_a_replay_gets_the_same_error(world, start, call, kind, read):
    seen = []

    async def handler(job: JobContext):
        try:
            await job.step("a", lambda: world.calls.append("a") or call())
        except kind as error:
            seen.append((type(error).__name__, str(error), read(error)))
            await job.sleep("nap", HOUR)

    await world.result(handle := await start(handler, retry=RetryPolicy.none()))
    assert (seen, world.calls) == ([seen[0]] * 2, ["a"])
    assert "secret" not in str(await world.link.steps(handle.id))


@pytest.mark.parametrize(
    "call", [lambda: pydantic.TypeAdapter(int).validate_python("a"), partial(throw, ValueError('"é\0\ud800' * 50_000))]
)
async def test_an_error_of_a_final_class_or_with_a_huge_text_is_recorded(world, start, call):
    async def handler(job: JobContext):
        with pytest.raises(ValueError) as caught:  # noqa: PT011
            await job.step("a", call)
        world.calls.append(caught.typename)
        await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == world.calls[:1] * 2


def validate():
    pydantic.TypeAdapter(int).validate_python("a")


@pytest.mark.parametrize(
    ("call", "detail", "read"),
    full_after(
        1,
        [
            (decline, "response", lambda response: response.json()),
            (decline, "response", lambda response: response == 402),
            (validate, "errors", lambda errors: [*errors(include_url=False)]),
            (validate, "error_count", lambda count: count() + 1),
            (partial(throw, DeclinedError(range(3))), "amount", len),
        ],
    ),
)
async def test_a_replay_that_needs_more_of_an_error_than_is_recorded_takes_no_other_path(
    world, start, call, detail, read
):
    async def handler(job: JobContext):
        try:
            try:
                await job.step("a", call, retry=RetryPolicy.none())
            except Exception as error:
                read(getattr(error, detail))
                await job.step("ask", world.do, "ask")
                await job.sleep("nap", HOUR)
        except BaseException:
            await job.step("other", world.do, "other")

    job = await world.run(await start(handler))
    assert (job.reason, world.calls) == ("unreadable", ["ask"])
    assert f"reads {detail!r} of the error of step 'a'" in job.last_error
    assert "return the refusal as a value" in job.last_error


async def test_a_later_run_may_log_the_details_of_an_error_and_pass_them_to_a_recorded_step(world, start, caplog):
    async def ask(problems):
        world.calls.append(problems[0]["type"])

    async def handler(job: JobContext) -> str:
        try:
            await job.step("a", validate, retry=RetryPolicy.none())
        except pydantic.ValidationError as error:
            logging.getLogger("shop").warning("illegible: %s", error.errors())
            await job.step("ask", ask, error.errors(include_url=False))
            await job.sleep("nap", HOUR)
        return "booked"

    assert await world.result(await start(handler)) == "booked"
    assert world.calls == ["int_parsing"]
    assert "illegible: <not recorded>" in caplog.text


async def test_a_replayed_error_of_a_compiled_class_can_be_logged_and_raised(world, start):
    async def handler(job: JobContext):
        try:
            await job.step("a", validate, retry=RetryPolicy.none())
        except pydantic.ValidationError:
            logging.getLogger("shop").exception("the invoice is illegible")
            await job.sleep("nap", HOUR)
            raise

    job = await world.run(await start(handler, retry=RetryPolicy.none()))
    assert job.reason != "unreadable"
    assert "valid integer" in job.last_error


async def test_each_call_of_one_name_keeps_its_own_outcome(world, start):
    async def charge():
        if len(world.calls) < 2:
            await fail(world)

    async def handler(job: JobContext) -> int:
        for number in range(9):
            with suppress(ConnectionError):
                await job.step("charge", charge)
                break
            await job.sleep(f"pause {number}", HOUR)
        await job.sleep("end", HOUR)
        return number

    assert await world.result(await start(handler)) == 2


async def test_the_other_steps_of_a_thread_pool_take_no_retry_away(world, start):
    def handler(job: JobContext):
        with futures.ThreadPoolExecutor(1) as pool:
            first = pool.submit(job.step_sync, "first", int, "wrong" if job.fence == 1 else "1")
            pool.submit(job.step_sync, "mail", lambda: world.calls.append("mail"))
        first.result()

    assert (await world.result(await start(handler)), world.calls) == (None, ["mail"])


async def test_a_step_that_the_handler_has_timed_out_does_not_run_in_a_replay(world, start):
    async def deposit():
        await asyncio.sleep(0 if world.calls else 9)
        await world.do("deposit")

    async def handler(job: JobContext):
        try:
            await asyncio.wait_for(job.step("deposit", deposit), 1)
        except TimeoutError:
            await job.step("refund", world.do, "refund")
            await job.sleep("nap", HOUR)

    await world.result(await start(handler))
    assert world.calls == ["refund"]


async def test_the_last_attempt_is_known_and_counts_from_the_last_record(world, start):
    async def handler(job: JobContext):
        if len(world.calls) >= 2:
            await job.step("a", asyncio.sleep, 0)
        world.calls.append(job.attempt == job.max_attempts)
        raise ConnectionError

    job = await world.run(await start(handler, retry=RetryPolicy.fixed(3, 1)))
    assert (job.reason, world.calls) == ("transient", [False] * 4 + [True])


async def test_a_step_with_its_own_retries_gets_none_of_the_task_and_new_ones_by_a_requeue(world, jobs, start):
    async def handler(job: JobContext):
        await job.step("a", fail, world, retry=RetryPolicy.fixed(3, HOUR))

    handle = await start(handler)
    await world.advance(60)
    assert ((await handle.get()).view, *map(str, await jobs.read.steps(handle.id))) == (
        "suspended",
        "a (retrying: ConnectionError)",
    )
    assert world.said("retrying") == ["step 'a' runs again in 3600.0 s after ConnectionError"]
    for tries in (3, 6):
        assert ((await world.run(handle)).reason, len(world.calls)) == ("transient", tries)
        await jobs.dead.requeue(handle.id, by="amy")


async def test_a_fatal_error_is_not_retried_and_a_function_keeps_its_own_parameter_retry(world, start):
    async def handler(job: JobContext) -> list[object]:
        with suppress(FatalError):
            await job.step("a", fail, world, FatalError, retry=RetryPolicy.fixed(3, HOUR))
        own = await job.step("b", lambda retry: retry.max_attempts, retry=RetryPolicy.fixed(7, 1))
        return [own, await job.step("c", dict, retry=1)]

    assert (await world.result(await start(handler)), world.calls) == ([7, {"retry": 1}], ["try"])


@pytest.mark.parametrize("caught", full_after(1, [Exception, BaseException]))
@pytest.mark.parametrize("in_branch", full_after(1, [False, True]))
async def test_no_except_can_undo_a_step_whose_record_does_not_fit(world, jobs, start, caught, in_branch):
    async def newer() -> int: ...

    async def transfer(job: JobContext):
        try:
            await job.step("deposit", deposit)
        except caught:
            with suppress(caught):
                await job.step("refund", world.do, "refund")
            return
        await job.sleep("nap", DAY)

    async def handler(job: JobContext):
        await (asyncio.gather(transfer(job), return_exceptions=True) if in_branch else transfer(job))

    deposit = older = partial(world.do, "deposit")
    handle = await start(handler)
    await world.advance(HOUR)
    deposit = newer
    assert (await world.run(handle)).reason == "unreadable"
    deposit = older
    await jobs.dead.requeue(handle.id, by="amy")
    assert (await world.result(handle), world.calls) == (None, ["deposit"])


async def test_a_renamed_step_is_logged(world, start, caplog):
    async def handler(job: JobContext):
        await job.step("pay" if world.calls else "charge", world.do, "charge")
        await job.sleep("nap", DAY)

    await world.result(await start(handler))
    assert "goes on before it has come to its recorded step 'charge'" in caplog.text


@pytest.mark.parametrize(("max_age", "tries"), [(None, 5), (35, 3)])
async def test_the_cleanup_of_a_plain_handler_runs_although_its_attempts_have_no_limit(world, start, max_age, tries):
    def handler(job: JobContext):
        try:
            job.step_sync("deposit", lambda: world.calls.append("try") or int("wrong"))
        finally:
            job.step_sync("mail", lambda: world.calls.append("mail"))

    job = await world.run(await start(handler, retry=RetryPolicy.fixed(None, 10), max_age=max_age), HOUR)
    assert (job.state, world.calls) == ("dead", ["try"] * tries + ["mail"])


# Sagas


def deploy(world, name, function, **options):
    async def refund(order, result):
        await world.do("refund")

    tasks_of(world.jobs).pop("saga.s", None)
    saga = Saga("s", str).step("charge", world.do).undo(refund).step(name, function)
    return world.jobs.saga(saga, retry=RetryPolicy.fixed(2, DAY), **options)


@pytest.mark.parametrize("how", ["waits", "has timed out"])
async def test_a_saga_whose_begun_step_is_renamed_undoes_nothing_and_goes_on_after_a_rollback(world, jobs, how):
    async def approve(order):
        if how == "waits":
            await current_job().sleep("nap", DAY)
        elif current_job().fence == 1:
            raise TimeoutError

    handle = await deploy(world, "approve", approve).enqueue("charge")
    await world.advance(HOUR)
    deploy(world, "review", approve)
    job = await world.run(handle)
    assert (job.reason, job.last_error[:36]) == ("unreadable", "step 'approve' is recorded as step 2")
    deploy(world, "approve", approve)
    await jobs.dead.requeue(handle.id, by="amy")
    assert ((await world.run(handle)).state, world.calls) == ("succeeded", ["charge"])


async def test_a_saga_undoes_nothing_for_a_wait_that_does_not_fit(world):
    async def approve(order):
        job = current_job()
        await (job.sleep("nap", DAY) if job.fence == 1 else job.wait_for("nap", int))

    job = await world.run(await deploy(world, "approve", approve).enqueue("charge"))
    assert (job.reason, world.calls) == ("unreadable", ["charge"])


async def test_a_timeout_among_the_own_retries_of_a_step_leaves_its_saga_unresolved_and_calls_the_hook(world, jobs):
    async def ship(order):
        error = ConnectionError if "try" in world.calls else TimeoutError
        await current_job().step("call", fail, world, error, retry=RetryPolicy.fixed(2, HOUR))

    handle = await deploy(world, "ship", ship, on_death=jobs.task("mourn")(world.do)).enqueue("charge")
    assert ((await world.run(handle)).reason, world.calls) == (
        "unresolved",
        ["charge", "try", "try", "refund", handle.id],
    )


async def test_the_own_retries_of_a_step_do_not_end_the_doubt_after_a_kill(world):
    async def call():
        if (job := current_job()).fence == 1:
            await world.link.kill(FencedId(job.id, 1))
        raise ConnectionError

    async def ship(order):
        await current_job().step("call", call, retry=RetryPolicy.fixed(2, HOUR))

    assert (await world.run(await deploy(world, "ship", ship).enqueue("charge"))).reason == "unresolved"


async def test_a_slow_store_does_not_use_up_the_time_limit_of_a_step(sim):
    async def nap(order):
        sim.link.slow.add("record_step")
        await current_job().sleep("nap", 0)

    handle = await sim.jobs.saga(Saga("s", int).step("nap", nap, timeout=2), retry=RetryPolicy.none()).enqueue(1)
    await sim.jobs.work("default")
    await sim.advance(9)
    sim.link.responds.set()
    await sim.advance(1)
    assert await sim.state(handle) == ("succeeded", 1)


async def test_a_step_of_a_saga_with_a_dependency_is_refused(world):
    async def ship(order, session=Depends(list)): ...

    with pytest.raises(TaskDefinitionError, match="does not supply the dependency 'session'"):
        deploy(world, "ship", ship)
