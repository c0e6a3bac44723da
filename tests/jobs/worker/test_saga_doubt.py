"""A saga knows which attempt has left doubt, also after a wait, and tells its operator."""

import json
from functools import partial

import httpx
import pytest
import requests

from acemq import FatalError, MemoryJobStore, RetryPolicy, Saga
from acemq.codec import Codecs
from acemq.core.unknown_outcomes import leaves_doubt
from acemq.jobs import Jobs, current_job
from acemq.jobs.tasks.results import ResultCodec
from acemq.jobs.worker.workflow.step_errors import ErrorCodec
from acemq.ops.jobs.jobs import details
from acemq.testing import JobsHarness


class DeclinedError(Exception):
    pass


def with_httpx(status):
    httpx.Response(status, request=httpx.Request("POST", "http://127.0.0.1/charges")).raise_for_status()


def with_requests(status):
    response = requests.Response()
    response.status_code = status
    response.raise_for_status()


def read_missing_key():
    return {}["id"]


def refuse():
    raise KeyError("no such card")


def crash_after_many_refusals():
    errors = []
    for fail in (*[refuse] * 12, read_missing_key, refuse):
        try:
            fail()
        except KeyError as error:
            errors.append(error)
    raise ExceptionGroup("charges", errors)


async def run_saga(pay, retry=RetryPolicy.none(), *, can_release=True):  # noqa: B008
    """Return the details of the dead job."""

    async def reserve(order: int) -> None: ...

    async def release(order: int, reserved: None) -> None:
        if not can_release:
            raise FatalError("the warehouse is closed")

    jobs = Jobs(MemoryJobStore())
    place = jobs.saga(Saga("order", int).step("reserve", reserve).undo(release).step("pay", pay), retry=retry)
    async with JobsHarness(jobs) as harness:
        handle = await place.enqueue(1)
        await harness.advance(60)
        return await details(jobs, handle.id)


def paying_with_a_pause(fail, wrapper=None):
    async def charge() -> None:
        fail()

    async def pay(order: int) -> None:
        try:
            await current_job().step("charge", charge)
        except Exception as error:
            await current_job().sleep("cool down", 5)
            if wrapper is None:
                raise
            raise wrapper("not paid") from error

    return pay


@pytest.mark.parametrize(
    ("fail", "wrapper", "reason"),
    [
        (read_missing_key, None, "unresolved"),
        (read_missing_key, DeclinedError, "compensated"),
        (refuse, None, "compensated"),
        (crash_after_many_refusals, None, "unresolved"),
        (partial(with_httpx, 402), None, "compensated"),
        (partial(with_httpx, 503), None, "unresolved"),
        (partial(with_httpx, 402), DeclinedError, "compensated"),
        (partial(with_httpx, 503), DeclinedError, "unresolved"),
        (partial(with_httpx, 503), FatalError, "compensated"),
        (partial(with_requests, 402), None, "compensated"),
        (partial(with_requests, 503), None, "unresolved"),
    ],
)
async def test_a_recorded_error_ends_a_saga_as_the_real_one_would(fail, wrapper, reason):
    shown = await run_saga(paying_with_a_pause(fail, wrapper))
    assert (shown.job.reason, shown.saga.steps["reserve"]) == (reason, "undone")


@pytest.mark.parametrize(("status", "reason"), [(402, "compensated"), (503, "unresolved")])
async def test_an_own_error_may_hold_the_response_of_a_recorded_one(status, reason):
    async def charge() -> None:
        with_httpx(status)

    async def pay(order: int) -> None:
        try:
            await current_job().step("charge", charge)
        except httpx.HTTPStatusError as error:
            await current_job().sleep("cool down", 5)
            declined = DeclinedError("not paid")
            declined.response = error.response
            raise declined from None

    assert (await run_saga(pay)).job.reason == reason


async def test_a_policy_that_makes_a_recorded_bug_fatal_ends_its_doubt_too():
    shown = await run_saga(paying_with_a_pause(read_missing_key), RetryPolicy.fixed(2, 1).except_for(KeyError))
    assert shown.job.reason == "compensated"


def test_the_record_of_an_older_release_leaves_doubt():
    codec, texts = ErrorCodec("charge", Codecs.default(), pytest.fail), ResultCodec(str, Codecs.default())
    encoded = codec.encode(DeclinedError("no funds"))
    fields = json.loads(texts.decode(encoded, "the error"))
    del fields["doubt"]
    assert not leaves_doubt(codec.decode(encoded))
    assert leaves_doubt(codec.decode(texts.encode(json.dumps(fields), "the error")))


def paying_with_answers(*statuses):
    answers = iter(statuses)

    async def pay(order: int) -> None:
        with_requests(next(answers))

    return pay


@pytest.mark.parametrize(("statuses", "attempt"), [((500, 402, 402), 1), ((402, 500, 402), 2)])
async def test_the_error_names_the_attempt_that_has_left_the_doubt(statuses, attempt):
    error = (await run_saga(paying_with_answers(*statuses), RetryPolicy.fixed(3, 1))).job.last_error
    assert f"unknown outcome: it may have had its effect in attempt {attempt} (HTTPError: 500 Server" in error
    assert error.count("402 Client Error") == 1


async def test_the_next_step_after_an_unknown_outcome_is_no_requeue():
    shown = await run_saga(paying_with_answers(500))
    assert shown.next_step == (
        "step 'pay' may have had its effect (undone: 'reserve'); "
        f"check at the provider with the step_key {shown.job.id}/pay, repair by hand, and purge the job"
    )


async def test_the_next_step_does_not_hide_the_key_of_an_inner_step():
    shown = await run_saga(paying_with_a_pause(read_missing_key))
    assert f"{shown.job.id}/pay or that of a step within it" in shown.next_step
    assert "requeue" not in shown.next_step


@pytest.mark.parametrize("status", [402, 500])
async def test_the_next_step_after_a_failed_undo_is_a_requeue(status):
    shown = await run_saga(paying_with_answers(status), can_release=False)
    assert "repair the cause, then requeue to undo 'reserve'" in shown.next_step
    assert ("purge" in shown.next_step) is (status == 500)
